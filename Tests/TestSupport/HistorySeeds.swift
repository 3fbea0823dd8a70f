import Foundation

/// The seeds of generated histories. PHI_HISTORIES sets their number for a long run.
package func historySeeds(_ count: UInt64, quickly quickCount: UInt64) -> [UInt64] {
    guard let stated = ProcessInfo.processInfo.environment["PHI_HISTORIES"].flatMap(UInt64.init) else {
        return Array(seeds(count, quickly: quickCount))
    }
    return Array(0..<stated)
}
