//! Who may join: the hashes of v1, and the first frame of a connection.

use std::hash::Hasher;
use std::net::{IpAddr, SocketAddr};

use mles_client::Key;
use siphasher::sip::SipHasher24;

use crate::history::Resync;
use crate::wire::{Decoder, Header, Item, Malformed, Triplet};

/// Bytes of the longest uid or channel. The header of v2 has room for two, even if every byte is escaped.
pub(crate) const NAME_MAX: usize = 256;

/// Bytes of the longest body that is held before the key is proved.
const FIRST_BODY_MAX: usize = 8 << 10;

pub(crate) fn is_name(name: &str) -> bool {
    (1..=NAME_MAX).contains(&name.len()) && !name.contains('\0')
}

/// The channels and keys of the v1 side.
pub(crate) struct Access {
    pub(crate) channels: Vec<String>,
    /// The forms of `MLES_V1_KEY`.
    pub(crate) keys: Vec<Key>,
    pub(crate) address_hashes: bool,
    /// The forms of `MLES_V1_ADDR_KEY`.
    pub(crate) address_keys: Vec<Key>,
}

impl Access {
    fn has_key(&self, hash: u64, names: &Triplet) -> bool {
        let mut keys = self.keys.iter();
        keys.any(|key| hash == hash_of([key.as_bytes()], names))
    }

    fn has_address(&self, hash: u64, names: &Triplet, peer: SocketAddr) -> bool {
        let address = match peer.ip().to_canonical() {
            IpAddr::V4(ip) => format!("{ip}:{}", peer.port()),
            IpAddr::V6(ip) => {
                let groups = ip.segments().map(|group| format!("{group:x}"));
                format!("[{}]:{}", groups.join(":"), peer.port())
            }
        };
        let is_hash = |key: Option<&Key>| {
            let first = [address.as_bytes()].into_iter();
            hash == hash_of(first.chain(key.map(Key::as_bytes)), names)
        };
        match &self.address_keys[..] {
            _ if !self.address_hashes => false,
            [] => is_hash(None),
            keys => keys.iter().map(Some).any(is_hash),
        }
    }
}

fn hash_of<'a>(first: impl IntoIterator<Item = &'a [u8]>, names: &'a Triplet) -> u64 {
    let mut hasher = SipHasher24::new();
    let names = [names.uid.as_bytes(), names.channel.as_bytes()];
    for string in first.into_iter().chain(names) {
        hasher.write(string);
        hasher.write(&[0xff]);
    }
    hasher.finish()
}

/// With what a connection was admitted.
pub(crate) struct Proof {
    pub(crate) uid: String,
    pub(crate) channel: String,
    pub(crate) hash: u64,
    pub(crate) cid: u32,
    is_address: bool,
}

impl Proof {
    /// Whether a frame of this connection may be published, or why not.
    pub(crate) fn check(
        &self,
        access: &Access,
        header: Header,
        triplet: &Triplet,
    ) -> Result<(), &'static str> {
        if triplet.channel != self.channel {
            Err("it is for another channel")
        } else if !is_name(&triplet.uid) {
            Err(BAD_NAME)
        } else if access.has_key(header.hash, triplet) {
            Ok(())
        } else if header.cid == 0 && header.hash != self.hash {
            Err("it comes from a gateway")
        // The clients of a v1 server have hashed addresses that only that server knows.
        } else if triplet.uid == self.uid || self.is_address {
            Ok(())
        } else {
            Err("it has another name, and not the hash for that name")
        }
    }
}

/// The start of a connection.
#[derive(Default)]
pub(crate) struct Opening {
    pub(crate) decoder: Decoder,
    /// If the first frame is a ResyncMsg.
    pub(crate) resync: Option<Resync>,
}

impl Opening {
    /// `None` if it needs more bytes. The error is the reason to refuse. The frame with the proof stays in the decoder.
    pub(crate) fn admit(
        &mut self,
        access: &Access,
        peer: SocketAddr,
    ) -> Result<Option<Proof>, String> {
        loop {
            let item = self.decoder.next(FIRST_BODY_MAX);
            let (header, triplet) = match item.map_err(|Malformed| NOT_V1)? {
                None => return Ok(None),
                Some(Item::Frame(header, triplet)) => (header, triplet),
                Some(Item::Resync(header)) => {
                    self.resync = Some(Resync::new(header.hash));
                    continue;
                }
                Some(Item::ResyncEnd) => return Err(WRONG_HASH.into()),
            };
            // The hash of a ResyncMsg is that of a name which only the frames inside tell.
            let outer = self.resync.as_ref().map(|resync| resync.hash);
            let proof = triplet.as_ref().and_then(|triplet| {
                [header.hash].into_iter().chain(outer).find_map(|hash| {
                    let is_address = access.has_address(hash, triplet, peer);
                    (is_address || access.has_key(hash, triplet)).then(|| Proof {
                        uid: triplet.uid.clone(),
                        channel: triplet.channel.clone(),
                        hash,
                        cid: header.cid,
                        is_address,
                    })
                })
            });
            return match (proof, triplet, &mut self.resync) {
                (Some(proof), ..) if !is_name(&proof.uid) => Err(BAD_NAME.into()),
                (Some(proof), ..) if !is_name(&proof.channel) => {
                    Err("its channel is empty, longer than 256 bytes, or has U+0000".into())
                }
                (Some(proof), ..) if !access.channels.contains(&proof.channel) => Err(format!(
                    "its channel {:?} is not in the list: add it with --channel",
                    proof.channel
                )),
                (Some(proof), triplet, _) => {
                    self.decoder.put_back(Item::Frame(header, triplet));
                    Ok(Some(proof))
                }
                (.., Some(resync)) => {
                    resync.add_foreign(header);
                    continue;
                }
                (_, Some(_), None) => Err(WRONG_HASH.into()),
                (_, None, None) => Err("its first frame is not a triplet of at most 8 KiB".into()),
            };
        }
    }
}

pub(crate) const NOT_V1: &str = "it does not speak Mles v1";
const WRONG_HASH: &str = "its hash is wrong: give it the key of MLES_V1_KEY; a client that hashes its own \
     address, such as MsgConn of mles-utils, needs --address-hashes";
const BAD_NAME: &str = "its name is empty, longer than 256 bytes, or has U+0000";
