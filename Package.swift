// swift-tools-version: 6.2
import PackageDescription

// CI sets PHI_WARNINGS_AS_ERRORS. A user's newer compiler may emit warnings that ours does not.
let strict: [SwiftSetting] =
    Context.environment["PHI_WARNINGS_AS_ERRORS"] == nil ? [] : [.treatAllWarnings(as: .error)]

// Tests replay and simulate millions of heartbeats. `tools/test` sets PHI_OPTIMIZE_TESTS, and the modules that compute are then
// optimised in debug builds, too. Without it there are no unsafe flags, which would keep other packages from using this one.
let computing: [SwiftSetting] =
    strict + (Context.environment["PHI_OPTIMIZE_TESTS"] == nil ? [] : [.unsafeFlags(["-O"])])

// On Debian, pkg-config's flags for libzmq name folders that make SwiftPM print warnings at each build, and the library
// is on the default paths anyway. Homebrew's library is not, so other platforms use pkg-config.
#if os(Linux)
    let pkgConfigOfZeroMQ: String? = nil
    let pkgConfigOfSodium: String? = nil
#else
    let pkgConfigOfZeroMQ: String? = "libzmq"
    let pkgConfigOfSodium: String? = "libsodium"
#endif

// Lets libzmq find the function of `CRandomFill`. Only for the programs: the libraries must have no unsafe flags.
let exportingRandomFill: [LinkerSetting] = [
    .unsafeFlags(["-Xlinker", "--export-dynamic-symbol=_ZnwmRKSt9nothrow_t"], .when(platforms: [.linux]))
]

