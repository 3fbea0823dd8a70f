// swift-tools-version: 6.3
import PackageDescription

/// The folders of `Sources` and of `Tests`. An area imports only itself and the areas above it, and `clients` and `analysis` do not
/// import each other. `tools/tidy` checks that.
enum Area: String {
    case base = "Base"
    case core = "Core"
    case clients = "Clients"
    case analysis = "Analysis"
    case services = "Services"
    case programs = "Programs"
}

// On Debian, pkg-config's flags for libzmq name folders that make SwiftPM print warnings at each build, and the library
// is on the default paths anyway. Homebrew's library is not, so other platforms use pkg-config.
#if os(Linux)
    let pkgConfigOfZeroMQ: String? = nil
    let pkgConfigOfSodium: String? = nil
    let pkgConfigOfYAML: String? = nil
#else
    let pkgConfigOfZeroMQ: String? = "libzmq"
    let pkgConfigOfSodium: String? = "libsodium"
    let pkgConfigOfYAML: String? = "yaml-0.1"
#endif

let base: [Target] = [
    .cLibrary("CZeroMQ", pkgConfig: pkgConfigOfZeroMQ, [.apt(["libzmq3-dev"]), .brew(["zeromq"])]),
    .cLibrary("CSodium", pkgConfig: pkgConfigOfSodium, [.apt(["libsodium-dev"]), .brew(["libsodium"])]),
    .cLibrary("CSQLite", [.apt(["libsqlite3-dev"])]),
    .cLibrary("CYaml", pkgConfig: pkgConfigOfYAML, [.apt(["libyaml-dev"]), .brew(["libyaml"])]),
    .cLibrary("CZlib", [.apt(["zlib1g-dev"])]),
    .cLibrary("CCurl", [.apt(["libcurl4-openssl-dev"]), .brew(["curl"])]),
    .cLibrary("CAres", [.apt(["libc-ares-dev"]), .brew(["c-ares"])]),
    .cLibrary("CLinux"),
    .cLibrary("CPrefetch"),
    .cLibrary("CMath"),
    .module(.base, "Basics", settings: .computing),
    .module(.base, "BinaryCoding", settings: .computing),
    .module(.base, "PlainText", settings: .computing),
    // What differs between operating systems.
    .module(.base, "Platform", ["CLinux", "PlainText"], folder: "Platform/System"),
    .target(name: "CRandomFill", path: "Sources/Base/Platform/CRandomFill"),
    .target(name: "CReplacements", path: "Sources/Base/Platform/CReplacements"),
    .module(.base, "PlatformFoundation", folder: "Platform/Foundation"),
    .module(.base, "CivilTime", ["Basics", "Platform"], settings: .computing),
    .module(.base, "ZeroMQ", ["CRandomFill", "CZeroMQ", "Platform"]),
    .module(.base, "EventLoop", ["Basics", "CSodium", "Platform", "ZeroMQ"]),
    .module(.base, "Invitations", ["Basics", "CSodium", "Platform", "ZeroMQ"]),
    .module(.base, "Curl", ["Basics", "CCurl", "EventLoop", "Platform"]),
    .module(.base, "DurableFiles", ["Basics", "BinaryCoding", "CSodium", "Platform"]),
    .module(.base, "ChildProcesses", ["Basics", "Platform", "PlatformFoundation"]),
]

let core: [Target] = [
    .module(.core, "HeartbeatFormat", ["Basics", "CSodium", "PlatformFoundation"]),
    .module(.core, "PhiAccrual", ["Basics", "BinaryCoding", "CMath", "CPrefetch"], settings: .computing),
    .module(.core, "HeartbeatProtocol", ["Basics", "HeartbeatFormat", "PhiAccrual", "Platform", "PlatformFoundation"]),
    .module(.core, "Gossip", ["BinaryCoding", "HeartbeatProtocol", "PhiAccrual"], settings: .computing),
    .module(.core, "Tuning", ["HeartbeatProtocol", "PhiAccrual"], settings: .computing),
    .module(
        .core, "Incidents", ["BinaryCoding", "CMath", "HeartbeatProtocol", "PhiAccrual", "Tuning", .heap, .ordered],
        settings: .computing),
    .module(.core, "Probes", ["HeartbeatFormat", "PhiAccrual"]),
    // The files in `Network` are embedded.
    .target(
        name: "NetworkProfiles", dependencies: ["HeartbeatProtocol", "PhiAccrual", "PlatformFoundation"],
        path: "Models",
        exclude: ["Lifecycle", "README.md"], resources: [.embedInCode("Network")], swiftSettings: .strict),
]

