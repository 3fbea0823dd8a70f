// Hints about memory, to the processor and to the system. They change no result, and Swift has no intrinsics for them.
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>

/// Starts to fetch a cache line that will be read and written; does not wait for it. Any address is allowed.
static inline void phi_prefetch(const void *_Nonnull address) { __builtin_prefetch(address, 1, 3); }

/// Asks for huge pages where this memory is written first. The system may ignore that.
static inline void phi_prefer_huge_pages(const void *_Nullable start, size_t size) {
    const uintptr_t page = 2 << 20, first = ((uintptr_t)start + page - 1) & -page, end = ((uintptr_t)start + size) & -page;
    if (first < end) madvise((void *)first, end - first, MADV_HUGEPAGE);
}
