/// The ASCII form of an international host name, such as `xn--bcher-kva.example` for `bücher.example` (RFC 3492).
///
/// libcurl can convert names only in a UTF-8 locale, and a service has no locale.
package enum Punycode {
    private static let base = 36
    private static let digits = Array("abcdefghijklmnopqrstuvwxyz0123456789")

    /// Nil for a name that is too long, or that would have to be normalised first.
    package static func host(_ name: String) -> String? {
        let scalars = name.lowercased().unicodeScalars
        guard scalars.count <= 253, scalars.allSatisfy(isNormalised) else { return nil }
        let labels = scalars.split(separator: ".", omittingEmptySubsequences: false)
        return labels.map { $0.allSatisfy(\.isASCII) ? String($0) : "xn--" + label(Array($0)) }.joined(separator: ".")
    }

    /// What to tell a user whose host name DNS cannot know; nil for a name in ASCII.
    package static func advice(on name: String) -> String? {
        guard !name.unicodeScalars.allSatisfy(\.isASCII) else { return nil }
        return "write it in ASCII, as " + (host(name) ?? "the program idn2 prints it")
    }

    /// It errs towards false: a combining accent or a part of a Korean syllable may have a composed form.
    private static func isNormalised(_ scalar: Unicode.Scalar) -> Bool {
        let isIdeographicDot = scalar.value == 0x3002
        let isPartOfSyllable = (0x1100...0x11FF).contains(scalar.value)
        return !scalar.properties.changesWhenNFKCCaseFolded && !isIdeographicDot && !isPartOfSyllable
            && [.notReordered, .virama].contains(scalar.properties.canonicalCombiningClass)
    }

    /// Section 6.3. With at most 253 characters, no number overflows.
    private static func label(_ scalars: [Unicode.Scalar]) -> String {
        let values = scalars.map { Int($0.value) }
        let plain = scalars.filter(\.isASCII)
        var output = String(String.UnicodeScalarView(plain)) + (plain.isEmpty ? "" : "-")
        var handled = plain.count
        var next = 128
        var delta = 0
        var bias = 72
        while let smallest = values.filter({ $0 >= next }).min() {
            delta += (smallest - next) * (handled + 1)
            for value in values {
                if value < smallest { delta += 1 }
                guard value == smallest else { continue }
                output += number(delta, bias: bias)
                bias = adaptedBias(after: delta, count: handled + 1, isFirst: handled == plain.count)
                delta = 0
                handled += 1
            }
            delta += 1
            next = smallest + 1
        }
        return output
    }

    private static func number(_ value: Int, bias: Int) -> String {
        var text = ""
        var rest = value
        for position in 1... {
            let threshold = min(26, max(1, position * base - bias))
            guard rest >= threshold else { break }
            text.append(digits[threshold + (rest - threshold) % (base - threshold)])
            rest = (rest - threshold) / (base - threshold)
        }
        return text + [digits[rest]]
    }

    /// Section 6.1, with the constants of section 5.
    private static func adaptedBias(after lastDelta: Int, count: Int, isFirst: Bool) -> Int {
        var delta = lastDelta / (isFirst ? 700 : 2)
        delta += delta / count
        var bias = 0
        while delta > 455 {
            delta /= base - 1
            bias += base
        }
        return bias + base * delta / (delta + 38)
    }
}
