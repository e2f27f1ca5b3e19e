//! Fills the JSON pointers of a template, such as `/status /alerts/*/labels/host` (RFC 6901).

use mles_sansio::alert::prefix;

use crate::alert_text::{CUT_MARK, TEXT_MAX};
use crate::web::channels::raw_json::Json;

/// Limit on the values of a list.
const VALUES_MAX: usize = 20;

/// Limit on the arrays that one pointer expands, and so on the depth of the recursion.
const STARS_MAX: usize = 16;

/// A longer result is cut later anyway. In bytes.
const RESULT_MAX: usize = 2 * TEXT_MAX;

/// Fills the templates of one request.
pub(super) struct Filler<'a> {
    document: Option<Json<'a>>,
    /// Whether the title or the text contains a part of the document.
    pub(super) has_selected: bool,
    /// Whether a pointer was dropped from the title or the text.
    pub(super) has_missed: bool,
    pub(super) has_cut: bool,
}

impl<'a> Filler<'a> {
    pub(super) fn new(document: Option<Json<'a>>) -> Self {
        Self {
            document,
            has_selected: false,
            has_missed: false,
            has_cut: false,
        }
    }

    /// A title or a text. With `may_be_literal`, a sentence such as `/var is full` stays as it is unless it selects
    /// something.
    pub(super) fn text(&mut self, template: &str, may_be_literal: bool) -> String {
        let words = Vec::from_iter(template.split(' ').filter(|word| !word.is_empty()));
        let (mut text, mut has_selected, mut has_missed) = (String::new(), false, false);
        let share_array = |a: &&str, b: &&str| array_of(a).is_some() && array_of(a) == array_of(b);
        for group in words.chunk_by(share_array) {
            if !group[0].starts_with('/') {
                append(&mut text, " ", group[0]);
                continue;
            }
            let list = self.rows(group);
            has_selected |= list.count > 0;
            has_missed |= list.count == 0;
            append(&mut text, " ", &self.with_mark(list));
        }
        if may_be_literal && !has_selected && !text.is_empty() {
            return words.join(" ");
        }
        self.has_selected |= has_selected;
        self.has_missed |= has_missed;
        text
    }

    /// The field `name`, or else the first of the other fields that contains a string.
    pub(super) fn default_text(&mut self, name: &str, others: &[&str]) -> String {
        let first = self
            .document
            .and_then(|json| json.child(name))
            .map(Json::to_text);
        let others = others
            .iter()
            .filter_map(|name| self.document?.child(name)?.string());
        let text = first
            .into_iter()
            .chain(others)
            .find(|text| !text.trim().is_empty());
        self.has_selected |= text.is_some();
        prefix(text.unwrap_or_default().trim(), RESULT_MAX).to_owned()
    }

    /// A priority, tags or a link. `separator` stands between the values of one pointer.
    pub(super) fn value(&self, template: &str, separator: &'static str) -> String {
        let mut text = String::new();
        for word in template.split(' ') {
            match word.starts_with('/') {
                true => append(
                    &mut text,
                    " ",
                    &List::of(self.document, word, separator).text,
                ),
                false => append(&mut text, " ", word),
            }
        }
        text
    }

    /// Adjacent pointers into the same array give one line for each element.
    fn rows(&mut self, pointers: &[&str]) -> List {
        let (Some(document), Some(array), [_, _, ..]) =
            (self.document, array_of(pointers[0]), pointers)
        else {
            return List::of(self.document, pointers[0], "\n");
        };
        let mut rows = List::default();
        select(document, array, STARS_MAX, &mut |element| {
            let mut row = String::new();
            for pointer in pointers {
                let cell = List::of(Some(element), &pointer[array.len()..], "\n");
                append(&mut row, " ", &self.with_mark(cell));
            }
            rows.push("\n", &row);
        });
        rows
    }

    fn with_mark(&mut self, List { text, count }: List) -> String {
        if count <= VALUES_MAX {
            return text;
        }
        self.has_cut = true;
        format!("{text}\n{CUT_MARK} (+{})", count - VALUES_MAX)
    }
}

/// The first values that are not empty, and the number of all such values.
#[derive(Default)]
struct List {
    text: String,
    count: usize,
}

impl List {
    fn of(json: Option<Json<'_>>, pointer: &str, separator: &str) -> Self {
        let mut list = Self::default();
        if let Some(json) = json {
            select(json, pointer, STARS_MAX, &mut |value| {
                list.push(separator, value.to_text().trim())
            });
        }
        list
    }

    fn push(&mut self, separator: &str, value: &str) {
        self.count += usize::from(!value.is_empty());
        if self.count <= VALUES_MAX {
            append(&mut self.text, separator, value);
        }
    }
}

fn append(text: &mut String, separator: &str, value: &str) {
    if !value.is_empty() && text.len() < RESULT_MAX {
        text.extend((!text.is_empty()).then_some(separator));
        *text += prefix(value, RESULT_MAX);
    }
}

/// The start of a pointer, up to its first `*`.
fn array_of(word: &str) -> Option<&str> {
    let star = word.find("/*/").filter(|_| word.starts_with('/'))?;
    Some(&word[..star + "/*".len()])
}

fn select<'a>(
    mut json: Json<'a>,
    mut pointer: &str,
    stars: usize,
    found: &mut dyn FnMut(Json<'a>),
) {
    while let Some(path) = pointer.strip_prefix('/') {
        let (segment, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
        if segment == "*" && json.is_array() && stars > 0 {
            return json.for_each_child(|_, element| select(element, rest, stars - 1, found));
        }
        let Some(child) = json.child(&segment.replace("~1", "/").replace("~0", "~")) else {
            return;
        };
        (json, pointer) = (child, rest);
    }
    found(json);
}
