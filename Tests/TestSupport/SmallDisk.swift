import Foundation

/// A small in-memory disk that a test can fill. It is unmounted when this value is destroyed.
package final class SmallDisk: Sendable {
    package let path: String
    /// Whether this process may mount a disk, which takes root.
    package static let mayMount = SmallDisk(mebibytes: 1) != nil

    /// - Parameter files: Maximum number of files and folders, with the disk's own folder; nil without a limit.
    package init?(at path: String = temporaryPath(), mebibytes: Int, files: Int? = nil) {
        self.path = path
        try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        let options = "size=\(mebibytes)m" + (files.map { ",nr_inodes=\($0)" } ?? "")
        guard mount("none", path, "tmpfs", 0, options) == 0 else { return nil }
    }
    deinit {
        umount2(path, Int32(MNT_DETACH))
        rmdir(path)
    }
    package func fill() {
        let file = FileHandle(
            fileDescriptor: open(path + "/ballast", O_WRONLY | O_CREAT | O_APPEND, 0o600), closeOnDealloc: true)
        for size in [4096, 1] { while (try? file.write(contentsOf: Data(repeating: 1, count: size))) != nil {} }
    }
    package func makeRoom() { unlink(path + "/ballast") }
    /// Remounts the disk read-only.
    /// - Returns: Whether it succeeded.
    package func protect() -> Bool { mount("none", path, "tmpfs", UInt(MS_REMOUNT | MS_RDONLY), "") == 0 }
}
