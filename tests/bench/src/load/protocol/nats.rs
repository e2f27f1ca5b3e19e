//! The protocol of NATS clients.

use super::{Input, Member};

pub(super) fn join(member: &Member) -> String {
    let subscribe = match member.subscribes {
        true => format!("SUB {} 1\r\n", member.channel),
        false => String::new(),
    };
    format!("CONNECT {{\"verbose\":false,\"pedantic\":false}}\r\n{subscribe}PING\r\n")
}

pub(super) fn parse(stream: &[u8]) -> Option<(usize, Input<'_>)> {
    let end = stream.iter().position(|byte| *byte == b'\n')? + 1;
    let line = stream[..end].trim_ascii_end();
    let input = match line {
        // MSG <subject> <sid> <bytes>
        [b'M', ..] => {
            let digits = line.rsplit(|byte| *byte == b' ').next()?;
            let length: usize = std::str::from_utf8(digits).ok()?.parse().ok()?;
            let payload = stream.get(end..end + length + 2)?;
            return Some((end + payload.len(), Input::Message(&payload[..length])));
        }
        b"PONG" => Input::Joined,
        b"PING" => Input::Ping(b"PONG\r\n"),
        [b'-', ..] => Input::Error(String::from_utf8_lossy(line).into_owned()),
        _ => Input::Other,
    };
    Some((end, input))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_waits_for_its_end() {
        let stream = b"MSG news 1 5\r\nHello\r\nPONG\r\n";
        let Some((21, Input::Message(b"Hello"))) = parse(stream) else {
            panic!("no message");
        };
        assert!(parse(&stream[..20]).is_none());
        assert!(matches!(parse(&stream[21..]), Some((6, Input::Joined))));
    }
}
