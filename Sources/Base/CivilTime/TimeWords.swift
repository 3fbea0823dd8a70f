/// The words in written times.
package enum TimeWords {
    /// The number of a month whose name, or at least three bytes of it, is this word.
    package static func month(_ word: UnsafeRawBufferPointer) -> Int16? {
        guard word.count >= 3, let index = months.firstIndex(where: { begins($0, with: word) }) else { return nil }
        return Int16(index % 12 + 1)
    }

    package static func isWeekday(_ word: UnsafeRawBufferPointer) -> Bool {
        word.count >= 2 && weekdays.contains { begins($0, with: word) }
    }

    /// Only capitals count: a host may be named `west` or `cat`.
    static func zone(_ word: UnsafeRawBufferPointer) -> WrittenZone? {
        guard (3...4).contains(word.count), word[0] <= UInt8(ascii: "Z") else { return nil }
        let found = zones.first { name, _ in
            name.utf8CodeUnitCount == word.count && name.withUTF8Buffer { $0.elementsEqual(word) }
        }
        return found?.zone
    }

    /// Ignores the case of ASCII letters. The name is in small letters.
    static func begins(_ name: StaticString, with word: UnsafeRawBufferPointer) -> Bool {
        guard word.count <= name.utf8CodeUnitCount else { return false }
        return word.indices.allSatisfy { name.utf8Start[$0] == (word[$0] < 0x80 ? word[$0] | 0x20 : word[$0]) }
    }

    /// English, German, French, Spanish, Italian, Portuguese, and Dutch.
    // swift-format-ignore
    private static let months: [StaticString] = [
        "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december",
        "jänner", "februar", "märz", "april", "mai", "juni", "juli", "august", "september", "oktober", "november", "dezember",
        "janvier", "février", "mars", "avril", "mai", "juin", "juillet", "août", "septembre", "octobre", "novembre", "décembre",
        "enero", "febrero", "marzo", "abril", "mayo", "junio", "julio", "agosto", "septiembre", "octubre", "noviembre", "diciembre",
        "gennaio", "febbraio", "mrz", "aprile", "maggio", "giugno", "luglio", "agosto", "settembre", "ottobre", "novembre", "dicembre",
        "janeiro", "fevereiro", "março", "abril", "maio", "junho", "julho", "agosto", "setembro", "outubro", "novembro", "dezembro",
        "januari", "februari", "mrt", "april", "mei", "juni", "juli", "augustus", "september", "oktober", "november", "december",
    ]

    // swift-format-ignore
    private static let weekdays: [StaticString] = [
        "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday",
        "montag", "dienstag", "mittwoch", "donnerstag", "freitag", "samstag", "sonntag",
        "lundi", "mardi", "mercredi", "jeudi", "vendredi", "samedi", "dimanche",
        "lunes", "martes", "miércoles", "jueves", "viernes", "sábado", "domingo",
        "lunedì", "martedì", "mercoledì", "giovedì", "venerdì", "sabato", "domenica",
        "segunda", "terça", "quarta", "quinta", "sexta", "maandag", "dinsdag", "woensdag", "vrijdag", "zaterdag", "zondag",
    ]

    /// Source: the abbreviations of the tz database.
    // swift-format-ignore
    private static let zones: [(name: StaticString, zone: WrittenZone)] = [
        ("WET", hours(0)), ("WEST", hours(1)), ("BST", hours(1)), ("CET", hours(1)), ("CEST", hours(2)), ("MEZ", hours(1)),
        ("MESZ", hours(2)), ("EET", hours(2)), ("EEST", hours(3)), ("MSK", hours(3)), ("IDT", hours(3)),
        ("WAT", hours(1)), ("CAT", hours(2)), ("SAST", hours(2)), ("EAT", hours(3)),
        ("NST", hours(-3.5)), ("NDT", hours(-2.5)), ("AST", hours(-4)), ("ADT", hours(-3)), ("EST", hours(-5)), ("EDT", hours(-4)),
        ("MST", hours(-7)), ("MDT", hours(-6)), ("PDT", hours(-7)), ("AKST", hours(-9)), ("AKDT", hours(-8)), ("HST", hours(-10)),
        ("BRT", hours(-3)), ("PKT", hours(5)), ("WIB", hours(7)), ("WITA", hours(8)), ("WIT", hours(9)), ("HKT", hours(8)),
        ("SGT", hours(8)), ("JST", hours(9)), ("KST", hours(9)), ("AWST", hours(8)), ("ACST", hours(9.5)), ("ACDT", hours(10.5)),
        ("AEST", hours(10)), ("AEDT", hours(11)), ("NZST", hours(12)), ("NZDT", hours(13)),
        ("CST", mostly(-6)), ("CDT", mostly(-5)), ("PST", mostly(-8)), ("IST", mostly(5.5)),
    ]

    private static func hours(_ hours: Double) -> WrittenZone { WrittenZone(offset: Int32(hours * 3600)) }
    private static func mostly(_ hours: Double) -> WrittenZone {
        WrittenZone(offset: Int32(hours * 3600), isAmbiguous: true)
    }
}
