//! Turns a recorded run into one self-contained page.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::BASE64;
use serde_json::{Value, json};

use crate::ledger::{Violation, number_in};
use crate::scenes::Scene;
use crate::trace::{MOMENTS_MAX, Moment, clauses};
use crate::world::Outcome;

const MODULES: [(&str, &str); 8] = [
    ("dom.js", include_str!("../page/dom.js")),
    ("editor.js", include_str!("../page/editor.js")),
    ("inspector.js", include_str!("../page/inspector.js")),
    ("layout.js", include_str!("../page/layout.js")),
    ("main.js", include_str!("../page/main.js")),
    ("outcome.js", include_str!("../page/outcome.js")),
    ("stage.js", include_str!("../page/stage.js")),
    ("trace.js", include_str!("../page/trace.js")),
];

/// The `Run` of `page/trace.js`.
pub(crate) fn describe(title: &str, scene: Option<&Scene>, outcome: Outcome) -> Value {
    let Outcome {
        mut trace, verdict, ..
    } = outcome;
    let (mut chapters, mut length) = (Vec::new(), trace.moments.len());
    let is_cut = length >= MOMENTS_MAX;
    for (text, end) in scene.into_iter().flat_map(Scene::captions) {
        length = trace.moments.partition_point(|moment| moment.at < end);
        chapters.push(json!({ "text": text, "last": length.saturating_sub(1) }));
    }
    let mut conclude = |title| {
        let at = trace.moments.last().map_or(0, |moment| moment.at);
        trace.moments.push(Moment {
            at,
            title,
            ..Moment::default()
        });
    };
    if is_cut {
        conclude(format!(
            "The recording ends here, at its limit of {MOMENTS_MAX} steps."
        ));
    }
    match &verdict {
        Err(violation) => {
            conclude(format!("Violated: {}.", violation.property));
            // The texts describe what correct servers do.
            chapters.clear();
        }
        // The audit after a scene matters only if it fails.
        Ok(()) if scene.is_some() => {
            trace.moments.truncate(length);
            trace.flights.retain(|flight| flight.sent < length);
        }
        Ok(()) => {}
    }
    let mut ids = BTreeSet::from_iter(trace.flights.iter().map(|flight| flight.meaning.clause));
    ids.extend(trace.moments.iter().filter_map(|moment| moment.clause));
    json!({
        "title": title,
        "chapters": chapters,
        "moments": trace.moments,
        "flights": trace.flights,
        "clauses": BTreeMap::from_iter(ids.into_iter().map(|id| (id, clauses::text_of(id)))),
        "violation": verdict.err().map(mark),
    })
}

/// Adds the actor with which the evidence begins, and the first message that it names.
fn mark(
    Violation {
        property, evidence, ..
    }: Violation,
) -> Value {
    let words = || evidence.split([' ', '.', ',', '`']);
    json!({
        "property": property,
        "evidence": evidence,
        "actor": Vec::from_iter(words().take(2)).join(" "),
        "message": words().find_map(|word| number_in(word.as_bytes())),
    })
}

/// A page without `scenes` only replays its run.
pub(crate) fn html(run: &Value, scenes: &[Scene]) -> String {
    // A module in a data URL can import only the bare names of an import map.
    let imports = BTreeMap::from(MODULES.map(|(name, source)| {
        let source = BASE64.encode(source.replace("from './", "from '").as_bytes());
        (name, format!("data:text/javascript;base64,{source}"))
    }));
    let scenes = Value::from_iter(
        scenes
            .iter()
            .map(|scene| json!({ "name": scene.name, "title": scene.title })),
    );
    // Without a `<`, no text can end the script element.
    let data = format!(r#"{{"run":{run},"scenes":{scenes}}}"#).replace('<', "\\u003c");
    include_str!("../page/index.html")
        .replace("{{style}}", include_str!("../page/style.css"))
        .replace("{{imports}}", &json!({ "imports": imports }).to_string())
        .replace("{{data}}", &data)
}
