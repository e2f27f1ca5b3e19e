//! Syntax of the header fields for one person on several devices (`spec/devices.md`).

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::RangeInclusive;

use crate::envelope::Since;
use crate::types::Name;
use crate::wire::json::{self, Value};

/// The valid lengths of the field `device`, in bytes (Y1.1).
pub(crate) const DEVICE_BYTES: RangeInclusive<usize> = 1..=64;

/// The valid lengths of the field `person`, in bytes (Y1.1).
pub(crate) const PERSON_BYTES: RangeInclusive<usize> = 16..=64;

/// Limit on the uids in the field `owners` (Y2.3).
const OWNERS_MAX: usize = 50;

/// The valid fields of a header.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    pub(crate) device: Option<String>,
    /// The SHA-256 of the field `person`. The value itself is not kept (Y1.7).
    pub(crate) person: Option<[u8; 32]>,
    pub(crate) seen: Option<Since>,
    pub(crate) owners: Option<Vec<Name>>,
}

impl Request {
    /// From the fields `device`, `person`, `seen` and `owners`. `None` if all are missing.
    pub(crate) fn parse(fields: [Option<Value<'_>>; 4]) -> Option<Box<Self>> {
        if fields.iter().all(Option::is_none) {
            return None;
        }
        let [device, person, seen, owners] = fields;
        let text = |value: Option<Value<'_>>| value?.into_string();
        let person = text(person).filter(|it| PERSON_BYTES.contains(&it.len())); // Y1.1
        Some(Box::new(Self {
            device: text(device).filter(|it| DEVICE_BYTES.contains(&it.len())), // Y1.1
            person: person.map(|it| hmac_sha256::Hash::hash(it.as_bytes())),    // Y1.7
            seen: text(seen).map(|it| Since::parse(it.as_bytes())),
            owners: owners.and_then(parse_uids),
        }))
    }
}

fn parse_uids(value: Value<'_>) -> Option<Vec<Name>> {
    let Value::Other(text) = value else {
        return None;
    };
    let mut uids = Vec::new();
    json::array(text, |it| uids.push(it.into_string().map(Name::from))).ok()?;
    let uids: Vec<_> = uids.into_iter().collect::<Option<_>>()?;
    (uids.len() <= OWNERS_MAX).then_some(uids)
}

/// The field `owners` of the answer, after a comma (Y2.3).
pub(crate) fn owners_field<'a>(
    uids: &[Name],
    owner_of: impl Fn(&str) -> Option<&'a Name>,
) -> String {
    let mut field = String::from(r#","owners":{"#);
    for (index, uid) in uids.iter().enumerate() {
        // A JSON object must not repeat a name.
        let Some(owner) = owner_of(uid).filter(|_| !uids[..index].contains(uid)) else {
            continue;
        };
        field += if field.ends_with('{') { "\"" } else { ",\"" };
        json::escape(uid, &mut field);
        field += "\":\"";
        json::escape(owner, &mut field);
        field.push('"');
    }
    field + "}"
}
