// What the public functions of this module take, return, and throw.
@_exported import PhiInvitations

@_exported import struct PhiBasics.InvalidName
@_exported import struct PhiBasics.NodeIdentity
@_exported import struct PhiHeartbeatFormat.LabelsTooLong
@_exported import struct PhiZeroMQ.CurvePublicKey
@_exported import struct PhiZeroMQ.CurveSecretKey
@_exported import struct PhiZeroMQ.Endpoint
@_exported import struct PhiZeroMQ.InvalidKey
@_exported import struct PhiZeroMQ.ZeroMQError
