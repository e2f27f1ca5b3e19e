//! A restore treats both names of a renamed setting alike.

use super::restores::Machine;
use super::*;

black_box::shared!(a_replaced_shared_key_is_not_revived_under_its_other_name);

fn a_replaced_shared_key_is_not_revived_under_its_other_name(binary: &Binary) {
    for (saved, current) in [
        ("key-file", "shared-key-file"),
        ("shared-key-file", "key-file"),
    ] {
        let machine = Machine::set_up(binary);
        let disk = TempDir::new();
        let configure = |setting: &str, key: &str| {
            fs::write(machine.path(key), key).unwrap();
            fs::write(machine.path("mles.toml"), format!("{setting} = '{key}'\n")).unwrap();
        };
        configure(saved, "leaked");
        let backup = machine.back_up(disk.path());
        configure(current, "fresh");
        for (option, expected) in [("", [401, 200]), ("--revive-keys", [200, 401])] {
            machine
                .run(&format!("restore {} {option}", backup.display()))
                .assert_code(0);
            let server = machine.start("");
            let statuses =
                ["leaked", "fresh"].map(|key| ask(&server, key, "GET family/messages").status);
            assert_eq!(statuses, expected, "{saved} {option}");
            server.stop().assert_code(0);
        }
    }
}
