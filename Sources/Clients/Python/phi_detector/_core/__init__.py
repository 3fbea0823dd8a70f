"""The protocol as plain values. Nothing here has a socket, a file, or a clock: callers pass the time, in monotonic seconds."""
