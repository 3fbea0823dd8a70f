// A program that links this keeps the niceness that it was started with. There is nothing to call.
//
// Each thread of libdispatch that runs tasks sets its own niceness, usually to 0. Our threads, those of libzmq, and child processes
// inherit that, which undoes `nice` and systemd's `Nice=`. Restoring it later is not enough, since only root may lower a niceness.
