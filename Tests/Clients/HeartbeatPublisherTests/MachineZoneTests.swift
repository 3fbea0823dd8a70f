import Testing

@testable import HeartbeatPublisher

struct `The time zone of the machine` {
    @Test(arguments: ["Europe/Berlin", ":Europe/Berlin", "/usr/share/zoneinfo/Europe/Berlin"])
    func `is the region that its setting names`(setting: String) {
        #expect(MachineZone.region(in: setting) == "Europe/Berlin")
    }

    @Test(arguments: ["europe/berlin", "Europe/Atlantis", "America/Argentina", "CET-1CEST,M3.5.0,M10.5.0/3", ""])
    func `is no region if the C library finds no file for its setting`(setting: String) {
        #expect(MachineZone.region(in: setting) == nil)
    }
}
