//! Settings and key files in the unusual encodings and line ends that version 0.5.0 accepted.

use std::fs;

use black_box::Binary;

use crate::http::status;
use crate::machine::Machine;

black_box::suite! {
    a_start_converts_the_files,
    a_backup_of_such_files_is_restored,
}

const SETTINGS: &str = "# Ours\nkeys = 'keys'\nkeep = 'forever'\n";
const KEYS: &str = "# Friends\nanna annas-long-key-0001 read family\n";

fn unusual_forms(text: &str) -> [Vec<u8>; 4] {
    [
        text.replace('\n', "\r").into_bytes(),
        text.replace('\n', "\u{2028}").into_bytes(),
        format!("{}\u{1a}", text.replace('\n', "\r\r\n")).into_bytes(),
        text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ]
}

fn assert_converted_by_a_start(machine: &Machine) {
    let server = machine.start_configured("");
    let read = |key| status(&server, "GET /mles/family/messages", key, "");
    assert_eq!(["annas-long-key-0001", "other"].map(read), [200, 401]);
    let settings = fs::read_to_string(machine.path("mles.toml")).unwrap();
    assert!(settings.starts_with("# Ours\nkeys = "), "{settings:?}");
    assert_eq!(fs::read_to_string(machine.path("keys")).unwrap(), KEYS);
}

fn a_start_converts_the_files(binary: &Binary) {
    for (settings, keys) in unusual_forms(SETTINGS).into_iter().zip(unusual_forms(KEYS)) {
        let machine = Machine::empty(binary);
        machine.write("mles.toml", settings);
        machine.write("keys", keys);
        assert_converted_by_a_start(&machine);
    }
}

fn a_backup_of_such_files_is_restored(binary: &Binary) {
    let original = Machine::empty(binary);
    original.write("mles.toml", SETTINGS);
    original.write("keys", KEYS);
    original.start_configured("").stop();
    original.write("mles.toml", &unusual_forms(SETTINGS)[3]);
    original.write("keys", &unusual_forms(KEYS)[0]);
    original.output("backup $DATA/saved --config $DATA/mles.toml");

    let machine = Machine::empty(binary);
    machine.output(&format!("restore {}", original.path("saved")));
    assert_converted_by_a_start(&machine);
}