let clients: [Target] = [
    .module(
        .clients, "HeartbeatPublisher",
        ["Basics", "EventLoop", "HeartbeatFormat", "Invitations", "PlainText", "Platform", "ZeroMQ"]),
    .module(
        .clients, "PhiClient", ["EventLoop", "HeartbeatProtocol", "Invitations", "PhiAccrual", "ZeroMQ"],
        settings: .computing),
    .module(.clients, "HeartbeatPublisherLifecycle", ["HeartbeatPublisher", .serviceLifecycle]),
    .module(.clients, "PhiClientLifecycle", ["PhiClient", .serviceLifecycle]),
    .module(
        .clients, "EventHooks",
        ["ChildProcesses", "DurableFiles", "HeartbeatProtocol", "PhiAccrual", "PhiClient", "Platform"]),
    .module(
        .clients, "Notifications",
        [
            "BinaryCoding", "ChildProcesses", "CSodium", "Curl", "DurableFiles", "EventLoop", "HeartbeatProtocol",
            "Incidents", "PhiAccrual", "Platform", "PlatformFoundation", "ZeroMQ",
        ], settings: .computing),
    .module(
        .clients, "LoadGenerator", ["EventLoop", "HeartbeatProtocol", "HeartbeatPublisher", "PhiAccrual", "ZeroMQ"]),
]

let analysis: [Target] = [
    .module(.analysis, "Traces", ["Basics", "CivilTime", "CZlib", "PlainText", "Platform"], settings: .computing),
    .module(.analysis, "Recordings", ["BinaryCoding", "CZlib", "PhiAccrual", "PlainText", "Platform", "Traces"]),
    .module(
        .analysis, "Evaluation",
        ["BinaryCoding", "CMath", "HeartbeatProtocol", "PhiAccrual", "Platform", "Recordings", "Traces", "Tuning"],
        settings: .computing),
    .module(
        .analysis, "Comparison",
        ["CMath", "CSodium", "Evaluation", "NetworkProfiles", "PhiAccrual", "Platform", "Recordings", "Traces"],
        settings: .computing),
    .module(
        .analysis, "Simulation", ["CMath", "Evaluation", "Gossip", "HeartbeatProtocol", "PhiAccrual", .heap],
        settings: .computing),
    .module(
        .analysis, "Planning",
        ["Charts", "CMath", "Evaluation", "Gossip", "HeartbeatProtocol", "PhiAccrual", "Simulation", "Traces"],
        settings: .computing),
    .module(.analysis, "Charts", ["CMath"]),
    .module(.analysis, "ArrivalReport", ["Charts", "CMath", "Evaluation", "HeartbeatProtocol", "PhiAccrual"]),
    .module(
        .analysis, "ComparisonReport",
        ["ArrivalReport", "Charts", "Comparison", "Evaluation", "HeartbeatProtocol", "PhiAccrual"]),
]

