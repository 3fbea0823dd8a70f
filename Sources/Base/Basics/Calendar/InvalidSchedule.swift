/// A schedule that cannot be parsed, or that never occurs.
package struct InvalidSchedule: Error, CustomStringConvertible {
    let text: String
    let reason: String

    package var description: String {
        "invalid schedule \"\(text.escapingControls)\": \(reason); write minute, hour, day, month, and weekday, such as '0 3 * * 0'"
    }
}
