//! Runs `mles-conformance` as a user does.

use std::fmt::Display;
use std::process::Command;

use black_box::TempDir;
use serde_json::Value;

/// A folder in which the program runs, and the server that it is given.
pub(crate) struct Tester {
    url: String,
    pub(crate) files: TempDir,
}

/// What a run has printed, and its exit status.
pub(crate) struct Said {
    code: Option<i32>,
    pub(crate) out: String,
    error: String,
}

impl Tester {
    pub(crate) fn of(address: impl Display) -> Self {
        let (url, files) = (format!("wss://{address}"), TempDir::new());
        Self { url, files }
    }

    pub(crate) fn without_tls(address: impl Display) -> Self {
        let (url, files) = (format!("ws://{address}"), TempDir::new());
        Self { url, files }
    }

    fn output(&self, args: &str) -> Said {
        let mut command = Command::new(env!("CARGO_BIN_EXE_mles-conformance"));
        command.arg(&self.url).args(args.split_whitespace());
        let output = command.current_dir(self.files.path()).output().unwrap();
        Said {
            code: output.status.code(),
            out: String::from_utf8(output.stdout).unwrap(),
            error: String::from_utf8(output.stderr).unwrap(),
        }
    }

    /// Runs it with `--insecure` and these options.
    pub(crate) fn run(&self, args: &str) -> Said {
        let said = self.output(&format!("--insecure {args}"));
        assert_eq!(said.error, "");
        said
    }

    /// With these options alone it judges nothing, and says why in one line.
    pub(crate) fn refuses(&self, args: &str, why: &str) {
        let Said { code, out, error } = self.output(args);
        let found = (code, &*out, error.lines().count(), error.contains(why));
        assert_eq!(found, (Some(2), "", 1, true), "{why:?}: {error}");
    }

    /// It may print failures as they occur, but then ends with their real cause instead of a verdict.
    pub(crate) fn gives_no_verdict(&self, args: &str, why: &str) {
        let said = self.output(args);
        said.exits(2).lacks("interoperable");
        assert!(said.error.contains(why), "{why:?}: {}", said.error);
    }

    pub(crate) fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.files.path().join(file)).unwrap()
    }

    /// What `--json report` has written.
    pub(crate) fn report(&self) -> Value {
        serde_json::from_str(&self.read("report")).unwrap()
    }

    /// The names of the cases in that report in which a field has this value.
    pub(crate) fn cases_with(&self, field: &str, value: impl Into<Value>) -> Vec<String> {
        let (report, value) = (self.report(), value.into());
        let clauses = report["clauses"].as_array().unwrap().iter();
        let cases = clauses.flat_map(|clause| clause["cases"].as_array().unwrap());
        let name = |case: &Value| case["case"].as_str().unwrap().to_owned();
        cases.filter(|it| it[field] == value).map(name).collect()
    }
}

impl Said {
    #[track_caller]
    pub(crate) fn exits(&self, code: i32) -> &Self {
        assert_eq!(self.code, Some(code), "{}", self.out);
        self
    }

    #[track_caller]
    pub(crate) fn has(&self, part: &str) -> &Self {
        assert!(self.out.contains(part), "no {part:?} in: {}", self.out);
        self
    }

    #[track_caller]
    pub(crate) fn lacks(&self, part: &str) -> &Self {
        assert!(!self.out.contains(part), "{part:?} in: {}", self.out);
        self
    }
}
