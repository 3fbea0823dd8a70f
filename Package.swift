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

// The names of modules must be unique among all packages of a program. So each module that is no product begins with `Phi`.
let base: [Target] = [
    .cLibrary("PhiCZeroMQ", package: "libzmq3-dev"),
    .cLibrary("PhiCSodium", package: "libsodium-dev"),
    .cLibrary("PhiCSQLite", package: "libsqlite3-dev"),
    .cLibrary("PhiCYaml", package: "libyaml-dev"),
    .cLibrary("PhiCZlib", package: "zlib1g-dev"),
    .cLibrary("PhiCCurl", package: "libcurl4-openssl-dev"),
    .cLibrary("PhiCAres", package: "libc-ares-dev"),
    .cLibrary("PhiCIdn", package: "libidn2-dev"),
    .cLibrary("PhiCLinux"),
    .cLibrary("PhiCPrefetch"),
    .cLibrary("PhiCMath"),
    .module(.base, "PhiBasics", ["PhiCPrefetch"], settings: .detecting),
    .module(.base, "PhiBinaryCoding", ["PhiBasics"], settings: .detecting),
    .module(.base, "PhiPlainText", settings: .computing),
    // The calls of Linux and of its C library.
    .module(.base, "PhiPlatform", ["PhiCLinux", "PhiPlainText"], folder: "Platform/System"),
    .target(name: "PhiCListenerHooks", path: "Sources/Base/C/CListenerHooks", publicHeadersPath: "."),
    .target(name: "PhiCRandomFill", path: "Sources/Base/Platform/CRandomFill"),
    .target(name: "PhiCReplacements", path: "Sources/Base/Platform/CReplacements"),
    .module(.base, "PhiPlatformFoundation", folder: "Platform/Foundation"),
    .module(.base, "PhiCivilTime", ["PhiBasics", "PhiPlatform"], settings: .computing),
    .module(.base, "PhiZeroMQ", ["PhiBasics", "PhiCRandomFill", "PhiCZeroMQ", "PhiPlainText", "PhiPlatform"]),
    .module(.base, "PhiEventLoop", ["PhiBasics", "PhiCSodium", "PhiPlatform", "PhiZeroMQ"]),
    .module(.base, "PhiInvitations", ["PhiBasics", "PhiCSodium", "PhiPlainText", "PhiPlatform", "PhiZeroMQ"]),
    .module(.base, "PhiCurl", ["PhiBasics", "PhiCCurl", "PhiEventLoop", "PhiPlatform"]),
    .module(.base, "PhiDurableFiles", ["PhiBasics", "PhiBinaryCoding", "PhiCSodium", "PhiPlatform"]),
    .module(.base, "PhiChildProcesses", ["PhiBasics", "PhiPlatform", "PhiPlatformFoundation"]),
]

let core: [Target] = [
    .module(.core, "PhiHeartbeatFormat", ["PhiBasics", "PhiCSodium", "PhiPlatformFoundation"]),
    .module(.core, "PhiJobs", ["PhiBasics", "PhiBinaryCoding"], settings: .computing),
    .module(
        .core, "PhiAccrual", ["PhiBasics", "PhiBinaryCoding", "PhiCMath", "PhiJobs"],
        folder: "PhiAccrual",
        settings: .detecting),
    .module(
        .core, "PhiEvents",
        ["PhiAccrual", "PhiBasics", "PhiHeartbeatFormat", "PhiPlatform", "PhiPlatformFoundation"]),
    .module(.core, "PhiRequests", ["PhiAccrual", "PhiEvents"]),
    .module(.core, "PhiGossip", ["PhiAccrual", "PhiBinaryCoding", "PhiEvents"], settings: .computing),
    .module(.core, "PhiAlertTiming", ["PhiAccrual", "PhiEvents"], settings: .computing),
    .module(.core, "PhiTuning", ["PhiAccrual", "PhiAlertTiming", "PhiEvents", "PhiRequests"], settings: .computing),
    .module(
        .core, "PhiIncidents",
        ["PhiAccrual", "PhiAlertTiming", "PhiBinaryCoding", "PhiCMath", "PhiEvents", "PhiRequests", .heap],
        settings: .computing),
    .module(
        .core, "PhiAvailability",
        ["PhiAccrual", "PhiAlertTiming", "PhiEvents", "PhiIncidents", "PhiRequests", "PhiTuning", .ordered],
        settings: .computing),
    .module(.core, "PhiProbes", ["PhiAccrual", "PhiBinaryCoding", "PhiCIdn", "PhiDurableFiles", "PhiHeartbeatFormat"]),
    // The files in `Network` are embedded.
    .target(
        name: "PhiNetworkProfiles", dependencies: ["PhiAccrual", "PhiEvents", "PhiPlatformFoundation"],
        path: "Models",
        exclude: ["Lifecycle", "README.md"], resources: [.embedInCode("Network")], swiftSettings: .strict),
]

