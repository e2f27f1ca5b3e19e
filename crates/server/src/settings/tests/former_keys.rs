//! A renamed setting has two names. `mistakes.txt` has the cases with both names in one layer.

use super::*;

const NAMES: [(&str, &str); 2] = [
    ("filelimit", "MLES_FILELIMIT"),
    ("max-pending-connections", "MLES_MAX_PENDING_CONNECTIONS"),
];

#[test]
fn the_layer_decides_and_not_the_name() {
    let dir = TestDir::new();
    for (key, _) in NAMES {
        let file = dir.file("m.toml", format!("memory = '256MiB'\n{key} = 1"));
        let limit = |option: &str, env: &[(&str, &str)]| {
            let args = format!("--config {} {option}", file.display());
            read_settings(&args, env).unwrap().max_pending
        };
        assert_eq!(limit("", &[]), 1);
        for (_, variable) in NAMES {
            assert_eq!(limit("", &[(variable, "2")]), 2);
            for (option, _) in NAMES {
                assert_eq!(limit(&format!("--{option} 3"), &[(variable, "2")]), 3);
            }
        }
    }
}

#[test]
fn both_variables_are_known() {
    let variables = NAMES.into_iter().map(|(_, variable)| variable.into());
    assert_eq!(unknown_variables(variables), [""; 0]);
}

/// Backups and the copies of replicas consist of a bundle.
#[cfg(feature = "history")]
#[test]
fn a_bundle_keeps_its_format_and_names_each_setting_once() {
    let dir = TestDir::new();
    let secret = dir.file("secret", "hush");
    let former = ("key-file", "filelimit");
    let new = ("shared-key-file", "max-pending-connections");
    for ((key, limit), (key_option, limit_option)) in [(former, new), (new, former)] {
        let file = dir.file("m.toml", format!("{key} = 'other'\n{limit} = 1\n"));
        let args = format!(
            "--config {} --{key_option} {} --{limit_option} 2",
            file.display(),
            secret.display()
        );
        let inventory = read_settings(&args, &[]).unwrap().inventory;
        let bundle = crate::replicas::bundle::Bundle::collect(&inventory);
        assert_eq!(Vec::from_iter(bundle.named.keys()), ["key-file"]);
        assert_eq!(bundle.files["settings/secret"], b"hush");
        let text = String::from_utf8_lossy(&bundle.files["settings/mles.toml"]);
        assert_eq!(text, format!("{key} = \"secret\"\n{limit} = \"2\"\n"));
    }
}
