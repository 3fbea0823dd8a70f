#include <dlfcn.h>
#include <netdb.h>
#include <stdbool.h>
#include <stddef.h>
#include <ares.h>

// A program that was built with old headers may run with a new library, so nothing here depends on the version of the headers.

// Whether the library that runs replaces the timeout by one that it learns.
static inline bool phi_ares_learns_timeouts(void) {
    int version;
    ares_version(&version);
    return version >= 0x012000;  // 1.32
}

// `ares_init_options` with two options that old headers lack, and that old libraries ignore: a maximum for the timeout of a try,
// in milliseconds, and no cache. Since version 1.31, c-ares caches answers by default, and those would not show that DNS works.
static inline int phi_ares_open(ares_channel *channel, struct ares_options options, int mask, int max_timeout) {
    enum { MAX_TIMEOUT = 1 << 20, QUERY_CACHE = 1 << 21 };
    // c-ares only ever appends fields to its options.
    union {
        struct ares_options known;
        struct {
            char earlier[offsetof(struct ares_options, resolvconf_path)];
            char *resolvconf_path, *hosts_path;
            int udp_max_queries, maxtimeout;
            unsigned int qcache_max_ttl;
        } later;
    } all = {.known = options};
    all.later.maxtimeout = max_timeout;
    all.later.qcache_max_ttl = 0;
    return ares_init_options(channel, &all.known, mask | MAX_TIMEOUT | QUERY_CACHE);
}

// Whether `phi_ares_process_socket` leaves the timeouts alone. That needs version 1.34.
static inline bool phi_ares_can_defer_timeouts(void) { return dlsym(NULL, "ares_process_fds") != NULL; }

// Reads or writes a socket that is ready. If the library can, it ends no try whose timeout has passed.
static inline void phi_ares_process_socket(ares_channel channel, int descriptor, bool is_readable, bool is_writable) {
    enum { READ = 1, WRITE = 2, SKIP_NON_FD = 1 };
    struct event {
        int descriptor;
        unsigned int kinds;
    } event = {descriptor, (is_readable ? READ : 0) | (is_writable ? WRITE : 0)};
    int (*process)(ares_channel, const struct event *, size_t, unsigned int) = dlsym(NULL, "ares_process_fds");
    if (process) {
        process(channel, &event, 1, SKIP_NON_FD);
    } else {
        ares_process_fd(channel, is_readable ? descriptor : ARES_SOCKET_BAD, is_writable ? descriptor : ARES_SOCKET_BAD);
    }
}