let clients: [Target] = [
    .module(
        .clients, "HeartbeatPublisher",
        [
            "PhiBasics", "PhiEventLoop", "PhiHeartbeatFormat", "PhiInvitations", "PhiPlainText", "PhiPlatform",
            "PhiZeroMQ",
        ]),
    .module(
        .clients, "PhiClient",
        ["PhiAccrual", "PhiEventLoop", "PhiEvents", "PhiInvitations", "PhiRequests", "PhiZeroMQ"],
        folder: "PhiClient",
        settings: .computing),
    .module(.clients, "HeartbeatPublisherLifecycle", ["HeartbeatPublisher", .logging, .serviceLifecycle]),
    .module(.clients, "PhiClientLifecycle", ["PhiClient", .serviceLifecycle], folder: "PhiClientLifecycle"),
    .module(
        .clients, "PhiEventHooks",
        ["PhiAccrual", "PhiChildProcesses", "PhiClient", "PhiDurableFiles", "PhiEvents", "PhiPlatform"]),
    .module(
        .clients, "PhiNotifications",
        [
            "PhiAccrual", "PhiBinaryCoding", "PhiChildProcesses", "PhiCivilTime", "PhiCSodium", "PhiCurl",
            "PhiDurableFiles", "PhiEventLoop", "PhiEvents", "PhiIncidents", "PhiPlatform", "PhiPlatformFoundation",
            "PhiRequests", "PhiZeroMQ",
        ], settings: .computing),
    .module(
        .clients, "PhiLoadGenerator",
        ["HeartbeatPublisher", "PhiAccrual", "PhiEventLoop", "PhiEvents", "PhiZeroMQ"]),
]

let analysis: [Target] = [
    .module(.analysis, "PhiArrivals", ["PhiBasics", "PhiPlainText", "PhiPlatform"], settings: .computing),
    .module(
        .analysis, "PhiTraces",
        ["PhiArrivals", "PhiBasics", "PhiCivilTime", "PhiCZlib", "PhiPlainText", "PhiPlatform"],
        settings: .computing),
    .module(
        .analysis, "PhiRecordings",
        ["PhiAccrual", "PhiArrivals", "PhiBinaryCoding", "PhiCZlib", "PhiPlainText", "PhiPlatform"]),
    .module(.analysis, "PhiArrivalFiles", ["PhiAccrual", "PhiArrivals", "PhiRecordings", "PhiTraces"]),
    .module(
        .analysis, "PhiEvaluation",
        [
            "PhiAccrual", "PhiAlertTiming", "PhiArrivals", "PhiBinaryCoding", "PhiCMath", "PhiEvents", "PhiPlatform",
            "PhiRecordings", "PhiRequests", "PhiTuning",
        ],
        settings: .computing),
    .module(
        .analysis, "PhiComparison",
        [
            "PhiAccrual", "PhiArrivalFiles", "PhiArrivals", "PhiCMath", "PhiCSodium", "PhiEvaluation",
            "PhiNetworkProfiles", "PhiPlatform", "PhiTraces",
        ],
        settings: .computing),
    .module(
        .analysis, "PhiSimulation",
        ["PhiAccrual", "PhiCMath", "PhiEvaluation", "PhiEvents", "PhiGossip", "PhiPlainText", .heap],
        settings: .computing),
    .module(
        .analysis, "PhiPlanning",
        [
            "PhiAccrual", "PhiArrivals", "PhiCharts", "PhiCMath", "PhiEvaluation", "PhiEvents", "PhiGossip",
            "PhiSimulation",
        ],
        settings: .computing),
    .module(.analysis, "PhiCharts", ["PhiCMath"]),
    .module(
        .analysis, "PhiArrivalReport",
        ["PhiAccrual", "PhiCharts", "PhiCMath", "PhiEvaluation", "PhiEvents", "PhiRequests"]),
    .module(
        .analysis, "PhiComparisonReport",
        ["PhiAccrual", "PhiArrivalReport", "PhiCharts", "PhiComparison", "PhiEvaluation", "PhiEvents"]),
]

