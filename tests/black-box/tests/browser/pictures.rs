//! Pictures of the page, in Chromium. With `WRITE_PICTURES=1` they go to `target/tmp`, and the first one to `docs/page.png`.

use std::fs;
use std::path::Path;

use black_box::{Binary, Browser, Message, Server, Tab};
use serde_json::json;

use super::user::{JOINED, ROWS, add, assert_clean, has, page_of, pick, say};

/// Spreads the entries over the morning, and takes a font that phones have, if it is installed.
const MORNING: &str = r#"
    document.body.style.fontFamily = 'Roboto, system-ui';
    localStorage['mles.asked'] = true;
    const begin = new Date().setHours(9, 12);
    let count = 0;
    const { set } = Object.getOwnPropertyDescriptor(WebSocket.prototype, 'onmessage');
    Object.defineProperty(WebSocket.prototype, 'onmessage', { set(run) {
      set.call(this, ({ data }) => {
        const later = (text) => text.replace(/"ts":\d+/, () => `"ts":${begin + (count += 1) * 240_000}000`);
        if (typeof data === 'string') return run({ data: later(data) });
        const bytes = new Uint8Array(data);
        bytes.set(new TextEncoder().encode(later(new TextDecoder().decode(bytes.subarray(0, bytes.indexOf(10))))));
        run({ data });
      });
    } })"#;

/// Returns the bytes of a drawing of a house in the snow.
const DRAWING: &str = "
    const canvas = Object.assign(document.createElement('canvas'), { width: 768, height: 384 });
    const context = canvas.getContext('2d');
    const tree = (x, y) => `M${x} ${y}l42 120h-84z`;
    for (const [colour, path] of [
      ['#9dbbcf', 'M0 0h768v384H0z'], ['#fdf3d0', 'M600 80a36 36 0 1 1 0 .1z'],
      ['#d9e5ed', 'M0 230q170-110 380-20t388-30v204H0z'], ['#f7fafb', 'M0 300q380-70 768 0v84H0z'],
      ['#3f6d62', tree(130, 180) + tree(590, 170) + tree(670, 195)], ['#9a4b3c', 'M290 200l90-62 90 62v105H290z'],
      ['#fff', 'M266 204l114-84 114 84-14 14-100-72-100 72z'], ['#ffd985', 'M318 222h42v42h-42zM400 222h42v42h-42z'],
    ]) {
      context.fillStyle = colour;
      context.fill(new Path2D(path));
    }
    return [...atob(canvas.toDataURL().split(',')[1])].map((letter) => letter.charCodeAt(0))";

/// Also takes the mouse away.
pub(super) fn set_screen(tab: &Tab, width: u32, is_phone: bool) {
    let screen =
        json!({ "width": width, "height": 780, "deviceScaleFactor": 1.5, "mobile": is_phone });
    tab.devtools("Emulation.setDeviceMetricsOverride", &screen);
    tab.devtools("Emulation.setScrollbarsHidden", &json!({ "hidden": true }));
    let away = json!({ "type": "mouseMoved", "x": 0, "y": 0 });
    tab.devtools("Input.dispatchMouseEvent", &away);
    let touch = json!({ "enabled": is_phone });
    tab.devtools("Emulation.setTouchEmulationEnabled", &touch);
}

/// Takes a light and a dark picture.
pub(super) fn shoot(tab: &Tab, name: &str) {
    for scheme in ["light", "dark"] {
        let features = json!({ "features": [{ "name": "prefers-color-scheme", "value": scheme }] });
        tab.devtools("Emulation.setEmulatedMedia", &features);
        tab.run("document.activeElement.blur()");
        let shot = tab.devtools("Page.captureScreenshot", &json!({}));
        let png = data_encoding::BASE64.decode(shot["data"].as_str().unwrap().as_bytes());
        let png = png.expect("base64");
        if std::env::var_os("WRITE_PICTURES").is_none() {
            continue;
        }
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
        fs::write(folder.join(format!("{name}-{scheme}.png")), &png).unwrap();
        let file = match (name, scheme) {
            ("desktop", "light") => "page.png",
            ("dashboard", "light") => "dashboard.png",
            ("chart", "light") => "chart.png",
            _ => continue,
        };
        let docs = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs"));
        fs::write(docs.join(file), png).unwrap();
    }
}

/// With `WRITE_PICTURES=1`, takes pictures of a state that another test has reached, on a phone and on a desktop.
pub(super) fn shoot_state(tab: &Tab, name: &str) {
    if std::env::var_os("WRITE_PICTURES").is_none() || !tab.is_chromium() {
        return;
    }
    for (device, width) in [("phone", 390), ("desktop", 1100)] {
        set_screen(tab, width, device == "phone");
        shoot(tab, &format!("{name}-{device}"));
    }
    tab.devtools("Emulation.clearDeviceMetricsOverride", &json!({}));
}

pub(super) fn pictures(binary: &Binary) {
    let (server, tab) = (Server::start(binary, ""), Browser::start().open());
    if tab.skips_without_chromium() {
        return;
    }
    set_screen(&tab, 1100, false);
    tab.go(&format!("{}?lang=en#channel=Family", page_of(&server)));
    tab.run(MORNING);
    tab.run("document.getElementById('storage-advice').hidden = false"); // As in Safari.
    shoot_state(&tab, "storage-advice");
    set_screen(&tab, 1100, false);
    tab.type_into("#name", "Kim\u{e007}");
    tab.wait_for(JOINED);
    let write = |name: &str, channel: &str, frame: Message| {
        let mut client = server.join(name, channel);
        client.send_and_settle(frame);
        client.leave();
    };
    for channel in ["Book circle", "Server alerts", "Rowing club"] {
        add(&tab, channel);
    }
    pick(&tab, "Family");
    write("Ida", "Book circle", "I liked the ending".into());
    write("backup@attic", "Server alerts", "Backup done".into());
    write(
        "Jonas",
        "Rowing club",
        "Ten o’clock at the boathouse".into(),
    );
    let file = Message::binary(&b"\0Training plan.pdf\0Priya\0file"[..]);
    write("Priya", "Rowing club", file);
    tab.wait_for(&format!("{ROWS}.includes('plan.pdf')"));
    let drawing: Vec<u8> = serde_json::from_value(tab.run(DRAWING)).expect("bytes");
    write("Mum", "Family", Message::binary(drawing));
    write(
        "Mum",
        "Family",
        "We have arrived, and it is snowing!".into(),
    );
    let question = "My train gets in at 15:12. Can somebody pick me up?";
    write("Grandpa", "Family", question.into());
    tab.wait_for(&has("Grandpa", question));
    tab.run("[...document.querySelectorAll('.do')].at(-1).click()");
    tab.click("#reply");
    say(&tab, "I will be there.");
    tab.wait_for("document.querySelector('[data-mark=arrived]')");
    write("Grandpa", "Family", "Then I’ll bring the sledge 🛷".into());
    tab.wait_for(&format!(
        "{ROWS}.includes('sledge') && document.querySelector('.picture img').complete"
    ));
    set_screen(&tab, 1100, false);
    shoot(&tab, "desktop");
    set_screen(&tab, 390, true);
    shoot(&tab, "phone");
    tab.run("document.getElementById('back').click()");
    shoot(&tab, "list");
    assert_clean(&tab, &[]);
}
