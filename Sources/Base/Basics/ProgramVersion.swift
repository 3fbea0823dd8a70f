/// The version of this program, in `phi --version` and in the header of each recording.
package enum ProgramVersion {
    package static let current = "0.11.0"
}
