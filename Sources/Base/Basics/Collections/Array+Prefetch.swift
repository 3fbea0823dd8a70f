import PhiCPrefetch

extension Array {
    /// Number of elements from which on an array lies in huge pages. In a smaller one, the unused part of the last page would count.
    @inlinable static var minInHugePages: Int { 1 << 18 }

    /// An empty array with room for this many elements, which are accessed in random order.
    ///
    /// With a million nodes, huge pages save a fifth of the time of a heartbeat: the processor has to look up fewer addresses.
    @inlinable package init(reservingForRandomAccess capacity: Int) {
        self.init(unsafeUninitializedCapacity: capacity) { memory, _ in
            guard capacity >= Self.minInHugePages else { return }
            phi_prefer_huge_pages(memory.baseAddress, capacity * MemoryLayout<Element>.stride)
        }
    }

    /// The same as `append`, for an array that is accessed in random order.
    @inlinable package mutating func appendForRandomAccess(_ element: Element) {
        if count == capacity, count >= Self.minInHugePages {
            var larger = Self(reservingForRandomAccess: 2 * count)
            larger += self
            self = larger
        }
        append(element)
    }

    /// Removes the elements from an index on, and gives their memory back.
    @inlinable package mutating func release(from end: Int) {
        // `removeLast` would keep the memory.
        if end < count { self = Array(self[..<end]) }
    }

    /// Prefetches one element. Its size is a constant, so the compiler unrolls the loop.
    @inlinable @inline(__always) package func prefetch(_ index: Int) {
        withUnsafeBufferPointer { elements in
            guard elements.indices.contains(index), let first = elements.baseAddress else { return }
            let (start, size) = (UnsafeRawPointer(first + index), MemoryLayout<Element>.size)
            for line in 0..<(size + 63) / 64 { phi_prefetch(start + 64 * line) }
            // An element need not begin with a cache line.
            if size > MemoryLayout<Element>.alignment { phi_prefetch(start + (size - 1)) }
        }
    }

    /// Prefetches some elements into the cache, and does not wait for them.
    @inlinable @inline(__always) package func prefetch(_ elements: Range<Int>) {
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
