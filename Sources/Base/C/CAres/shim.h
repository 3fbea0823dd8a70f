#include <netdb.h>
#include <ares.h>

// Since version 1.31, c-ares caches answers by default. An answer from that cache would not show that DNS works.
// Returns the bit for the mask of options.
static inline int phi_ares_disable_cache(struct ares_options *options) {
#ifdef ARES_OPT_QUERY_CACHE
    options->qcache_max_ttl = 0;
    return ARES_OPT_QUERY_CACHE;
#else
    return 0;
#endif
}
