//! The body of a push: JSON, encrypted for one device (RFC 8291, RFC 8188).

use data_encoding::BASE64URL_NOPAD;
use mles_sansio::push::Subscription;
use ring::aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::agreement::{ECDH_P256, EphemeralPrivateKey, UnparsedPublicKey, agree_ephemeral};
use ring::error::Unspecified;
use ring::hmac;
use ring::rand::{SystemRandom, generate};
use serde_json::json;

use crate::push::queue::{Content, Job};

/// The JSON of a notification (N2.4). With a very long channel name, the sender and the text are cut to fit.
pub(crate) fn plaintext(job: &Job) -> Vec<u8> {
    let channel = &*job.subscription.channel;
    let state = |state| json!({ "channel": channel, "subscription": state }).to_string();
    let (uid, title, text, count) = match &job.content {
        Content::Message {
            uid,
            title,
            text,
            count,
            ..
        } => (uid, title, text, count),
        Content::Expiring => return state("expiring").into_bytes(), // N3.5
        Content::Ended => return state("ended").into_bytes(),
    };
    let mut chars = 256;
    loop {
        let cut = |text: &str| text.chars().take(chars).collect::<String>();
        let mut object = json!({ "channel": channel, "uid": cut(uid), "count": count });
        for (name, value) in [("title", title), ("text", text)] {
            if let Some(value) = value {
                object[name] = cut(value).into();
            }
        }
        if let Some(alarm) = job.alarm() {
            object["id"] = alarm.id.to_string().into();
            object["priority"] = alarm.priority.name().into();
            if let Some(first) = alarm.replaces {
                object["replaces"] = first.to_string().into();
            }
        }
        let text = object.to_string();
        if text.len() <= BODY_MAX - OVERHEAD || chars == 0 {
            return text.into_bytes();
        }
        chars /= 2;
    }
}

/// Pads and encrypts.
///
/// # Errors
/// The device's keys are invalid, or the text is too long.
pub(crate) fn encrypt(to: &Subscription, plaintext: &[u8]) -> Result<Vec<u8>, Unspecified> {
    let decode = |text: &str| BASE64URL_NOPAD.decode(text.as_bytes()).or(Err(Unspecified));
    let (device_key, auth) = (decode(&to.p256dh)?, decode(&to.auth)?);
    let fits = |size: &usize| plaintext.len() + OVERHEAD <= *size;
    let size = [BODY_USUAL, BODY_MAX].into_iter().find(fits);
    let size = size.ok_or(Unspecified)?;
    let random = SystemRandom::new();
    let private = EphemeralPrivateKey::generate(&ECDH_P256, &random)?;
    let public = private.compute_public_key()?;
    let salt = generate(&random)?.expose();
    let device = UnparsedPublicKey::new(&ECDH_P256, &device_key);
    agree_ephemeral(private, &device, |shared| {
        let secrets = Secrets {
            shared,
            auth: &auth,
            device_key: &device_key,
            sender_key: public.as_ref(),
            salt,
        };
        secrets.seal(plaintext, size)
    })?
}

/// The inputs of RFC 8291 section 3.4.
pub(crate) struct Secrets<'a> {
    /// The result of ECDH.
    pub(crate) shared: &'a [u8],
    pub(crate) auth: &'a [u8],
    pub(crate) device_key: &'a [u8],
    pub(crate) sender_key: &'a [u8],
    pub(crate) salt: [u8; 16],
}

impl Secrets<'_> {
    /// A body of `size` bytes with one record.
    pub(crate) fn seal(&self, plaintext: &[u8], size: usize) -> Result<Vec<u8>, Unspecified> {
        let info = [b"WebPush: info\0", self.device_key, self.sender_key].concat();
        let material = hkdf(self.auth, self.shared, &info);
        let derive = |info: &[u8]| hkdf(&self.salt, material.as_ref(), info);
        let key = derive(b"Content-Encoding: aes128gcm\0");
        let key = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &key.as_ref()[..16])?);
        let nonce = derive(b"Content-Encoding: nonce\0");
        let nonce = Nonce::try_assume_unique_for_key(&nonce.as_ref()[..12])?;

        // 2 marks the last record. Zeros follow as padding.
        let mut record = [plaintext, &[2]].concat();
        record.resize(size - OVERHEAD + 1, 0);
        key.seal_in_place_append_tag(nonce, Aad::empty(), &mut record)?;
        let record_size = (BODY_MAX as u32).to_be_bytes();
        Ok([
            &self.salt[..],
            &record_size,
            &[65],
            self.sender_key,
            &record,
        ]
        .concat())
    }
}

/// HKDF-SHA-256 with one block of output (RFC 5869).
fn hkdf(salt: &[u8], material: &[u8], info: &[u8]) -> hmac::Tag {
    let mac = |key: &[u8], data: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), data);
    mac(mac(salt, material).as_ref(), &[info, &[1]].concat())
}

/// Bytes of a body that every push service has to accept (RFC 8030 section 7.2).
const BODY_MAX: usize = 4096;

/// Bytes of a body, unless names are very long. Firefox on Android gets less than [`BODY_MAX`].
const BODY_USUAL: usize = 2048;

/// Bytes of the header, the delimiter and the tag.
const OVERHEAD: usize = 86 + 1 + 16;
