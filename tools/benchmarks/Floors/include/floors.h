// The least that any failure detector has to do, in C. Times of other detectors are read as multiples of these.
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct floor_detector floor_detector;

/// Without windows, it notes when each node was last seen, and suspects it three seconds later. With them, it keeps the last
/// thousand gaps of each node, and sets the deadline by their mean and deviation. Null if there is no memory.
floor_detector *_Nullable floor_create(size_t nodes, bool has_windows);
void floor_destroy(floor_detector *_Nonnull detector);

/// Keys are random, and not 0. There are no more different ones than nodes. Times are nanoseconds.
void floor_receive(floor_detector *_Nonnull detector, const uint64_t *_Nonnull keys, size_t count, int64_t now);
/// The number of nodes whose deadline has passed.
size_t floor_poll(const floor_detector *_Nonnull detector, int64_t now);
size_t floor_bytes(const floor_detector *_Nonnull detector);

/// The processor time that this thread has used.
int64_t thread_nanoseconds(void);
