import PhiCLinux

/// The memory of this process.
package enum ProcessMemory {
    /// Makes the allocator give blocks of a megabyte and more back to the system when they are freed.
    ///
    /// glibc otherwise raises that limit up to 32 MB as arrays grow, and keeps twice as much at the end of each thread's heap.
    package static func returnLargeBlocksAtOnce() {
        for limit in [M_MMAP_THRESHOLD, M_TRIM_THRESHOLD] { _ = mallopt(limit, 1 << 20) }
    }

    /// Gives memory that was freed back to the system. Threads that allocate meanwhile wait.
    package static func returnFreed() {
        _ = malloc_trim(0)
    }
}

/// Maximum number of files and connections that this process may have open.
package var openFileLimit: Int {
    let limit = sysconf(Int32(_SC_OPEN_MAX))
    return limit < 0 ? .max : Int(limit)
}
