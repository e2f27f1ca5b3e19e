//! Many states of a network contain the same host, so each transition of a host is computed once.
//!
//! This is sound if hosts with equal digests behave equally. To test that, some transitions are
//! repeated on a *twin*: a host that has reached the same digest in another way.

use std::rc::Rc;

use crate::checks::{Checked, require};
use crate::host::{Cause, Effect, Host};
use crate::network::Packet;
use crate::numbering::{Map, Numbering};

const HOSTS_PER_TWIN: u32 = 8;

/// The number of the resulting host, and its effects.
type Transition = (u32, Rc<[Effect<u32>]>);

#[derive(Default)]
pub(crate) struct Cache {
    pub(crate) hosts: Vec<Host>,
    pub(crate) packets: Numbering<Packet>,
    pub(crate) queues: Numbering<Vec<u32>>,
    digests: Numbering<u128>,
    twins: Map<u32, Box<Host>>,
    transitions: Map<(u32, Cause<u32>), Transition>,
}

impl Cache {
    pub(crate) fn number(&mut self, host: Host) -> u32 {
        let number = self.digests.number(host.digest());
        if number as usize == self.hosts.len() {
            self.hosts.push(host);
        } else if number.is_multiple_of(HOSTS_PER_TWIN) {
            self.twins.insert(number, Box::new(host));
        }
        number
    }

    pub(crate) fn transition(&mut self, host: u32, cause: Cause<u32>) -> Checked<Transition> {
        let key = (host, cause);
        if let Some(known) = self.transitions.get(&key) {
            return Ok(known.clone());
        }
        let cause = match cause {
            Cause::Packet(end, packet) => Cause::Packet(end, &self.packets[packet]),
            Cause::Local(local) => Cause::Local(local),
        };
        let (next, effects) = self.hosts[host as usize].after(cause)?;
        if let Some(twin) = self.twins.get(&host) {
            let (twin, twin_effects) = twin.after(cause)?;
            let is_equal = twin.digest() == next.digest() && twin_effects == effects;
            require(is_equal, "nodes with equal digests behave differently")?;
        }
        let effects = effects.into_iter().map(|effect| match effect {
            Effect::SendTo(end, packet) => Effect::SendTo(end, self.packets.number(packet)),
            Effect::Forget(end) => Effect::Forget(end),
            Effect::Dial(peer) => Effect::Dial(peer),
        });
        let effects = effects.collect();
        let transition: Transition = (self.number(next), effects);
        self.transitions.insert(key, transition.clone());
        Ok(transition)
    }
}
