//! If a server reports that all is protected up to some time, wiping either server loses nothing older.

use super::archives::{Archive, Row};
use super::{Id, Ledger, Violation};
use crate::plan::small_replica::has_small_replica;
use crate::plan::{Action, CHANNELS, EPOCH, SECOND, Time};

const PROPERTY: &str = "what is reported as protected survives a dead disk";

/// The server `copy` is said to have what the server `original` received before a date.
pub(crate) struct Claim {
    pub(crate) original: usize,
    pub(crate) copy: usize,
    pub(crate) until: u64,
    /// Whether nothing has changed since that date.
    pub(crate) is_complete: bool,
    /// The channels that the claim excludes.
    pub(crate) lacking: Vec<String>,
}

impl Ledger<'_> {
    pub(crate) fn judge_claim(
        &self,
        claim: &Claim,
        originals: &[Archive],
        copies: &[Archive],
        now: Time,
    ) -> Result<(), Violation> {
        // By the time of the audit, the copy must have recovered.
        let has_suffered = |faults: &[Action]| {
            self.audit_at.is_none()
                && self
                    .steps
                    .iter()
                    .any(|step| step.target == claim.copy && faults.contains(&step.action))
        };
        // No server can report damage before it has noticed it, and has told its peer.
        let is_damaged = has_suffered(&[Action::Damage, Action::DamagePayload]);
        for (channel, (original, copy)) in originals.iter().zip(copies).enumerate() {
            let name = CHANNELS[channel];
            let claimed = self.claimed_rows(claim, channel, original);
            let keeps =
                [claim.original, claim.copy].map(|server| self.setup.servers[server].keep[channel]);
            let keeps_less =
                keeps[0] != keeps[1] && !matches!(keeps, [_, "forever"] | ["1h", "1y"]);
            let is_excluded = claim.lacking.iter().any(|lacking| lacking == name);
            let is_full_replica =
                self.setup.servers[claim.copy].is_replica && !has_small_replica(self.setup.seed);
            if is_excluded
                && is_full_replica
                && !keeps_less
                && !has_suffered(&[Action::LowSpace, Action::FullDisk])
                && !self.may_refuse(claim.copy, now)
            {
                return Err(Violation::new(
                    "a replica reports no lack without a cause",
                    format!("Server {} is said to lack {name}.", claim.copy),
                ));
            }
            // The next comparison follows soon after the clock is right (V8.6).
            let looks_expired = [claim.original, claim.copy].into_iter().any(|server| {
                self.may_expire_early(server, channel, now.saturating_sub(90 * SECOND)..=now)
            });
            if is_damaged || is_excluded || looks_expired || claimed.rows.is_empty() {
                continue;
            }
            if keeps_less {
                let evidence = format!(
                    "Server {} keeps less of {name} than server {}, and does not say so.",
                    claim.copy, claim.original
                );
                return Err(Violation::new(PROPERTY, evidence));
            }
            let mut copy = copy.clone();
            // A hole without a missing message is no loss.
            copy.holes[0].clear();
            self.compare_archives(channel, [&copy, &claimed], true, now)
                .map_err(|violation| Violation::new(PROPERTY, violation.evidence))?;
        }
        Ok(())
    }

    fn claimed_rows(&self, claim: &Claim, channel: usize, original: &Archive) -> Archive {
        let rows = original
            .rows
            .iter()
            .filter(|(id, _)| self.is_claimed(claim, channel, **id));
        // A payload may have arrived later than its message.
        let rows = rows.map(|(id, row)| {
            (
                *id,
                Row {
                    has_payload: row.has_payload && claim.is_complete,
                    ..*row
                },
            )
        });
        Archive {
            server: original.server,
            rows: rows.collect(),
            ..Archive::default()
        }
    }

    fn is_claimed(&self, claim: &Claim, channel: usize, id: Id) -> bool {
        let messages = self
            .messages
            .iter()
            .filter(|message| message.channel == channel && !message.may_be_deleted());
        let Some(accepted) = messages
            .flat_map(|message| &message.copies)
            .find(|copy| copy.id == id)
        else {
            return false;
        };
        // After a fault, the row may be a later copy from a peer.
        let receipt = accepted
            .receipts
            .iter()
            .rfind(|receipt| receipt.server == claim.original);
        let receipt = receipt.filter(|receipt| receipt.is_kept && !receipt.is_forgotten());
        let skew = self.setup.servers[claim.original].skew;
        claim.is_complete
            || receipt.is_some_and(|receipt| {
                let is_from_client =
                    accepted.receipts[0].server == claim.original && receipt.is_promised;
                let is_dated = is_from_client || self.is_calm_until(Time::MAX);
                // The receipt of a post has the time at which the request began.
                is_dated && accepted.position.max(EPOCH + skew + receipt.at) < claim.until
            })
    }
}
