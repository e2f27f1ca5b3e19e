//! One order at the authority (RFC 8555, section 7.4).

use std::time::Duration;

use instant_acme::{
    Account, CertificateIdentifier, ChallengeType, Error, Identifier, NewOrder, Order, OrderStatus,
};
use rcgen::{CertificateParams, CertificateSigningRequest, DistinguishedName, KeyPair};

use crate::acme::challenges::Challenges;
use crate::acme::clock::Clock;
use crate::acme::failure::{Failure, is_of, is_unreachable};
use crate::acme::http::{Http, block_on};
use crate::acme::plan::{Cause, Method};
use crate::tls::self_signed::new_key;

/// What an order needs.
pub(crate) struct Orders<'a> {
    pub(crate) account: &'a Account,
    pub(crate) http: &'a Http,
    pub(crate) clock: &'a mut dyn Clock,
    pub(crate) challenges: &'a Challenges,
    /// Whether this server listens on port 80.
    pub(crate) port_80: bool,
    pub(crate) profile: Option<&'a str>,
}

impl Orders<'_> {
    /// Orders a certificate for one name. Returns its private key and chain in PEM format, and the method that worked;
    /// none if the authority remembered an earlier validation. At most `failures` methods may fail.
    pub(crate) fn order(
        &mut self,
        name: &str,
        replaces: Option<CertificateIdentifier<'_>>,
        methods: [Method; 2],
        failures: u32,
    ) -> Result<(String, Option<Method>), Failure> {
        let mut first: Option<Failure> = None;
        let mut failed = 0;
        let mut pending = None;
        for method in methods {
            let mut order = match pending.take() {
                Some(order) => order,
                None if failed < failures => self.create(name, replaces.clone())?,
                None => break,
            };
            load(&mut order)?;
            if !offers(&mut order, method) {
                pending = Some(order);
                continue;
            }
            match self.validate(&mut order, name, method) {
                Ok(used) => return Ok((self.finish(&mut order, name)?, used)),
                Err(failure) => {
                    let Cause::Validation(_) = failure.cause else {
                        return Err(failure);
                    };
                    tracing::debug!("{name}: {failure}");
                    failed += 1;
                    // The first method is the one that should work.
                    let first = first.get_or_insert(failure);
                    first.cause = Cause::Validation(failed);
                }
            }
        }
        Err(first.unwrap_or_else(|| {
            Failure::refused("the CA offers neither TLS-ALPN-01 nor HTTP-01".into())
        }))
    }

    fn create(
        &self,
        name: &str,
        replaces: Option<CertificateIdentifier<'_>>,
    ) -> Result<Order, Failure> {
        let identifiers = [Identifier::Dns(name.to_owned())];
        let order = || {
            let order = NewOrder::new(&identifiers);
            match self.profile {
                Some(profile) => order.profile(profile),
                None => order,
            }
        };
        if let Some(replaces) = replaces {
            let order = order().replaces(replaces);
            match block_on(self.account.new_order(&order)) {
                Ok(order) => return Ok(order),
                Err(error) if is_of(&error, "rateLimited") || is_unreachable(&error) => {
                    return Err(error.into());
                }
                // Also if the authority does not know the field.
                Err(error) => tracing::debug!("{name}: ordering without 'replaces': {error}"),
            }
        }
        Ok(block_on(self.account.new_order(&order()))?)
    }

    /// Returns when the order is ready.
    fn validate(
        &mut self,
        order: &mut Order,
        name: &str,
        method: Method,
    ) -> Result<Option<Method>, Failure> {
        if order.state().status != OrderStatus::Pending {
            return Ok(None);
        }
        let challenges = self.challenges;
        let mut served = Vec::new();
        let mut refused = None;
        let mut authorizations = order.authorizations();
        while let Some(authorization) = block_on(authorizations.next()) {
            let mut authorization = authorization?;
            let Some(mut challenge) = authorization.challenge(method.kind()) else {
                continue;
            };
            let answer = challenge.key_authorization();
            let answered = match method {
                Method::TlsAlpn01 => challenges.serve_tls(name, answer.digest().as_ref()),
                Method::Http01 => Ok(challenges.serve_http(&challenge.token, answer.as_str())),
            };
            served.push(answered.map_err(Failure::refused)?);
            match block_on(challenge.set_ready()) {
                Ok(()) => {}
                // Perhaps the authority was quick, and this is the result.
                Err(error @ Error::Api(_)) => refused = Some(error),
                Err(error) => return Err(error.into()),
            }
        }
        for _ in 0..POLLS {
            self.pause();
            match block_on(order.refresh())?.status {
                OrderStatus::Pending => {
                    if let Some(error) = refused {
                        return Err(error.into());
                    }
                }
                OrderStatus::Invalid => return Err(self.invalid(order, method)),
                OrderStatus::Ready | OrderStatus::Processing | OrderStatus::Valid => {
                    return Ok(Some(method));
                }
            }
        }
        Err(Failure::validation(format!(
            "the CA has not validated the name with {} in time",
            method.name()
        )))
    }

    /// The reason of a failed validation.
    fn invalid(&self, order: &mut Order, method: Method) -> Failure {
        if let Err(failure) = load(order) {
            return failure;
        }
        let state = order.state();
        let loaded = state.authorizations.iter().flat_map(|one| &one.state);
        let mut challenges = loaded.flat_map(|one| &one.challenges);
        let problem = challenges.find_map(|challenge| challenge.error.as_ref());
        Failure::invalid(method, problem.or(state.error.as_ref()), self.port_80)
    }

    /// Sends the signing request, and gets the certificate.
    fn finish(&mut self, order: &mut Order, name: &str) -> Result<String, Failure> {
        let (key, request) = signing_request(name)
            .map_err(|error| Failure::refused(format!("can't create a key: {error}")))?;
        block_on(order.finalize_csr(request.der()))?;

        for _ in 0..POLLS {
            match block_on(order.certificate())? {
                Some(chain) => return Ok(key.serialize_pem() + &chain),
                None => self.pause(),
            }
        }
        Err(Failure::authority(
            "the CA has not signed the certificate in time".into(),
        ))
    }

    /// The time that the last response asked to wait.
    pub(crate) fn retry_after(&self) -> Option<Duration> {
        self.http.retry_after(self.clock.now())
    }

    /// Waits until the next look at an order.
    fn pause(&mut self) {
        let asked = self.retry_after().unwrap_or(PAUSE);
        self.clock.sleep(asked.clamp(PAUSE, PAUSE_MAX));
    }
}

