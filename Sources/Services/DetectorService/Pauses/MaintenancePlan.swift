import PhiConfiguration

/// When the configured maintenance windows begin. Instants are in Unix nanoseconds.
struct MaintenancePlan {
    let windows: [MaintenanceWindow]
    /// The last end of each window that was returned.
    private(set) var ends: [Int64]
    /// In the past at first, because a window may have begun before the detector was started.
    private(set) var nextStart: Int64

    init(_ windows: [MaintenanceWindow]) {
        self.windows = windows
        ends = windows.map { _ in .min }
        nextStart = windows.isEmpty ? .max : .min
    }

    /// The windows that began since the last call, with their ends.
    mutating func begun(at now: Int64) -> [(window: MaintenanceWindow, end: Int64)] {
        guard now >= nextStart else { return [] }
        nextStart = windows.compactMap { $0.nextStart(after: now) }.min() ?? .max
        return windows.indices.compactMap { index in
            guard let end = windows[index].end(at: now), end > ends[index] else { return nil }
            ends[index] = end
            return (windows[index], end)
        }
    }
}