let services: [Target] = [
    .module(
        .services, "PhiRoles",
        [
            "PhiAccrual", "PhiCSodium", "PhiEvents", "PhiInvitations", "PhiPlainText", "PhiPlatform", "PhiRequests",
            "PhiZeroMQ",
        ]),
    .module(
        .services, "PhiReceivingService",
        [
            "PhiAccrual", "PhiCListenerHooks", "PhiEventLoop", "PhiEvents", "PhiInvitations", "PhiPlatform",
            "PhiRequests", "PhiRoles", "PhiZeroMQ", .logging, .serviceLifecycle,
        ]),
    .module(
        .services, "PhiConfiguration",
        [
            "PhiAccrual", "PhiCivilTime", "PhiCYaml", "PhiDurableFiles", "PhiEvents", "PhiIncidents", "PhiInvitations",
            "PhiNetworkProfiles", "PhiNotifications", "PhiPlainText", "PhiPlatform", "PhiPlatformFoundation",
            "PhiProbes", "PhiRequests", "PhiRoles", "PhiZeroMQ",
        ], folder: "PhiConfiguration", settings: .cold),
    .module(
        .services, "PhiStateStore",
        [
            "PhiAccrual", "PhiBinaryCoding", "PhiCSQLite", "PhiCZlib", "PhiDurableFiles", "PhiEvents", "PhiPlatform",
            "PhiPlatformFoundation", .deque,
        ], settings: .computing),
    .module(
        .services, "PhiDetectorService",
        [
            "PhiAccrual", "PhiAlertTiming", "PhiAvailability", "PhiBinaryCoding", "PhiConfiguration", "PhiDurableFiles",
            "PhiEvaluation", "PhiEventLoop", "PhiEvents", "PhiIncidents", "PhiNotifications", "PhiPlatform",
            "PhiPlatformFoundation", "PhiReceivingService", "PhiRecordings", "PhiRequests", "PhiRoles", "PhiStateStore",
            "PhiTuning", "PhiZeroMQ", .deque, .heap, .logging, .ordered, .serviceLifecycle,
        ], settings: .computing),
    .module(
        .services, "PhiDetectorHTTP",
        [
            "PhiAccrual", "PhiArrivalReport", "PhiCharts", "PhiClient", "PhiConfiguration", "PhiDetectorService",
            "PhiEvaluation", "PhiEventLoop", "PhiEvents", "PhiPlainText", "PhiPlatform", "PhiReceivingService",
            "PhiRequests", "PhiRoles", .httpTypes, .hummingbird, .logging, .nioCore, .nioHTTP1, .nioHTTPTypes,
            .nioPosix,
        ], exclude: ["Page"], plugins: ["PhiEmbedPage"]),
    .module(
        .services, "PhiDetectorCluster",
        [
            "HeartbeatPublisher", "PhiAccrual", "PhiClient", "PhiConfiguration", "PhiCurl", "PhiDetectorService",
            "PhiDurableFiles", "PhiEventLoop", "PhiEvents", "PhiIncidents", "PhiInvitations", "PhiNotifications",
            "PhiPlainText", "PhiPlatform", "PhiPlatformFoundation", "PhiReceivingService", "PhiRequests", "PhiRoles",
            "PhiStateStore", "PhiZeroMQ", .deque, .logging, .serviceLifecycle,
        ], settings: .computing),
    .module(
        .services, "PhiHeartbeatRelay",
        [
            "PhiAccrual", "PhiEventLoop", "PhiEvents", "PhiPlatform", "PhiReceivingService", "PhiZeroMQ", .logging,
            .serviceLifecycle,
        ]),
    .module(
        .services, "PhiProber",
        [
            "HeartbeatPublisher", "PhiAccrual", "PhiCAres", "PhiCCurl", "PhiChildProcesses", "PhiCurl",
            "PhiDurableFiles", "PhiEventLoop", "PhiEvents", "PhiPlatform", "PhiProbes", "PhiReceivingService",
            "PhiZeroMQ", .logging, .serviceLifecycle,
        ]),
    .module(
        .services, "PhiGossipService",
        [
            "HeartbeatPublisher", "PhiAccrual", "PhiDurableFiles", "PhiEventLoop", "PhiEvents", "PhiGossip",
            "PhiReceivingService", "PhiRequests", "PhiRoles", "PhiZeroMQ", .logging, .serviceLifecycle,
        ]),
    .plugin(name: "PhiEmbedPage", capability: .buildTool(), path: "Sources/Services/EmbedPage"),
]

