"""What can go wrong with valid arguments. Invalid ones raise ValueError or TypeError."""


class Error(Exception):
    """Base of the errors of this package."""


class NoAnswer(Error, TimeoutError):
    """The detector did not answer in time. If the request reached it, it may still be carried out."""


class Refused(Error):
    """The detector answered with an error. docs/reference/protocol.md#errors lists the values of `code`."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"


class CursorError(Error):
    """A cursor file is damaged, in use, or cannot be written."""
