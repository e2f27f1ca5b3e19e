//! The protocol of NATS clients.

use super::{Input, Member, Role};

/// The subject for the answers of JetStream.
const INBOX: &str = "inbox";

pub(super) fn join(member: &Member, receipts: bool) -> String {
    let channel = &member.channel;
    let request = |api: &str, reply: &str, body: String| {
        format!(
            "PUB $JS.API.{api}.bench {reply} {}\r\n{body}\r\n",
            body.len()
        )
    };
    let commands = match member.role {
        Role::Subscriber => format!("SUB {channel} 1\r\n"),
        Role::StoringPublisher => {
            let stream = format!(r#"{{"name":"bench","subjects":["{channel}"],"storage":"file"}}"#);
            format!("SUB {INBOX} 1\r\n") + &request("STREAM.CREATE", INBOX, stream)
        }
        Role::LateSubscriber => {
            let consumer = r#"{"stream_name":"bench","config":{"deliver_subject":"replay","ack_policy":"none"}}"#;
            "SUB replay 1\r\n".to_owned() + &request("CONSUMER.CREATE", "unread", consumer.into())
        }
        Role::Publisher | Role::Writer | Role::HttpPublisher | Role::HttpFollower => String::new(),
    };
    format!("CONNECT {{\"verbose\":{receipts},\"pedantic\":false}}\r\n{commands}PING\r\n")
}

/// The line before a payload.
pub(super) fn publish(member: &Member, length: usize) -> String {
    match member.role == Role::StoringPublisher {
        true => format!("PUB {} {INBOX} {length}\r\n", member.channel),
        false => format!("PUB {} {length}\r\n", member.channel),
    }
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
            let input = match payload.starts_with(br#"{"error""#) {
                true => Input::Error(String::from_utf8_lossy(payload).into_owned()),
                false => Input::Message(&payload[..length]),
            };
            return Some((end + payload.len(), input));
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
