/// Finds a node's slot by its key: open addressing, linear probing, no tombstones.
@usableFromInline package struct KeyTable: Sendable {
    /// Key and slot side by side, so that most look-ups cost one cache miss.
    @usableFromInline struct Bucket: Sendable {
        @usableFromInline var key: UInt64 = 0
        @usableFromInline var slot = -1  // −1: empty
    }
    @usableFromInline var buckets = Array(repeating: Bucket(), count: 16)
    package private(set) var count = 0
    @usableFromInline let seed: UInt64

    package init(seed: UInt64 = 0) { self.seed = seed }

    @inlinable var mask: Int { buckets.count - 1 }

    /// Keys should be hashes, but hostile senders may choose them, so they are mixed with the seed.
    @inlinable package func home(of key: UInt64) -> Int {
        // The finalizer of MurmurHash3: each bit of the key changes each bit of the result with even odds.
        var mixed = key ^ seed
        mixed = (mixed ^ (mixed >> 33)) &* 0xFF51_AFD7_ED55_8CCD
        mixed = (mixed ^ (mixed >> 33)) &* 0xC4CE_B9FE_1A85_EC53
        return Int(truncatingIfNeeded: mixed >> 32) & mask
    }

    /// Prefetches a key's bucket.
    @inlinable @inline(__always) package func prefetch(_ key: UInt64) {
        buckets.prefetch(home(of: key))
    }

    @inlinable package subscript(key: UInt64) -> Int? {
        var bucket = home(of: key)
        while buckets[bucket].slot >= 0 {
            if buckets[bucket].key == key { return buckets[bucket].slot }
            bucket = (bucket + 1) & mask
        }
        return nil
    }

    /// - Precondition: `key` is not in the table.
    package mutating func insert(_ key: UInt64, slot: Int) {
        // Growing at half would take 26 bytes more for each of 10,000 nodes, and save at most 7 ns.
        if count * 5 >= buckets.count * 4 { grow() }
        put(key, slot: slot)
        count += 1
    }

    package mutating func remove(_ key: UInt64) {
        var hole = home(of: key)
        while buckets[hole].slot >= 0, buckets[hole].key != key { hole = (hole + 1) & mask }
        guard buckets[hole].slot >= 0 else { return }
        count -= 1
        // Close the hole: each entry behind it moves up, unless that would put it before its home.
        var bucket = (hole + 1) & mask
        while buckets[bucket].slot >= 0 {
            let distanceFromHome = (bucket - home(of: buckets[bucket].key)) & mask
            if distanceFromHome >= (bucket - hole) & mask {
                buckets[hole] = buckets[bucket]
                hole = bucket
            }
            bucket = (bucket + 1) & mask
        }
        buckets[hole] = Bucket()
    }

    private mutating func put(_ key: UInt64, slot: Int) {
        var bucket = home(of: key)
        while buckets[bucket].slot >= 0 { bucket = (bucket + 1) & mask }
        buckets[bucket] = Bucket(key: key, slot: slot)
    }

    private mutating func grow() { rebuild(buckets.count * 2) }

    /// Gives the memory back that many keys needed which were removed since.
    package mutating func shrink() {
        var size = buckets.count
        while size > 16, count * 8 < size { size /= 2 }
        if size < buckets.count { rebuild(size) }
    }

    private mutating func rebuild(_ size: Int) {
        let old = buckets
        buckets = Array(reservingForRandomAccess: size)
        buckets += repeatElement(Bucket(), count: size)
        for bucket in old where bucket.slot >= 0 { put(bucket.key, slot: bucket.slot) }
    }
}
