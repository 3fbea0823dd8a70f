import Logging
import PhiAccrual
import PhiProbes

extension Logger {
    func log(_ note: ProberNote) {
        switch note {
        case .changed(let node, .success(nil)): info("probe succeeds", metadata: ["node": "\(node)"])
        case .changed(let node, .success(let reason?)):
            warning("probe succeeds with a warning", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .changed(let node, .failure(let reason)), .changed(let node, .unreachable(let reason, _)),
            .changed(let node, .unanswered(let reason)):
            warning("probe fails", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .changed(let node, .unknown(let reason)):
            error("cannot probe a target", metadata: ["node": "\(node)", "reason": "\(reason)"])
        case .unanswered(let name, let reason):
            warning(
                "cannot resolve a name; the last answer stays in use for now",
                metadata: ["name": "\(name)", "reason": "\(reason)"])
        case .missing(let name, let reason):
            warning("a name is not in DNS", metadata: ["name": "\(name)", "reason": "\(reason)"])
        case .abandoned(let name, let reason):
            warning(
                "a name has not resolved for a minute, while others do; its probes fail",
                metadata: ["name": "\(name)", "reason": "\(reason)"])
        case .dnsOutage(isOver: false): warning("DNS resolves no name; the last answers stay in use")
        case .dnsOutage(isOver: true): info("the outage of DNS is over")
        case .dropped(let node, saidGoodbye: true):
            info("a target left DNS while it worked; it says goodbye", metadata: ["node": "\(node)"])
        case .dropped(let node, saidGoodbye: false):
            warning("a target left DNS and does not work; it is no longer probed", metadata: ["node": "\(node)"])
        case .nameInUse(let node):
            warning(
                "a target is not probed, because another has its name: give them different groups",
                metadata: ["node": "\(node)"])
        case .omitted(let name, let targets, let reason):
            warning(
                "targets of a name are not probed",
                metadata: ["name": "\(name)", "targets": "\(targets)", "reason": "\(reason)"])
        }
    }
}
