// swift-tools-version: 6.3
import PackageDescription

// A work queue that loses no task when a worker dies. docs/how-to/swift.md explains it.
let package = Package(
    name: "work-queue",
    dependencies: [
        .package(name: "phi", path: "../..", traits: ["Lifecycle"]),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: [
        .target(name: "Wire"),
        .executableTarget(
            name: "worker",
            dependencies: [
                "Wire",
                .product(name: "HeartbeatPublisher", package: "phi"),
                .product(name: "HeartbeatPublisherLifecycle", package: "phi"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ]),
        .executableTarget(name: "coordinator", dependencies: ["Wire", .product(name: "PhiClient", package: "phi")]),
    ])
