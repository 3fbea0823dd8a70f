// swift-tools-version: 6.3
import PackageDescription

// A package that sees only the products of Phi, as those of its users do. `tools/outside` replaces the path with a URL and a version.
let settings: [SwiftSetting] = [.enableUpcomingFeature("MemberImportVisibility")]

let package = Package(
    name: "outside",
    dependencies: [
        .package(name: "phi", path: "../..", traits: []), .package(url: "https://github.com/jpsim/Yams", from: "6.0.0"),
    ],
    targets: [
        .executableTarget(
            name: "node", dependencies: [.product(name: "HeartbeatPublisher", package: "phi")], swiftSettings: settings),
        .executableTarget(
            name: "subscriber", dependencies: [.product(name: "PhiClient", package: "phi"), "Yams"],
            swiftSettings: settings),
        .executableTarget(
            name: "monitor", dependencies: [.product(name: "PhiAccrual", package: "phi")], swiftSettings: settings),
        .executableTarget(
            name: "watch", dependencies: [.product(name: "PhiAccrual", package: "phi")], swiftSettings: settings),
    ])
