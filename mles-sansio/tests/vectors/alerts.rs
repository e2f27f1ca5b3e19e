//! Vectors for alerts, captions, reactions and mentions.

use mles_sansio::alert::{Alert, Fields, Priority, Reaction, mentions};
use mles_sansio::unstable::Captioned;
use serde_json::{Value, json};

use super::{bytes_of_hex, each, same, text};

fn read(text: &str) -> Value {
    let it = Alert::parse(text);
    let (priority, tags) = (it.priority.name(), Vec::from_iter(it.tags()));
    json!({"title": it.title, "text": it.text, "priority": priority, "tags": tags, "link": it.link})
}

fn write(input: &Value) -> Value {
    let (mut fields, given) = (Fields::default(), |name: &str| input[name].as_str());
    fields.set_title(given("title").unwrap_or_default());
    fields.set_priority(Priority::parse(given("priority").unwrap_or("default")).unwrap());
    if given("tags").is_some_and(|it| fields.set_tags(it).is_err()) {
        json!({"error": "tags"})
    } else if given("link").is_some_and(|it| fields.set_link(it).is_err()) {
        json!({"error": "link"})
    } else {
        json!({"text": fields.compose(given("text").unwrap_or_default())})
    }
}

fn caption(it: Captioned<'_>) -> Value {
    let (file_name, length) = (it.file_name, it.content.len());
    json!({"file_name": file_name, "name": it.name, "caption": it.caption, "length": length})
}

#[test]
fn alerts() {
    each("alerts.json", 150, |case| {
        let (task, input) = case["input"].as_object().unwrap().iter().next().unwrap();
        let got = match task.as_str() {
            "read" => read(text(input)),
            "write" => write(input),
            "reaction" => Reaction::parse(text(input))
                .map(|it| json!({"text": it.text, "id": it.id}))
                .into(),
            "mentions" => mentions(text(&input["text"]), text(&input["uid"])).into(),
            "caption_hex" => Captioned::parse(&bytes_of_hex(text(input)))
                .map(caption)
                .into(),
            other => panic!("an unknown input: {other}"),
        };
        same(task, &got, &case["expect"])
    });
}
