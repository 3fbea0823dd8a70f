// Gives tasks to the living workers, and gives a lost worker's task to another one.
//
//     swift run coordinator 100    # squares the numbers from 0 to 99
import Glibc
import PhiClient

guard CommandLine.arguments.count == 2, let count = Int(CommandLine.arguments[1]), count > 0 else {
    print("usage: coordinator TASKS")
    exit(64)
}
let queue = WorkQueue(0..<count)
try await withThrowingTaskGroup { group in
    group.addTask {
        for try await change in PhiMembers(group: "workers") { await queue.handle(change) }
    }
    group.addTask {
        let results = await queue.results.prefix(count).reduce(into: [Int]()) { $0.append($1) }
        print("\(results.count) tasks are done, and their sum is \(results.reduce(0, +))")
    }
    try await group.next()
    group.cancelAll()
}
