// Counts the allocations of a program, and the bytes that it holds. Load it with LD_PRELOAD. The two counts are 64-bit numbers in the
// file that HEAP_COUNTS names, which must exist and have 16 bytes.
//
// Without whole-module optimisation, Swift calls malloc for each use of many subscripts. So in a test build, which loads Swift's runtime
// as a library, only the runtime's own allocations count: objects, and the storage of arrays, strings, and closures.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *block, size_t size);
void *__libc_memalign(size_t alignment, size_t size);
void __libc_free(void *block);

struct Counts {
    atomic_llong allocations;
    atomic_llong bytes;
};
static struct Counts beforeStart;
static struct Counts *counts = &beforeStart;

// The function through which Swift's runtime allocates; 0 in a release build, which does not export it.
static uintptr_t allocator;
enum { ALLOCATOR_SIZE = 128 };

__attribute__((constructor)) static void mapCounts(void) {
    int file = open(getenv("HEAP_COUNTS"), O_RDWR);
    counts = mmap(NULL, sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (counts == MAP_FAILED) abort();
    close(file);
    allocator = (uintptr_t)dlsym(RTLD_DEFAULT, "swift_slowAlloc");
}

// Inlined, so that the return address is that of the caller of malloc.
__attribute__((always_inline)) static inline void *counted(void *block) {
    if (!allocator || (uintptr_t)__builtin_return_address(0) - allocator < ALLOCATOR_SIZE) counts->allocations += 1;
    counts->bytes += malloc_usable_size(block);
    return block;
}

void *malloc(size_t size) { return counted(__libc_malloc(size)); }
void *calloc(size_t count, size_t size) { return counted(__libc_calloc(count, size)); }
void *memalign(size_t alignment, size_t size) { return counted(__libc_memalign(alignment, size)); }
void *aligned_alloc(size_t alignment, size_t size) { return memalign(alignment, size); }

int posix_memalign(void **block, size_t alignment, size_t size) {
    *block = memalign(alignment, size);
    return *block ? 0 : ENOMEM;
}

void *realloc(void *block, size_t size) {
    counts->bytes -= malloc_usable_size(block);
    return counted(__libc_realloc(block, size));
}

void free(void *block) {
    counts->bytes -= malloc_usable_size(block);
    __libc_free(block);
}
