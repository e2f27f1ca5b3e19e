//! A real browser, driven over plain HTTP (W3C WebDriver): Chromium through `chromedriver`, or what `MLES_BROWSER` says,
//! `firefox` or `webkit`, through `tests/browsers/driver.py`.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::{DEADLINE, Process, Response, TempDir, read_head};

/// What stands in for chromedriver.
const DRIVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../browsers/driver.py");

/// Chromium without its user interface, from Debian's package of this name. It needs less than half the CPU time.
const HEADLESS_SHELL: &str = "/usr/bin/chromium-headless-shell";

/// The functions that wait inside the page.
const WAITING: &str = include_str!("../../browsers/waiting.js");

/// The driver's process. Dropping it ends it, and every browser that it has started.
#[derive(Debug)]
pub struct Browser {
    _driver: Process,
    address: SocketAddr,
    opened: AtomicU32,
    profiles: TempDir,
}

impl Browser {
    /// Starts the driver on a free port.
    #[must_use]
    pub fn start() -> Arc<Self> {
        let kind = std::env::var("MLES_BROWSER").unwrap_or_else(|_| "chromium".to_owned());
        let (program, args) = match &*kind {
            "chromium" => ("chromedriver", &["--port=0"][..]),
            kind => ("python3", &[DRIVER, kind][..]),
        };
        let mut command = Command::new(program);
        command
            .args(args)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::null());
        let (driver, line) = loop {
            let child = command
                .spawn()
                .expect("the driver runs: chromedriver is in Debian's chromium-driver");
            let driver = Process::of(child);
            let log = driver.stdout();
            if let Some(line) = log.find(&["started successfully on port "]) {
                break (driver, line);
            }
            // chromedriver ends if somebody else gets the port that it has found free.
            assert!(log.count("port not available") > 0, "{:#?}", log.lines());
        };
        let port = line.trim_end_matches('.').rsplit(' ').next().unwrap();
        Arc::new(Self {
            _driver: driver,
            address: SocketAddr::from(([127, 0, 0, 1], port.parse().expect(&line))),
            opened: AtomicU32::new(0),
            profiles: TempDir::new(),
        })
    }

    /// A browser of its own with one empty tab, which takes the server's own certificate.
    #[must_use]
    pub fn open(self: &Arc<Self>) -> Tab {
        self.launch(Path::new(HEADLESS_SHELL).exists())
    }

    /// The same with the complete Chromium, because its headless shell cannot show notifications.
    #[must_use]
    pub fn open_with_notifications(self: &Arc<Self>) -> Tab {
        self.launch(false)
    }

    fn launch(self: &Arc<Self>, uses_shell: bool) -> Tab {
        let profile = self.opened.fetch_add(1, Ordering::Relaxed).to_string();
        let profile = self.profiles.path().join(profile);
        let data = format!("--user-data-dir={}", profile.display());
        let args = [
            "--headless",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-dev-shm-usage",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            // Each of these would start a process that no test uses.
            "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,SpareRendererForSitePerProcess",
            "--ignore-certificate-errors",
            "--window-size=1000,800",
            &data,
        ];
        let mut wish = json!({ "capabilities": { "alwaysMatch": {
            "acceptInsecureCerts": true,
            "timeouts": { "script": DEADLINE.as_millis() },
            "goog:loggingPrefs": { "browser": "ALL" },
            "goog:chromeOptions": { "args": args },
        } } });
        if uses_shell {
            let capabilities = &mut wish["capabilities"]["alwaysMatch"];
            capabilities["browserName"] = "chrome-headless-shell".into();
            capabilities["goog:chromeOptions"]["binary"] = HEADLESS_SHELL.into();
        }
        let session = self.command("POST", "/session", &wish).unwrap();
        let id = session["sessionId"].as_str().expect("a session").to_owned();
        let process = session["capabilities"]["goog:processID"].as_i64();
        Tab {
            browser: self.clone(),
            path: format!("/session/{id}"),
            process: process.and_then(|id| Pid::from_raw(i32::try_from(id).ok()?)),
        }
    }

    /// What the driver answers to a command.
    fn command(&self, method: &str, path: &str, body: &Value) -> io::Result<Value> {
        let body = match method {
            "POST" => body.to_string(),
            _ => String::new(),
        };
        let request = format!(
            "{method} {path} HTTP/1.1\r\nHost: {}\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            self.address,
            body.len()
        );
        let mut stream = TcpStream::connect(self.address)?;
        // The driver itself gives up before that.
        stream.set_read_timeout(Some(DEADLINE * 2))?;
        stream.write_all(request.as_bytes())?;
        // It keeps the connection, whatever is asked for.
        let response = Response::parse(read_head(&mut stream)?.as_bytes());
        let length = response.field("Content-Length").unwrap_or("0");
        let mut body = vec![0; length.parse().map_err(io::Error::other)?];
        stream.read_exact(&mut body)?;
        let mut answer: Value = serde_json::from_slice(&body)?;
        match response.status {
            200 => Ok(answer["value"].take()),
            _ => Err(io::Error::other(answer["value"]["message"].to_string())),
        }
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        drop(self.command("GET", "/shutdown", &Value::Null));
    }
}

/// A page in a browser of its own, which keeps its driver running. Dropping it ends that browser.
#[derive(Debug)]
pub struct Tab {
    browser: Arc<Browser>,
    path: String,
    process: Option<Pid>,
}

