//! The post-quantum key exchange X25519MLKEM768 of TLS 1.3, which rustls lacks with ring.
//!
//! The cryptography comes from `ml-kem` and ring. This crate only concatenates their values:
//!
//! | value | first: ML-KEM-768 | then: X25519 |
//! |---|---|---|
//! | the client's share | encapsulation key, 1,184 bytes | public key, 32 bytes |
//! | the server's share | ciphertext, 1,088 bytes | public key, 32 bytes |
//! | the shared secret | 32 bytes | 32 bytes |
//!
//! It is a separate crate so that every profile can optimise it. The generic code of `ml-kem` is compiled here, and is
//! about 200 times slower without optimisation.

use ml_kem::ml_kem_768::{DecapsulationKey, EncapsulationKey};
use ml_kem::{B32, Decapsulate, KeyExport, Seed, TryKeyInit};
use ring::rand::{SecureRandom, SystemRandom};
use rustls::crypto::ring::kx_group::X25519;
use rustls::crypto::{ActiveKeyExchange, CompletedKeyExchange, SharedSecret, SupportedKxGroup};
use rustls::{Error, NamedGroup, PeerMisbehaved, ProtocolVersion};
use zeroize::Zeroizing;

/// The group, for the `kx_groups` of a provider. If X25519 follows it there, a client also sends its X25519 key as a
/// separate share, so that an older server needs no second round trip.
pub static X25519MLKEM768: &dyn SupportedKxGroup = &Hybrid;

const X25519_BYTES: usize = 32;
const INVALID_SHARE: Error = Error::PeerMisbehaved(PeerMisbehaved::InvalidKeyShare);

#[derive(Debug)]
struct Hybrid;

impl SupportedKxGroup for Hybrid {
    /// Creates a client's keys.
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        let mut seed = Zeroizing::new(Seed::default());
        fill_random(&mut seed)?;
        let ml_kem = DecapsulationKey::from_seed(*seed);
        let x25519 = X25519.start()?;
        let share = [&ml_kem.encapsulation_key().to_bytes(), x25519.pub_key()].concat();
        Ok(Box::new(ClientKeys {
            ml_kem,
            x25519,
            share,
        }))
    }

    /// Answers a client's share. The server keeps no key afterwards.
    fn start_and_complete(&self, client_share: &[u8]) -> Result<CompletedKeyExchange, Error> {
        let (ml_kem_key, x25519_key) = split(client_share)?;
        let ml_kem = EncapsulationKey::new_from_slice(ml_kem_key).map_err(|_| INVALID_SHARE)?;
        let x25519 = X25519.start_and_complete(x25519_key)?;
        let mut randomness = Zeroizing::new(B32::default());
        fill_random(&mut randomness)?;
        let (ciphertext, secret) = ml_kem.encapsulate_deterministic(&randomness);
        Ok(CompletedKeyExchange {
            group: self.name(),
            pub_key: [&ciphertext[..], &x25519.pub_key].concat(),
            secret: join_secrets(&Zeroizing::new(secret), &x25519.secret),
        })
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::X25519MLKEM768
    }

    fn usable_for_version(&self, version: ProtocolVersion) -> bool {
        version == ProtocolVersion::TLSv1_3
    }
}

/// The keys of a client that waits for the server's share.
struct ClientKeys {
    ml_kem: DecapsulationKey,
    x25519: Box<dyn ActiveKeyExchange>,
    /// Both public keys.
    share: Vec<u8>,
}

impl ActiveKeyExchange for ClientKeys {
    fn complete(self: Box<Self>, server_share: &[u8]) -> Result<SharedSecret, Error> {
        let (ciphertext, x25519_key) = split(server_share)?;
        let ciphertext = ciphertext.try_into().map_err(|_| INVALID_SHARE)?;
        let secret = Zeroizing::new(self.ml_kem.decapsulate(ciphertext));
        Ok(join_secrets(&secret, &self.x25519.complete(x25519_key)?))
    }

    fn hybrid_component(&self) -> Option<(NamedGroup, &[u8])> {
        Some((self.x25519.group(), self.x25519.pub_key()))
    }

