use std::os::unix::fs::PermissionsExt;
use std::sync::atomic::{AtomicU32, Ordering};

use super::*;

/// A folder that is removed at the end.
pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    pub(crate) fn new() -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let next = NEXT.fetch_add(1, Ordering::Relaxed);
        let name = format!("mles-acme-{}-{next}", std::process::id());
        let path = std::env::temp_dir().join(name);
        fs::create_dir(&path).unwrap();
        Self(path)
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        // The test may be panicking.
        drop(fs::remove_dir_all(&self.0));
    }
}

const DIRECTORY: &str = "https://ca.example:8443/acme/directory";

#[test]
fn only_the_user_can_read_the_files() {
    let cache = Folder::new();
    let store = Store::new(Some(&cache.0), DIRECTORY);
    assert_eq!(store.certificate("a.example"), None);
    store.save_certificate("a.example", "one").unwrap();
    store.save_certificate("a.example", "two").unwrap();
    assert_eq!(store.certificate("a.example"), Some(b"two".to_vec()));
    let folder = store.0.unwrap();
    let mode = |path: &Path| path.metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(&folder), 0o700);
    assert_eq!(mode(&folder.join("a.example.pem")), 0o600);
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
    // The name of the folder must never change: printf URL | sha256sum
    let hash = "ca.example-8443-7d0d15b8";
    assert_eq!(folder.file_name().unwrap(), hash);
}

#[test]
fn an_account_can_be_forgotten() {
    let cache = Folder::new();
    let store = Store::new(Some(&cache.0), DIRECTORY);
    let account = KeptAccount {
        version: 1,
        directory: DIRECTORY.into(),
        account: "https://ca.example/1".into(),
        key: "AAAA".into(),
        contacts: Vec::new(),
    };
    store.save_account(&account).unwrap();
    assert_eq!(store.account().unwrap().account, account.account);
    store.drop_account();
    assert!(store.account().is_none());
}

#[test]
fn a_name_can_be_any_word() {
    let cache = Folder::new();
    let store = Store::new(Some(&cache.0), DIRECTORY);
    store.save_record("account", &Record::default()).unwrap();
    assert!(store.account().is_none());
    assert_eq!(store.record("account").version, plan::VERSION);
    assert_eq!(fs::read_dir(store.0.unwrap()).unwrap().count(), 1);
}

#[test]
fn a_folder_that_can_not_be_written() {
    let cache = Folder::new();
    let file = cache.0.join("file");
    fs::write(&file, "").unwrap();
    let store = Store::new(Some(&file), DIRECTORY);
    let error = store.save_certificate("a.example", "").unwrap_err();
    assert!(
        error.contains("check free space and permissions"),
        "{error}"
    );
    let error = store.check().unwrap_err();
    assert!(error.contains("file"), "{error}");
    Store::new(Some(&cache.0.join("a/b")), DIRECTORY)
        .check()
        .unwrap();
    assert!(!cache.0.join("a").exists());

    let nowhere = Store::new(None, DIRECTORY);
    nowhere.check().unwrap();
    nowhere.save_certificate("a.example", "").unwrap();
    assert_eq!(nowhere.certificate("a.example"), None);
}

#[test]
fn reads_the_account_and_state_of_commit_d3a7d78() {
    let files = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/stored/d3a7d78/files");
    let store = Store::new(Some(&files), "https://localhost:18614/dir");
    let account = store.account().unwrap();
    assert_eq!(
        account.account,
        "https://localhost:18614/my-account/fc63e8ee1069e65"
    );
    assert_eq!(account.contacts, ["mailto:admin@example.org"]);
    assert!(account.key.starts_with("MIGHAgEA"));
    let record = store.record("mles.example.org");
    assert_eq!(record.method, Some(plan::Method::TlsAlpn01));
    assert_eq!(
        record.renewal.map(|it| (it.ends, it.ask)),
        Some((1_956_045_304, 1_798_322_107))
    );
}

#[test]
fn an_unreadable_account_is_set_aside() {
    let dir = crate::test_dir::TestDir::new();
    dir.file("account.json", "{ damaged");
    let new =
        serde_json::from_str(r#"{"version":1,"directory":"d","account":"a","key":"k"}"#).unwrap();
    Store(Some(dir.path().to_owned()))
        .save_account(&new)
        .unwrap();
    assert_eq!(
        fs::read(dir.path().join("account-before.json")).unwrap(),
        b"{ damaged"
    );
}
