//! Authentication with a shared key (spec: A1, A2, A3).

use alloc::string::String;
use core::fmt;
use core::hash::Hasher;

use siphasher::sip::SipHasher24;

use crate::types::{Nonces, Violation};

pub use crate::types::Key;

/// The `auth` member of a header. It is a secret of the client, so it is neither printed nor passed
/// on (A3.1, A3.2).
#[derive(Clone, PartialEq, Eq)]
pub struct Auth(pub(crate) String);

impl Auth {
    /// The text that the client sent.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Auth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Auth(..)")
    }
}

/// The hash with which a client proves the key: SipHash-2-4 with a zero key over uid ‖ channel ‖
/// key, without separators (A1.1).
#[must_use]
pub fn hash(uid: &str, channel: &str, key: Option<&Key>) -> u64 {
    hasher(uid, channel, key).finish()
}

fn hasher(uid: &str, channel: &str, key: Option<&Key>) -> SipHasher24 {
    let mut hasher = SipHasher24::new();
    hasher.write(uid.as_bytes());
    hasher.write(channel.as_bytes());
    hasher.write(key.map_or(&[], |key| &key.0));
    hasher
}

/// The hash with which a node proves the peer key on one connection: as [`hash`], over uid ‖
/// channel ‖ peer key ‖ dialer's nonce ‖ acceptor's nonce, each nonce as 32 hexadecimal digits
/// (O1.4).
#[must_use]
pub fn link_hash(uid: &str, channel: &str, key: Option<&Key>, nonces: Nonces) -> u64 {
    let mut hasher = hasher(uid, channel, key);
    for nonce in [nonces.dialer, nonces.acceptor] {
        hasher.write(alloc::format!("{nonce:032x}").as_bytes());
    }
    hasher.finish()
}

/// The `auth` member of a node's handshake, which is its [`link_hash`].
#[must_use]
pub fn link_auth(uid: &str, channel: &str, key: Option<&Key>, nonces: Nonces) -> Auth {
    let hash = link_hash(uid, channel, key, nonces);
    Auth(alloc::format!("{hash:016x}"))
}

/// Checks the `auth` of a peer, which is mandatory.
///
/// # Errors
///
/// [`Violation::PeerAuth`].
pub(crate) fn check_link(
    uid: &str,
    channel: &str,
    auth: Option<&Auth>,
    key: Option<&Key>,
    nonces: Nonces,
) -> Result<(), Violation> {
    let claimed = auth.and_then(|auth| parse(&auth.0));
    // Constant time, as in `check`.
    match claimed {
        Some(claimed) if claimed ^ link_hash(uid, channel, key, nonces) == 0 => Ok(()),
        Some(_) | None => Err(Violation::PeerAuth),
    }
}

/// Checks the `auth` of a header against the server's key.
///
/// # Errors
///
/// [`Violation::AuthMissing`] if the server has a key and `auth` is missing (A2.1);
/// [`Violation::AuthMalformed`] if it is not 1 to 16 hexadecimal digits (A1.4);
/// [`Violation::AuthMismatch`] if it is another hash.
pub fn check(
    uid: &str,
    channel: &str,
    auth: Option<&Auth>,
    key: Option<&Key>,
) -> Result<(), Violation> {
    let Some(auth) = auth else {
        return match key {
            Some(_) => Err(Violation::AuthMissing), // A2.1
            None => Ok(()),                         // A2.3
        };
    };
    let claimed = parse(&auth.0).ok_or(Violation::AuthMalformed)?; // A1.4
    // Constant time: a single comparison of one word (A2.6).
    if claimed ^ hash(uid, channel, key) == 0 {
        Ok(())
    } else {
        Err(Violation::AuthMismatch)
    }
}

/// The key under which `auth` is the hash of uid and channel; `None` for the empty key (A4.1).
pub(crate) fn find_key<'a>(
    uid: &str,
    channel: &str,
    auth: &Auth,
    keys: &'a [Key],
) -> Result<Option<&'a Key>, Violation> {
    let claimed = parse(&auth.0).ok_or(Violation::AuthMalformed)?; // A1.4
    let names = hasher(uid, channel, None);
    let mut found = (claimed == names.finish()).then_some(None);
    // All keys are tried, so that the time does not tell which one fits (A2.6).
    for key in keys {
        let mut hasher = names;
        hasher.write(&key.0);
        if claimed == hasher.finish() {
            found = Some(Some(key));
        }
    }
    found.ok_or(Violation::AuthMismatch) // A4.1
}

/// 1 to 16 hexadecimal digits of either case (A1.3). Unlike `from_str_radix` it accepts no sign.
fn parse(digits: &str) -> Option<u64> {
    if digits.len() > 16 || digits.starts_with('+') {
        return None;
    }
    u64::from_str_radix(digits, 16).ok()
}

/// The first 64 bits of a text's SHA-256.
pub(crate) fn short_hash(text: &str) -> u64 {
    let [a, b, c, d, e, f, g, h, ..] = hmac_sha256::Hash::hash(text.as_bytes());
    u64::from_be_bytes([a, b, c, d, e, f, g, h])
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expected values from the `siphash24` of spec/vectors/derive.py. The second and the third
    /// pair are the same text without separators (A1.1).
    #[test]
    fn hashes_are_those_of_another_implementation() {
        let key = |bytes: &str| Key::new(bytes.as_bytes());
        for (uid, channel, secret, expected) in [
            ("alice", "example", "", 0x9b3b_9552_7f7c_2d80),
            ("ab", "c", "", 0x3fc8_8496_4770_eede),
            ("a", "bc", "", 0x3fc8_8496_4770_eede),
            (
                "alice",
                "example",
                "mles-devel-frank",
                0xcddd_69d5_f977_1d66,
            ),
            ("ä", "☃", "k", 0xb3d5_0cbb_6a2f_9188),
        ] {
            assert_eq!(hash(uid, channel, key(secret).as_ref()), expected);
        }
    }

    /// A1.3, A1.4: leading zeros and either case are valid; everything else is not.
    #[test]
    fn digits_and_nothing_else() {
        for (digits, value) in [
            ("0", 0),
            ("0000000000000000", 0),
            ("1", 1),
            ("aF", 0xaf),
            ("ffffffffffffffff", u64::MAX),
        ] {
            assert_eq!(parse(digits), Some(value), "{digits}");
        }
        let long = "00000000000000001";
        let many = [
            "", "+1", "-1", "0x1", " 1", "1 ", "1_0", "g", "١", "１", long,
        ];
        for digits in many {
            assert_eq!(parse(digits), None, "{digits}");
        }
    }

    /// A2.2, A2.6
    #[test]
    fn one_wrong_bit_fails() {
        let right = hash("alice", "example", None);
        for bit in 0..64 {
            let wrong = Auth(alloc::format!("{:x}", right ^ 1 << bit));
            let checked = check("alice", "example", Some(&wrong), None);
            assert_eq!(checked, Err(Violation::AuthMismatch), "bit {bit}");
        }
        let right = Auth(alloc::format!("{right:x}"));
        assert_eq!(check("alice", "example", Some(&right), None), Ok(()));
    }
}
