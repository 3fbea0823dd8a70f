// Lets the thread of libzmq that reads heartbeats rest between two rounds, so that it does not wake for each segment.
//
// libzmq has no interface for that, so this module stands in for epoll_wait(2) of the C library. It knows a reader by the name that
// libzmq gives the second I/O thread of a context, whose prefix is the reader's number. All other threads wait as usual.
#include <stdbool.h>
#include <stdint.h>

enum { PHI_READERS = 64 };

// The reader may rest until `end`, and reads once in each period meanwhile, in step with the instant `reading`.
// Times are nanoseconds of CLOCK_MONOTONIC.
void phi_allow_rests(uint32_t reader, int64_t reading, int64_t period, int64_t end);

// Withdraws that permission, and wakes the reader.
// Returns 0 if it has read what arrived during its last rest. Otherwise the result is a number that identifies this rest.
uint32_t phi_end_rests(uint32_t reader);

// The present round of this thread may leave work, so no rest follows it.
void phi_note_work_left(void);