let programs: [Target] = [
    .module(
        .programs, "PhiCommandSupport",
        [
            "PhiBasics", "PhiChildProcesses", "PhiEventLoop", "PhiInvitations", "PhiPlatform", "PhiPlatformFoundation",
            "PhiZeroMQ", .argumentParser, .unixSignals,
        ]),
    .module(
        .programs, "PhiNodeCommands",
        [
            "HeartbeatPublisher", "PhiBasics", "PhiChildProcesses", "PhiCommandSupport", "PhiEventLoop",
            "PhiHeartbeatFormat", "PhiInvitations", "PhiPlainText", "PhiPlatform", "PhiZeroMQ", .argumentParser,
        ]),
    // What commands do for each event or heartbeat. It is not in PhiCommands, which is built without optimisation.
    .module(
        .programs, "PhiWatching",
        [
            "PhiAccrual", "PhiArrivalReport", "PhiArrivals", "PhiClient", "PhiCommandSupport", "PhiConfiguration",
            "PhiDetectorCluster", "PhiDetectorService", "PhiDurableFiles", "PhiEvaluation", "PhiEventHooks",
            "PhiEventLoop", "PhiEvents", "PhiIncidents", "PhiNotifications", "PhiPlainText", "PhiPlatform",
            "PhiRecordings", "PhiRequests", "PhiZeroMQ",
        ]),
    .module(
        .programs, "PhiCommands",
        [
            "HeartbeatPublisher", "PhiAccrual", "PhiArrivalFiles", "PhiArrivalReport", "PhiArrivals",
            "PhiChildProcesses", "PhiCivilTime", "PhiClient", "PhiCommandSupport", "PhiComparison",
            "PhiComparisonReport", "PhiConfiguration", "PhiDetectorCluster", "PhiDetectorHTTP", "PhiDetectorService",
            "PhiDurableFiles", "PhiEvaluation", "PhiEventHooks", "PhiEventLoop", "PhiEvents", "PhiGossip",
            "PhiGossipService", "PhiHeartbeatRelay", "PhiInvitations", "PhiLoadGenerator", "PhiNetworkProfiles",
            "PhiNodeCommands", "PhiNotifications", "PhiPlainText", "PhiPlanning", "PhiPlatform",
            "PhiPlatformFoundation", "PhiProber", "PhiProbes", "PhiReceivingService", "PhiRecordings", "PhiRequests",
            "PhiRoles", "PhiSimulation", "PhiStateStore", "PhiTraces", "PhiWatching", "PhiZeroMQ", .argumentParser,
            .logging, .serviceLifecycle, .unixSignals,
        ], folder: "PhiCommands", settings: .cold),
    .program("phi", ["PhiCommands", "PhiCommandSupport", "PhiCReplacements"]),
    .program("phi-beat", ["PhiBasics", "PhiCommandSupport", "PhiCReplacements", "PhiNodeCommands", .argumentParser]),
]

