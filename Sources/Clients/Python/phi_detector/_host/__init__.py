"""What the package needs to know about the program in which it runs: its threads, its file descriptors, and how it ends."""
