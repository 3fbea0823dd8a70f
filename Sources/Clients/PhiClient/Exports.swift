@_exported import PhiAccrual
@_exported import PhiEvents
// What the public functions of this module take and return.
@_exported import PhiInvitations
@_exported import PhiRequests

@_exported import struct PhiZeroMQ.CurvePublicKey
@_exported import struct PhiZeroMQ.CurveSecretKey
@_exported import struct PhiZeroMQ.Endpoint
@_exported import struct PhiZeroMQ.HandshakeFailure
@_exported import struct PhiZeroMQ.InvalidKey
@_exported import struct PhiZeroMQ.ZeroMQError
