// JSON and text formatting without the rest of Foundation, which adds 45 MB to a static binary.
@_exported import FoundationEssentials