impl Tab {
    fn command(&self, name: &str, body: &Value) -> Value {
        let path = format!("{}/{name}", self.path);
        match self.browser.command("POST", &path, body) {
            Ok(value) => value,
            Err(error) => panic!("{name} {body}: {error}"),
        }
    }

    /// Goes to an address and waits until it is loaded.
    pub fn go(&self, address: &str) {
        self.command("url", &json!({ "url": address }));
        self.wait_for_load();
    }

    /// Loads the page again.
    pub fn reload(&self) {
        self.command("refresh", &json!({}));
        self.wait_for_load();
    }

    /// Waits until the document is loaded, and until the chat page has started if it is one.
    /// WebKit's driver may answer before the page's modules have run.
    fn wait_for_load(&self) {
        let script = "const done = arguments[0];
             const check = () => {
               if (document.readyState !== 'complete' || document.getElementById('unstarted')) return;
               observer.disconnect();
               done();
             };
             const observer = new MutationObserver(check);
             observer.observe(document, { subtree: true, childList: true });
             addEventListener('load', check);
             check();";
        self.command("execute/async", &json!({ "script": script, "args": [] }));
    }

    /// Gives the window a size in pixels, and waits until the page has drawn itself in it.
    pub fn resize(&self, width: u32, height: u32) {
        self.command("window/rect", &json!({ "width": width, "height": height }));
        let script = format!(
            "const done = arguments[0];
             const check = () => requestAnimationFrame(innerWidth <= {width} ? () => done() : check);
             check();"
        );
        self.command("execute/async", &json!({ "script": script, "args": [] }));
    }

    /// Runs JavaScript, a function's body, and gives what it returns.
    pub fn run(&self, script: &str) -> Value {
        self.command("execute/sync", &json!({ "script": script, "args": [] }))
    }

    /// The value of a JavaScript expression.
    #[must_use]
    pub fn value(&self, expression: &str) -> Value {
        self.run(&format!("return {expression}"))
    }

    /// Waits until a JavaScript expression has this value. It may throw until then, and may use `await`.
    #[track_caller]
    pub fn expect(&self, expression: &str, value: impl Into<Value>) {
        let wanted = value.into();
        let found = self.wait(&format!("valueOf(async () => ({expression}), {wanted})"));
        if found != wanted {
            let shown = self.value("document.body.innerText");
            panic!("{expression}\nis {found}, and not {wanted}\nThe page: {shown}");
        }
    }

    /// Waits until a JavaScript expression is truthy.
    #[track_caller]
    pub fn wait_for(&self, expression: &str) {
        self.expect(&format!("Boolean({expression})"), true);
    }

    /// Calls a function of [`WAITING`], and returns its result.
    fn wait(&self, call: &str) -> Value {
        // The script ends before the driver gives up, so that it can report the last value.
        let limit = DEADLINE.as_millis() * 9 / 10;
        let script = format!("{WAITING}\nwaiting({limit}).{call}.then(arguments[0]);");
        self.command("execute/async", &json!({ "script": script, "args": [] }))
    }

    /// Types into the element that a selector finds, as a user does; for a file field, the path of a file.
    pub fn type_into(&self, selector: &str, text: &str) {
        let element = self.element(selector);
        self.command(&format!("{element}/value"), &json!({ "text": text }));
    }

    /// Clicks with the mouse on the element that a selector finds, once it is visible and has stopped moving.
    #[track_caller]
    pub fn click(&self, selector: &str) {
        let state = self.wait(&format!("stable({})", json!(selector)));
        assert_eq!(state, "stable", "{selector}");
        self.command(&format!("{}/click", self.element(selector)), &json!({}));
    }

    /// The command's name for the element that a selector finds.
    fn element(&self, selector: &str) -> String {
        let by = json!({ "using": "css selector", "value": selector });
        let element = self.command("element", &by);
        let (_, id) = element.as_object().unwrap().iter().next().unwrap();
        format!("element/{}", id.as_str().expect("an element"))
    }

    /// Whether the browser has [`devtools`](Self::devtools).
    #[must_use]
    pub fn is_chromium(&self) -> bool {
        self.process.is_some()
    }

    /// Whether a test that needs Chromium has to end. It then says so, past the harness that captures output.
    pub fn skips_without_chromium(&self) -> bool {
        if !self.is_chromium() {
            let line = b"\nskipped: the rest of the test needs Chromium\n";
            std::io::Write::write_all(&mut std::io::stderr(), line).unwrap();
        }
        !self.is_chromium()
    }

    /// Sends a command of Chromium's developer protocol, and gives its result.
    pub fn devtools(&self, name: &str, parameters: &Value) -> Value {
        let body = json!({ "cmd": name, "params": parameters });
        self.command("goog/cdp/execute", &body)
    }

    /// What the page and the browser have written to the console since this was asked last.
    #[must_use]
    pub fn console(&self) -> Vec<String> {
        let entries = self.command("se/log", &json!({ "type": "browser" }));
        let entries = entries.as_array().expect("a list").iter();
        entries
            .map(|entry| format!("{}: {}", entry["level"], entry["message"]))
            .collect()
    }
}

impl Drop for Tab {
    fn drop(&mut self) {
        let ended = self.browser.command("DELETE", &self.path, &Value::Null);
        if let (Err(_), Some(process)) = (ended, self.process) {
            let _ = kill_process(process, Signal::KILL);
        }
    }
}
