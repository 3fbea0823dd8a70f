/// From now on, the objects that libzmq makes for a connection start with random bytes. docs/decisions/0007-keys.md says why.
void phi_start_random_fill(void);
