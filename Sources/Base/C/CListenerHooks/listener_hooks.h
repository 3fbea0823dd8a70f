// Lets a service decide about each connection that libzmq accepts, before libzmq reads from it.
//
// libzmq has no interface for that. Its ZAP handler learns neither the descriptor nor the port of a peer, and a socket with a ZAP domain
// refuses ZMTP 2, which JeroMQ 0.3 speaks. A socket without one takes any bytes for ZMTP 1.0, also those of an HTTP request. The messages
// of both old protocols do not say from which connection they came. So this module stands in for accept4(2) and recv(2) of the C library.

typedef enum {
    // The listener belongs to another part of the process.
    PHI_CONNECTION_UNGUARDED,
    // The connection fails unless its first byte is that of a greeting of ZMTP 2 or later.
    PHI_CONNECTION_ADMITTED,
    // The connection is closed at once.
    PHI_CONNECTION_REFUSED,
} phi_admission;

// The judge is called on the thread that accepts, for each connection of the process. It may move the connection to another descriptor.
void phi_judge_connections(phi_admission (*_Nonnull judge)(int listener, int *_Nonnull connection));
