//! The event `device` and the action `notified`: the tester is a push service, and its browsers.

use data_encoding::BASE64URL_NOPAD;
use mles_cases::Item;
use ring::aead::{AES_128_GCM, Aad, LessSafeKey, Nonce, UnboundKey};
use ring::agreement::{
    ECDH_P256, EphemeralPrivateKey, PublicKey, UnparsedPublicKey, agree_ephemeral,
};
use ring::digest::{SHA256, digest};
use ring::hmac;
use ring::rand::SystemRandom;
use serde_json::json;

use super::objects::matches;
use super::{Player, not_open};
use crate::case::holds;
use crate::cases::plain_http::call::object_in;
use crate::process::broken;
use crate::wire::Response;
use crate::{Judged, Stop, random_digits};

/// The variable that tells a server the host and the port of the tester's push service.
pub(super) const SERVICE: &str = "MLES_PUSH_SERVICE";

/// The keys of a browser. They can decrypt one notification.
pub(super) struct Device {
    private: EphemeralPrivateKey,
    public: PublicKey,
    secret: String,
}

impl Player<'_> {
    pub(super) fn device(&mut self, event: &Item) -> Judged {
        let private = EphemeralPrivateKey::generate(&ECDH_P256, &SystemRandom::new());
        let private = private.map_err(broken("no key"))?;
        let public = private.compute_public_key().map_err(broken("no key"))?;
        let (who, secret) = (&event.who, random_digits());
        let service = self
            .dialer()?
            .variables
            .get(SERVICE)
            .cloned()
            .unwrap_or_default();
        let service = service.replace("localhost", event.text("host").unwrap_or("localhost"));
        let endpoint = format!("https://{service}/{who}");
        let tag = digest(
            &SHA256,
            format!("{}\0{endpoint}", self.test.channel).as_bytes(),
        );
        let tag = data_encoding::HEXLOWER.encode(&tag.as_ref()[..8]); // N4.2
        let mut field = json!({
            "endpoint": endpoint,
            "p256dh": BASE64URL_NOPAD.encode(public.as_ref()),
            "auth": BASE64URL_NOPAD.encode(secret.as_bytes()),
            "for": "all",
        });
        for (name, value) in event.members["with"].as_object().into_iter().flatten() {
            field[name] = value.clone();
        }
        self.peers.values.set(who, field);
        self.peers.values.set(&format!("{who}-tag"), tag.into());
        self.devices.insert(
            who.clone(),
            Device {
                private,
                public,
                secret,
            },
        );
        Ok(())
    }

    pub(super) fn notified(&mut self, action: &Item) -> Judged {
        let who = &*action.who;
        let expected = format!("POST /{who}");
        let accepted = self
            .dialer()?
            .process
            .connects(self.patience, &format!("the server notifies {who}"))?;
        let mut post = accepted.shake()?.request()?;
        let status = action.small("status").unwrap_or(201);
        let response = Response::refusal(status, "").with("Location", "/elsewhere");
        post.connection
            .send(&response.encode(), &status.to_string())?;
        post.connection.stream.finish();
        let came = format!("{} {}", post.request.method, post.request.target);
        holds(came == expected, expected, came)?;
        post.lists("Content-Encoding", "aes128gcm")?;
        let size = post.body.len();
        holds(size <= 4096, "at most 4096 bytes", format!("{size} bytes"))?;
        let pattern = self.resolved(action, "with")?;
        if pattern.is_null() {
            return Ok(());
        }
        let device = self.devices.remove(who).ok_or_else(|| not_open(who))?;
        let unreadable = || Stop::fail("a body that is encrypted as in RFC 8291", "another body");
        let came = object_in(&device.decrypt(&post.body).ok_or_else(unreadable)?)?;
        holds(
            matches(&came, &pattern),
            format!("a notification with {pattern}"),
            came.to_string(),
        )
    }
}

impl Device {
    /// RFC 8291, section 3.4
    fn decrypt(self, body: &[u8]) -> Option<Vec<u8>> {
        let (salt, sender, record) = (body.get(..16)?, body.get(21..86)?, body.get(86..)?);
        let info = [b"WebPush: info\0", self.public.as_ref(), sender].concat();
        let sender = UnparsedPublicKey::new(&ECDH_P256, sender);
        let combine = |shared: &[u8]| hkdf(self.secret.as_bytes(), shared, &info);
        let material = agree_ephemeral(self.private, &sender, combine).ok()?;
        let key = hkdf(salt, &material, b"Content-Encoding: aes128gcm\0");
        let key = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, &key[..16]).ok()?);
        let nonce = hkdf(salt, &material, b"Content-Encoding: nonce\0");
        let nonce = Nonce::try_assume_unique_for_key(&nonce[..12]).ok()?;
        let mut record = record.to_vec();
        let padded = key.open_in_place(nonce, Aad::empty(), &mut record).ok()?;
        let delimiter = padded.iter().rposition(|byte| *byte != 0)?;
        (padded[delimiter] == 2).then(|| padded[..delimiter].to_vec())
    }
}

/// The first 32 bytes of HKDF with SHA-256.
fn hkdf(salt: &[u8], secret: &[u8], info: &[u8]) -> Vec<u8> {
    let sign = |key: &[u8], data: &[u8]| {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), data)
            .as_ref()
            .to_vec()
    };
    sign(&sign(salt, secret), &[info, &[1]].concat())
}