// Only ZeroMQTests, EventLoopTests, HeartbeatRelayTests, DetectorServiceTests, and SystemTests use real sockets.
let tests: [Target] = [
    .target(
        name: "PhiTestSupport", dependencies: ["PhiAccrual", "PhiCZlib"], path: "Tests/TestSupport",
        swiftSettings: .strict),
    .target(
        name: "PhiSocketTestSupport", dependencies: ["PhiZeroMQ"], path: "Tests/SocketTestSupport",
        swiftSettings: .strict),
    .target(name: "PhiCSerialTests", path: "Tests/CSerialTests"),
    .tests(.base, "BasicsTests", ["PhiBasics", "PhiTestSupport"]),
    .tests(.base, "BinaryCodingTests", ["PhiBinaryCoding"]),
    .tests(.base, "CivilTimeTests", ["PhiCivilTime", "PhiPlatform"]),
    .tests(.base, "CurlTests", ["PhiCurl"]),
    .tests(.base, "DurableFilesTests", ["PhiDurableFiles"]),
    .tests(.base, "EventLoopTests", ["PhiAccrual", "PhiEventLoop", "PhiSocketTestSupport", "PhiZeroMQ"]),
    .tests(.base, "PlainTextTests", ["PhiPlainText"]),
    .tests(.base, "ZeroMQTests", ["PhiEventLoop", "PhiPlatform", "PhiSocketTestSupport", "PhiZeroMQ"]),
    .tests(
        .core, "GossipTests",
        ["PhiAccrual", "PhiEvents", "PhiGossip", "PhiNetworkProfiles", "PhiSimulation", "PhiTestSupport"]),
    .tests(.core, "ProtocolTests", ["PhiAccrual", "PhiEvents", "PhiRequests", "PhiTestSupport"]),
    .tests(
        .core, "IncidentsTests",
        [
            "PhiAccrual", "PhiAlertTiming", "PhiAvailability", "PhiBinaryCoding", "PhiEvents", "PhiIncidents",
            "PhiNetworkProfiles", "PhiRequests", "PhiSimulation", "PhiTestSupport", "PhiTuning",
        ],
        exclude: ["Golden"]),
    .tests(.core, "NetworkProfilesTests", ["PhiAccrual", "PhiNetworkProfiles"]),
    .tests(
        .core, "PhiAccrualTests", ["PhiAccrual", "PhiBinaryCoding", "PhiJobs", "PhiTestSupport"],
        exclude: ["Golden", "References"]),
    .tests(.core, "ProbesTests", ["PhiAccrual", "PhiHeartbeatFormat", "PhiProbes", "PhiTestSupport"]),
    .tests(
        .clients, "EventHooksTests",
        ["PhiAccrual", "PhiChildProcesses", "PhiEventHooks", "PhiEvents", "PhiTestSupport"]),
    .tests(.clients, "HeartbeatPublisherTests", ["HeartbeatPublisher", "PhiBasics"]),
    .tests(.clients, "LoadGeneratorTests", ["PhiAccrual", "PhiLoadGenerator"]),
    .tests(
        .clients, "NotificationsTests",
        ["PhiAccrual", "PhiCurl", "PhiEvents", "PhiIncidents", "PhiNotifications", "PhiRequests", "PhiTestSupport"]),
    .tests(.clients, "PhiClientTests", ["PhiAccrual", "PhiClient", "PhiEvents", "PhiRequests", "PhiTestSupport"]),
    .tests(.analysis, "ChartsTests", ["PhiAccrual", "PhiCharts", "PhiTestSupport"]),
    .tests(
        .analysis, "ComparisonReportTests",
        ["PhiAccrual", "PhiArrivalReport", "PhiComparison", "PhiComparisonReport", "PhiEvaluation", "PhiTestSupport"]),
    .tests(
        .analysis, "ComparisonTests",
        ["PhiAccrual", "PhiArrivalFiles", "PhiComparison", "PhiNetworkProfiles", "PhiPlanning", "PhiTestSupport"]),
    .tests(
        .analysis, "EvaluationTests",
        [
            "PhiAccrual", "PhiArrivals", "PhiBinaryCoding", "PhiEvaluation", "PhiRecordings", "PhiRequests",
            "PhiTestSupport", "PhiTraces", "PhiTuning",
        ], exclude: ["Fixtures"]),
    .tests(
        .analysis, "PlanningTests",
        [
            "PhiAccrual", "PhiArrivals", "PhiComparison", "PhiNetworkProfiles", "PhiPlanning", "PhiSimulation",
            "PhiTestSupport",
        ]),
    .tests(
        .analysis, "RecordingsTests",
        ["PhiAccrual", "PhiArrivalFiles", "PhiBinaryCoding", "PhiRecordings", "PhiTestSupport"],
        exclude: ["Golden"]),
    .tests(
        .analysis, "SimulationTests",
        ["PhiAccrual", "PhiEvents", "PhiNetworkProfiles", "PhiRequests", "PhiSimulation", "PhiTestSupport"],
        exclude: ["Scenarios"]),
    .tests(
        .analysis, "TracesTests", ["PhiAccrual", "PhiArrivals", "PhiCZlib", "PhiTestSupport", "PhiTraces"],
        exclude: ["Fixtures"]),
    .tests(
        .services, "ConfigurationTests",
        [
            "PhiAccrual", "PhiConfiguration", "PhiEvents", "PhiNetworkProfiles", "PhiNotifications", "PhiPlatform",
            "PhiProbes", "PhiRequests", "PhiTestSupport",
        ]),
    .tests(
        .services, "DetectorClusterTests",
        [
            "PhiAccrual", "PhiClient", "PhiConfiguration", "PhiDetectorCluster", "PhiDetectorService", "PhiEvents",
            "PhiIncidents", "PhiNotifications", "PhiRequests", "PhiTestSupport", "WholeServiceTests",
        ], settings: .computing),
    .tests(
        .services, "DetectorHTTPTests",
        [
            "PhiAccrual", "PhiClient", "PhiConfiguration", "PhiDetectorHTTP", "PhiDetectorService", "PhiEvents",
            "PhiRequests", "PhiRoles", "PhiTestSupport", .nioCore, .nioEmbedded,
        ],
        exclude: ["Golden"]),
    .tests(
        .services, "DetectorServiceTests",
        [
            "HeartbeatPublisher", "HeartbeatPublisherLifecycle", "PhiAccrual", "PhiArrivalFiles", "PhiArrivalReport",
            "PhiAvailability", "PhiBinaryCoding", "PhiClient", "PhiClientLifecycle", "PhiConfiguration",
            "PhiDetectorService", "PhiEvaluation", "PhiEventLoop", "PhiEvents", "PhiHeartbeatRelay", "PhiIncidents",
            "PhiNetworkProfiles", "PhiNotifications", "PhiPlatform", "PhiProbes", "PhiReceivingService",
            "PhiRecordings", "PhiRequests",
            "PhiRoles", "PhiSimulation", "PhiStateStore", "PhiTestSupport", "PhiTuning", "PhiZeroMQ",
            "WholeServiceTests",
            .logging, .serviceLifecycle,
        ]),
    .tests(
        .services, "HeartbeatRelayTests",
        [
            "HeartbeatPublisher", "PhiAccrual", "PhiEventLoop", "PhiEvents", "PhiHeartbeatRelay", "PhiReceivingService",
            "PhiTestSupport", "PhiZeroMQ", .logging,
        ]),
    // Other tests import it for its `SimulatedService`.
    .tests(
        .services, "WholeServiceTests",
        [
            "PhiAccrual", "PhiAvailability", "PhiClient", "PhiConfiguration", "PhiDetectorCluster",
            "PhiDetectorService", "PhiDurableFiles", "PhiEventLoop", "PhiEvents", "PhiIncidents", "PhiNotifications",
            "PhiReceivingService", "PhiRequests", "PhiStateStore", "PhiTestSupport",
            "PhiZeroMQ", .logging,
        ], settings: .computing),
    .tests(.services, "RolesTests", ["PhiAccrual", "PhiEvents", "PhiInvitations", "PhiRoles", "PhiZeroMQ"]),
    .tests(
        .services, "StateStoreTests",
        ["PhiAccrual", "PhiBinaryCoding", "PhiEvents", "PhiPlatform", "PhiStateStore", "PhiTestSupport"],
        exclude: ["Golden"]),
    .tests(
        .programs, "FuzzTests",
        [
            "PhiAccrual", "PhiArrivalFiles", "PhiArrivals", "PhiAvailability", "PhiBinaryCoding", "PhiCivilTime",
            "PhiClient", "PhiCommands", "PhiConfiguration", "PhiDetectorCluster", "PhiDetectorHTTP",
            "PhiDetectorService", "PhiEvaluation", "PhiEventHooks", "PhiEvents", "PhiGossip", "PhiIncidents",
            "PhiInvitations",
            "PhiNetworkProfiles", "PhiNotifications", "PhiPlainText", "PhiProbes", "PhiRecordings", "PhiRequests",
            "PhiRoles", "PhiSimulation", "PhiStateStore", "PhiTestSupport", "PhiTraces", "PhiZeroMQ",
        ], exclude: ["Findings", "Seeds"]),
    .tests(
        .programs, "PhiCommandsTests",
        [
            "PhiAccrual", "PhiCivilTime", "PhiClient", "PhiCommands", "PhiCommandSupport", "PhiConfiguration",
            "PhiEvents", "PhiNetworkProfiles", "PhiPlanning", "PhiRequests", "PhiWatching", .argumentParser,
        ]),
    .tests(
        .programs, "SystemTests",
        [
            "phi", "PhiAccrual", "PhiBinaryCoding", "PhiChildProcesses", "PhiClient", "PhiComparison",
            "PhiConfiguration", "PhiCSerialTests", "PhiEvents", "PhiPlatform", "PhiRecordings", "PhiRequests",
            "PhiStateStore", "PhiTestSupport", "PhiZeroMQ",
        ], exclude: ["Scripts"]),
]

