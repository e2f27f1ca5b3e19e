//! The peers and bridges, and a dial until it is a session.

use std::io::{self, ErrorKind};

use futures_lite::future::Boxed;
use futures_lite::{AsyncReadExt, AsyncWriteExt};
use mles_common::io::address::Address;
use mles_connection::connections::Opened;
use mles_connection::dial::{DIAL_TIMEOUT, DialHandshake};
use mles_connection::transport::{Tls, Transport};
use mles_connection::woken::Woken;
use mles_sansio::{BridgeId, DialFault, DialId, Event, Name, PeerId, Source};

use crate::Error;
use crate::endpoint::{BoxedStream, Outcome};
use crate::timer::Sleeper;

/// The host's function that opens TCP and TLS to a host and a port.
pub(crate) type Connect = Box<dyn Fn(String, u16) -> Boxed<io::Result<BoxedStream>> + Send>;

/// Answers the node's requests to dial.
pub(crate) struct Dialer {
    pub(crate) connect: Option<Connect>,
    /// Every peer that was ever listed. Its index is its id.
    peers: Vec<Address>,
    bridges: Vec<Address>,
    sleeper: Sleeper,
}

impl Dialer {
    pub(crate) fn new(bridges: &[Name], sleeper: Sleeper) -> Result<Self, Error> {
        Ok(Self {
            connect: None,
            peers: Vec::new(),
            bridges: parse(bridges)?,
            sleeper,
        })
    }

    /// A peer keeps its id when the list changes, so that its link stays open (U1.5).
    pub(crate) fn id_of(&mut self, address: Address) -> PeerId {
        let known = self.peers.iter().position(|peer| *peer == address);
        let index = known.unwrap_or_else(|| {
            self.peers.push(address);
            self.peers.len() - 1
        });
        PeerId(index as u32)
    }

    pub(crate) fn dial_peer(&self, peer: PeerId) -> Boxed<Outcome> {
        self.dial(
            self.peers.get(peer.0 as usize),
            |address| DialHandshake::link(peer, address).ok(),
            move |why| Event::DialFailed { peer, why },
        )
    }

    pub(crate) fn dial_bridge(&self, bridge: BridgeId, dial: DialId) -> Boxed<Outcome> {
        self.dial(
            self.bridges.get(bridge.0 as usize),
            |address| Some(DialHandshake::bridge(dial, address)),
            move |why| Event::BridgeFailed { dial, why },
        )
    }

    fn dial(
        &self,
        address: Option<&Address>,
        handshake: impl FnOnce(&Address) -> Option<DialHandshake>,
        failure: impl FnOnce(DialFault) -> Event + Send + 'static,
    ) -> Boxed<Outcome> {
        let attempt = address.and_then(|address| {
            let handshake = handshake(address)?;
            let stream = self.connect.as_ref()?(address.host.clone(), address.port);
            Some(upgrade(stream, handshake))
        });

        let sleeper = self.sleeper.clone();
        Box::pin(async move {
            let result = match attempt {
                Some(attempt) => sleeper.within(DIAL_TIMEOUT, attempt).await,
                None => None,
            };
            let result = result.unwrap_or(Err(DialFault::Unreachable));
            result.unwrap_or_else(|why| Outcome::DialFailed(failure(why)))
        })
    }
}

pub(crate) fn parse(urls: impl IntoIterator<Item: AsRef<str>>) -> Result<Vec<Address>, Error> {
    let addresses = urls.into_iter().map(|url| Address::parse(url.as_ref()));
    addresses
        .collect::<Result<_, _>>()
        .map_err(Error::InvalidUrl)
}

async fn upgrade(
    stream: Boxed<io::Result<BoxedStream>>,
    mut handshake: DialHandshake,
) -> Result<Outcome, DialFault> {
    // The adapters of rustls report a failed TLS handshake with this kind.
    let mut stream = stream.await.map_err(|error| {
        if error.kind() == ErrorKind::InvalidData {
            DialFault::Untrusted
        } else {
            DialFault::Unreachable
        }
    })?;

    let lost = |_| DialFault::NotMles;
    stream.write_all(handshake.request()).await.map_err(lost)?;
    stream.flush().await.map_err(lost)?;

    let mut buffer = [0; 2048];
    let (role, rest) = loop {
        let count = stream.read(&mut buffer).await.map_err(lost)?;
        let received = handshake.receive(&buffer[..count]);
        if let Some(upgraded) = received.map_err(|(why, _)| why)? {
            break upgraded;
        }
    };

    let opened = Opened::new(role, Source::default(), rest);
    let transport = Transport::dialed(Tls::None, Woken::new(stream));
    Ok(Outcome::Session(Box::new((opened, transport)), None))
}