let package = Package(
    name: "phi",
    platforms: [.macOS(.v26)],
    products: [
        .executable(name: "phi", targets: ["phi"]),
        .executable(name: "phi-beat", targets: ["phi-beat"]),
        .library(name: "PhiAccrual", targets: ["PhiAccrual"]),
        .library(name: "HeartbeatPublisher", targets: ["HeartbeatPublisher"]),
        .library(name: "PhiClient", targets: ["PhiClient"]),
        // Apart, so that a node that only publishes does not link ServiceLifecycle.
        .library(name: "HeartbeatPublisherLifecycle", targets: ["HeartbeatPublisherLifecycle"]),
        .library(name: "PhiClientLifecycle", targets: ["PhiClientLifecycle"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.2.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/groue/GRDB.swift", from: "7.10.0"),
        // Without traits: its support of swift-configuration and of the whole Foundation is not used.
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1", traits: []),
        // Their types are part of Hummingbird's interface.
        .package(url: "https://github.com/apple/swift-http-types", from: "1.8.0", traits: []),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-nio-extras", from: "1.34.1"),
        .package(url: "https://github.com/jpsim/Yams", from: "6.2.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: [
        // C libraries.
        .systemLibrary(
            name: "CZeroMQ", pkgConfig: pkgConfigOfZeroMQ,
            providers: [.apt(["libzmq3-dev"]), .brew(["zeromq"])]),
        .systemLibrary(
            name: "CSodium", pkgConfig: pkgConfigOfSodium,
            providers: [.apt(["libsodium-dev"]), .brew(["libsodium"])]),
        .systemLibrary(name: "CZlib", providers: [.apt(["zlib1g-dev"])]),
        .systemLibrary(name: "CCurl", providers: [.apt(["libcurl4-openssl-dev"]), .brew(["curl"])]),
        .systemLibrary(name: "CAres", providers: [.apt(["libc-ares-dev"]), .brew(["c-ares"])]),
        .systemLibrary(name: "CLinux"),
        .systemLibrary(name: "CPrefetch"),
        .systemLibrary(name: "CMath"),

        // What differs between operating systems.
        .target(name: "Platform", dependencies: ["CLinux"], path: "Sources/Platform/System", swiftSettings: strict),
        .target(name: "CRandomFill", path: "Sources/Platform/CRandomFill"),
        .target(name: "PlatformFoundation", path: "Sources/Platform/Foundation", swiftSettings: strict),

        // The algorithm and other pure code.
        .target(name: "BinaryCoding", swiftSettings: computing),
        .target(name: "PhiAccrual", dependencies: ["BinaryCoding", "CMath", "CPrefetch"], swiftSettings: computing),
        .target(
            name: "HeartbeatProtocol", dependencies: ["PhiAccrual", "Platform", "PlatformFoundation", "CSodium"],
            swiftSettings: strict),
        .target(name: "Traces", dependencies: ["Platform", "CZlib"], swiftSettings: strict),

        .target(
            name: "Evaluation",
            dependencies: ["BinaryCoding", "CMath", "PhiAccrual", "Platform", "Recordings", "Traces"],
            swiftSettings: computing),

        // Seeded nodes, networks, and faults, which drive the real detector in virtual time.
        .target(
            name: "Simulation",
            dependencies: [
                "CMath", "Evaluation", "PhiAccrual", .product(name: "HeapModule", package: "swift-collections"),
            ],
            swiftSettings: computing),

        // What intervals, policies, and topologies cost and give, before anything is deployed.
        .target(
            name: "Planning",
            dependencies: [
                "Charts", "CMath", "Evaluation", "Gossip", "GossipSimulation", "HeartbeatProtocol", "PhiAccrual",
                "Simulation", "Traces",
            ],
            swiftSettings: computing),

        // Heartbeat counters that agents spread without a coordinator, and a cluster of them in virtual time.
        .target(
            name: "Gossip", dependencies: ["BinaryCoding", "HeartbeatProtocol", "PhiAccrual"], swiftSettings: computing),
        .target(
            name: "GossipSimulation",
            dependencies: [
                "CMath", "Evaluation", "Gossip", "HeartbeatProtocol", "PhiAccrual",
                .product(name: "HeapModule", package: "swift-collections"),
            ],
            swiftSettings: computing),

        .target(
            name: "Comparison", dependencies: ["CMath", "Evaluation", "PhiAccrual", "Recordings", "Traces"],
            swiftSettings: computing),
        .target(name: "Charts", dependencies: ["CMath"], swiftSettings: strict),
        .target(
            name: "ArrivalReport", dependencies: ["Charts", "CMath", "Evaluation", "HeartbeatProtocol", "PhiAccrual"],
            swiftSettings: strict),
        .target(
            name: "ComparisonReport",
            dependencies: ["ArrivalReport", "Charts", "Comparison", "Evaluation", "HeartbeatProtocol", "PhiAccrual"],
            swiftSettings: strict),

        // What is probed, and what the results mean.
        .target(name: "Probes", dependencies: ["PhiAccrual"], swiftSettings: strict),

        // Network profiles. The files in `Network` are embedded.
        .target(
            name: "NetworkProfiles", dependencies: ["PhiAccrual", "PlatformFoundation"], path: "Models",
            exclude: ["Lifecycle", "README.md"],
            resources: [.embedInCode("Network")], swiftSettings: strict),
        .target(
            name: "ProfileFitting",
            dependencies: [
                "CMath", "Comparison", "CSodium", "NetworkProfiles", "PhiAccrual", "Platform", "Recordings", "Traces",
            ],
            swiftSettings: strict),

        // Sockets, and the threads that wait for them.
        .target(name: "ZeroMQ", dependencies: ["CRandomFill", "CZeroMQ", "Platform"], swiftSettings: strict),
        .target(
            name: "EventLoop", dependencies: ["CSodium", "CZeroMQ", "PhiAccrual", "Platform", "ZeroMQ"],
            swiftSettings: strict),

        // Who may do what: role files, and the rights of keys and tokens.
        .target(
            name: "Roles", dependencies: ["CSodium", "HeartbeatProtocol", "PhiAccrual", "Platform", "ZeroMQ"],
            swiftSettings: strict),

        // The state that survives restarts, and the configuration read at the start.
        .target(
            name: "StateStore",
            dependencies: [
                "BinaryCoding", "HeartbeatProtocol", "PhiAccrual", "Platform", "CZlib",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "GRDB", package: "GRDB.swift"),
            ],
            swiftSettings: strict),
        // Not `Configuration`: swift-configuration has a module of that name, and many packages depend on it.
        .target(
            name: "PhiConfiguration",
            dependencies: [
                "HeartbeatProtocol", "NetworkProfiles", "PhiAccrual", "Platform", "Probes", "ZeroMQ", "Roles",
                .product(name: "Yams", package: "Yams"),
            ],
            path: "Sources/Configuration",
            swiftSettings: strict),
        // Recordings of everything that a detector received.
        .target(
            name: "Recordings", dependencies: ["BinaryCoding", "PhiAccrual", "Platform", "Traces", "CZlib"],
            swiftSettings: strict),

        // The shells: threads, processes, and the command line.
        .target(
            name: "HeartbeatPublisher",
            dependencies: ["EventLoop", "HeartbeatProtocol", "PhiAccrual", "Platform", "ZeroMQ"],
            swiftSettings: strict),
        .target(
            name: "PhiClient", dependencies: ["EventLoop", "HeartbeatProtocol", "PhiAccrual", "ZeroMQ"],
            swiftSettings: computing),
        .target(
            name: "HeartbeatPublisherLifecycle",
            dependencies: [
                "HeartbeatPublisher", .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .target(
            name: "PhiClientLifecycle",
            dependencies: ["PhiClient", .product(name: "ServiceLifecycle", package: "swift-service-lifecycle")],
            swiftSettings: strict),
        .target(
            name: "LoadGenerator",
            dependencies: ["EventLoop", "HeartbeatProtocol", "HeartbeatPublisher", "PhiAccrual", "ZeroMQ"],
            swiftSettings: strict),
        .target(
            name: "ChildProcesses",
            dependencies: ["HeartbeatProtocol", "PhiAccrual", "Platform", "PlatformFoundation"],
            swiftSettings: strict),
        // What the relay and the detector share as services that receive heartbeats.
        .target(
            name: "ReceivingService",
            dependencies: [
                "EventLoop", "HeartbeatProtocol", "PhiAccrual", "Platform", "ZeroMQ", "Roles",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .target(
            name: "HeartbeatRelay",
            dependencies: [
                "EventLoop", "HeartbeatProtocol", "PhiAccrual", "Platform", "ReceivingService", "ZeroMQ",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .target(
            name: "Prober",
            dependencies: [
                "CAres", "CCurl", "ChildProcesses", "EventLoop", "HeartbeatProtocol", "HeartbeatPublisher",
                "PhiAccrual", "Platform", "Probes", "ReceivingService", "ZeroMQ",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .target(
            name: "DetectorService",
            dependencies: [
                "BinaryCoding", "Evaluation", "EventLoop", "HeartbeatProtocol", "PhiAccrual", "Platform",
                "ReceivingService", "Recordings", "StateStore", "PhiConfiguration", "ZeroMQ", "Roles",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .target(
            name: "GossipService",
            dependencies: [
                "EventLoop", "Gossip", "HeartbeatProtocol", "HeartbeatPublisher", "PhiAccrual", "ReceivingService",
                "ZeroMQ", "Roles",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .target(
            name: "DetectorHTTP",
            dependencies: [
                "PhiConfiguration", "DetectorService", "EventLoop", "HeartbeatProtocol", "PhiAccrual", "Platform",
                "ArrivalReport", "Charts", "Evaluation", "ReceivingService", "Roles",
                .product(name: "HTTPTypes", package: "swift-http-types"),
                .product(name: "HummingbirdCore", package: "hummingbird"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTPTypes", package: "swift-nio-extras"),
                .product(name: "NIOPosix", package: "swift-nio"),
            ],
            exclude: ["Page"], swiftSettings: strict, plugins: ["EmbedPage"]),
        .target(
            name: "DetectorCluster",
            dependencies: [
                "CCurl", "DetectorService", "EventLoop", "HeartbeatProtocol", "PhiAccrual", "PhiClient",
                "PhiConfiguration",
                "Platform", "PlatformFoundation", "ReceivingService",
                .product(name: "DequeModule", package: "swift-collections"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .plugin(name: "EmbedPage", capability: .buildTool(), path: "Sources/EmbedPage"),

        // The two programs, and what they share.
        .target(
            name: "CommandSupport",
            dependencies: [
                "ChildProcesses", "PhiAccrual", "Platform", "ZeroMQ", "EventLoop",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .target(
            name: "NodeCommands",
            dependencies: [
                "ChildProcesses", "CommandSupport", "HeartbeatProtocol", "HeartbeatPublisher", "PhiAccrual", "Platform",
                "ZeroMQ",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            swiftSettings: strict),
        .executableTarget(
            name: "phi-beat",
            dependencies: [
                "CommandSupport", "HeartbeatProtocol", "NodeCommands",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            swiftSettings: strict, linkerSettings: exportingRandomFill),
        .executableTarget(
            name: "phi",
            dependencies: [
                "ChildProcesses", "Comparison", "ComparisonReport", "DetectorService", "Evaluation", "EventLoop",
                "ArrivalReport", "CommandSupport", "DetectorHTTP", "Gossip", "GossipService", "GossipSimulation",
                "NodeCommands", "DetectorCluster",
                "HeartbeatProtocol", "HeartbeatPublisher", "HeartbeatRelay", "LoadGenerator", "NetworkProfiles",
                "PhiAccrual", "PhiClient", "Planning", "Platform", "Prober", "Probes", "ProfileFitting",
                "ReceivingService", "Recordings",
                "Simulation",
                "PhiConfiguration", "Traces", "ZeroMQ", "Roles",
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict, linkerSettings: exportingRandomFill),

        // Tests. Only ZeroMQTests, EventLoopTests, HeartbeatRelayTests, DetectorServiceTests, and SystemTests use
        // real sockets.
        .target(
            name: "TestSupport", dependencies: ["PhiAccrual", "CZlib"], path: "Tests/TestSupport",
            swiftSettings: strict),
        .target(
            name: "SocketTestSupport", dependencies: ["ZeroMQ"], path: "Tests/SocketTestSupport",
            swiftSettings: strict),
        .testTarget(
            name: "RolesTests", dependencies: ["HeartbeatProtocol", "PhiAccrual", "Roles", "ZeroMQ"],
            swiftSettings: strict),
        .testTarget(name: "BinaryCodingTests", dependencies: ["BinaryCoding"], swiftSettings: strict),
        .testTarget(
            name: "PhiAccrualTests", dependencies: ["BinaryCoding", "PhiAccrual", "TestSupport"],
            exclude: ["Golden", "References"],
            swiftSettings: strict),
        .testTarget(
            name: "HeartbeatProtocolTests", dependencies: ["HeartbeatProtocol", "PhiAccrual", "TestSupport"],
            swiftSettings: strict),
        .testTarget(
            name: "TracesTests", dependencies: ["Traces", "CZlib"], exclude: ["Fixtures"], swiftSettings: strict),
        .testTarget(
            name: "EvaluationTests",
            dependencies: ["BinaryCoding", "Evaluation", "PhiAccrual", "Recordings", "Traces", "TestSupport"],
            exclude: ["Fixtures"], swiftSettings: strict),
        .testTarget(
            name: "ComparisonTests",
            dependencies: [
                "Comparison", "PhiConfiguration", "NetworkProfiles", "PhiAccrual", "Recordings", "Traces",
                "TestSupport",
            ],
            swiftSettings: strict),
        .testTarget(
            name: "SimulationTests",
            dependencies: ["NetworkProfiles", "PhiAccrual", "Simulation", "TestSupport"],
            exclude: ["Scenarios"], swiftSettings: strict),
        .testTarget(name: "ProbesTests", dependencies: ["PhiAccrual", "Probes"], swiftSettings: strict),
        .testTarget(
            name: "HeartbeatPublisherTests", dependencies: ["HeartbeatPublisher"], swiftSettings: strict),
        .testTarget(
            name: "PlanningTests",
            dependencies: ["Comparison", "NetworkProfiles", "PhiAccrual", "Planning", "Simulation", "Traces"],
            swiftSettings: strict),
        .testTarget(
            name: "GossipTests",
            dependencies: ["Gossip", "GossipSimulation", "HeartbeatProtocol", "NetworkProfiles", "PhiAccrual"],
            swiftSettings: strict),
        .testTarget(
            name: "NetworkProfilesTests", dependencies: ["NetworkProfiles", "PhiAccrual"], swiftSettings: strict),
        .testTarget(
            name: "ProfileFittingTests",
            dependencies: ["NetworkProfiles", "PhiAccrual", "ProfileFitting", "Recordings", "TestSupport"],
            swiftSettings: strict),
        .testTarget(
            name: "ChartsTests", dependencies: ["Charts", "PhiAccrual", "TestSupport"], swiftSettings: strict),
        .testTarget(
            name: "ComparisonReportTests",
            dependencies: [
                "ArrivalReport", "Comparison", "ComparisonReport", "Evaluation", "PhiAccrual", "TestSupport",
            ],
            swiftSettings: strict),
        .testTarget(
            name: "StateStoreTests",
            dependencies: [
                "BinaryCoding", "HeartbeatProtocol", "PhiAccrual", "Platform", "StateStore", "TestSupport",
                .product(name: "GRDB", package: "GRDB.swift"),
            ],
            exclude: ["Golden"],
            swiftSettings: strict),
        .testTarget(
            name: "ConfigurationTests", dependencies: ["PhiConfiguration", "NetworkProfiles", "PhiAccrual", "Probes"],
            swiftSettings: strict),
        .testTarget(
            name: "RecordingsTests",
            dependencies: ["BinaryCoding", "PhiAccrual", "Recordings", "TestSupport", "Traces"], exclude: ["Golden"],
            swiftSettings: strict),
        .testTarget(
            name: "ZeroMQTests", dependencies: ["EventLoop", "SocketTestSupport", "ZeroMQ"], swiftSettings: strict),
        .testTarget(
            name: "EventLoopTests", dependencies: ["EventLoop", "PhiAccrual", "SocketTestSupport", "ZeroMQ"],
            swiftSettings: strict),
        .testTarget(
            name: "PhiClientTests", dependencies: ["PhiClient", "HeartbeatProtocol", "PhiAccrual"],
            swiftSettings: strict),
        .testTarget(name: "LoadGeneratorTests", dependencies: ["LoadGenerator", "PhiAccrual"], swiftSettings: strict),
        .testTarget(
            name: "HeartbeatRelayTests",
            dependencies: [
                "EventLoop", "HeartbeatProtocol", "HeartbeatPublisher", "HeartbeatRelay", "PhiAccrual",
                "ReceivingService",
                "TestSupport", "ZeroMQ",
                .product(name: "Logging", package: "swift-log"),
            ],
            swiftSettings: strict),
        .testTarget(
            name: "DetectorServiceTests",
            dependencies: [
                "DetectorService", "HeartbeatProtocol", "HeartbeatPublisher", "HeartbeatPublisherLifecycle",
                "PhiAccrual", "PhiClient", "PhiClientLifecycle", "Platform",
                "ReceivingService", "Roles", "Recordings", "StateStore", "PhiConfiguration", "EventLoop", "TestSupport",
                "ZeroMQ",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: strict),
        .testTarget(
            name: "DetectorClusterTests",
            dependencies: ["DetectorCluster", "DetectorService", "HeartbeatProtocol", "PhiAccrual"],
            swiftSettings: strict),
        .testTarget(
            name: "DetectorHTTPTests",
            dependencies: [
                "PhiConfiguration", "DetectorHTTP", "DetectorService", "HeartbeatProtocol", "PhiAccrual", "TestSupport",
            ],
            exclude: ["Golden"], swiftSettings: strict),
        .testTarget(
            name: "SystemTests",
            dependencies: [
                "phi", "BinaryCoding", "ChildProcesses", "Comparison", "HeartbeatProtocol", "NetworkProfiles",
                "PhiAccrual", "PhiClient",
                "Recordings", "Simulation", "StateStore",
                "PhiConfiguration", "TestSupport", "ZeroMQ",
            ],
            exclude: ["Scripts"],
            swiftSettings: strict),
    ],
    swiftLanguageModes: [.v6]
)

// `tools/bench` sets PHI_BENCHMARKS. Its programs measure parts that other packages do not see, so they belong to this one, but
// nothing else needs what they depend on.
if Context.environment["PHI_BENCHMARKS"] != nil {
    // Without traits: the allocation counters are not used.
    package.dependencies.append(.package(url: "https://github.com/ordo-one/benchmark", from: "1.38.1", traits: []))
    package.targets += [
        .target(name: "Floors", path: "tools/benchmarks/Floors"),
        .executableTarget(
            name: "Heartbeats",
            dependencies: [
                "Floors", "HeartbeatProtocol", "PhiAccrual", .product(name: "Benchmark", package: "benchmark"),
            ],
            path: "tools/benchmarks/Benchmarks/Heartbeats",
            plugins: [.plugin(name: "BenchmarkPlugin", package: "benchmark")]),
        .executableTarget(
            name: "Service", dependencies: ["EventLoop", "HeartbeatProtocol", "PhiAccrual", "PhiClient", "ZeroMQ"],
            path: "tools/benchmarks/Service"),
    ]
}
