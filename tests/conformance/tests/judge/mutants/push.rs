//! Servers whose key for notifications is wrong.

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("pads its key", || {
            response(|response, _| {
                let padded = format!("{}=", response.text().trim());
                *response = Response::new(200).saying(&padded);
            })
        })
        .noticed_by("N1.5"),
        mutant("does not name its push services", || {
            response(|response, _| *response = response.clone().without("Mles-Push-Services"))
        })
        .noticed_by("N1.6"),
    ]
}
