//! Decides what to do for a name, and when. Nothing here does I/O or reads a clock: all times are Unix times in seconds.

use std::ops::Range;

use serde::{Deserialize, Serialize};

/// How a server proves to the authority that it has a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Method {
    /// A certificate on port 443 (RFC 8737).
    #[serde(rename = "tls-alpn-01")]
    TlsAlpn01,
    /// A page on port 80 (RFC 8555, section 8.3).
    #[serde(rename = "http-01")]
    Http01,
}

/// What is remembered of a name, besides its certificate. It is kept as JSON: see [`crate`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Record {
    /// Of the format.
    pub(crate) version: u32,
    /// The method that worked last.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) method: Option<Method>,
    /// Of the last order, if it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) failure: Option<Failures>,
    /// The authority's advice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) renewal: Option<Renewal>,
}

/// Failed orders in a row.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Failures {
    /// All of them.
    pub(crate) count: u32,
    /// Failures in which the authority refused the name, or could not validate it.
    pub(crate) refusals: u32,
    /// Methods with which the authority could not validate the name.
    pub(crate) validations: u32,
    /// Time of the last one.
    pub(crate) at: u64,
    /// Time of the next try.
    pub(crate) retry: u64,
    /// The authority wants no request before.
    pub(crate) not_before: u64,
    /// The reason of the last one.
    pub(crate) error: String,
}

/// Renewal information (RFC 9773).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Renewal {
    /// End of the certificate for which this is.
    pub(crate) ends: u64,
    /// The suggested time; none if the authority has no advice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) at: Option<u64>,
    /// Time to ask again.
    pub(crate) ask: u64,
}

/// What to do for a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Order a certificate.
    Order,
    /// Ask for renewal information.
    Ask,
    /// Nothing until then.
    Wait(u64),
}

/// Who could not do what was asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// No order is possible: the authority does not answer, or signs nothing for this account, or the certificate could
    /// not be kept. This is the same for all names.
    Authority,
    /// The authority does not know the account any more.
    Account,
    /// The authority refused the name.
    Refused,
    /// The authority could not validate the name, with this number of methods.
    Validation(u32),
}

impl Record {
    /// `certificate` is the validity of the certificate that there is.
    pub(crate) fn next(&self, certificate: Option<&Range<u64>>, now: u64) -> Step {
        let order = self.next_order(certificate);
        if order <= now {
            return Step::Order;
        }
        let ask = match certificate {
            // An expired one is ordered as soon as possible anyway.
            Some(validity) if now < validity.end => self.advice(validity).map_or(0, |r| r.ask),
            Some(_) | None => u64::MAX,
        };
        // The clock was fast when the time was set.
        if ask <= now || (ask != u64::MAX && ask > now + DAY) {
            return Step::Ask;
        }
        Step::Wait(order.min(ask))
    }

    /// The time of the next order; 0 if there was none yet.
    pub(crate) fn next_order(&self, certificate: Option<&Range<u64>>) -> u64 {
        let due = certificate.map_or(0, |validity| self.renewal_time(validity));
        let retry = self.failure.as_ref().map_or(0, |failure| {
            // The file may be damaged.
            let after = |time| failure.at.saturating_add(time);
            let last = after(RETRY_AFTER_MAX);
            // A short life leaves time for several tries.
            let soon = certificate.map_or(last, |validity| {
                after((life(validity) / 8).max(MINUTE)).max(failure.not_before)
            });
            failure.retry.min(soon).min(last)
        });
        retry.max(due)
    }

    /// When a third of the certificate's life is left, half of a short one, or when the authority says so.
    pub(crate) fn renewal_time(&self, validity: &Range<u64>) -> u64 {
        let life = life(validity);
        let left = if life < SHORT { life / 2 } else { life / 3 };
        let own = validity.end - left;
        let advised = self.advice(validity).and_then(|renewal| renewal.at);
        // At most daily, even if the authority wants each new one renewed.
        advised.map_or(own, |at| at.max(validity.start + DAY).min(own))
    }

    /// The authority's advice for this certificate.
    pub(crate) fn advice(&self, validity: &Range<u64>) -> Option<&Renewal> {
        let renewal = self.renewal.as_ref();
        renewal.filter(|renewal| renewal.ends == validity.end)
    }

    /// The methods for the next order, the preferred one first, and how many of them may fail. After a failure they take
    /// turns: the authority allows few in an hour.
    pub(crate) fn methods(&self) -> ([Method; 2], u32) {
        let mut methods = match self.method {
            None | Some(Method::TlsAlpn01) => [Method::TlsAlpn01, Method::Http01],
            Some(Method::Http01) => [Method::Http01, Method::TlsAlpn01],
        };
        let failed = self.failure.as_ref().map_or(0, |f| f.validations);
        if failed % 2 == 1 {
            methods.reverse();
        }
        (methods, if failed == 0 { 2 } else { 1 })
    }

