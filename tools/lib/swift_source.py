"""Reads Swift source text: its code, its comments, and its string literals. tools/tidy uses it. It knows the lexical structure
of Swift, not its grammar."""
import re


def pieces(text):
    """A Swift file as pieces of 'code', 'comment', 'string', and 'name' (a sentence in backticks)."""
    found, size = [], len(text)

    def scan_code(at, is_interpolation):
        begin, depth = at, 0

        def end(upto):
            if upto > begin:
                found.append(("code", text[begin:upto]))

        while at < size:
            character = text[at]
            if text.startswith("//", at) or text.startswith("/*", at):
                end(at)
                stop = text.find("\n" if text[at + 1] == "/" else "*/", at)
                stop = size if stop < 0 else stop + (0 if text[at + 1] == "/" else 2)
                found.append(("comment", text[at:stop]))
                at = begin = stop
                continue
            quote = re.match(r'(#*)("""|")', text[at:at + 12])
            if quote:
                end(at)
                at = begin = scan_string(at, *quote.groups())
                continue
            if character == "`":
                stop = text.find("`", at + 1)
                if 0 < stop and "\n" not in text[at:stop]:
                    end(at)
                    word = text[at:stop + 1]
                    found.append(("code" if re.fullmatch(r"`\w+`", word) else "name", word))
                    at = begin = stop + 1
                    continue
            if is_interpolation and character == "(":
                depth += 1
            elif is_interpolation and character == ")":
                if depth == 0:
                    end(at)
                    return at
                depth -= 1
            at += 1
        end(size)
        return size

    def scan_string(at, hashes, quote):
        begin = at
        at += len(hashes) + len(quote)
        escape = "\\" + hashes
        while at < size:
            if text.startswith(quote + hashes, at):
                at += len(quote + hashes)
                break
            if text.startswith(escape + "(", at):
                at += len(escape) + 1
                found.append(("string", text[begin:at]))
                at = begin = scan_code(at, True)
            elif text.startswith(escape, at):
                at += len(escape) + 1
            else:
                at += 1
        found.append(("string", text[begin:at]))
        return at

    scan_code(0, False)
    return found
