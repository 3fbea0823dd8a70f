#define _GNU_SOURCE
#include "reader_rests.h"

#include <linux/futex.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { SECOND = 1000000000 };
// Work that is left after so many rounds comes from a steady load, which must not hold up the deadlines.
enum { MAX_ROUNDS_AFTER_REST = 16 };

struct reader {
    _Atomic int64_t reading, period, end;
    // Odd from the start of a rest until the reader has caught up with it.
    _Atomic uint32_t phase;
    // The reader sleeps on this word.
    _Atomic uint32_t withdrawals;
};

static struct reader readers[PHI_READERS];
static __thread bool has_work_left;

void phi_allow_rests(uint32_t number, int64_t reading, int64_t period, int64_t end) {
    readers[number].reading = reading;
    readers[number].period = period;
    readers[number].end = end;
}

uint32_t phi_end_rests(uint32_t number) {
    struct reader *reader = &readers[number];
    reader->end = 0;
    reader->withdrawals++;
    uint32_t phase = reader->phase;
    if (phase % 2 == 0) return 0;
    syscall(SYS_futex, &reader->withdrawals, FUTEX_WAKE_PRIVATE, 1);
    return phase;
}

void phi_note_work_left(void) { has_work_left = true; }

// NULL for all other threads.
static struct reader *reader_of_this_thread(void) {
    static __thread bool is_known;
    static __thread struct reader *reader;
    if (is_known) return reader;
    is_known = true;
    char name[16] = "";
    unsigned number, thread;
    prctl(PR_GET_NAME, name);
    if (sscanf(name, "%u/ZMQbg/IO/%u", &number, &thread) == 2 && thread == 1 && number < PHI_READERS) reader = &readers[number];
    return reader;
}

static void rest(struct reader *reader) {
    uint32_t withdrawals = reader->withdrawals;
    int64_t period = reader->period, end = reader->end;
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    int64_t now = time.tv_sec * (int64_t)SECOND + time.tv_nsec;
    if (now >= end || period <= 0) return;
    // The round that has just ended stands in for a reading that is very near.
    int64_t earliest = now + period / 4;
    int64_t next = earliest + ((reader->reading - earliest) % period + period) % period;
    if (next > end) next = end;
    time = (struct timespec){next / SECOND, next % SECOND};
    reader->phase++;
    syscall(SYS_futex, &reader->withdrawals, FUTEX_WAIT_BITSET_PRIVATE, withdrawals, &time, NULL, FUTEX_BITSET_MATCH_ANY);
}

__attribute__((visibility("default"))) int epoll_wait(int poller, struct epoll_event *events, int capacity, int timeout) {
    struct reader *reader = reader_of_this_thread();
    if (!reader) return epoll_pwait(poller, events, capacity, timeout, NULL);
    static __thread int rounds;
    if (reader->phase % 2 == 1 && (!has_work_left || ++rounds == MAX_ROUNDS_AFTER_REST)) {
        reader->phase++;
        rounds = 0;
    }
    if (!has_work_left) rest(reader);
    // The rounds after a rest must end even if nothing has arrived.
    if (reader->phase % 2 == 1) timeout = 0;
    int count = epoll_pwait(poller, events, capacity, timeout, NULL);
    has_work_left = count == capacity;
    return count;
}
