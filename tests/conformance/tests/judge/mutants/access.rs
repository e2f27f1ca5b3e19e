//! Keys and rights (access.md): servers that read other rules than the tester has written.

use super::*;

pub(crate) fn mutants() -> Vec<Mutant> {
    vec![
        run_wrong(
            "takes a key that it was not given",
            r#"echo 'stranger stranger-0123456789abcdef read news' >> "$MLES_KEYS"; RIGHT"#,
        )
        .noticed_by("A4.1"),
        run_wrong(
            "ignores ends",
            r#"sed -i 's/ 2001-01-01//' "$MLES_KEYS"; RIGHT"#,
        )
        .noticed_by("A4.2 A4.4"),
        run_wrong(
            "ignores names",
            r#"sed -i 's/ name=.*//' "$MLES_KEYS"; RIGHT"#,
        )
        .noticed_by("A4.3"),
        run_wrong(
            "gives everybody both rights",
            r#"sed -i -E 's/ (read|write) / read+write /' "$MLES_KEYS"; RIGHT"#,
        )
        .noticed_by("A5.1 A5.2 A5.3"),
        run_wrong(
            "lets nobody join who may only write",
            r#"sed -i '/ write /d' "$MLES_KEYS"; RIGHT"#,
        )
        .noticed_by("A5.4"),
        run_wrong(
            "never reloads its rules",
            r#"exec 7< "$MLES_KEYS"; MLES_KEYS=/dev/fd/7; RIGHT"#,
        )
        .noticed_by("A6"),
    ]
}
