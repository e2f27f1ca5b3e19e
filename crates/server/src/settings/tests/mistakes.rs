//! Every mistake in one line, which names the setting, where it was written, and what would be right.

use super::*;

#[test]
fn each_is_one_line() {
    for case in cases(include_str!("mistakes.txt")) {
        let dir = TestDir::new();
        let path = dir.file("m.toml", &case.file).display().to_string();
        let args = match case.file.is_empty() {
            true => case.args,
            false => format!("{} --config {path}", case.args),
        };
        let found = mistakes(load(&args, &case.env)).into_iter();
        let found: Vec<_> = found.map(|line| line.replace(&path, "FILE")).collect();
        assert_eq!(found, case.expected, "{args} {:?} {}", case.env, case.file);
        assert!(!found.concat().contains("hush"));
    }
}

#[test]
fn empty_file_names_and_text_that_is_not_utf8() {
    for flag in ["--tls-cert", "--tls-key", "--key-file"] {
        let files = ["--tls-cert=c", "--tls-key=k"].into_iter();
        let files = files.filter(|file| !file.starts_with(flag)).map(Into::into);
        let args: Vec<OsString> = files.chain([flag.into(), OsString::new()]).collect();
        let expected = "the file's name is empty: give one, or leave the setting out";
        assert_eq!(
            mistakes(load_os(&args, &[])),
            [format!("{flag}: {expected}")]
        );
    }
    let odd = <OsString as std::os::unix::ffi::OsStringExt>::from_vec(vec![b'5', 0xff]);
    for (name, args, env) in [
        ("MLES_LIMIT", vec![], vec![("MLES_LIMIT", odd.clone())]),
        ("--limit", vec!["--limit".into(), odd.clone()], vec![]),
    ] {
        let expected = format!("{name}: not valid UTF-8: give text");
        assert_eq!(mistakes(load_os(&args, &env)), [expected]);
    }
    // A key is any bytes.
    let config = load_os(&[], &[("MLES_KEY", odd)]).unwrap();
    assert_eq!(config.key.read(), Ok(Key::new(b"5\xff")));
}

#[test]
fn no_address_is_no_mistake_behind_a_proxy() {
    let config = load("--listen= --listen-plain 8080", &[]).unwrap();
    assert_eq!(config.listen, Listen::Addresses(Vec::new()));
}

#[test]
fn a_file_that_is_not_text() {
    let dir = TestDir::new();
    let refusal = |content: &[u8]| {
        let path = dir.file("m.toml", content).display().to_string();
        let lines = mistakes(load(&format!("--config {path}"), &[]));
        lines.concat().replace(&path, "FILE")
    };
    assert_eq!(
        refusal(b"# fine\nlimit = \xff5\n"),
        "FILE:2: limit: not UTF-8: save the file in that encoding"
    );
    assert_eq!(
        refusal(&vec![b'\n'; (1 << 16) + 1]),
        "--config: 'FILE' is larger than 64KiB: give the configuration file"
    );
}

/// Who follows the advice of a message gets no other one about the same value.
#[test]
fn advice_about_a_value_is_right() {
    let dir = TestDir::new();
    let about = |key: &str, line: &str| {
        let path = dir.file("m.toml", line).display().to_string();
        let all = match load(&format!("--config {path}"), &[]) {
            Ok(_) => Vec::new(),
            Err(exit) => mistakes(Err(exit)),
        };
        let start = format!("{path}:1: {key}: ");
        let all = all.into_iter();
        all.filter_map(|line| line.strip_prefix(&start).map(str::to_owned))
            .collect::<Vec<_>>()
    };
    for Setting { key, .. } in table::all() {
        for wrong in ["@", "07:00:00"] {
            let [mistake] = &about(key, &format!("{key} = {wrong}"))[..] else {
                panic!("{key}");
            };
            let (_, line) = mistake.split_once("such as ").unwrap();
            assert_eq!(about(key, line), [""; 0], "{line}");
        }
    }
}
