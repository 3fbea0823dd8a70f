// Makes detectors wake late, as on a busy machine, without using the processor. 'tools/test --late' loads it with LD_PRELOAD.
//
// Half of the calls of poll(2) that have to wait return late: most of them by 15 ms, and a tenth of all by 150 ms. A detector changes
// its behaviour once it wakes 10 ms late. All other programs run as usual.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static bool isDetector;

// glibc passes the program's arguments to the constructors of libraries.
__attribute__((constructor)) static void findDetector(int count, char **arguments) {
    if (count < 2 || strcmp(program_invocation_short_name, "phi") != 0) return;
    isDetector = strcmp(arguments[1], "detect") == 0 || strcmp(arguments[1], "gossip") == 0;
}

static useconds_t nextDelay(void) {
    static __thread unsigned seed = 1;
    int percentile = rand_r(&seed) % 100;
    if (percentile < 10) return 150000;
    return percentile < 50 ? 15000 : 0;
}

int poll(struct pollfd *files, nfds_t count, int timeout) {
    static __thread int (*realPoll)(struct pollfd *, nfds_t, int);
    if (!realPoll) realPoll = dlsym(RTLD_NEXT, "poll");
    if (!isDetector || timeout == 0) return realPoll(files, count, timeout);

    // A thread that finds work does not sleep, and so cannot wake late.
    int ready = realPoll(files, count, 0);
    if (ready != 0) return ready;
    ready = realPoll(files, count, timeout);
    int error = errno;
    useconds_t delay = nextDelay();
    if (delay) usleep(delay);
    errno = error;
    return ready;
}
