//! Fuzzing of the requests for a website.

use std::path::Component;
use std::time::SystemTime;

use mles_connection::http::parse_head;

use super::coding::{self, Variant};
use super::conditions::{Part, Validators};
use super::target::Target;

/// A path stays within the website and names no hidden file, and a range stays within its file.
pub fn site_request(request: &[u8]) -> bool {
    let Ok(Some((head, _))) = parse_head(request) else {
        return false;
    };
    assert!(coding::accepted(&head).contains(&Variant::Plain));
    let validators = Validators {
        tag: "\"a\"".to_owned(),
        modified: Some(SystemTime::UNIX_EPOCH),
    };
    let has_condition = head
        .fields()
        .any(|(name, _)| name.to_ascii_lowercase().starts_with("if-"));
    assert!(validators.status(&head) == 200 || has_condition);
    for length in [0, 1, 1000] {
        if let Some(Part::Range(first, last)) = validators.part(&head, length) {
            assert!(first <= last && last < length, "{first}-{last}/{length}");
        }
    }
    let Ok(target) = Target::parse(head.path()) else {
        return false;
    };
    for path in [target.stored(|_| true).path, target.path] {
        for part in path
            .strip_prefix(".well-known")
            .unwrap_or(&path)
            .components()
        {
            assert!(
                matches!(part, Component::Normal(name) if !name.as_encoded_bytes().starts_with(b".")),
                "{path:?}"
            );
        }
    }
    true
}
