// The part of the protocol that nodes need has its own modules, so that nodes do not compile the rest.
@_exported import PhiBasics
@_exported import PhiHeartbeatFormat
