//! Reads the test cases of `spec/vectors/cases` and expands their tables and variables. The conformance tester plays
//! the steps over the network, and the tests of the core play them without one. `spec/vectors/README.md` has the format.

pub mod envelopes;
pub mod links;
mod schema;
mod scope;
mod server;
mod step;

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value};

use scope::Scope;
pub use server::Server;
pub use step::{Item, Step, connections};

/// Name and text of each file in `spec/vectors/cases`.
pub const FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/files.rs"));

/// A test case: an object of a file, with one row of its table.
#[derive(Clone, Debug)]
pub struct Script {
    /// The members of the case other than `steps`, expanded for a server with the default limits.
    pub head: Item,
    source: Arc<Value>,
    row: Map<String, Value>,
}

impl Script {
    /// The main clause, a slash and a name.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.head.who
    }

    /// Why the case does not apply to this server, if it does not.
    pub fn unmet(&self, server: &Server) -> Result<Option<String>, String> {
        Scope::new(server, &self.row).unmet(&self.source["needs"])
    }

    /// The least duration of the case on this server.
    #[must_use]
    pub fn lasts(&self, server: &Server) -> Duration {
        let millis = Scope::new(server, &self.row).fill(&self.source["lasts"]);
        Duration::from_millis(millis.ok().and_then(|value| value.as_u64()).unwrap_or(0))
    }

    /// The steps for this server, without tables, groups and variables. An error names the step.
    pub fn steps(&self, server: &Server) -> Result<Vec<Step>, String> {
        step::expand(&Scope::new(server, &self.row), &self.source["steps"], "")
    }
}

/// The cases of a file. An error names the line or the case.
pub fn read(text: &str) -> Result<Vec<Script>, String> {
    let text = text.trim_start_matches('\u{feff}');
    let cases: Vec<Value> =
        serde_json::from_str(text).map_err(|error| format!("not a JSON array: {error}"))?;
    let mut scripts = Vec::new();
    for (number, case) in (1..).zip(&cases) {
        let name = case["id"].as_str().map_or(format!("{number}"), Into::into);
        scripts.extend(rows(case).map_err(|error| format!("case {name}: {error}"))?);
    }
    Ok(scripts)
}

/// One script for each row of the case's table, or for each combination of rows of its tables.
fn rows(case: &Value) -> Result<Vec<Script>, String> {
    let server = Server::default();
    let mut source = case.as_object().ok_or("expected an object")?.clone();
    let tables = match source.remove("each") {
        Some(Value::Array(tables)) if tables.first().is_some_and(Value::is_array) => tables,
        table => table.into_iter().collect(),
    };
    let mut scopes = vec![Scope::new(&server, &Map::new())];
    for table in &tables {
        let rows = scopes.iter().map(|scope| scope.unexpanded_rows(table));
        scopes = rows.collect::<Result<Vec<_>, _>>()?.concat();
    }
    let source = Arc::new(Value::Object(source));
    let script = |scope: Scope| {
        let members = scope.members(&source, &["steps"])?;
        schema::check("case", &members)?;
        Ok(Script {
            head: Item::new("id", members),
            source: source.clone(),
            row: (*scope.row).clone(),
        })
    };
    scopes.into_iter().map(script).collect()
}
