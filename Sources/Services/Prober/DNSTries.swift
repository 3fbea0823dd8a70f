import PhiCAres

/// How often c-ares asks each name server, and how long it waits.
///
/// With every version of c-ares, an answer that takes up to 4 s counts, and a lookup gives up no sooner than after 4 s.
///
/// From version 1.32 on, c-ares replaces the first timeout by five times the server's mean delay, and no option turns that off.
/// Quick names bring it down to 250 ms. A new channel for each lookup would not help, because the misses of search domains teach it too.
///
/// Source: c-ares, `ares_metrics_server_timeout` and `ares_calc_query_timeout`.
struct DNSTries {
    let count: Int32
    /// c-ares doubles the timeout with each try.
    let firstTimeout: Int32  // ms
    let maxTimeout: Int32  // ms
    /// The time between two calls in which c-ares may end tries; nil if it ends them as soon as their timeouts pass.
    var expiryInterval: Int64?  // ns

    /// For the library that runs.
    static let current: DNSTries =
        if phi_ares_can_defer_timeouts() {
            deferred
        } else if phi_ares_learns_timeouts() {
            learned
        } else {
            fixed
        }

    private static let fixed = DNSTries(count: 2, firstTimeout: 2000, maxTimeout: 4000)
    /// Whatever c-ares has learned, a second try lasts from one expiry to the next.
    private static let deferred = DNSTries(
        count: 2, firstTimeout: 2000, maxTimeout: 2000, expiryInterval: 4_000_000_000)
    /// For versions 1.32 and 1.33. They cut a doubled timeout by up to a half, so the sixth try is the first that surely lasts 4 s.
    private static let learned = DNSTries(count: 6, firstTimeout: 250, maxTimeout: 8000)
}
