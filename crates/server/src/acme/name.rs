//! One name with its certificate.

use std::ops::Range;
use std::time::{Duration, SystemTime};

use crate::tls::Identity;
use instant_acme::CertificateIdentifier;
use rustls::pki_types::DnsName;

use crate::acme::certificate::{self, date, unix};
use crate::acme::failure::Failure;
use crate::acme::http::block_on;
use crate::acme::order::Orders;
use crate::acme::plan::{self, Cause, HOUR, Record, Step};
use crate::acme::store::Store;

#[derive(Debug)]
pub(crate) struct Name {
    /// In lower case.
    pub(crate) name: String,
    domain: DnsName<'static>,
    pub(crate) identity: Option<Identity>,
    pub(crate) record: Record,
    store: Store,
}

impl Name {
    /// Takes the certificate that lasts longest, from the name's own file or `others`.
    pub(crate) fn open(
        domain: &DnsName<'static>,
        store: &Store,
        others: &[Vec<u8>],
        now: SystemTime,
    ) -> Self {
        let name = domain.as_ref().to_owned();
        let own = store.certificate(&name).and_then(|pem| {
            certificate::identity(&pem, domain, now)
                .inspect_err(|error| {
                    tracing::warn!("{name}: ignoring the saved certificate: {error}")
                })
                .ok()
        });
        let others = others
            .iter()
            .filter_map(|pem| certificate::identity(pem, domain, now).ok());
        Self {
            identity: own.into_iter().chain(others).max_by_key(Identity::ends),
            record: store.record(&name),
            domain: domain.clone(),
            name,
            store: store.clone(),
        }
    }

    pub(crate) fn validity(&self) -> Option<Range<u64>> {
        self.identity.as_ref().map(certificate::validity)
    }

    pub(crate) fn next(&self, now: u64) -> Step {
        self.record.next(self.validity().as_ref(), now)
    }

    fn next_order(&self) -> u64 {
        self.record.next_order(self.validity().as_ref())
    }

    /// Does what is due. Returns whether there is a new certificate.
    pub(crate) fn step(&mut self, orders: &mut Orders<'_>) -> Result<bool, Failure> {
        let now = unix(orders.clock.now());
        if self.next(now) == Step::Ask {
            self.ask(orders);
            // If this fails, it asks again after a restart.
            drop(self.store.save_record(&self.name, &self.record));
        }
        if self.next(now) != Step::Order {
            return Ok(false);
        }
        self.order(orders)?;
        Ok(true)
    }

    /// Asks when to renew. Without an answer the certificate's life decides.
    fn ask(&mut self, orders: &Orders<'_>) {
        let now = unix(orders.clock.now());
        let Some(identity) = &self.identity else {
            return;
        };
        let own = identity.certificate();
        let validity = certificate::validity(identity);
        let Ok(id) = CertificateIdentifier::try_from(own) else {
            return self.record.advised(&validity, now, None, None);
        };
        let at = match block_on(orders.account.renewal_info(&id)) {
            Ok((info, _)) => {
                let window = info.suggested_window;
                let window = unix(window.start.into())..unix(window.end.into());
                plan::in_window(&window, certificate::seed(own))
            }
            Err(error) => {
                tracing::debug!("{}: no renewal information: {error}", self.name);
                // The last answer still counts.
                self.record.advice(&validity).and_then(|renewal| renewal.at)
            }
        };
        let before = self.next_order();
        let again = orders.retry_after().map(|time| time.as_secs());
        self.record.advised(&validity, now, at, again);
        if self.next_order() < before {
            let (name, from) = (&self.name, date(self.next_order()));
            tracing::info!("{name}: the CA asks for an earlier renewal, from {from}");
        }
    }

    fn order(&mut self, orders: &mut Orders<'_>) -> Result<(), Failure> {
        let name = &self.name;
        let (methods, failures) = self.record.methods();
        // Kept as failed until it is done, so that a server that crashes and restarts does not order each time. If this
        // can't be kept, the certificate could not be either.
        let mut unfinished = self.record.clone();
        let cause = Cause::Validation(failures);
        let error = "the server stopped during the order".to_owned();
        unfinished.failed(unix(orders.clock.now()), cause, None, error);
        let kept = self.store.save_record(name, &unfinished);
        kept.map_err(Failure::authority)?;

        tracing::info!("{name}: ordering a certificate");
        let before = self.identity.as_ref().map(Identity::certificate);
        let replaces = before.and_then(|it| CertificateIdentifier::try_from(it).ok());
        let (pem, method) = orders.order(name, replaces, methods, failures)?;
        let wrong = |error| Failure::refused(format!("the CA's response is invalid: {error}"));
        let identity = certificate::identity(pem.as_bytes(), &self.domain, orders.clock.now());
        let identity = identity.map_err(wrong)?;

        self.record = Record {
            method: method.or(self.record.method),
            ..Record::default()
        };
        let kept = self.store.save_certificate(name, &pem);
        let kept = kept.and_then(|()| self.store.save_record(name, &self.record));
        if let Err(error) = kept {
            tracing::error!(
                "{name}: the new certificate could not be saved, and is lost when the server stops: {error}"
            );
        }
        self.identity = Some(identity);
        Ok(())
    }

    /// Call it once the server uses the new certificate.
    pub(crate) fn log_new_certificate(&self) {
        let summary = self.summary().unwrap_or_default();
        tracing::info!("{}: new certificate {summary}", self.name);
    }

    /// The step failed.
    pub(crate) fn failed(&mut self, now: u64, failure: &Failure, retry_after: Option<Duration>) {
        let name = &self.name;
        if let (Step::Ask, Some(validity)) = (self.next(now), self.validity()) {
            tracing::debug!("{name}: no renewal information: {failure}");
            let at = self.record.advice(&validity).and_then(|renewal| renewal.at);
            self.record.advised(&validity, now, at, Some(HOUR));
            return;
        }
        let retry_after = retry_after.map(|time| time.as_secs());
        let error = failure.to_string();
        self.record.failed(now, failure.cause, retry_after, error);
        if let Err(error) = self.store.save_record(name, &self.record) {
            tracing::warn!("{name}: {error}");
        }
        tracing::warn!("{name}: certificate {}", self.summary().unwrap_or_default());
    }

    /// Completes "certificate"; `None` if nothing is known yet.
    pub(crate) fn summary(&self) -> Option<String> {
        let next = date(self.next_order());
        let until = self.validity().map(|validity| date(validity.end));
        match (until, &self.record.failure) {
            (None, None) => None,
            (Some(until), None) => Some(format!("valid until {until}, renewal from {next}")),
            (until, Some(failure)) => {
                let what = until.map_or("missing".to_owned(), |until| {
                    format!("valid until {until}, but not renewed")
                });
                let error = &failure.error;
                Some(format!(
                    "{what}: {error}; next try {next}, or sooner after SIGHUP"
                ))
            }
        }
    }
}
