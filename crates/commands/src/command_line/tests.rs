//! Options of the command line, and `--help`.

use super::*;

mod manual;

fn exit_of(line: &str) -> Exit {
    read(line.split(' ').map(OsString::from)).unwrap_err()
}

/// What it prints and exits with 0.
fn print(args: &str) -> String {
    let exit = exit_of(&format!("mles {args}"));
    assert_eq!((exit.code, &exit.stderr[..]), (0, ""), "{args}");
    exit.stdout
}

#[test]
fn is_well_formed() {
    command().debug_assert();
}

#[test]
fn version() {
    for flag in ["-V", "--version"] {
        let version = concat!(" ", env!("VERSION_OF_BUILD"), "\n");
        assert_eq!(print(flag), format!("mles{version}"));
        assert_eq!(
            exit_of(&format!("/usr/bin/mles-std {flag}")).stdout,
            format!("mles-std{version}")
        );
    }
}

#[test]
fn help_mentions_every_option_and_fits_a_terminal() {
    let long = print("--help");
    for argument in command().get_arguments() {
        let name = format!("--{}", argument.get_long().unwrap());
        let is_it = |line: &&str| {
            let mut words = line.trim_start().split([' ', '[', '=']);
            line.trim_start().starts_with('-') && words.any(|word| word == name)
        };
        let help = long.lines().skip_while(|line| !is_it(line)).nth(1);
        assert!(
            help.is_some_and(|help| help.trim().len() > 10),
            "{name} has no help"
        );
    }
    for line in long.lines() {
        assert!(line.len() <= 100, "too long: {line}");
    }
    assert!(
        long.contains("[range: 4KiB to 1GiB] [default: 16MiB]"),
        "{long}"
    );
}

#[test]
fn help_begins_with_the_common_options() {
    let long = print("--help");
    let parts = [
        "\nCommon options:",
        " --config <",
        " --port <",
        " --keys <",
        "\nAddress and certificate:",
        "\nKeys:",
        " --limit <",
    ];
    let places = parts.map(|part| long.find(part));
    assert!(places[0].is_some() && places.is_sorted(), "{places:?}");
    assert!(!long.contains("\nOptions:"));
}

/// It is read at a glance: the commands first, then the options that nearly everybody needs.
#[test]
fn brief_help() {
    let brief = print("-h");
    assert_eq!(print("help"), brief);
    for line in brief.lines() {
        assert!(line.len() <= 80, "too long: {line}");
    }
    let places = [
        "Usage: mles COMMAND",
        "mles [OPTIONS]",
        "  setup  ",
        "  talk  ",
        "  pub  ",
        "  sub  ",
        "mles --help lists all options",
        " --config ",
        " --domains ",
        " --keys ",
        "Examples:",
    ];
    let places = places.map(|part| brief.find(part));
    assert!(
        places.iter().all(Option::is_some) && places.is_sorted(),
        "{places:?}\n{brief}"
    );
    for name in command().get_subcommands().map(|it| it.get_name()) {
        assert!(brief.contains(&format!(" {name}")), "{name}: {brief}");
    }
    assert!(
        !brief.contains("--limit") && !brief.contains("--cors"),
        "{brief}"
    );
}

#[test]
fn brief_help_of_both_programs_is_short_and_has_three_valid_examples() {
    for program in ["mles", "mles-std"] {
        let brief = exit_of(&format!("{program} -h")).stdout;
        assert!(brief.lines().count() <= 48, "{brief}");
        assert!(brief.lines().all(|line| line.len() <= 80), "{brief}");
        let (_, examples) = brief.split_once("Examples:\n").unwrap();
        assert_eq!(examples.lines().count(), 3, "{brief}");
        for line in examples.lines() {
            let (example, _purpose) = line.trim().split_once("  ").unwrap();
            let words: Vec<_> = example.split(' ').collect();
            assert_eq!(words[0], program);
            let parsed = match words.get(1) {
                Some(name) => {
                    let command = command().find_subcommand(name).unwrap().clone();
                    command.try_get_matches_from(&words[2..])
                }
                None => command().try_get_matches_from(&words),
            };
            assert!(parsed.is_ok(), "{example}: {parsed:?}");
        }
    }
}

#[test]
fn help_for_a_command() {
    for command in ["talk", "pub", "sub"] {
        let text = print(&format!("help {command}"));
        assert!(text.contains(&format!("Usage: mles {command} ")), "{text}");
    }
}

/// Shells show one line beside each option.
#[test]
fn every_option_has_a_short_help() {
    for argument in command().get_arguments() {
        let short = argument.get_help().unwrap().to_string();
        assert!(
            (5..=100).contains(&short.len()) && !short.contains('\n'),
            "{short}"
        );
    }
}

#[test]
fn a_wrong_word_gets_one_line_of_advice() {
    for (args, expected) in [
        ("junk", "there is no command 'junk'; -h lists the commands"),
        (
            "tlak",
            "there is no command 'tlak', did you mean talk? -h lists the commands",
        ),
        (
            "help tlak",
            "there is no command 'tlak'; -h lists the commands",
        ),
        (
            "—limit 5",
            "'—limit' begins with a typographic dash: write --limit",
        ),
        ("–p 5", "'–p' begins with a typographic dash: write -p"),
        (
            "--limit 5 stray",
            "unexpected argument 'stray' found: a value with spaces needs quotes; --help lists the options",
        ),
        (
            "--limit 5 talk",
            "'talk' has to come first: the options before it are the server's",
        ),
    ] {
        assert_eq!(exit_of(&format!("mles {args}")), Exit::mistake(expected));
    }
}
