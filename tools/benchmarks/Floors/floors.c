#include "floors.h"

#include <math.h>
#include <stdlib.h>
#include <time.h>

enum { window_length = 1000 };

typedef struct {
    uint64_t key;  // 0: empty
    size_t slot;
} bucket;

typedef struct {
    int64_t last;  // ns
    double sum, squares;  // of the gaps
    uint32_t next, count;
    uint32_t gaps[window_length];  // µs
} window;

struct floor_detector {
    size_t nodes, used, mask;
    bucket *buckets;
    int64_t *deadlines;  // ns
    window *windows;
};

floor_detector *floor_create(size_t nodes, bool has_windows) {
    size_t size = 16;
    while (size < 2 * nodes) size *= 2;
    floor_detector *detector = malloc(sizeof *detector);
    if (!detector) return NULL;
    *detector = (floor_detector){
        nodes, 0, size - 1, calloc(size, sizeof(bucket)), calloc(nodes, sizeof(int64_t)),
        has_windows ? calloc(nodes, sizeof(window)) : NULL};
    if (detector->buckets && detector->deadlines && (detector->windows || !has_windows)) return detector;
    floor_destroy(detector);
    return NULL;
}

void floor_destroy(floor_detector *detector) {
    free(detector->buckets);
    free(detector->deadlines);
    free(detector->windows);
    free(detector);
}

static size_t slot_of(floor_detector *detector, uint64_t key) {
    size_t index = key & detector->mask;
    while (detector->buckets[index].key != key && detector->buckets[index].key != 0) index = (index + 1) & detector->mask;
    if (detector->buckets[index].key == 0) detector->buckets[index] = (bucket){key, detector->used++};
    return detector->buckets[index].slot;
}

/// Learns an arrival, and returns the timeout in nanoseconds.
static int64_t observe(window *window, int64_t now) {
    int64_t last = window->last;
    window->last = now;
    if (last == 0) return 3000000000;
    uint32_t gap = (uint32_t)((now - last) / 1000);
    double entering = gap, leaving = window->gaps[window->next];
    window->gaps[window->next] = gap;
    window->next = window->next + 1 == window_length ? 0 : window->next + 1;
    if (window->count < window_length) window->count++;
    window->sum += entering - leaving;
    window->squares += entering * entering - leaving * leaving;
    double mean = window->sum / window->count, variance = window->squares / window->count - mean * mean;
    return (int64_t)(1000 * (mean + 5.6 * sqrt(variance > 0 ? variance : 0)));  // φ = 8
}

void floor_receive(floor_detector *detector, const uint64_t *keys, size_t count, int64_t now) {
    // Prefetches for some heartbeats at once.
    size_t slots[16];
    for (size_t first = 0; first < count; first += 16) {
        size_t length = count - first < 16 ? count - first : 16;
        for (size_t i = 0; i < length; i++) __builtin_prefetch(&detector->buckets[keys[first + i] & detector->mask]);
        for (size_t i = 0; i < length; i++) {
            slots[i] = slot_of(detector, keys[first + i]);
            __builtin_prefetch(&detector->deadlines[slots[i]], 1);
            if (detector->windows) __builtin_prefetch(&detector->windows[slots[i]], 1);
        }
        for (size_t i = 0; detector->windows && i < length; i++) {
            window *window = &detector->windows[slots[i]];
            __builtin_prefetch(&window->gaps[window->next], 1);
        }
        for (size_t i = 0; i < length; i++) {
            detector->deadlines[slots[i]] = now + (detector->windows ? observe(&detector->windows[slots[i]], now) : 3000000000);
        }
    }
}

size_t floor_poll(const floor_detector *detector, int64_t now) {
    size_t suspected = 0;
    for (size_t slot = 0; slot < detector->used; slot++) suspected += detector->deadlines[slot] < now;
    return suspected;
}

size_t floor_bytes(const floor_detector *detector) {
    return (detector->mask + 1) * sizeof(bucket) + detector->nodes * (sizeof(int64_t) + (detector->windows ? sizeof(window) : 0));
}

int64_t thread_nanoseconds(void) {
    struct timespec time = {0};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}
