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

#[doc(hidden)]
pub mod internal;
