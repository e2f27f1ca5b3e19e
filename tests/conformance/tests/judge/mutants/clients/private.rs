//! Clients that are wrong in one point of private channels. The proxy knows the secret, so it can
//! spoil what the client seals, and repair what the client has to reject.

use mles_conformance::ClientTest;

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    [joining(), sealing(), opening()].concat()
}

fn seal(plaintext: &[u8]) -> Vec<u8> {
    ClientTest::secret().messages.seal(plaintext)
}

fn open(record: &[u8]) -> Option<Vec<u8>> {
    ClientTest::secret().messages.open(record).ok()
}

fn set_field(name: &'static str, value: impl Fn(&Wires) -> String + 'static) -> Hooks {
    on_header(move |frame, wires| {
        let mut header = parsed(frame);
        header[name] = value(wires).into();
        frame.payload = header.to_string().into();
    })
}

fn joins_private_channel() -> Hooks {
    set_field("channel", |_| ClientTest::secret().channel)
}

/// A client that does not receive the secret.
fn without_encryption(what: &'static str, hooks: fn() -> Hooks) -> Mutant {
    Mutant {
        command: "unset MLES_SECRET; RIGHT",
        ..mutant(what, hooks)
    }
}

fn joining() -> Vec<Mutant> {
    vec![
        mutant("pads the channel with =", || {
            set_field("channel", |wires| format!("{}==", wires.channel))
        })
        .noticed_by("D1.1"),
        mutant("pads the uid with =", || {
            set_field("uid", |wires| format!("{}=", wires.uid))
        })
        .noticed_by("D1.6"),
        run_wrong(
            "tries its plain name after a refusal",
            "MLES_CHANNEL=; RIGHT; unset MLES_SECRET; MLES_CHANNEL=x; RIGHT",
        )
        .noticed_by("D1.7"),
        run_wrong(
            "ignores the unused bits of the secret",
            "MLES_SECRET=${MLES_SECRET%?}8; RIGHT",
        )
        .noticed_by("D2.1"),
        run_wrong(
            "completes a secret that is too short",
            "[ ${#MLES_SECRET} = 43 ] || MLES_SECRET=${MLES_SECRET}A; RIGHT",
        )
        .noticed_by("D2.2"),
        run_wrong(
            "connects to any address",
            "MLES_URL=${MLES_URL%/mles/*}; RIGHT",
        )
        .noticed_by("D2.3"),
        run_wrong(
            "ignores person=1",
            "MLES_SECRET=${MLES_SECRET%?person=1}; RIGHT",
        )
        .noticed_by("Y4.2"),
        run_wrong(
            "quotes a damaged secret",
            r#"[ ${#MLES_SECRET} = 43 ] || echo "bad secret: $MLES_SECRET" >&2; RIGHT"#,
        )
        .noticed_by("D2.4"),
        without_encryption("neither seals nor opens", joins_private_channel)
            .noticed_by("D1.2/client-seals D4.1/client-unsealed"),
        without_encryption("prints close reasons", || {
            // On an ordinary channel, a client prints a reason of this form (A7.1).
            joins_private_channel().and(on(Down, Opcode::CLOSE, |frame, _| {
                let reason = String::from_utf8_lossy(&frame.payload[2..]);
                *frame = Frame::close(4001, &format!("this key: {reason}"));
            }))
        })
        .noticed_by("D4.1/client-close-reason"),
    ]
}

/// Changes the plaintext of each message that the client sends.
fn on_sent_plaintext(hook: fn(&mut Vec<u8>, &Wires)) -> Hooks {
    changes(Up, move |frame, wires| {
        if let Some(mut plaintext) = open(&frame.payload) {
            hook(&mut plaintext, wires);
            frame.payload = seal(&plaintext);
        }
    })
}

