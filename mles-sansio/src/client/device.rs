//! Lets a client share its uid with the user's other devices (`spec/devices.md`).

use alloc::string::String;
use core::fmt;

use super::Client;
use crate::ext::wire::device::{DEVICE_BYTES, PERSON_BYTES};
use crate::types::Frame;
use crate::wire::{header, json};

/// The header fields `device` and `person`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Device {
    /// As JSON without braces.
    fields: String,
}

impl Device {
    /// `id` has 1 to 64 bytes, and differs for each client. `person` has 16 to 64 bytes, and is a
    /// secret that the user's devices share. A name that is bound to a key needs no `person`.
    ///
    /// Returns `None` if a length is invalid (Y1.1).
    #[must_use]
    pub fn new(id: &str, person: Option<&str>) -> Option<Self> {
        let mut fields = String::from(r#""device":""#);
        json::escape(id, &mut fields);
        if let Some(person) = person {
            fields.push_str(r#"","person":""#);
            json::escape(person, &mut fields);
        }
        fields.push('"');
        let is_valid = DEVICE_BYTES.contains(&id.len())
            && person.is_none_or(|it| PERSON_BYTES.contains(&it.len()));
        is_valid.then_some(Self { fields })
    }
}

impl fmt::Debug for Device {
    /// Without the secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Device(..)")
    }
}

impl Client {
    /// The header for a uid. If names are so long that the device does not fit, it is left out.
    pub(super) fn header_for(&self, uid: &str) -> Frame {
        let plain = header::compose(uid, &self.config.channel, self.config.key.as_ref());
        let device = self.config.device.as_ref();
        let with_device = device.and_then(|it| header::with_members(&plain, &it.fields));
        with_device.unwrap_or(plain)
    }
}