    /// An order failed. `retry_after` is what the authority asked for.
    pub(crate) fn failed(
        &mut self,
        now: u64,
        cause: Cause,
        retry_after: Option<u64>,
        error: String,
    ) {
        let failure = self.failure.get_or_insert_default();
        let wait = |failures: u32, last| RETRIES.get(failures as usize).copied().unwrap_or(last);
        let wait = match cause {
            Cause::Authority | Cause::Account => wait(failure.count, RETRIES[2]),
            Cause::Refused | Cause::Validation(_) => {
                let wait = wait(failure.refusals, DAY);
                failure.refusals = failure.refusals.saturating_add(1);
                wait
            }
        };
        failure.count = failure.count.saturating_add(1);
        if let Cause::Validation(methods) = cause {
            failure.validations = failure.validations.saturating_add(methods);
        }
        failure.at = now;
        failure.not_before = now + retry_after.unwrap_or(0).min(RETRY_AFTER_MAX);
        failure.retry = (now + wait).max(failure.not_before);
        failure.error = error;
    }

    /// Reads a file of an earlier version. Those before 2 could take the time until the next look at an order for the time
    /// until the next one, and a busy authority for a refusal.
    pub(crate) fn upgrade(&mut self) {
        if self.version < VERSION
            && let Some(failure) = &mut self.failure
        {
            failure.not_before = 0;
            self.requested();
        }
    }

    /// The operator wants a try now. It comes as soon as the authority's limits allow.
    pub(crate) fn requested(&mut self) {
        if let Some(failure) = &mut self.failure {
            let wait = match failure.validations {
                0 => MINUTE,
                _ => VALIDATION_EVERY,
            };
            let allowed = failure.at.saturating_add(wait).max(failure.not_before);
            failure.retry = failure.retry.min(allowed);
        }
    }

    /// Takes the authority's answer: when to renew, and when to ask again.
    pub(crate) fn advised(
        &mut self,
        validity: &Range<u64>,
        now: u64,
        at: Option<u64>,
        again: Option<u64>,
    ) {
        self.renewal = Some(Renewal {
            ends: validity.end,
            at,
            ask: now + again.map_or(ASK, |time| time.clamp(MINUTE, DAY)),
        });
    }

    /// Corrects what is wrong after a change of the clock or of the certificate.
    pub(crate) fn correct(&mut self, certificate: Option<&Range<u64>>, now: u64) {
        if certificate.is_some_and(|validity| now < self.renewal_time(validity)) {
            // Nothing is missing any more.
            self.failure = None;
        }
        // The clock was fast when the waiting time began, which stays as long.
        if let Some(failure) = &mut self.failure
            && let Some(fast) = failure.at.checked_sub(now)
        {
            failure.at = now;
            failure.retry = failure.retry.saturating_sub(fast);
            failure.not_before = failure.not_before.saturating_sub(fast);
        }
    }
}

/// Seconds for which a certificate is valid.
fn life(validity: &Range<u64>) -> u64 {
    validity.end.saturating_sub(validity.start)
}

/// The time in the suggested window. It is spread evenly over all certificates, but the same at each call: `seed` is a
/// random number that belongs to the certificate.
pub(crate) fn in_window(window: &Range<u64>, seed: u32) -> Option<u64> {
    let length = window.end.checked_sub(window.start)?;
    let part = (u128::from(length) * u128::from(seed)) >> 32;
    Some(window.start + part as u64)
}

/// Whether the clock can be right: not before this program was written, nor before a certificate that there is.
pub(crate) fn is_plausible(now: u64, certificates: &[Range<u64>]) -> bool {
    let mut begins = certificates.iter().map(|validity| validity.start);
    // The authority's clock differs a little.
    now >= RELEASED && begins.all(|begins| now + HOUR >= begins)
}

pub(crate) const MINUTE: u64 = 60;
pub(crate) const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;

/// Version of the format of [`Record`].
pub(crate) const VERSION: u32 = 2;

/// Waiting times after the first failures.
const RETRIES: [u64; 3] = [MINUTE, 10 * MINUTE, 100 * MINUTE];
/// Let's Encrypt allows one more failed validation after this time.
const VALIDATION_EVERY: u64 = 12 * MINUTE;
/// No limit of Let's Encrypt lasts longer.
const RETRY_AFTER_MAX: u64 = 7 * DAY;
/// Lives below this are short.
const SHORT: u64 = 10 * DAY;
/// Time between two questions for renewal information, if the authority does not say it (RFC 9773, section 4.3.3).
const ASK: u64 = 6 * HOUR;
/// 2026-01-01.
const RELEASED: u64 = 20_454 * DAY;

#[cfg(test)]
mod tests;
