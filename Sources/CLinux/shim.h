// What Swift's module of the C library omits.
#if defined(__linux__)
#include <sys/epoll.h>
#include <sys/timerfd.h>
#endif
#if defined(__GLIBC__)
#include <malloc.h>
#endif

#if defined(__linux__)
#include <spawn.h>

// Closes all files but the standard streams in a new process. glibc has the function since 2.34, and Swift does not see it.
static inline void phi_spawn_close_other_files(posix_spawn_file_actions_t *actions) {
    extern int posix_spawn_file_actions_addclosefrom_np(posix_spawn_file_actions_t *, int) __attribute__((weak));
    if (posix_spawn_file_actions_addclosefrom_np) posix_spawn_file_actions_addclosefrom_np(actions, 3);
}
#endif
