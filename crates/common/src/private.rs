//! A member of a private channel: seals its messages, and checks what the server sends (spec: D1, D3, D4).

use std::collections::HashMap;
use std::hash::Hash;

use bytes::Bytes;
use data_encoding::BASE64URL_NOPAD;
use mles_sansio::client::{Age, Delivery};
use mles_sansio::envelope::{Envelope, Seal};
use mles_sansio::{Frame, Kind, Name, header};

use super::secret::{SealKey, Secret, sealed_length};

/// One session on a private channel.
pub struct Member {
    name: Name,
    channel: Name,
    name_key: SealKey,
    message_key: SealKey,
    session: [u8; 8],
    next_number: u32,
    /// Of the messages that it has opened or sealed (D4.3).
    ids: Recent<u128, (), 10_000>,
    /// The highest number and the latest clock of each session (D4.4).
    sessions: Recent<[u8; 8], (u32, u64), 1000>,
    /// The highest clock of a fresh message in each generation of `sessions`: the recent, the older, and all forgotten ones.
    fresh_clocks: [u64; 3],
    irregularities: Irregularities,
}

/// What a client on a private channel has noticed since it started. A server that tampers with messages causes each of
/// these, and so do a program without the secret, a full history, and a change of server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Irregularities {
    /// Messages that did not open, and were dropped.
    pub unreadable: u64,
    /// Messages that were missing between two of one sender.
    pub missing: u64,
    /// Messages that came after later ones of their sender.
    pub late: u64,
}

impl Member {
    /// `session` must be random (D3.1).
    ///
    /// # Errors
    /// One line: the name is empty or too long.
    pub fn new(secret: &Secret, name: Name, session: [u8; 8]) -> Result<Self, String> {
        if !(1..=NAME_MAX).contains(&name.len()) {
            return Err(format!(
                "a name on a private channel has 1 to {NAME_MAX} bytes"
            ));
        }
        Ok(Self {
            name,
            channel: secret.channel(),
            name_key: secret.key("name"),
            message_key: secret.key("message"),
            session,
            next_number: 0,
            ids: Recent::default(),
            sessions: Recent::default(),
            fresh_clocks: [0; 3],
            irregularities: Irregularities::default(),
        })
    }

    /// Its uid for the header (D1.6).
    #[must_use]
    pub fn uid(&self) -> Name {
        let sealed = self.name_key.seal(&[self.name.as_bytes()], NAME_LEAST);
        BASE64URL_NOPAD.encode(&sealed).into()
    }

    /// What it has noticed so far.
    #[must_use]
    pub fn irregularities(&self) -> Irregularities {
        self.irregularities
    }

    /// Seals its next message (D1.5). `clock` is in milliseconds since 1970.
    pub fn seal(&mut self, frame: &Frame, clock: u64) -> Frame {
        let content = [
            &[u8::from(frame.kind == Kind::Binary)][..],
            &self.session,
            &self.next_number.to_be_bytes(),
            &clock.min(CLOCK_END - 1).to_be_bytes(),
            &[self.name.len() as u8],
            self.name.as_bytes(),
            &frame.payload,
        ];
        let sealed = self.message_key.seal(&content, MESSAGE_LEAST);
        // Readers take a number that starts again for that of a new session, because its clock is later (D4.4).
        self.next_number = self.next_number.wrapping_add(1);
        self.ids.insert(id(&sealed), ());
        Frame::binary(sealed)
    }

    /// Seals any bytes in place of the fields of D1.5. It exists for fuzzing.
    #[doc(hidden)]
    #[must_use]
    pub fn seal_unchecked(&self, content: &[u8]) -> Frame {
        Frame::binary(self.message_key.seal(&[content], MESSAGE_LEAST))
    }

    /// What the user gets of a frame from the server, if anything (D4.1). `clock` is in milliseconds since 1970.
    pub fn open(
        &mut self,
        delivery: &Delivery,
        mut outer: Option<Envelope>,
        clock: u64,
    ) -> Option<(Delivery, Option<Envelope>)> {
        if let Some(uid) = &delivery.joined {
            let name = self.open_uid(uid)?;
            outer.iter_mut().for_each(|it| it.uid = name.clone());
            let frame = header::announcement(&name, &self.channel);
            let (age, joined) = (delivery.age, Some(name));
            return Some((Delivery { frame, age, joined }, outer));
        }
        let sealed = Some(&delivery.frame).filter(|frame| frame.kind == Kind::Binary);
        let content = sealed.and_then(|frame| self.message_key.open(&frame.payload));
        let Some(inside) = content.and_then(|content| Inside::parse(&content.into())) else {
            self.irregularities.unreadable += 1;
            return None;
        };
        let id = id(&delivery.frame.payload);
        // The id of an own message may be forgotten.
        let is_own = (inside.session, &inside.name) == (self.session, &self.name)
            && inside.number < self.next_number;
        if is_own || self.ids.get(&id).is_some() {
            return None; // D4.3
        }
        self.ids.insert(id, ());
        // D4.5
        let is_fresh = self.check_order(&inside)
            && inside.clock.abs_diff(clock) <= FRESH_MILLIS
            && inside.clock > self.fresh_clocks[2];
        if is_fresh {
            self.fresh_clocks[0] = self.fresh_clocks[0].max(inside.clock);
        }
        let seal = Seal { id, is_fresh };
        let envelope = Envelope::opened(inside.name, inside.clock * 1000, seal, outer.as_ref());
        let age = if is_fresh { delivery.age } else { Age::History };
        let (frame, joined) = (inside.frame, None);
        Some((Delivery { frame, age, joined }, Some(envelope)))
    }

