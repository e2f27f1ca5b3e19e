//! Warnings about environment variables.

use std::ffi::OsString;

use mles_common::io::key;

use super::{key_variables, service_links, table};
use crate::base::variables::{HANDOVER_VARIABLE, IMAGE_VARIABLE, LISTENING_VARIABLE};

/// Warnings about variables: for a key that looks mistyped, and for a port that is the address of a service. They show
/// no values.
pub fn variable_warnings(variables: impl Iterator<Item = (OsString, OsString)>) -> Vec<String> {
    let mut warnings = Vec::new();
    for (name, value) in variables {
        let name = name.to_string_lossy();
        if key_variables::is_variable(&name) {
            let found = key::warnings(value.as_encoded_bytes()).into_iter();
            warnings.extend(found.map(|what| format!("{name}: the key {what}")));
        } else if service_links::is_address(&name, &value) {
            warnings.push(format!(
                "{name} is ignored: it holds the address of a service named mles, set by Kubernetes or Docker; \
                 use --port instead, or enableServiceLinks: false in the pod"
            ));
        }
    }
    warnings.sort();
    warnings
}

/// The variables among these names that begin with `MLES_` but are not settings, sorted: probably typing mistakes.
/// Those by which Kubernetes and Docker describe services are left out.
pub(crate) fn unknown_variables(names: impl Iterator<Item = OsString>) -> Vec<String> {
    let names = names.filter_map(|name| name.into_string().ok());
    let all: Vec<String> = names.filter(|name| name.starts_with("MLES_")).collect();
    let is_setting = |name: &str| {
        table::with_variables()
            .flat_map(table::Setting::names)
            .any(|known| table::variable(known) == name)
    };
    let is_internal =
        |name: &str| [HANDOVER_VARIABLE, LISTENING_VARIABLE, IMAGE_VARIABLE].contains(&name);
    let is_known =
        |name: &str| is_setting(name) || key_variables::is_variable(name) || is_internal(name);
    let unknown = all.iter().filter(|name| !is_known(name));
    let unknown = unknown.filter(|name| !service_links::describes_a_service(name, &all));
    let mut unknown: Vec<String> = unknown.cloned().collect();
    unknown.sort();
    unknown
}
