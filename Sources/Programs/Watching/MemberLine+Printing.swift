import PhiAccrual
import PhiClient
import PhiCommandSupport
import PhiEventLoop
import PhiEvents

extension MemberLine {
    /// - Parameter times: Nil for JSON.
    package func print(times: TimeText?) throws {
        guard let times else { return Console.print(try WireJSON.encode(self)) }
        var details = reason ?? "The members are up to date."
        if let member {
            let name = "\(member.group)/\(member.node)".padded(to: 24)
            let labels = member.labels.map { "\($0)=\($1)" }.sorted().joined(separator: " ")
            details = "\(name) life \(member.life)  \(reason ?? labels)"
        }
        let time = Colour.grey(times.format(Timestamp(unixNanoseconds: WallClock.now), decimals: 3))
        Console.print("\(time)  \(kind.padded(to: 8)) \(details.escapingControls)")
    }
}
