/// Recognises the rows with which spreadsheets sum up a table.
enum TotalsRow {
    private static let words = ColumnName.set(
        "total totals subtotal grand sum average avg mean median count min max summe gesamt gesamtergebnis ergebnis "
            + "mittelwert somme moyenne général totale totaal suma итого 合计 合計 总计")

    static func isLabel(_ name: UnsafeRawBufferPointer) -> Bool {
        guard name.count <= 24, !name.contains(where: \.isDecimalDigit) else { return false }
        let found = ColumnName(String(decoding: name, as: UTF8.self)).words
        return !found.isEmpty && found.allSatisfy(words.contains)
    }
}
