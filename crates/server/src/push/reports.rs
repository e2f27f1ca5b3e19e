//! What the sender has learned from push services, until the node's thread takes it.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::sync::{Arc, Mutex};

use mles_common::io::thread::lock;
use mles_sansio::Name;
use mles_sansio::push::Subscription;

use crate::push::queue::{Id, id};

#[derive(Debug, Default)]
pub(crate) struct Reports(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    gone: BTreeSet<Name>,
    delivered: BTreeMap<Id, Arc<Subscription>>,
    is_new: bool,
}

impl Reports {
    /// The service no longer knows this endpoint.
    pub(crate) fn gone(&self, endpoint: Name) {
        let mut state = lock(&self.0);
        state.gone.insert(endpoint);
        state.is_new = true;
    }

    /// The service has accepted a notification of a message.
    pub(crate) fn delivered(&self, subscription: Arc<Subscription>) {
        let mut state = lock(&self.0);
        state.delivered.insert(id(&subscription), subscription);
        state.is_new = true;
    }

    /// Whether something was reported since the last call.
    pub(crate) fn take_is_new(&self) -> bool {
        take(&mut lock(&self.0).is_new)
    }

    pub(crate) fn take_gone(&self) -> BTreeSet<Name> {
        take(&mut lock(&self.0).gone)
    }

    pub(crate) fn take_delivered(&self) -> impl Iterator<Item = Arc<Subscription>> + use<> {
        take(&mut lock(&self.0).delivered).into_values()
    }
}