let package = Package(
    name: "phi",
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
        .trait(name: "Lifecycle", description: "The packages that the two Lifecycle libraries need."),
        .trait(name: "Full", description: "The packages that the programs need.", enabledTraits: ["Lifecycle"]),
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
        // `Task+ServiceGroup.swift` uses a private interface, which any minor version may remove. Allow a later one only after
        // the tests of the Lifecycle libraries have passed with it.
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", .upToNextMinor(from: "2.13.0")),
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
                "Floors", "PhiAccrual", "PhiEvents", .product(name: "Benchmark", package: "benchmark"),
            ],
            path: "tools/benchmarks/Benchmarks/Heartbeats",
            plugins: [.plugin(name: "BenchmarkPlugin", package: "benchmark")]),
        .executableTarget(
            name: "Service",
            dependencies: ["PhiAccrual", "PhiClient", "PhiEventLoop", "PhiEvents", "PhiZeroMQ"],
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
    /// - Parameter folder: The folder in its area. By default, that is the name without the prefix `Phi`.
    static func module(
        _ area: Area, _ name: String, _ dependencies: [Dependency] = [], folder: String? = nil,
        settings: [SwiftSetting] = .strict, exclude: [String] = [], plugins: [PluginUsage]? = nil
    ) -> Target {
        .target(
            name: name, dependencies: dependencies,
            path: "Sources/\(area.rawValue)/\(folder ?? String(name.trimmingPrefix("Phi")))",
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
        // Lets libzmq find the function of `PhiCRandomFill`. Only for the programs: the libraries must have no unsafe flags.
        let exportingRandomFill: [LinkerSetting] = [
            .unsafeFlags(["-Xlinker", "--export-dynamic-symbol=_ZnwmRKSt9nothrow_t"])
        ]
        return .executableTarget(
            name: name, dependencies: dependencies, path: "Sources/Programs/\(name)", swiftSettings: .strict,
            linkerSettings: exportingRandomFill)
    }

    /// The libraries are on the default paths. pkg-config's flags for libzmq would name folders that make SwiftPM warn at each build.
    /// - Parameter package: The Debian package that has the library's headers.
    static func cLibrary(_ name: String, package: String? = nil) -> Target {
        .systemLibrary(
            name: name, path: "Sources/Base/C/\(name.trimmingPrefix("Phi"))", providers: package.map { [.apt([$0])] })
    }
}

extension [SwiftSetting] {
    /// CI sets PHI_WARNINGS_AS_ERRORS. A user's newer compiler may emit warnings that ours does not.
    static var strict: Self {
        Context.environment["PHI_WARNINGS_AS_ERRORS"] == nil ? [] : [.treatAllWarnings(as: .error)]
    }

    /// For the modules through which tests send millions of heartbeats. The demo and the tests set PHI_OPTIMIZE_TESTS, and these modules are
    /// then optimised in debug builds, too. Without it there are no unsafe flags, which would keep other packages from using this one.
    static var detecting: Self {
        strict + (Context.environment["PHI_OPTIMIZE_TESTS"] == nil ? [] : [.unsafeFlags(["-O"])])
    }

    /// For modules whose optimisation pays only in the long forms of tests. `tools/test --all` sets PHI_OPTIMIZE_TESTS to `all`.
    static var computing: Self { Context.environment["PHI_OPTIMIZE_TESTS"] == "all" ? detecting : strict }

    /// For modules of the program that read options and files, and print results. Optimising them would add two minutes to the build.
    /// No library product may depend on such a module, because of the unsafe flag.
    static var cold: Self { strict + [.unsafeFlags(["-Onone"], .when(configuration: .release))] }
}

extension Target.Dependency {
    private static func fetched(_ product: String, from package: String, trait: String = "Full") -> Self {
        .product(name: product, package: package, condition: .when(traits: [trait]))
    }

    static var argumentParser: Self { .fetched("ArgumentParser", from: "swift-argument-parser") }
    static var deque: Self { .fetched("DequeModule", from: "swift-collections") }
    static var heap: Self { .fetched("HeapModule", from: "swift-collections") }
    static var httpTypes: Self { .fetched("HTTPTypes", from: "swift-http-types") }
    static var hummingbird: Self { .fetched("HummingbirdCore", from: "hummingbird") }
    static var logging: Self { .fetched("Logging", from: "swift-log", trait: "Lifecycle") }
    static var nioCore: Self { .fetched("NIOCore", from: "swift-nio") }
    static var nioEmbedded: Self { .fetched("NIOEmbedded", from: "swift-nio") }
    static var nioHTTP1: Self { .fetched("NIOHTTP1", from: "swift-nio") }
    static var nioHTTPTypes: Self { .fetched("NIOHTTPTypes", from: "swift-nio-extras") }
    static var nioPosix: Self { .fetched("NIOPosix", from: "swift-nio") }
    static var ordered: Self { .fetched("OrderedCollections", from: "swift-collections") }
    static var serviceLifecycle: Self {
        .fetched("ServiceLifecycle", from: "swift-service-lifecycle", trait: "Lifecycle")
    }
    static var unixSignals: Self { .fetched("UnixSignals", from: "swift-service-lifecycle", trait: "Lifecycle") }
}