let services: [Target] = [
    .module(.services, "Roles", ["CSodium", "HeartbeatProtocol", "Invitations", "PhiAccrual", "Platform", "ZeroMQ"]),
    .module(
        .services, "ReceivingService",
        [
            "EventLoop", "HeartbeatProtocol", "Invitations", "PhiAccrual", "Platform", "Roles", "ZeroMQ", .logging,
            .serviceLifecycle,
        ]),
    // Not `Configuration`: swift-configuration has a module of that name, and many packages depend on it.
    .module(
        .services, "PhiConfiguration",
        [
            "CivilTime", "CYaml", "HeartbeatProtocol", "Incidents", "Invitations", "NetworkProfiles", "Notifications",
            "PhiAccrual", "PlainText", "Platform", "PlatformFoundation", "Probes", "Roles", "ZeroMQ",
        ], settings: .cold),
    .module(
        .services, "StateStore",
        [
            "BinaryCoding", "CSQLite", "CZlib", "DurableFiles", "HeartbeatProtocol", "PhiAccrual", "Platform",
            "PlatformFoundation", .deque,
        ], settings: .computing),
    .module(
        .services, "DetectorService",
        [
            "BinaryCoding", "DurableFiles", "Evaluation", "EventLoop", "HeartbeatProtocol", "Incidents",
            "Notifications", "PhiAccrual", "PhiConfiguration", "Platform", "PlatformFoundation", "ReceivingService",
            "Recordings", "Roles", "StateStore", "Tuning", "ZeroMQ", .deque, .heap, .logging,
            .serviceLifecycle,
        ]),
    .module(
        .services, "DetectorHTTP",
        [
            "ArrivalReport", "Charts", "DetectorService", "Evaluation", "EventLoop", "HeartbeatProtocol", "PhiAccrual",
            "PhiConfiguration", "Platform", "ReceivingService", "Roles", .httpTypes, .hummingbird, .logging, .nioCore,
            .nioHTTPTypes, .nioPosix,
        ], exclude: ["Page"], plugins: ["EmbedPage"]),
    .module(
        .services, "DetectorCluster",
        [
            "Curl", "DetectorService", "DurableFiles", "EventLoop", "HeartbeatProtocol", "HeartbeatPublisher",
            "Incidents", "Notifications", "PhiAccrual", "PhiClient",
            "PhiConfiguration", "Platform", "PlatformFoundation", "ReceivingService", "Roles", "StateStore", .deque,
            .logging,
            .serviceLifecycle,
        ], settings: .computing),
    .module(
        .services, "HeartbeatRelay",
        [
            "EventLoop", "HeartbeatProtocol", "PhiAccrual", "Platform", "ReceivingService", "ZeroMQ", .logging,
            .serviceLifecycle,
        ]),
    .module(
        .services, "Prober",
        [
            "CAres", "CCurl", "ChildProcesses", "Curl", "EventLoop", "HeartbeatProtocol", "HeartbeatPublisher",
            "PhiAccrual", "Platform", "Probes", "ReceivingService", "ZeroMQ", .logging, .serviceLifecycle,
        ]),
    .module(
        .services, "GossipService",
        [
            "DurableFiles", "EventLoop", "Gossip", "HeartbeatProtocol", "HeartbeatPublisher", "PhiAccrual",
            "ReceivingService", "Roles", "ZeroMQ", .logging, .serviceLifecycle,
        ]),
    .plugin(name: "EmbedPage", capability: .buildTool(), path: "Sources/Services/EmbedPage"),
]

let programs: [Target] = [
    .module(
        .programs, "CommandSupport",
        [
            "Basics", "ChildProcesses", "EventLoop", "Invitations", "Platform", "PlatformFoundation", "ZeroMQ",
            .argumentParser, .unixSignals,
        ]),
    .module(
        .programs, "NodeCommands",
        [
            "Basics", "ChildProcesses", "CommandSupport", "EventLoop", "HeartbeatFormat", "HeartbeatPublisher",
            "Invitations", "Platform", "ZeroMQ", .argumentParser,
        ]),
    // What commands do for each event or heartbeat. It is not in PhiCommands, which is built without optimisation.
    .module(
        .programs, "Watching",
        [
            "ArrivalReport", "CommandSupport", "DetectorCluster", "DurableFiles", "Evaluation", "EventHooks",
            "EventLoop", "HeartbeatProtocol",
            "Incidents",
            "Notifications", "PhiAccrual", "PhiClient", "PhiConfiguration", "PlainText", "Platform", "Recordings",
            "Traces", "ZeroMQ",
        ]),
    .module(
        .programs, "PhiCommands",
        [
            "ArrivalReport", "ChildProcesses", "CivilTime", "CommandSupport", "Comparison", "ComparisonReport",
            "DetectorCluster", "DetectorHTTP", "DetectorService", "DurableFiles", "Evaluation", "EventHooks",
            "EventLoop", "Gossip", "GossipService", "HeartbeatProtocol", "HeartbeatPublisher", "HeartbeatRelay",
            "Invitations", "LoadGenerator", "NetworkProfiles", "NodeCommands", "Notifications",
            "PhiAccrual", "PhiClient", "PhiConfiguration", "PlainText", "Planning", "Platform", "PlatformFoundation",
            "Prober", "Probes", "ReceivingService", "Recordings", "Roles", "Simulation", "StateStore", "Traces",
            "Watching", "ZeroMQ", .argumentParser, .logging, .serviceLifecycle, .unixSignals,
        ], settings: .cold),
    .program("phi", ["CommandSupport", "CReplacements", "PhiCommands"]),
    .program("phi-beat", ["Basics", "CommandSupport", "CReplacements", "NodeCommands", .argumentParser]),
]

