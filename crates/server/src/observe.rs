//! Metrics, for the log and for Prometheus.

pub mod metrics;
pub(crate) mod refusals;
pub mod scrape;
