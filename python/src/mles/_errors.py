"""The package's exceptions. Their texts never contain a key or a secret."""


class Refused(Exception):
    """The server has rejected the key, the name or a message. Trying again would not help.

    `code` is the WebSocket close code, or None if the client has stopped by itself.
    """

    __module__ = "mles"

    def __init__(self, text: str, code: int | None = None) -> None:
        super().__init__(text)
        self.code = code


class Unconfirmed(Exception):
    """A message was sent, but the server has not confirmed it. The message may have arrived."""

    __module__ = "mles"


class NotStored(Exception):
    """Messages were delivered, but the server may not have stored them. Don't send them again.

    `count` is the number of these messages.
    """

    __module__ = "mles"

    def __init__(self, text: str, count: int = 1) -> None:
        super().__init__(text)
        self.count = count


class Violation(Exception):
    """The server has sent a frame that the protocol does not allow. Users never see this exception."""
