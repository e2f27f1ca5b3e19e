//! Fills the JSON pointers of a template, such as `/status /alerts/*/labels/host` (RFC 6901).

use serde_json::Value;

/// Limit on the values that one pointer selects.
const VALUES_MAX: usize = 20;

/// Replaces each word that starts with `/`, and drops it if it selects nothing. `separator` stands
/// between the values of one pointer. The work ends when the result has more than `most` bytes.
pub(super) fn fill(template: &str, document: &Value, separator: char, most: usize) -> String {
    let mut text = String::new();
    for word in template.split(' ').filter(|it| !it.is_empty()) {
        let mut values = Vec::new();
        match word.strip_prefix('/') {
            Some(pointer) => select(document, pointer.split('/'), &mut values),
            None => values.push(word.to_owned()),
        }
        for (index, value) in values.iter().enumerate() {
            let between = if index == 0 { ' ' } else { separator };
            text.extend((!text.is_empty()).then_some(between));
            text += value;
        }
        if text.len() > most {
            break;
        }
    }
    text
}

/// The recursion is no deeper than the document, which the JSON parser limits.
fn select<'p>(
    value: &Value,
    mut path: impl Iterator<Item = &'p str> + Clone,
    found: &mut Vec<String>,
) {
    match (path.next(), value) {
        _ if found.len() == VALUES_MAX => {}
        (None, Value::Null) => {}
        (None, Value::String(text)) => {
            found.extend(Some(text.trim().to_owned()).filter(|it| !it.is_empty()))
        }
        (None, other) => found.push(other.to_string()),
        (Some("*"), Value::Array(elements)) => {
            let elements = elements.iter().take(VALUES_MAX);
            elements.for_each(|it| select(it, path.clone(), found));
        }
        (Some(name), _) => {
            if let Some(child) = value.pointer(&format!("/{name}")) {
                select(child, path, found);
            }
        }
    }
}