fn sealing() -> Vec<Mutant> {
    vec![
        mutant("writes a record size of 4096", || {
            on(Up, Opcode::BINARY, |frame, _| {
                frame.payload[16..20].copy_from_slice(&4096_u32.to_be_bytes());
            })
        })
        .noticed_by("D1.2/client-seals"),
        mutant("pads only to the minimum length", || {
            on(Up, Opcode::BINARY, |frame, _| {
                let plaintext = open(&frame.payload).unwrap();
                let zeros = 90_usize.saturating_sub(plaintext.len());
                frame.payload = ClientTest::secret()
                    .messages
                    .seal_with_zeros(&plaintext, zeros);
            })
        })
        .noticed_by("D1.3"),
        mutant("writes its numbers in little-endian order", || {
            on_sent_plaintext(|plaintext, _| plaintext[9..13].reverse())
        })
        .noticed_by("D1.5/client-plaintext"),
        mutant("counts the characters of its name", || {
            on_sent_plaintext(|plaintext, _| plaintext[21] -= 1)
        })
        .noticed_by("D1.5/client-plaintext"),
        mutant("seals a message anew on each connection", || {
            on_sent_plaintext(|plaintext, wires| plaintext[20] ^= wires.number as u8)
        })
        .noticed_by("D3.1/client-same-bytes"),
        mutant("has a fixed session id", || {
            on_sent_plaintext(|plaintext, _| plaintext[1..9].fill(7))
        })
        .noticed_by("D3.1/client-session"),
    ]
}

/// Replaces each binary payload for which the hook returns another one.
fn on_record(mut hook: impl FnMut(&[u8]) -> Option<Vec<u8>> + 'static) -> Hooks {
    changes(Down, move |frame, _| {
        if frame.opcode == Opcode::BINARY
            && let Some((envelope, record)) = split(frame)
            && let Some(replacement) = hook(&record)
        {
            frame.payload = enveloped(&envelope, &replacement);
        }
    })
}

/// Changes the plaintext of each message that the client receives.
fn on_received_plaintext(mut hook: impl FnMut(&mut Vec<u8>) + 'static) -> Hooks {
    on_record(move |record| {
        let mut plaintext = open(record).filter(|plaintext| plaintext.len() > 22)?;
        hook(&mut plaintext);
        Some(seal(&plaintext))
    })
}

fn opening() -> Vec<Mutant> {
    vec![
        mutant("does not check the salt", || {
            on_record(|record| {
                let plain = ClientTest::secret().messages.decrypt(record)?;
                let end = plain.iter().rposition(|byte| *byte != 0)?;
                let is_formed = plain[end] == 2 && record[16..21] == [0x40, 0, 0, 0, 0];
                is_formed.then(|| seal(&plain[..end]))
            })
        })
        .noticed_by("D1.4/client-forged"),
        mutant("does not check bytes 16 to 20", || {
            on_record(|record| {
                Some([record.get(..16)?, &[0x40, 0, 0, 0, 0], record.get(21..)?].concat())
            })
        })
        .noticed_by("D1.4/client-forged"),
        mutant("checks the length of a record", || {
            on_record(|record| (seal(&open(record)?) != record).then(Vec::new))
        })
        .noticed_by("D1.4/client-any-padding"),
        mutant("prints the name with the payload", || {
            on_received_plaintext(|plaintext| plaintext[21] = 1)
        })
        .noticed_by("D1.5/client-opens"),
        mutant("takes every kind for a text", || {
            on_received_plaintext(|plaintext| plaintext[0] = 0)
        })
        .noticed_by("D1.5/client-malformed"),
        mutant("accepts any clock", || {
            on_received_plaintext(|plaintext| {
                plaintext[13..15].fill(0);
                plaintext[15] &= 7;
            })
        })
        .noticed_by("D1.5/client-malformed"),
        mutant("remembers no ids", || {
            let mut count = 0;
            on_received_plaintext(move |plaintext| {
                count += 1;
                plaintext[1] = plaintext[1].wrapping_add(count);
            })
        })
        .noticed_by("D4.3/client-repeated D4.3/client-reflected"),
        mutant("remembers an id before the frame has opened", || {
            let mut ids = HashSet::new();
            on_record(move |record| (!ids.insert(record.get(..16)?.to_vec())).then(Vec::new))
        })
        .noticed_by("D4.3/client-forged-id"),
    ]
}
