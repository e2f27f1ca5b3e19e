//! Servers that are wrong about storage reports, or about the archives of their peers.

use super::*;

/// For `archive.json`.
pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("promises reports to everyone", || {
            replaces(Down, r#"{"accepted":0}"#, r#"{"accepted":0,"stored":true}"#)
        })
        .noticed_by("V7.1"),
        mutant("sends no reports", || drops(Down, r#"{"stored":"#)).noticed_by("V7.2"),
        mutant("ignores `start`", || {
            replaces(Up, r#""start""#, r#""ignored""#)
        })
        .noticed_by("V5.7"),
        mutant("assumes that every peer repairs", || {
            link::handshakes(|head, _| head["repair"] = json!(1))
        })
        .noticed_by("V9.1"),
        mutant("sends no empty list", || drops(Down, r#""channels":[]"#)).noticed_by("V9.2/names"),
        mutant("ignores copies", || drops(Up, r#""copies""#)).noticed_by("V9.2/wrong-answer V9.7"),
        mutant("never compares", || drops(Down, r#""names""#)).noticed_by("V9.3"),
        mutant("has another digest", || {
            replaces(Down, r#""same""#, r#""differs""#)
        })
        .noticed_by("V9.4"),
        mutant("ignores the inventory", || {
            replaces(Up, "00000000000a.1.1", "")
        })
        .noticed_by("V9.5"),
        mutant("doubts nothing", || {
            replaces(Down, "00000000000a.50.1766000000000000", "")
        })
        .noticed_by("V9.6"),
        mutant("does not report a copy", || drops(Down, r#"{"gap":true}"#)).noticed_by("V9.8"),
    ]
}
