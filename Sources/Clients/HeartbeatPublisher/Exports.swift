// What the public functions of this module take, return, and throw.
@_exported import struct HeartbeatProtocol.LabelsTooLong
@_exported import struct PhiAccrual.InvalidName
@_exported import struct PhiAccrual.NodeIdentity
@_exported import struct ZeroMQ.CurvePublicKey
@_exported import struct ZeroMQ.CurveSecretKey
@_exported import struct ZeroMQ.Endpoint
@_exported import struct ZeroMQ.InvalidKey
@_exported import struct ZeroMQ.ZeroMQError
