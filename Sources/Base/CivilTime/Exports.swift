// Days and zones are plain values, which the detector needs too.
@_exported import PhiBasics
