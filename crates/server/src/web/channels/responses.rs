//! The memory budget for pages and downloads that clients have yet to read.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;

use crate::history::shared::Unavailable;

/// No further large page is made while clients have yet to read this many bytes.
const UNSENT_MAX: u64 = 32 << 20;

/// A response with at most this many bytes of payloads is never refused.
pub(super) const SMALL: u64 = 64 << 10;

#[derive(Debug, Default)]
pub(crate) struct Budget {
    /// With `--memory`, this replaces [`UNSENT_MAX`], and downloads count too.
    pub(crate) limit: Option<u64>,
    used: Arc<AtomicU64>,
}

/// A response's payloads count in the budget until this is dropped. Only a download has a `body`.
pub(super) struct Counted {
    body: Bytes,
    counted: u64,
    used: Arc<AtomicU64>,
}

impl Budget {
    /// The limit on the payloads of one page, so that several pages fit.
    pub(super) fn page_bytes(&self) -> u64 {
        self.limit.map_or(u64::MAX, |limit| limit / 16)
    }

    /// Starts a response with this many bytes of payloads.
    pub(super) fn reserve(&self, payloads: u64) -> Result<Counted, Unavailable> {
        let before = self.used.fetch_add(payloads, Ordering::Relaxed);
        let response = Counted {
            body: Bytes::new(),
            counted: payloads,
            used: self.used.clone(),
        };
        match payloads > SMALL && before >= self.limit.unwrap_or(UNSENT_MAX) {
            true => Err(Unavailable::Busy),
            false => Ok(response),
        }
    }

    /// Counts a download, which keeps its payload in memory even after the history has evicted it.
    pub(super) fn hold(&self, body: Bytes) -> Result<Bytes, Unavailable> {
        match self.limit {
            Some(_) => {
                let mut counted = self.reserve(body.len() as u64)?;
                counted.body = body;
                Ok(Bytes::from_owner(counted))
            }
            None => Ok(body),
        }
    }
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.body
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.used.fetch_sub(self.counted, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unread_download_keeps_out_only_large_responses() {
        let budget = Budget {
            limit: Some(1 << 20),
            ..Budget::default()
        };
        let hold = |bytes| budget.hold(vec![0; bytes].into());
        let unread = hold(1 << 20).unwrap();
        assert!(hold(100_000).is_err() && hold(1000).is_ok());
        drop(unread);
        assert!(hold(100_000).is_ok());
    }
}
