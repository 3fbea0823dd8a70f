// What the public functions of this module take, return, and throw.
@_exported import Invitations

@_exported import struct Basics.InvalidName
@_exported import struct Basics.NodeIdentity
@_exported import struct HeartbeatFormat.LabelsTooLong
@_exported import struct ZeroMQ.CurvePublicKey
@_exported import struct ZeroMQ.CurveSecretKey
@_exported import struct ZeroMQ.Endpoint
@_exported import struct ZeroMQ.InvalidKey
@_exported import struct ZeroMQ.ZeroMQError
