//! Runs the programs on copies of the samples.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;

use black_box::{Binary, Ended, Launch, Server, TempDir, Tool, unused_port};

/// The path of a sample such as `69dd6eaa/files/keys`.
pub(crate) fn sample(name: &str) -> String {
    format!("{}/{name}", env!("CARGO_MANIFEST_DIR"))
}

pub(crate) fn read_sample(name: &str) -> String {
    fs::read_to_string(sample(name)).unwrap()
}

/// A program with its own data directory. In a command line, `$DATA` stands for that directory.
pub(crate) struct Machine {
    binary: Binary,
    home: Arc<TempDir>,
}

impl Machine {
    pub(crate) fn empty(binary: &Binary) -> Self {
        let machine = Self {
            binary: *binary,
            home: Arc::new(TempDir::new()),
        };
        fs::create_dir(machine.path("")).unwrap();
        machine
    }

    /// The data directory is a copy of this folder of samples.
    pub(crate) fn with(binary: &Binary, folder: &str) -> Self {
        let machine = Self::empty(binary);
        machine.copy(folder, "");
        machine
    }

    /// The data directory contains only these entries of the folder.
    pub(crate) fn with_only(binary: &Binary, folder: &str, names: &[&str]) -> Self {
        let machine = Self::empty(binary);
        for name in names {
            machine.copy(&format!("{folder}/{name}"), name);
        }
        machine
    }

    /// The data directory is restored from this directory of backups.
    pub(crate) fn restored(binary: &Binary, backups: &str) -> Self {
        let machine = Self::empty(binary);
        // Otherwise the restore would use the default port and the sample's `/srv/backups`.
        let daily = machine.path("daily");
        let settings = format!("backup = '{daily}'\nport = {}", unused_port());
        machine.write("mles.toml", settings);

        machine.output(&format!("MLES_CONFIG=$DATA/mles.toml restore {backups}"));
        machine
    }

    pub(crate) fn path(&self, name: &str) -> String {
        let path = self.home.path().join("mles").join(name);
        path.to_str().unwrap().trim_end_matches('/').to_owned()
    }

    /// Copies a sample or a folder of samples to this name in the data directory.
    pub(crate) fn copy(&self, source: &str, name: &str) {
        let path = sample(source);
        if !Path::new(&path).is_dir() {
            return self.write(name, fs::read(path).unwrap());
        }

        for entry in fs::read_dir(path).unwrap() {
            let entry = entry.unwrap().file_name().into_string().unwrap();
            let target = Path::new(name).join(&entry);
            self.copy(&format!("{source}/{entry}"), target.to_str().unwrap());
        }
    }

    /// Writes a private file, as the programs do. Git does not record that permission.
    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.path(name);
        fs::create_dir_all(Path::new(&path).parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();
        fs::set_permissions(&path, PermissionsExt::from_mode(0o600)).unwrap();
    }

    /// Runs a command to its end. The line may start with variables such as `MLES_KEY=secret`.
    pub(crate) fn run(&self, line: &str) -> Ended {
        let line = self.expand(line);
        let mut words = line.split_whitespace().peekable();
        let mut variables = vec![("XDG_DATA_HOME", self.home.path().to_str().unwrap())];
        while let Some(variable) = words.next_if(|word| word.starts_with("MLES_")) {
            variables.push(variable.split_once('=').unwrap());
        }
        Tool::start(&self.binary, &Vec::from_iter(words), &variables).wait()
    }

    /// Runs a command that must succeed, and returns the lines of its output.
    #[track_caller]
    pub(crate) fn output(&self, line: &str) -> Vec<String> {
        let ended = self.run(line);
        ended.assert_code(0);
        ended.stdout
    }

    /// Starts a server on a free port.
    pub(crate) fn start(&self, line: &str) -> Server {
        self.launch(line).start()
    }

    /// Prepares a server, but does not start it.
    pub(crate) fn launch(&self, line: &str) -> Launch {
        let launch = Launch::new(&self.binary).home(&self.home);
        launch.line(&self.expand(line))
    }

    /// Starts the server of `mles.toml`. Its daily backups stay in the data directory.
    pub(crate) fn start_configured(&self, options: &str) -> Server {
        self.start(&format!(
            "--config $DATA/mles.toml --backup $DATA/daily {options}"
        ))
    }

    fn expand(&self, line: &str) -> String {
        line.replace("$DATA", &self.path(""))
    }
}