/// Generates a key, and a request to certify it for this name.
fn signing_request(name: &str) -> Result<(KeyPair, CertificateSigningRequest), rcgen::Error> {
    let key = new_key()?;
    let mut params = CertificateParams::new([name.to_owned()])?;
    params.distinguished_name = DistinguishedName::new();
    let request = params.serialize_request(&key)?;
    Ok((key, request))
}

impl Method {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::TlsAlpn01 => "TLS-ALPN-01",
            Self::Http01 => "HTTP-01",
        }
    }

    fn kind(self) -> ChallengeType {
        match self {
            Self::TlsAlpn01 => ChallengeType::TlsAlpn01,
            Self::Http01 => ChallengeType::Http01,
        }
    }
}

/// Fetches the authorizations. `Order` has them from then on.
fn load(order: &mut Order) -> Result<(), Failure> {
    let mut authorizations = order.authorizations();
    while let Some(authorization) = block_on(authorizations.next()) {
        authorization?;
    }
    Ok(())
}

/// Whether the name can be validated with this method, or need not be.
fn offers(order: &mut Order, method: Method) -> bool {
    let state = order.state();
    let mut loaded = state.authorizations.iter().flat_map(|one| &one.state);
    state.status != OrderStatus::Pending
        || loaded.all(|one| one.challenges.iter().any(|c| c.r#type == method.kind()))
}

/// Looks at an order.
const POLLS: u32 = 30;
const PAUSE: Duration = Duration::from_secs(2);
const PAUSE_MAX: Duration = Duration::from_secs(30);
