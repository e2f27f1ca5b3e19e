//! Options of the command line, and `--help`.

use super::*;

/// What it prints and exits with 0.
fn print(args: &str) -> String {
    let exit = load(args, &[]).unwrap_err();
    assert_eq!((exit.code, &exit.stderr[..]), (0, ""), "{args}");
    exit.stdout
}

#[test]
fn is_well_formed() {
    command().debug_assert();
}

#[test]
fn options_of_the_public_server() {
    let long = "--domains a.example --domains b.example --email e@a.example --cache c --wwwroot w --staging --redirect \
        --compression-cache 9 --proxy p=http://u --cors --limit 5 --filelimit 6 --port 7";
    let short = "-d a.example -d b.example -e e@a.example -c c -w w -s -r -C 9 -P p=http://u --cors -l 5 -f 6 -p 7";
    let config = load(long, &[]).unwrap();
    assert_eq!(load(short, &[]).unwrap(), config);
    assert_eq!((config.limit, config.filelimit), (5, 6));
    assert_eq!(config.listen, Listen::Everywhere { port: 7 });
    let acme = config.acme.unwrap();
    assert_eq!(acme.domains.len(), 2);
    assert!(acme.directory.contains("staging"));
    assert!(config.web.redirect == Some(80) && config.web.cors);
    let config = load("-d a.example", &[]).unwrap();
    assert_eq!(config.listen, Listen::Everywhere { port: 443 });
}

#[test]
fn version() {
    for flag in ["-V", "--version"] {
        let version = concat!(" ", env!("CARGO_PKG_VERSION"), "\n");
        assert_eq!(print(flag), format!("mles{version}"));
        let arguments = ["/usr/bin/mles-std", flag].map(OsString::from);
        let exit = crate::config::tests::load_config(arguments.into_iter(), &|_| None);
        assert_eq!(exit.unwrap_err().stdout, format!("mles-std{version}"));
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
        " --domains ",
        " --keys ",
        " --config ",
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
        let arguments = [program, "-h"].map(OsString::from);
        let exit = crate::config::tests::load_config(arguments.into_iter(), &|_| None);
        let brief = exit.unwrap_err().stdout;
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
