//! What is known after all rounds.

mod chart;
mod overview;
mod table;

use std::path::Path;
use std::{fs, io};

use serde::Serialize;

use crate::certificate::KeyExchange;
use crate::scenarios::{Case, Sample};
use crate::servers::FLOOR;
use crate::stats::Summary;
use crate::system::Machine;

/// All results, as they are in the JSON file.
#[derive(Debug, Serialize)]
pub(crate) struct Results {
    pub(crate) machine: Machine,
    pub(crate) key_exchange: KeyExchange,
    pub(crate) rounds: usize,
    pub(crate) cases: Vec<CaseResult>,
}

#[derive(Debug, Serialize)]
pub(crate) struct CaseResult {
    #[serde(flatten)]
    pub(crate) case: Case,
    /// Of the values.
    pub(crate) unit: &'static str,
    pub(crate) servers: Vec<ServerResult>,
}

#[derive(Debug, Serialize)]
pub(crate) struct ServerResult {
    pub(crate) name: String,
    /// Of the ratios to the case's reference in the same round.
    pub(crate) ratio: Option<Summary>,
    pub(crate) value: Option<Summary>,
    /// Deliveries, joins or connections.
    pub(crate) per_second: Option<Summary>,
    /// Memory before the first connection, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) resident_at_rest: Option<Summary>,
    /// Shares of their cores that the load generator and the server used, 0 to 1.
    pub(crate) generator_share: Option<Summary>,
    pub(crate) server_share: Option<Summary>,
    /// Rounds in which others took more CPU time than the limit, after all repetitions.
    pub(crate) disturbed: usize,
    /// Why a measurement has failed.
    pub(crate) error: Option<String>,
    /// One for each round, `null` if it has failed.
    pub(crate) samples: Vec<Option<Sample>>,
}

impl Results {
    /// Writes all files. Returns the Markdown.
    pub(crate) fn write(&self, folder: &Path) -> io::Result<String> {
        let markdown = table::markdown(self);
        let json = serde_json::to_vec_pretty(self)?;
        fs::write(folder.join("results.json"), json)?;
        fs::write(folder.join("results.md"), &markdown)?;
        fs::write(folder.join("results.svg"), chart::svg(self))?;
        fs::write(folder.join("overview.md"), overview::markdown(self))?;
        fs::write(folder.join("overview.svg"), overview::svg(self))?;
        Ok(markdown)
    }

    /// Returns the error of the first measurement that failed.
    pub(crate) fn check(&self) -> io::Result<()> {
        for CaseResult { case, servers, .. } in &self.cases {
            for ServerResult { name, error, .. } in servers {
                if let Some(error) = error {
                    return Err(io::Error::other(format!("{case}: {name} failed: {error}")));
                }
            }
        }
        Ok(())
    }
}

impl CaseResult {
    /// From the samples of each server.
    pub(crate) fn new(case: Case, servers: Vec<(String, Vec<Result<Sample, String>>)>) -> Self {
        let values = |samples: &[Result<Sample, String>]| -> Vec<Option<f64>> {
            let values = samples.iter().map(|sample| sample.as_ref().ok()?.value);
            values.collect()
        };
        let reference = servers
            .iter()
            .find(|(name, _)| case.reference() == Some(name));
        let reference = reference.map_or(vec![], |(_, samples)| values(samples));
        let servers = servers.into_iter().map(|(name, samples)| {
            let good = || samples.iter().flatten();
            let all = |value: fn(&Sample) -> Option<f64>| Summary::of(good().filter_map(value));
            ServerResult {
                name,
                ratio: Summary::of_ratios(&values(&samples), &reference),
                value: all(|it| it.value),
                per_second: all(|it| it.per_second),
                resident_at_rest: all(|it| Some(it.resident_at_rest? as f64)),
                generator_share: all(|it| Some(it.usage.generator_cpu / it.usage.seconds)),
                server_share: all(|it| Some(it.usage.server_cpu? / it.usage.seconds)),
                disturbed: good().filter(|it| it.usage.disturbed()).count(),
                error: samples.iter().find_map(|it| it.clone().err()),
                samples: samples.into_iter().map(Result::ok).collect(),
            }
        });
        Self {
            case,
            unit: case.unit(),
            servers: servers.collect(),
        }
    }
}

impl ServerResult {
    fn is_floor(&self) -> bool {
        self.name == FLOOR
    }

    /// True if the load generator was busy while the server had time.
    pub(crate) fn generator_limits(&self) -> bool {
        self.generator_share
            .is_some_and(|share| share.median > 0.95)
            && self.server_share.is_some_and(|share| share.median < 0.9)
    }
}
