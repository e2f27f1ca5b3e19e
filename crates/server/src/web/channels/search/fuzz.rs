//! Fuzzing of the matching of searches.

use mles_sansio::{Entry, Frame, NodeId};

use super::{PIECE, Search, fold_unicode, single_spaced};

/// Takes a line with a search, and a text. Matching in pieces must agree with folding the whole text.
pub fn search(input: &str) -> bool {
    let (words, text) = input.split_once('\n').unwrap_or((input, ""));
    let Ok(search) = Search::new(words) else {
        return false;
    };
    // The first piece ends within the text, but not between combining marks, which NFKD could reorder.
    let split = text
        .bytes()
        .take(text.len().min(PIECE) / 2)
        .rposition(|byte| byte.is_ascii());
    let text = " ".repeat(PIECE - split.unwrap_or(0)) + text;
    let mut folded = String::new();
    fold_unicode(text.trim_start(), &mut folded);
    let folded = single_spaced(&folded);
    let expected = search.0.iter().all(|term| folded.contains(term));
    let entry = Entry {
        origin: NodeId(1),
        seq: 1,
        ts: 1,
        uid: "".into(),
        frame: Frame::text(text),
    };
    assert_eq!(search.matches(&entry.into()), expected, "{search:?}");
    expected
}
