#define _GNU_SOURCE
#include "random_fill.h"

#include <stdatomic.h>

static atomic_bool is_started;

void phi_start_random_fill(void) { is_started = 1; }

#ifdef __LP64__
#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

typedef void *allocator(size_t, const void *);

// `operator new(size_t, const std::nothrow_t &)` of C++. It is weak and calls the one that it replaces, so that a program keeps its
// own allocator.
__attribute__((weak, visibility("default"))) void *_ZnwmRKSt9nothrow_t(size_t size, const void *tag) {
    static allocator *_Atomic next;
    if (!next) next = (allocator *)dlsym(RTLD_NEXT, __func__);
    char *object = next ? next(size, tag) : malloc(size);
    // The state of a CURVE client has about 2 kB.
    if (!object || !is_started || size < 512 || size > 8192) return object;
    for (size_t filled = 0; filled < size;) {
        ssize_t count = getrandom(object + filled, size - filled, 0);
        if (count < 0 && errno != EINTR) break;
        if (count > 0) filled += (size_t)count;
    }
    return object;
}
#endif
