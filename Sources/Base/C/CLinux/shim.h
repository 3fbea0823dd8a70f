// What Swift's module of the C library omits.
#include <linux/stat.h>
#include <malloc.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <spawn.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

// sched_setattr(2) for the calling thread, which keeps its policy. glibc has the function only since 2.41.
static inline void phi_set_time_slice(int32_t niceness, uint64_t nanoseconds) {
    struct {
        uint32_t size, policy;
        uint64_t flags;
        int32_t niceness;
        uint32_t priority;
        uint64_t runtime, deadline, period;
    } attributes = {.size = sizeof attributes, .flags = 0x08 /* SCHED_FLAG_KEEP_POLICY */, .niceness = niceness, .runtime = nanoseconds};
    syscall(SYS_sched_setattr, 0, &attributes, 0);
}

// ppoll(2), which Swift does not see.
static inline int phi_poll_exactly(struct pollfd *files, unsigned long count, struct timespec timeout) {
    return (int)syscall(SYS_ppoll, files, count, &timeout, NULL, 0UL);
}

// When an open file was created, in Unix nanoseconds; 0 if its file system does not say. Swift does not see statx(2).
static inline int64_t phi_creation_time(int file) {
    struct statx status;
    if (syscall(SYS_statx, file, "", 0x1000 /* AT_EMPTY_PATH */, STATX_BTIME, &status) != 0) return 0;
    return status.stx_mask & STATX_BTIME ? status.stx_btime.tv_sec * 1000000000 + status.stx_btime.tv_nsec : 0;
}

// TCP_INFO with the counters of linux/tcp.h that follow the fields of glibc's header. Linux has them since 4.6.
typedef union {
    struct tcp_info head;
    struct {
        uint64_t earlier[15], bytes_acked, bytes_received;
        uint32_t segs_out, segs_in, notsent_bytes, min_rtt, data_segs_in;
    } tail;
} phi_tcp_info;

// Swift cannot call prctl(2), which has a variable number of arguments.
static inline void phi_become_subreaper(void) { prctl(PR_SET_CHILD_SUBREAPER, 1UL, 0UL, 0UL, 0UL); }

// Closes all files but the standard streams in a new process. glibc has the function since 2.34, and Swift does not see it.
static inline void phi_spawn_close_other_files(posix_spawn_file_actions_t *actions) {
    extern int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *, int) __attribute__((weak));
    if (posix_spawn_file_actions_addclosefrom_np) posix_spawn_file_actions_addclosefrom_np(actions, 3);
}