    /// Returns whether a message is not late (D4.4).
    fn check_order(&mut self, inside: &Inside) -> bool {
        let mut clock = inside.clock;
        if let Some((highest, latest)) = self.sessions.get(&inside.session) {
            if inside.number <= highest && clock <= latest {
                self.irregularities.late += 1;
                return false;
            }
            let step = inside.number.saturating_sub(highest);
            self.irregularities.missing += u64::from(step.saturating_sub(1));
            clock = clock.max(latest);
        }
        if self.sessions.insert(inside.session, (inside.number, clock)) {
            let [recent, older, forgotten] = self.fresh_clocks;
            self.fresh_clocks = [0, recent, older.max(forgotten)];
        }
        true
    }

    /// D1.6
    fn open_uid(&self, uid: &str) -> Option<Name> {
        let open = |uid: &str| {
            self.name_key
                .open(&BASE64URL_NOPAD.decode(uid.as_bytes()).ok()?)
        };
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|it| it.is_ascii_digit());
        let stem = uid.rsplit_once('-').filter(|(_, end)| is_number(end));
        let name = String::from_utf8(open(uid).or_else(|| open(stem?.0))?).ok()?;
        (1..=NAME_MAX).contains(&name.len()).then(|| name.into())
    }
}

/// The most bytes that a message of this size has when it is sealed.
#[must_use]
pub fn sealed_size(payload: usize) -> usize {
    sealed_length(payload.saturating_add(FIELDS + NAME_MAX), MESSAGE_LEAST)
}

/// D4.3
fn id(sealed: &[u8]) -> u128 {
    u128::from_be_bytes(sealed.first_chunk().copied().unwrap_or_default())
}

/// D1.5
struct Inside {
    session: [u8; 8],
    number: u32,
    clock: u64,
    name: Name,
    frame: Frame,
}

impl Inside {
    fn parse(content: &Bytes) -> Option<Self> {
        let (kind, rest) = content.split_first()?;
        let (session, rest) = rest.split_first_chunk()?;
        let (number, rest) = rest.split_first_chunk()?;
        let (clock, rest) = rest.split_first_chunk()?;
        let (length, rest) = rest.split_first()?;
        let (name, payload) = rest.split_at_checked(usize::from(*length))?;
        let kind = match kind {
            0 => std::str::from_utf8(payload).ok().map(|_| Kind::Text)?,
            1 => Kind::Binary,
            _ => return None,
        };
        let payload = content.slice(FIELDS + name.len()..);
        Some(Self {
            session: *session,
            number: u32::from_be_bytes(*number),
            clock: Some(u64::from_be_bytes(*clock)).filter(|clock| *clock < CLOCK_END)?,
            name: std::str::from_utf8(name)
                .ok()
                .filter(|it| !it.is_empty())?
                .into(),
            frame: Frame { kind, payload },
        })
    }
}

/// A map that has at least the last `N` keys, and at most twice as many.
struct Recent<K, V, const N: usize> {
    recent: HashMap<K, V>,
    /// Replaced by `recent` when that is full.
    older: HashMap<K, V>,
}

impl<K, V, const N: usize> Default for Recent<K, V, N> {
    fn default() -> Self {
        let (recent, older) = Default::default();
        Self { recent, older }
    }
}

impl<K: Eq + Hash, V: Copy, const N: usize> Recent<K, V, N> {
    fn get(&self, key: &K) -> Option<V> {
        self.recent
            .get(key)
            .or_else(|| self.older.get(key))
            .copied()
    }

    /// Returns whether the older generation was forgotten for it.
    fn insert(&mut self, key: K, value: V) -> bool {
        let is_full = self.recent.len() == N;
        if is_full {
            self.older = std::mem::take(&mut self.recent);
        }
        self.recent.insert(key, value);
        is_full
    }
}

/// Bytes of the inside before the name.
const FIELDS: usize = 22;

/// Bytes of a name.
const NAME_MAX: usize = 255;

/// The least bytes of a sealed name, and of a sealed message.
const NAME_LEAST: usize = 64;
const MESSAGE_LEAST: usize = 128;

/// The first clock that is not allowed. In microseconds, earlier ones are below 2^53.
const CLOCK_END: u64 = 1 << 43;

/// How far the clock of a live message may be from that of its reader.
const FRESH_MILLIS: u64 = 5 * 60 * 1000;

#[cfg(test)]
mod tests;
