//! MQTT 3.1.1.

use super::{Input, Member, Role};

const CONNACK: u8 = 2;
const PUBLISH: u8 = 3;
const PINGRESP: u8 = 13;

/// Appends the type of a packet and the length of what follows.
fn push_header(out: &mut Vec<u8>, first: u8, mut length: usize) {
    out.push(first);
    while length > 0x7f {
        out.push(length as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
}

fn push_string(out: &mut Vec<u8>, text: &str) {
    out.extend((text.len() as u16).to_be_bytes());
    out.extend(text.as_bytes());
}

/// CONNECT without keep-alive, SUBSCRIBE, PINGREQ.
pub(super) fn join(client: usize, member: &Member) -> Vec<u8> {
    let mut out = vec![];
    let id = format!("client-{client}");
    push_header(&mut out, 0x10, 12 + id.len());
    push_string(&mut out, "MQTT");
    out.extend([4, 2, 0, 0]);
    push_string(&mut out, &id);
    if member.role == Role::Subscriber {
        push_header(&mut out, 0x82, 5 + member.channel.len());
        out.extend([0, 1]);
        push_string(&mut out, &member.channel);
        out.push(0);
    }
    out.extend([0xc0, 0]);
    out
}

/// The part of a PUBLISH packet before its payload. A message with a number uses QoS 1.
pub(super) fn publish(channel: &str, number: Option<u64>, payload: usize) -> Vec<u8> {
    let mut out = vec![];
    let (qos, id_length) = number.map_or((0, 0), |_| (1, 2));
    push_header(
        &mut out,
        PUBLISH << 4 | qos << 1,
        2 + channel.len() + id_length + payload,
    );
    push_string(&mut out, channel);
    if let Some(number) = number {
        // A packet identifier is never 0.
        out.extend(((number % 0xffff) as u16 + 1).to_be_bytes());
    }
    out
}

pub(super) fn parse(stream: &[u8]) -> Option<(usize, Input<'_>)> {
    let (mut length, mut start) = (0, 1);
    loop {
        let byte = *stream.get(start)?;
        length |= usize::from(byte & 0x7f) << (7 * (start - 1));
        start += 1;
        if byte < 0x80 {
            break;
        }
    }
    let body = stream.get(start..start + length)?;
    let input = match (stream[0] >> 4, body) {
        (CONNACK, [_, code]) if *code != 0 => Input::Error(format!("CONNACK with code {code}")),
        (PUBLISH, [high, low, rest @ ..]) => {
            let topic = usize::from(u16::from_be_bytes([*high, *low]));
            Input::Message(rest.get(topic..)?)
        }
        (PINGRESP, _) => Input::Joined,
        _ => Input::Other,
    };
    Some((start + length, input))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_with_qos_1_has_an_identifier() {
        // Figure 3.11 of the standard.
        assert_eq!(
            publish("a/b", Some(9), 0),
            [0x32, 7, 0, 3, b'a', b'/', b'b', 0, 10]
        );
    }

    #[test]
    fn a_published_message_is_parsed() {
        // As in section 3.3 of the standard: 3 bytes of topic with their length, then the payload.
        let mut stream = publish("a/b", None, 200);
        assert_eq!(stream, [0x30, 0xcd, 0x01, 0, 3, b'a', b'/', b'b']);
        stream.extend([7; 200]);
        assert!(parse(&stream[..207]).is_none());
        let Some((208, Input::Message(payload))) = parse(&stream) else {
            panic!("no message");
        };
        assert_eq!(payload, [7; 200]);
    }
}
