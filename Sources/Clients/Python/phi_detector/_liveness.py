"""How a socket notices a peer that has vanished. These are the numbers of Liveness.swift, in milliseconds, and a test compares them.

docs/reference/protocol.md#dead-connections has the reasons.
"""
CONNECT_TIMEOUT = 3000
HANDSHAKE_IVL = 10_000
# Only for a socket that sends heartbeats.
TCP_MAXRT = 10_000
HEARTBEAT_IVL = 7000
HEARTBEAT_TIMEOUT = 7000
