//! Servers whose key for notifications is wrong.

use super::*;
use crate::hooks::http::{answers, omits_field};

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("pads its key", || {
            answers(|_, response| {
                let padded = format!("{}=", response.text().trim());
                *response = Response::new(200).saying(&padded);
            })
        })
        .noticed_by("N1.5"),
        mutant("does not name its push services", || {
            omits_field("Mles-Push-Services")
        })
        .noticed_by("N1.6"),
    ]
}
