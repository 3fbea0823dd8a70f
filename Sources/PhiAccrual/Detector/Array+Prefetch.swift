import CPrefetch

extension Array {
    /// Removes the elements from an index on, and gives their memory back.
    mutating func release(from end: Int) {
        // `removeLast` would keep the memory.
        if end < count { self = Array(self[..<end]) }
    }

    /// Prefetches one element. Its size is a constant, so the compiler unrolls the loop.
    @inline(__always) func prefetch(_ index: Int) {
        withUnsafeBufferPointer { elements in
            guard elements.indices.contains(index), let first = elements.baseAddress else { return }
            let (start, size) = (UnsafeRawPointer(first + index), MemoryLayout<Element>.size)
            for line in 0..<(size + 63) / 64 { phi_prefetch(start + 64 * line) }
            // An element need not begin with a cache line.
            if size > MemoryLayout<Element>.alignment { phi_prefetch(start + (size - 1)) }
        }
    }

    /// Prefetches some elements into the cache, and does not wait for them.
    @inline(__always) func prefetch(_ elements: Range<Int>) {
        withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress else { return }
            let end = Swift.min(elements.upperBound, count) * MemoryLayout<Element>.stride
            // Starts at the beginning of a cache line, or the last line would be left out.
            var at = elements.lowerBound * MemoryLayout<Element>.stride
            guard at >= 0, at < end else { return }
            at -= Int(bitPattern: start + at) & 63
            while at < end {
                phi_prefetch(start + at)
                at += 64
            }
        }
    }
}
