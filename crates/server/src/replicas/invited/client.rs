//! A replica's HTTPS connection to its main server.

use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_common::io::address::Address;
use mles_common::tls::client_trust::{Trust, TrustHints, client_config};
use mles_common::tls::{fingerprint, parse_fingerprint};
use rustls::ClientConfig;

use super::invitation::{Invitation, new_secret};
use super::wire::{self, Challenge, PATH, Report, Request, Terms};
use super::{copy, to_json};
use crate::peers::https::{self, Connection, Limits};
use crate::peers::registry::DIAL_TIMEOUT;
use crate::tls::peer_trust::{PeerTrust, SystemRoots};

/// For the body of a reply, which may be large.
const BODY_TIMEOUT: Duration = Duration::from_secs(300);

/// Limit on a reply, without its copy.
const REPLY_MAX: usize = 1 << 20;

pub(super) enum Error {
    OtherVersion,
    NotInvited,
    /// The server does not vouch for the certificate, which may be that of its proxy.
    OtherCertificate,
    Other(String),
}

impl From<String> for Error {
    fn from(why: String) -> Self {
        Self::Other(why)
    }
}

pub struct Client<'a> {
    pub address: &'a Address,
    pub invitation: &'a Invitation,
    /// Learns the certificate for which the main server vouches.
    pub trust: &'a PeerTrust,
}

/// A verified connection between two requests.
#[derive(Default)]
pub(super) struct Idle(Option<Connection>);

impl Client<'_> {
    /// The first request of a new replica.
    pub fn terms(&self) -> Result<Terms, String> {
        let ask = || {
            self.require_route()?;
            let secret = self.invitation.secret.clone();
            let reply = self.ask(&Request::Terms { secret }, &mut Idle::default())?;
            Ok(wire::split(&reply).ok_or(Error::OtherVersion)?.0)
        };
        ask().map_err(|error| {
            if let Error::NotInvited = error {
                let why = "it does not know this invitation: copy the line again, or run 'mles replica add' there";
                return self.about(why.to_owned().into());
            }
            self.about(error)
        })
    }

    pub(super) fn poll(&self, report: Report, idle: &mut Idle) -> Result<Vec<u8>, String> {
        let secret = self.invitation.secret.clone();
        self.ask(&Request::Poll { secret, report }, idle)
            .map_err(|error| self.about(error))
    }

    pub(super) fn about(&self, error: Error) -> String {
        let why = match &error {
            Error::OtherVersion => {
                "it is not a Mles server that supports this replica: check its address, and upgrade both servers"
            }
            Error::NotInvited => {
                "it does not know this invitation: if it has lost its data, run 'mles backup' here and 'mles restore \
                 --revive-keys' there; otherwise run 'mles replica add' there and 'mles setup --replica' here"
            }
            Error::OtherCertificate => {
                "its certificate is not trusted, and belongs to a proxy or another program: add peer-ca or \
                 peer-fingerprint to this machine's settings"
            }
            Error::Other(why) => why,
        };
        format!("the main server {}: {why}", self.address)
    }

    /// At a wrong address, a server may publish what it receives. Only the right route refuses to
    /// vouch for an empty fingerprint, so this request goes ahead of the secret.
    fn require_route(&self) -> Result<(), Error> {
        let request = Request::Vouch(self.challenge(String::new())?);
        match self.exchange(&mut self.dial_verified()?, &request, REPLY_MAX) {
            Err(Error::OtherCertificate) => Ok(()),
            Err(error) => Err(error),
            Ok(_) => Err(Error::OtherVersion),
        }
    }

    fn challenge(&self, fingerprint: String) -> Result<Challenge, String> {
        Ok(Challenge {
            name: self.invitation.name.clone(),
            nonce: new_secret()?,
            fingerprint,
        })
    }

    fn ask(&self, request: &Request, idle: &mut Idle) -> Result<Vec<u8>, Error> {
        let exchange = |mut connection| {
            let reply = self.exchange(&mut connection, request, REPLY_MAX + copy::BYTES_MAX)?;
            Ok::<_, Error>((connection, reply))
        };
        // The server may have closed an idle connection.
        let reused = idle
            .0
            .take()
            .and_then(|connection| exchange(connection).ok());
        let answered = reused.map_or_else(|| exchange(self.dial_verified()?), Ok);
        let (connection, reply) = answered?;
        idle.0 = Some(connection);
        Ok(reply)
    }

    fn dial_verified(&self) -> Result<Connection, Error> {
        let verified = |socket| self.encrypt(socket, self.trust.tls(SystemRoots::Fallback)?);
        verified(self.dial()?).or_else(|_| {
            self.trust.vouch(self.ask_to_vouch()?);
            Ok(verified(self.dial()?)?)
        })
    }

    /// Anyone may be at the other end of this connection, so it carries no secret.
    fn ask_to_vouch(&self) -> Result<[u8; 32], Error> {
        let mut connection = self.encrypt(
            self.dial()?,
            client_config(&Trust::Anyone, TrustHints::PEERS)?,
        )?;
        let shown = connection.certificate();
        let challenge = self.challenge(fingerprint(shown.ok_or(Error::OtherVersion)?))?;
        let proof = self.exchange(
            &mut connection,
            &Request::Vouch(challenge.clone()),
            REPLY_MAX,
        )?;
        if proof != challenge.proof(&self.invitation.hash()) {
            return Err(Error::NotInvited);
        }
        Ok(parse_fingerprint(&challenge.fingerprint)?)
    }

    fn dial(&self) -> Result<TcpStream, String> {
        https::dial(self.address, Instant::now() + DIAL_TIMEOUT)
    }

    fn encrypt(&self, socket: TcpStream, config: Arc<ClientConfig>) -> Result<Connection, String> {
        Connection::new(socket, self.address, config, Instant::now() + DIAL_TIMEOUT)
    }

    fn exchange(
        &self,
        connection: &mut Connection,
        request: &Request,
        max: usize,
    ) -> Result<Vec<u8>, Error> {
        let page = match self.address.uri.path().trim_end_matches('/') {
            "" => "/mles",
            page => page,
        };
        let limits = Limits {
            deadline: Instant::now() + DIAL_TIMEOUT,
            body_time: BODY_TIMEOUT,
            body_bytes: max,
        };
        let response = connection.post(&format!("{page}{PATH}"), &to_json(request), &limits)?;
        response.map_err(|status| match status {
            400 | 404 | 405 => Error::OtherVersion,
            403 => Error::NotInvited,
            409 => Error::OtherCertificate,
            _ => format!("it answers with HTTP {status}: run 'mles status' there").into(),
        })
    }
}