    fn complete_hybrid_component(self: Box<Self>, key: &[u8]) -> Result<SharedSecret, Error> {
        self.x25519.complete(key)
    }

    fn pub_key(&self) -> &[u8] {
        &self.share
    }

    fn group(&self) -> NamedGroup {
        NamedGroup::X25519MLKEM768
    }
}

/// Splits a share into its parts for ML-KEM and X25519. The caller checks the length of the first part.
fn split(share: &[u8]) -> Result<(&[u8], &[u8; X25519_BYTES]), Error> {
    share.split_last_chunk().ok_or(INVALID_SHARE)
}

fn join_secrets(ml_kem: &[u8], x25519: &SharedSecret) -> SharedSecret {
    [ml_kem, x25519.secret_bytes()].concat().into()
}

fn fill_random(bytes: &mut [u8]) -> Result<(), Error> {
    SystemRandom::new()
        .fill(bytes)
        .map_err(|_| Error::FailedToGetRandomBytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client_share() -> Vec<u8> {
        Hybrid.start().unwrap().pub_key().to_vec()
    }

    /// The share with wrong lengths, and with an X25519 key that makes the secret zero (RFC 8446, 7.4.2).
    fn malformed(share: &[u8]) -> [Vec<u8>; 6] {
        let (ml_kem, x25519) = share.split_at(share.len() - 32);
        [
            vec![],
            ml_kem.to_vec(),
            x25519.to_vec(),
            [&ml_kem[..ml_kem.len() - 1], x25519].concat(),
            [ml_kem, &[0], x25519].concat(),
            [ml_kem, &[0; 32]].concat(),
        ]
    }

    #[test]
    fn both_ends_get_the_same_secret() {
        let client = Hybrid.start().unwrap();
        let server = Hybrid.start_and_complete(client.pub_key()).unwrap();
        let secret = client.complete(&server.pub_key).unwrap();
        assert_eq!(secret.secret_bytes(), server.secret.secret_bytes());
    }

    #[test]
    fn ml_kem_precedes_x25519_in_shares_and_secrets() {
        let ml_kem = DecapsulationKey::from_seed([7; 64].into());
        let x25519 = X25519.start().unwrap();
        let share = [&ml_kem.encapsulation_key().to_bytes(), x25519.pub_key()].concat();
        let server = Hybrid.start_and_complete(&share).unwrap();
        let (ciphertext, key) = server.pub_key.split_at(1088);
        let (first, second) = server.secret.secret_bytes().split_at(32);
        assert_eq!(first, &ml_kem.decapsulate_slice(ciphertext).unwrap()[..]);
        assert_eq!(second, x25519.complete(key).unwrap().secret_bytes());
    }

    #[test]
    fn ml_kem_gets_new_random_bytes_each_time() {
        let share = client_share();
        assert_ne!(share[..1184], client_share()[..1184]);
        let answer = || Hybrid.start_and_complete(&share).unwrap().pub_key;
        assert_ne!(answer()[..1088], answer()[..1088]);
    }

    #[test]
    fn a_server_refuses_malformed_shares() {
        for share in malformed(&client_share()) {
            let error = Hybrid.start_and_complete(&share).err();
            assert_eq!(error, Some(INVALID_SHARE), "{} bytes", share.len());
        }
    }

    /// FIPS 203, 7.2
    #[test]
    fn a_coefficient_must_be_less_than_the_modulus() {
        for (coefficient, error) in [(3328_u16, None), (3329, Some(INVALID_SHARE))] {
            let mut share = client_share();
            share[..2].copy_from_slice(&coefficient.to_le_bytes());
            assert_eq!(Hybrid.start_and_complete(&share).err(), error);
        }
    }

    #[test]
    fn a_client_refuses_malformed_shares() {
        let server = Hybrid.start_and_complete(&client_share()).unwrap();
        for share in malformed(&server.pub_key) {
            let error = Hybrid.start().unwrap().complete(&share).err();
            assert_eq!(error, Some(INVALID_SHARE), "{} bytes", share.len());
        }
    }
}
