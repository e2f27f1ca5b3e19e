//! A problem of the server reaches the operator's phone.

use std::fs;
use std::sync::Arc;

use black_box::{Binary, Browser, Launch, TempDir};
use rustix::process::Signal;

use super::phone::{PHONE, allow_notifications};
use super::proxy::Proxy;
use super::user::{JOINED, assert_clean, choose_bell, pick};
use crate::push::service::Service;

pub(super) fn a_backup_disk_disappears_and_returns(binary: &Binary) {
    let home = Arc::new(TempDir::new());
    let disk = home.file("disk", "This is no directory.");
    let config = home.file("mles.toml", format!("backup = '{disk}/backups'\n"));
    let setup = format!("setup localhost --name Alice --config {config}");
    let setup = Launch::new(binary).home(&home).line(&setup).run();
    setup.assert_code(0);
    let (_, fragment) = setup.stdout[0].split_once('#').unwrap();

    // The operator turns notifications on while the server makes no backups.
    let service = Service::new();
    let options = format!("--config {config}");
    let launch = || service.launch(binary).home(&home).line(&options);
    let settings = fs::read_to_string(&config).unwrap();
    fs::write(&config, settings.replacen("backup", "# backup", 1)).unwrap();
    let server = launch().start();
    let proxy = Proxy::new(&server);
    let phone = Browser::start().open_with_notifications();
    phone.go(&format!("{}#{fragment}", proxy.url()));
    phone.wait_for("document.getElementById('enter').checkVisibility()");
    phone.run(&format!(
        "const device = {};{PHONE}",
        service.member("phone")
    ));
    allow_notifications(&phone);
    phone.click("#enter");
    phone.wait_for(JOINED);
    pick(&phone, "server");
    choose_bell(&phone, "all");
    phone.wait_for(&format!(
        "document.body.dataset.pushes.includes('all') && {JOINED}"
    ));
    phone.run("look(true)");

    let port = server.address().port();
    server.stop().assert_code(0);
    fs::write(&config, settings).unwrap();
    let server = launch().line(&format!("--port {port}")).start();
    let push = service.accept("phone");
    assert!(push.to_string().contains("daily backup"), "{push}");

    // A reload tries the backup again at once.
    fs::remove_file(&disk).unwrap();
    fs::create_dir_all(format!("{disk}/backups")).unwrap();
    server.signal(Signal::HUP);
    phone.run("look(false)");
    phone.wait_for("document.querySelector('.message.high')");
    let is_resolved =
        "document.querySelector('.message .text').textContent === 'This problem has ended.'";
    // The problem has to stay away for a while, which can exceed the deadline of one wait.
    phone.run("setTimeout(() => (document.body.dataset.isLate = true), 40_000)");
    phone.wait_for(&format!("{is_resolved} || document.body.dataset.isLate"));
    phone.wait_for(is_resolved);
    phone.expect("document.querySelectorAll('.message').length", 1);
    assert_clean(&phone, &["WebSocket", "net::ERR_"]);
}