// Only ZeroMQTests, EventLoopTests, HeartbeatRelayTests, DetectorServiceTests, and SystemTests use real sockets.
let tests: [Target] = [
    .target(
        name: "TestSupport", dependencies: ["CZlib", "PhiAccrual"], path: "Tests/TestSupport", swiftSettings: .strict),
    .target(
        name: "SocketTestSupport", dependencies: ["ZeroMQ"], path: "Tests/SocketTestSupport", swiftSettings: .strict),
    .target(name: "CSerialTests", path: "Tests/CSerialTests"),
    .tests(.base, "BinaryCodingTests", ["BinaryCoding"]),
    .tests(.base, "CivilTimeTests", ["CivilTime", "Platform"]),
    .tests(.base, "CurlTests", ["Curl"]),
    .tests(.base, "DurableFilesTests", ["DurableFiles"]),
    .tests(.base, "EventLoopTests", ["EventLoop", "PhiAccrual", "SocketTestSupport", "ZeroMQ"]),
    .tests(.base, "PlainTextTests", ["PlainText"]),
    .tests(.base, "ZeroMQTests", ["EventLoop", "Platform", "SocketTestSupport", "ZeroMQ"]),
    .tests(
        .core, "GossipTests",
        ["Gossip", "HeartbeatProtocol", "NetworkProfiles", "PhiAccrual", "Simulation", "TestSupport"]),
    .tests(.core, "HeartbeatProtocolTests", ["HeartbeatProtocol", "PhiAccrual", "TestSupport"]),
    .tests(
        .core, "IncidentsTests",
        [
            "BinaryCoding", "HeartbeatProtocol", "Incidents", "NetworkProfiles", "PhiAccrual", "Simulation",
            "TestSupport",
        ],
        exclude: ["Golden"]),
    .tests(.core, "NetworkProfilesTests", ["NetworkProfiles", "PhiAccrual"]),
    .tests(
        .core, "PhiAccrualTests", ["BinaryCoding", "PhiAccrual", "TestSupport"], exclude: ["Golden", "References"]),
    .tests(.core, "ProbesTests", ["HeartbeatFormat", "PhiAccrual", "Probes", "TestSupport"]),
    .tests(
        .clients, "EventHooksTests",
        ["ChildProcesses", "EventHooks", "HeartbeatProtocol", "PhiAccrual", "TestSupport"]),
    .tests(.clients, "HeartbeatPublisherTests", ["Basics", "HeartbeatPublisher"]),
    .tests(.clients, "LoadGeneratorTests", ["LoadGenerator", "PhiAccrual"]),
    .tests(
        .clients, "NotificationsTests",
        ["Curl", "HeartbeatProtocol", "Incidents", "Notifications", "PhiAccrual", "TestSupport"]),
    .tests(.clients, "PhiClientTests", ["HeartbeatProtocol", "PhiAccrual", "PhiClient", "TestSupport"]),
    .tests(.analysis, "ChartsTests", ["Charts", "PhiAccrual", "TestSupport"]),
    .tests(
        .analysis, "ComparisonReportTests",
        ["ArrivalReport", "Comparison", "ComparisonReport", "Evaluation", "PhiAccrual", "TestSupport"]),
    .tests(
        .analysis, "ComparisonTests",
        ["Comparison", "NetworkProfiles", "PhiAccrual", "Planning", "Recordings", "TestSupport", "Traces"]),
    .tests(
        .analysis, "EvaluationTests",
        [
            "BinaryCoding", "Evaluation", "HeartbeatProtocol", "PhiAccrual", "Recordings", "TestSupport", "Traces",
            "Tuning",
        ], exclude: ["Fixtures"]),
    .tests(
        .analysis, "PlanningTests", ["Comparison", "NetworkProfiles", "PhiAccrual", "Planning", "Simulation", "Traces"]),
    .tests(
        .analysis, "RecordingsTests", ["BinaryCoding", "PhiAccrual", "Recordings", "TestSupport", "Traces"],
        exclude: ["Golden"]),
    .tests(
        .analysis, "SimulationTests",
        ["HeartbeatProtocol", "NetworkProfiles", "PhiAccrual", "Simulation", "TestSupport"],
        exclude: ["Scenarios"]),
    .tests(.analysis, "TracesTests", ["CZlib", "TestSupport", "Traces"], exclude: ["Fixtures"]),
    .tests(
        .services, "ConfigurationTests",
        [
            "HeartbeatProtocol", "NetworkProfiles", "Notifications", "PhiAccrual", "PhiConfiguration", "Platform",
            "Probes",
        ]),
    .tests(
        .services, "DetectorClusterTests",
        [
            "DetectorCluster", "DetectorService", "HeartbeatProtocol", "Incidents", "Notifications", "PhiAccrual",
            "PhiClient", "StateStore", "TestSupport",
        ], settings: .computing),
    .tests(
        .services, "DetectorHTTPTests",
        [
            "DetectorHTTP", "DetectorService", "HeartbeatProtocol", "PhiAccrual", "PhiConfiguration", "Roles",
            "TestSupport", .nioCore, .nioEmbedded,
        ],
        exclude: ["Golden"]),
    .tests(
        .services, "DetectorServiceTests",
        [
            "ArrivalReport", "BinaryCoding", "DetectorService", "Evaluation", "EventLoop", "HeartbeatProtocol",
            "HeartbeatPublisher", "HeartbeatPublisherLifecycle", "Incidents", "NetworkProfiles", "PhiAccrual",
            "PhiClient",
            "PhiClientLifecycle", "PhiConfiguration", "Platform", "ReceivingService", "Recordings", "Roles",
            "Simulation", "StateStore", "TestSupport", "Tuning", "ZeroMQ", .logging, .serviceLifecycle,
        ]),
    .tests(
        .services, "HeartbeatRelayTests",
        [
            "EventLoop", "HeartbeatProtocol", "HeartbeatPublisher", "HeartbeatRelay", "PhiAccrual", "ReceivingService",
            "TestSupport", "ZeroMQ", .logging,
        ]),
    .tests(.services, "RolesTests", ["HeartbeatProtocol", "Invitations", "PhiAccrual", "Roles", "ZeroMQ"]),
    .tests(
        .services, "StateStoreTests",
        ["BinaryCoding", "HeartbeatProtocol", "PhiAccrual", "Platform", "StateStore", "TestSupport"],
        exclude: ["Golden"]),
    .tests(
        .programs, "FuzzTests",
        [
            "BinaryCoding", "CivilTime", "DetectorCluster", "DetectorHTTP", "DetectorService", "Evaluation",
            "EventHooks", "Gossip", "HeartbeatProtocol", "Incidents", "Invitations", "NetworkProfiles", "Notifications",
            "PhiAccrual", "PhiCommands", "PhiConfiguration", "PlainText", "Probes", "Recordings", "Roles", "Simulation",
            "StateStore", "TestSupport", "Traces", "ZeroMQ",
        ], exclude: ["Findings", "Seeds"]),
    .tests(
        .programs, "PhiCommandsTests",
        [
            "CivilTime", "CommandSupport", "HeartbeatProtocol", "NetworkProfiles", "PhiAccrual", "PhiClient",
            "PhiCommands", "PhiConfiguration", "Planning", "Watching", .argumentParser,
        ]),
    .tests(
        .programs, "SystemTests",
        [
            "BinaryCoding", "ChildProcesses", "Comparison", "CSerialTests", "HeartbeatProtocol", "phi", "PhiAccrual",
            "PhiClient", "PhiConfiguration", "Platform", "Recordings", "StateStore", "TestSupport", "ZeroMQ",
        ], exclude: ["Scripts"]),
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
    // With `traits: []`, a package that uses PhiAccrual, HeartbeatPublisher, or PhiClient fetches no other package.
    traits: [
        .default(enabledTraits: ["Full"]),
        .trait(name: "Full", description: "The packages that the programs and the two Lifecycle libraries need."),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.2.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        // Without traits: its support of swift-configuration and of the whole Foundation is not used.
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.1", traits: []),
        // Their types are part of Hummingbird's interface.
        .package(url: "https://github.com/apple/swift-http-types", from: "1.8.0", traits: []),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-nio-extras", from: "1.34.1"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: base + core + clients + analysis + services + programs + tests,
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

// SwiftPM links all test modules into one program. For a filter, `tools/test` names the modules that it needs in PHI_TEST_MODULES,
// so that a test of the core does not wait for the HTTP server and the commands.
if let modules = Context.environment["PHI_TEST_MODULES"] {
    var needed: Set<String> = []
    var pending = modules.split(separator: ",").map(String.init)
    while let name = pending.popLast() {
        guard needed.insert(name).inserted, let target = package.targets.first(where: { $0.name == name }) else {
            continue
        }
        for case .byNameItem(let dependency, _) in target.dependencies { pending.append(dependency) }
        for case .plugin(let plugin, _) in target.plugins ?? [] { pending.append(plugin) }
    }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { !needed.contains($0.name) }
}

extension Target {
    /// - Parameter folder: In its area, if it is not the name.
    static func module(
        _ area: Area, _ name: String, _ dependencies: [Dependency] = [], folder: String? = nil,
        settings: [SwiftSetting] = .strict, exclude: [String] = [], plugins: [PluginUsage]? = nil
    ) -> Target {
        .target(
            name: name, dependencies: dependencies, path: "Sources/\(area.rawValue)/\(folder ?? name)",
            exclude: exclude, swiftSettings: settings, plugins: plugins)
    }

    static func tests(
        _ area: Area, _ name: String, _ dependencies: [Dependency], settings: [SwiftSetting] = .strict,
        exclude: [String] = []
    ) -> Target {
        .testTarget(
            name: name, dependencies: dependencies, path: "Tests/\(area.rawValue)/\(name)", exclude: exclude,
            swiftSettings: settings)
    }

    static func program(_ name: String, _ dependencies: [Dependency]) -> Target {
        // Lets libzmq find the function of `CRandomFill`. Only for the programs: the libraries must have no unsafe flags.
        let exportingRandomFill: [LinkerSetting] = [
            .unsafeFlags(["-Xlinker", "--export-dynamic-symbol=_ZnwmRKSt9nothrow_t"], .when(platforms: [.linux]))
        ]
        return .executableTarget(
            name: name, dependencies: dependencies, path: "Sources/Programs/\(name)", swiftSettings: .strict,
            linkerSettings: exportingRandomFill)
    }

    static func cLibrary(_ name: String, pkgConfig: String? = nil, _ providers: [SystemPackageProvider]? = nil)
        -> Target
    {
        .systemLibrary(name: name, path: "Sources/Base/C/\(name)", pkgConfig: pkgConfig, providers: providers)
    }
}

extension [SwiftSetting] {
    /// CI sets PHI_WARNINGS_AS_ERRORS. A user's newer compiler may emit warnings that ours does not.
    static var strict: Self {
        Context.environment["PHI_WARNINGS_AS_ERRORS"] == nil ? [] : [.treatAllWarnings(as: .error)]
    }

    /// Tests replay and simulate millions of heartbeats. `tools/test` sets PHI_OPTIMIZE_TESTS, and the modules that compute are then
    /// optimised in debug builds, too. Without it there are no unsafe flags, which would keep other packages from using this one.
    static var computing: Self {
        strict + (Context.environment["PHI_OPTIMIZE_TESTS"] == nil ? [] : [.unsafeFlags(["-O"])])
    }

    /// For modules of the program that read options and files, and print results. Optimising them would add two minutes to the build.
    /// No library product may depend on such a module, because of the unsafe flag.
    static var cold: Self { strict + [.unsafeFlags(["-Onone"], .when(configuration: .release))] }
}

extension Target.Dependency {
    private static func fetched(_ product: String, from package: String) -> Self {
        .product(name: product, package: package, condition: .when(traits: ["Full"]))
    }

    static var argumentParser: Self { .fetched("ArgumentParser", from: "swift-argument-parser") }
    static var deque: Self { .fetched("DequeModule", from: "swift-collections") }
    static var heap: Self { .fetched("HeapModule", from: "swift-collections") }
    static var httpTypes: Self { .fetched("HTTPTypes", from: "swift-http-types") }
    static var hummingbird: Self { .fetched("HummingbirdCore", from: "hummingbird") }
    static var logging: Self { .fetched("Logging", from: "swift-log") }
    static var nioCore: Self { .fetched("NIOCore", from: "swift-nio") }
    static var nioEmbedded: Self { .fetched("NIOEmbedded", from: "swift-nio") }
    static var nioHTTPTypes: Self { .fetched("NIOHTTPTypes", from: "swift-nio-extras") }
    static var nioPosix: Self { .fetched("NIOPosix", from: "swift-nio") }
    static var ordered: Self { .fetched("OrderedCollections", from: "swift-collections") }
    static var serviceLifecycle: Self { .fetched("ServiceLifecycle", from: "swift-service-lifecycle") }
    static var unixSignals: Self { .fetched("UnixSignals", from: "swift-service-lifecycle") }
}
