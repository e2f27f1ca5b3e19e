//! The core, `mles-sansio`, behind the JSON format of `spec/oracle.md`.
//!
//! `events` turns each line into an input of the core. `runtime` simulates the sockets and clocks,
//! and `actions` turns the outputs into JSON. The other modules contain the formats of their parts.

mod actions;
mod connections;
mod events;
mod fields;
mod formats;
mod runtime;
mod settings;

use serde_json::Value;

use fields::Field;
use runtime::Runtime;

type Result<T> = std::result::Result<T, String>;

/// Which outputs of the core appear as actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Detail {
    /// What other ends can observe, and the outputs of optional features.
    Required,
    /// Also close reasons, notices, groups and flow control.
    All,
}

/// One run of one node.
#[derive(Debug)]
#[non_exhaustive]
pub struct Oracle {
    detail: Detail,
    /// `None` until the settings have arrived.
    runtime: Option<Runtime>,
}

impl Oracle {
    /// An oracle that expects the line with the settings.
    #[must_use]
    pub fn new(detail: Detail) -> Self {
        let runtime = None;
        Self { detail, runtime }
    }

    /// Handles the next line of the run, and returns its actions as a JSON array on one line.
    ///
    /// # Errors
    ///
    /// What is wrong with the line. The line may have had a part of its effect, so the run ends.
    pub fn answer(&mut self, line: &str) -> Result<String> {
        let value: Value = serde_json::from_str(line).map_err(|error| {
            let text = error.to_string();
            let problem = text.split(" at line ").next().unwrap_or_default();
            format!("not JSON: {problem} at column {}", error.column())
        })?;
        let line = Field::root(&value);
        let Some(runtime) = &mut self.runtime else {
            self.runtime = Some(Runtime::new(settings::read(&line)?, self.detail));
            return Ok("[]".to_owned());
        };
        events::handle(runtime, &line)?;
        Ok(runtime.take_answer())
    }
}

/// Runs the example on the project's front page.
#[cfg(doctest)]
#[doc = include_str!("../../../README.md")]
struct FrontPage;
