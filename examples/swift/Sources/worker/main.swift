// Squares the numbers that the coordinator sends. Its port is a label of its heartbeats.
//
//     swift run worker worker-1 0.05    # its name, and the seconds that a task takes
import Glibc
import HeartbeatPublisher
import HeartbeatPublisherLifecycle
import Logging
import ServiceLifecycle
import Wire

struct Server: Service {
    let wire: Wire
    let timePerTask: Duration

    /// At a graceful shutdown, it drops its task. The coordinator gives that to another worker.
    func run() async throws {
        do {
            try await cancelWhenGracefulShutdown { try await serve() }
        } catch is CancellationError {}
    }

    private func serve() async throws {
        while true {
            let request = try await wire.receive()
            print("working on \(request.number)")
            fflush(nil)
            try await Task.sleep(for: timePerTask)
            try wire.send(request.number * request.number, to: request.sender)
        }
    }
}

guard CommandLine.arguments.count == 3, let seconds = Double(CommandLine.arguments[2]) else {
    print("usage: worker NAME SECONDS")
    exit(64)
}
let name = CommandLine.arguments[1]
let server = Server(wire: try Wire(), timePerTask: .seconds(seconds))
let logger = Logger(label: "worker")

let node = try HeartbeatPublisher(group: "workers", node: name, labels: ["port": "\(server.wire.port)"])
let group = ServiceGroup(services: [server], gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
try await node.run(group)
