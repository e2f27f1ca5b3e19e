//! Events and actions that stand for an exchange of frames.

use serde_json::{Value, json};

use crate::Item;

/// The `connects`, `said` and `told` that an item stands for, or else the item itself.
pub(crate) fn spell_out(item: Item, random: &str) -> Vec<Item> {
    let (who, with) = (&item.who, &item.members["with"]);
    let said = |is, with: &Value| Item::new("said", json!({"said": who, "is": is, "with": with}));
    let told = |is, with: &Value| Item::new("told", json!({"told": who, "is": is, "with": with}));
    let awaited = |is, with: &Value| {
        let members =
            json!({"told": who, "is": is, "with": with, "eventually": true, "as": "awaited"});
        Item::new("told", members)
    };
    let link = || {
        let connects = Item::new("connects", json!({"connects": who}));
        vec![
            connects,
            said("handshake", with),
            told("handshake", &Value::Null),
        ]
    };
    let channel = || json!(with.get("channel").map(|name| json!({"channel": name})));
    match &*item.verb {
        // Repeating the server's digest spares the link its deletion log (V5.2).
        "link" if with["history"] == 1 => {
            let digest = said("extension", &json!({"deletions": "@awaited.deletions"}));
            [
                link(),
                vec![
                    awaited("extension", &json!({"path": null, "repair": null})),
                    digest,
                ],
            ]
            .concat()
        }
        "link" => link(),
        "upstream" => {
            let turn = said("turn", &json!({"path": item.texts("path")}));
            [link(), vec![turn, awaited("turn", &Value::Null)]].concat()
        }
        "joins" => vec![
            said("join", with),
            told("join", &channel()),
            awaited("done", &channel()),
        ],
        "serves" => {
            let reply = json!({"channel": "@awaited.channel", "have": "@awaited.have"});
            vec![
                awaited("join", with),
                said("join", &reply),
                said("done", &channel()),
            ]
        }
        "works" => {
            let unused = json!({"channel": format!("conformance unused {random}")});
            vec![said("join", &unused), awaited("join", &unused)]
        }
        _ => vec![item],
    }
}
