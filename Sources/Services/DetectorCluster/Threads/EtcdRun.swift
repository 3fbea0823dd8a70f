import PhiConfiguration
import PhiEventLoop

/// The thread that runs a `ClusterSession`. It is the only one of a detector that waits for etcd.
struct EtcdRun: Sendable {
    struct Mailboxes: Sendable {
        let orders: Mailbox<EtcdOrder>
        let news: Mailbox<EtcdNews>
    }

    let name: String
    let identity: ClusterIdentity
    let access: EtcdAccess
    let mailboxes: Mailboxes
    let stop: WakeUp

    func run() {
        let etcd = EtcdClient(access, stop: stop)
        var session = ClusterSession(name: name, identity, etcd: etcd)
        while !etcd.isStopped {
            session.turn(mailboxes.orders.drain(), send: mailboxes.news.put)
            etcd.wait(for: .milliseconds(100), orOn: [mailboxes.orders.wakeUp])
        }
        session.leave(after: mailboxes.orders.drain())
    }
}
