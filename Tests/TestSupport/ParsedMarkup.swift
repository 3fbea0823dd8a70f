import Foundation
import FoundationXML

/// A document parsed by a strict XML parser.
package final class ParsedMarkup: NSObject, XMLParserDelegate {
    package struct Element {
        package var name: String
        package var attributes: [String: String]
        package var text = ""
    }
    package private(set) var elements: [Element] = []
    /// All text, in document order.
    package private(set) var text = ""
    private var open: [Int] = []

    /// - Returns: Nil if the document is not well-formed.
    package init?(_ document: String) {
        super.init()
        let parser = XMLParser(data: Data(document.utf8))
        parser.delegate = self
        guard parser.parse() else { return nil }
    }

    package func parser(
        _ parser: XMLParser, didStartElement name: String, namespaceURI: String?, qualifiedName: String?,
        attributes: [String: String]
    ) {
        open.append(elements.count)
        elements.append(Element(name: name, attributes: attributes))
    }
    package func parser(
        _ parser: XMLParser, didEndElement name: String, namespaceURI: String?, qualifiedName: String?
    ) {
        open.removeLast()
    }
    package func parser(_ parser: XMLParser, foundCharacters string: String) {
        text += string
        if let last = open.last { elements[last].text += string }
    }
}
