extension String {
    /// Without the secret part of each invitation's token. Use it for text that is printed, logged, or sent.
    package var hidingTokens: String {
        let prefix = "phi1_"
        let parts = split(separator: prefix, omittingEmptySubsequences: false).enumerated().map { index, part in
            let secret = part.prefix { $0.isLetter || $0.isNumber || "-_".contains($0) }
            return index > 0 && secret.count > 20 ? "…\(part[secret.endIndex...])" : String(part)
        }
        return parts.joined(separator: prefix)
    }
}
