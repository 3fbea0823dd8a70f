/// From now on, the objects that libzmq makes for a connection start with random bytes.
///
/// This protects CURVE clients from the first of the "Faults of libzmq" in docs/explanation/threat-model.md: an impostor cannot
/// predict their state. No socket option does that. It works on 64-bit Linux, and is unnecessary with a corrected libzmq.
void phi_start_random_fill(void);
