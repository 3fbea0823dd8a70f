#include "worker_priority.h"

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

// Takes the place of the C library's function, which only libdispatch calls. The niceness of a process is that of its first thread.
__attribute__((visibility("default"))) int setpriority(int which, id_t who, int ignored) {
    (void)ignored;
    return (int)syscall(SYS_setpriority, which, who, getpriority(PRIO_PROCESS, (id_t)getpid()));
}
