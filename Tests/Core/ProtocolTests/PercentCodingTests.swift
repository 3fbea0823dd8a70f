import Foundation
import PhiAccrual
import Testing

/// The judge is the whole Foundation, which the product does not link.
@Suite struct `A part of a URL` {
    private static func text(of pieces: [String], using random: inout SplitMix64) -> String {
        (0..<Int.random(in: 0...8, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }.joined()
    }

    @Test func `escapes all but letters, digits, and the kept marks, and reads back the same`() {
        var random = SplitMix64(seed: 1)
        let ascii = (0..<128).map { String(Unicode.Scalar(UInt8($0))) }
        let plain = ascii.filter { $0.allSatisfy { $0.isLetter || $0.isNumber } }.joined()
        for _ in 0..<2000 {
            let text = Self.text(of: ascii + ["%41", "ü", "ª", "²", "\u{301}", "\u{FEFF}", "🫀"], using: &random)
            let marks = Self.text(of: ["-", ".", "_", "~", "/", ":", "+"], using: &random)
            let encoded = text.percentEncoded(keeping: marks)
            let kept = CharacterSet(charactersIn: plain + marks)
            #expect(encoded == text.addingPercentEncoding(withAllowedCharacters: kept))
            let decoded = PercentDecoded(Array(encoded.utf8))
            #expect(decoded.bytes == Array(text.utf8) && !decoded.hasStrayPercent)
        }
    }

    @Test func `keeps a percent sign without two hexadecimal digits, and says so`() {
        var random = SplitMix64(seed: 2)
        for _ in 0..<2000 {
            // Each escape stands for ASCII, because the judge needs UTF-8.
            let text = Self.text(of: ["%", "%", "%2f", "%4A", "2", "4", "5", "+", "-", "g", "ü", "５"], using: &random)
            let repaired = text.replacing(/%(?![0-9A-Fa-f]{2})/.matchingSemantics(.unicodeScalar), with: "%25")
            let decoded = PercentDecoded(Array(text.utf8))
            #expect(String(decoding: decoded.bytes, as: UTF8.self) == repaired.removingPercentEncoding, "\(text)")
            #expect(decoded.hasStrayPercent == (repaired != text), "\(text)")
        }
    }
}
