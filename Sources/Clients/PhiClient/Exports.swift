@_exported import HeartbeatProtocol
// What the public functions of this module take and return.
@_exported import Invitations
@_exported import PhiAccrual

@_exported import struct ZeroMQ.CurvePublicKey
@_exported import struct ZeroMQ.CurveSecretKey
@_exported import struct ZeroMQ.Endpoint
@_exported import struct ZeroMQ.HandshakeFailure
@_exported import struct ZeroMQ.InvalidKey
@_exported import struct ZeroMQ.ZeroMQError
