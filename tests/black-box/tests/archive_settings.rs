//! `--keep`, and what `mles invite` says about it.

use std::fs;

use black_box::{Binary, Launch, Server, Signal, TempDir};

black_box::shared! {
    keep_creates_a_history_file_in_the_data_directory,
    a_reload_says_what_is_still_kept,
    invite_says_how_far_back_a_key_can_read,
}

fn keep_creates_a_history_file_in_the_data_directory(binary: &Binary) {
    let dir = TempDir::new();
    let line = format!(
        "XDG_DATA_HOME={} --keep 1y --keep cam.*=7d",
        dir.path().display()
    );
    let server = Server::start(binary, &line);
    server
        .stdout()
        .wait_for("The archive keeps 1y, cam.*=7d, up to 4GiB.");
    assert!(dir.path().join("mles/history.db").is_file());
}

fn a_reload_says_what_is_still_kept(binary: &Binary) {
    let dir = TempDir::new();
    let file = dir.file("mles.toml", "history-file = 'h.db'\nkeep = '1y'\n");
    let server = Server::start(binary, &format!("--config {file}"));
    dir.file("mles.toml", "history-file = 'h.db'\nkeep = '7d'\n");
    server.signal(Signal::HUP);
    server.wait_for_warning(&["run mles restart to use them", "the archive keeps 1y"]);
}

fn invite_says_how_far_back_a_key_can_read(binary: &Binary) {
    let dir = TempDir::new();
    let keys = dir.file("keys", "public - read news\n");
    let file = dir.file("mles.toml", "keys = 'keys'\nkeep = '1y'\n");
    let invite = |options: &str| {
        let line = format!("invite {options} --config {file}");
        let ended = Launch::new(binary).line(&line).run();
        ended.assert_code(0);
        ended.stderr.join("\n")
    };
    let notes = invite("alice -c club");
    assert!(notes.contains("up to 1y old"), "{notes}");
    let notes = invite("bob -c news --name Bob --moderate --from 2020-01-01");
    assert!(notes.contains("none from before 2020-01-01"), "{notes}");
    assert!(notes.contains("line 1 lets anyone read them"), "{notes}");
    let text = fs::read_to_string(keys).unwrap();
    let columns = text.lines().last().unwrap().split_whitespace().skip(2);
    let expected = ["read+write+moderate", "news", "from=2020-01-01", "name=Bob"];
    assert!(columns.eq(expected), "{text}");
}
