//! Lets the client's order decide between P-384 and the faster curves.
//!
//! rustls prefers P-384 whenever a client lists it. Most clients without ML-KEM list it, but send a
//! share for X25519 or P-256, so they would need a second hello and a much slower curve.
//!
//! rustls shows a hello only to the certificate resolver. It chooses the group later in the same
//! call, so a thread-local value can carry the client's preference.

use std::cell::Cell;
use std::sync::Arc;

use rustls::crypto::ring::kx_group::SECP384R1;
use rustls::crypto::{ActiveKeyExchange, CryptoProvider, SupportedKxGroup};
use rustls::server::ClientHello;
use rustls::{Error, NamedGroup, ProtocolVersion};

thread_local! {
    /// Whether the current hello lists a faster curve before P-384.
    static PREFERS_FASTER_CURVE: Cell<bool> = const { Cell::new(false) };
}

/// Every resolver must call this for each hello that it answers, or the previous hello decides.
pub(crate) fn note_preference(hello: &ClientHello<'_>) {
    let groups = hello.named_groups().unwrap_or_default().iter();
    let mut earlier = groups.take_while(|group| **group != NamedGroup::secp384r1);
    let is_faster = |group| [NamedGroup::X25519, NamedGroup::secp256r1].contains(group);
    PREFERS_FASTER_CURVE.set(earlier.any(is_faster));
}

/// The provider for a server whose resolver calls [`note_preference`].
pub(super) fn provider() -> Arc<CryptoProvider> {
    let mut provider = Arc::unwrap_or_clone(super::provider());
    let groups = &mut provider.kx_groups;
    groups.retain(|group| group.name() != NamedGroup::secp384r1);
    groups.push(&P384IfPreferred);
    Arc::new(provider)
}

#[derive(Debug)]
struct P384IfPreferred;

impl SupportedKxGroup for P384IfPreferred {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        SECP384R1.start()
    }

    fn name(&self) -> NamedGroup {
        NamedGroup::secp384r1
    }

    fn usable_for_version(&self, _: ProtocolVersion) -> bool {
        !PREFERS_FASTER_CURVE.get()
    }
}
