//! The meaning of close codes for a client (X2.2, X2.4, and the section "Close codes").

/// Whether to reconnect after this close code. Unknown codes allow it. For 4002 the caller decides,
/// as the other session may be the client's own.
pub(crate) fn allows_reconnect(code: u16) -> bool {
    !matches!(
        code,
        1002 | 1003 | 1007 | 1008 | 1009 | 1010 | 4000 | 4001 | 4002 | 4011
    )
}

/// What the user can do about it.
pub(crate) fn advice(code: u16) -> &'static str {
    match code {
        1002 => {
            "the server received a malformed WebSocket frame (1002): please report this bug of the client"
        }
        1007 => "the server received text that is not UTF-8 (1007): send it as a binary message",
        1009 => "a message exceeds the server's size limit (1009): send smaller messages",
        4000 => "the server rejected the name or the channel (4000): choose other ones",
        4001 => {
            "the key is missing or wrong (4001): give the key of this server, or none if it has none"
        }
        4002 => {
            "another session has this name on this channel (4002): choose another name, or close the other session"
        }
        4011 => {
            "the server mistook this client for a server (4011): please report this bug of the client"
        }
        _ => "the server closed the connection permanently: ask its operator",
    }
}
