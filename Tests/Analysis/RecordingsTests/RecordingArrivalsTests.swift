import PhiAccrual
import PhiBinaryCoding
import PhiTestSupport
import Testing

@testable import PhiArrivalFiles
@testable import PhiRecordings

@Suite struct `The gaps of a recording` {
    /// Records one node as a service does: each file begins with the state of the detector. Times are seconds.
    private final class Recorder {
        private let scratch = Scratch()
        private var detector = Recorder.newDetector
        private var files: [[UInt8]] = []
        static let key = NodeKey(rawValue: 1)
        private static var newDetector: Detector { Detector(.init(levels: [.suspect()], model: .normal())) }

        init() { beginFile(at: 0) }

        func beginFile(at time: Int64, wallOffset: Int64 = 0, afterRestart: Bool = false) {
            if afterRestart { detector = Self.newDetector }
            var state = BinaryWriter()
            detector.write(to: &state)
            let header = RecordingHeader(
                createdAt: at(time + wallOffset).nanoseconds, start: at(time), wallOffset: at(wallOffset).nanoseconds,
                program: "test", detector: "normal")
            files.append(SegmentStart(header, checkpoint: state.bytes, names: []).bytes)
        }
        func apply(_ input: DetectorInput, isRecorded: Bool = true) {
            var (events, records) = ([Event](), RecordBuffer())
            detector.apply(input, into: &events)
            records.append(input)
            if isRecorded { files[files.count - 1] += records.bytes }
        }
        /// Heartbeats at these times. Their sequence numbers are the times, plus `shift`.
        func receive(
            _ times: Int64..., shift: Int64 = 0, of incarnation: UInt32 = 5, report: Heartbeat.Report = .alive,
            isRecorded: Bool = true
        ) {
            for time in times {
                var heartbeat = Heartbeat(
                    key: Self.key, incarnation: incarnation, sequence: UInt32(truncatingIfNeeded: time + shift),
                    sent: time, announcedInterval: 1_000_000_000)
                heartbeat.report = report
                apply(.heartbeats([heartbeat], at: at(time)), isRecorded: isRecorded)
            }
        }
        func at(_ seconds: Int64) -> Instant { Instant(nanoseconds: seconds * 1_000_000_000) }

        /// The times of the arrivals, with `|` for a silence that is no gap, and `||` for a restart.
        func arrivals() throws -> String {
            for (number, bytes) in files.enumerated() { _ = try scratch.file("phi-\(number).phirec", holding: bytes) }
            var words: [String] = []
            try ArrivalFile(scratch.folder).open().forEachArrival(onNote: { _ in }) { row in
                if row.silence != .gap { words.append(row.silence == .restart ? "||" : "|") }
                words.append("\(row.arrival / 1_000_000_000)")
            }
            return words.joined(separator: " ")
        }
    }
    private let recorder = Recorder()

    @Test func `include long silences, and end at no duplicate or stale heartbeat`() throws {
        recorder.receive(1, 2, shift: -3)
        recorder.receive(3, shift: -4)
        recorder.receive(4, of: 4)
        recorder.receive(60, 61, shift: -3)
        #expect(try recorder.arrivals() == "1 2 60 61")
    }

    @Test func `neither end nor begin at a goodbye or a failure report`() throws {
        recorder.receive(1, 2)
        recorder.receive(3, report: .leaving)
        recorder.receive(10, 11)
        recorder.receive(12, report: .failed)
        recorder.receive(20, 21)
        #expect(try recorder.arrivals() == "1 2 | 10 11 | 20 21")
    }

    @Test func `span no restart, whatever numbers the node then has`() throws {
        recorder.receive(1, 2)
        recorder.receive(10, 11, of: 6)
        // The detector accepts a lower incarnation, and a jump, with the third heartbeat.
        recorder.receive(20, 21, 22, 23, of: 1)
        recorder.receive(30, 31, 32, 33, shift: 1_000_000, of: 1)
        #expect(try recorder.arrivals() == "1 2 || 10 11 || 22 23 || 32 33")
    }

    @Test func `span no pause of the node or of the detector`() throws {
        recorder.receive(1, 2)
        recorder.apply(.pause(Recorder.key, until: recorder.at(8), reason: "", at: recorder.at(2)))
        recorder.receive(10, 11)
        recorder.apply(.pause(Recorder.key, until: recorder.at(99), reason: "", at: recorder.at(11)))
        recorder.apply(.resumption(Recorder.key, at: recorder.at(15)))
        recorder.receive(20, 21)
        recorder.apply(.ignoredSilence(from: recorder.at(21), to: recorder.at(29)))
        recorder.receive(30, 31)
        #expect(try recorder.arrivals() == "1 2 | 10 11 | 20 21 | 30 31")
    }

    @Test func `are left out while timestamps are uncertain, unless they are far longer`() throws {
        recorder.receive(1, 2)
        recorder.apply(.timestampUncertainty(800_000_000))
        recorder.receive(3, 20)
        #expect(try recorder.arrivals() == "1 2 | 3 20")
    }

    @Test func `are found among inputs with extreme values`() throws {
        recorder.receive(1, 2)
        for input in try DetectorInput.specimens() { recorder.apply(input) }
        recorder.apply(.heartbeats([Heartbeat(key: Recorder.key, sequence: 0)], at: Instant(nanoseconds: .max)))
        #expect(try recorder.arrivals().hasPrefix("1 2 "))
    }

    @Test func `span no pause that began before the file`() throws {
        recorder.receive(1, isRecorded: false)
        recorder.apply(.pause(Recorder.key, until: recorder.at(15), reason: "", at: recorder.at(1)), isRecorded: false)
        recorder.beginFile(at: 2)
        recorder.receive(3, 20, 21)
        #expect(try recorder.arrivals() == "3 | 20 21")
    }

    @Test func `continue in the next file, even if the wall clock was set`() throws {
        recorder.receive(1, 2)
        recorder.beginFile(at: 5, wallOffset: -100)
        recorder.beginFile(at: 6)
        recorder.receive(10, 11)
        #expect(try recorder.arrivals() == "1 2 10 11")
    }

    @Test func `span no time in which nothing was recorded`() throws {
        recorder.receive(1, 2)
        recorder.receive(3, 4, isRecorded: false)
        recorder.beginFile(at: 4)
        recorder.receive(5, 6)
        recorder.beginFile(at: 19, afterRestart: true)
        recorder.receive(20, 21)
        // The machine starts again, with a wall clock that is behind.
        recorder.beginFile(at: 0, afterRestart: true)
        recorder.receive(1, 2, shift: 30)
        #expect(try recorder.arrivals() == "1 2 | 5 6 | 20 21 | 22 23")
    }
}
