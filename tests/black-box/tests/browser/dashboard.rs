//! The example `examples/dashboard`, which reads a feed with the JavaScript client.

use black_box::{Binary, Browser, Server, Tab, TempDir};
use serde_json::json;

use super::pictures::shoot;
use super::user::{CONNECTION_REFUSED, assert_clean, page_of};

const KEY: &str = "dashboarddashboarddashboa1";

/// The name and the latest reading of each channel, and the number of points in its plot.
const CARDS: &str = "[...document.querySelectorAll('section:not([hidden])')].map((card) => \
    [...card.querySelectorAll('h2, .value, .unit')].map((it) => it.textContent)\
    .concat(card.querySelector('.line').getAttribute('d').split(/[ML]/).length - 1).join('|')).join('; ')";

/// Gives each channel's readings times five minutes apart, the last of which is just over.
const SIX_HOURS: &str = "
    document.body.style.fontFamily = 'Roboto, system-ui';
    const [{ parse }, counts] = [JSON, new Map()];
    JSON.parse = (text) => {
      const envelope = parse(text);
      if (!envelope?.ts) return envelope;
      counts.set(envelope.channel, (counts.get(envelope.channel) ?? 0) + 1);
      const age = (72 - counts.get(envelope.channel)) * 300_000 + counts.size * 7000;
      return { ...envelope, ts: envelope.ts - age * 1000 };
    }";

/// Anyone may write, and the dashboard's key may list the channels.
fn options(folder: &TempDir) -> String {
    let rules = format!("dashboard {KEY} read+list house.*\nsensors - read+write *\n");
    let keys = folder.file("keys", rules);
    let site = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/dashboard");
    format!("--keys {keys} --wwwroot {site}")
}

fn publish(server: &Server, channel: &str, readings: impl IntoIterator<Item = String>) {
    let mut sensor = server.join("sensor", channel);
    sensor.send_all(readings);
    sensor.settle();
    sensor.leave();
}

fn wait_for_status(tab: &Tab, start: &str) {
    tab.wait_for(&format!(
        "document.getElementById('status')?.textContent.startsWith('{start}')"
    ));
}

pub(super) fn the_dashboard_plots_readings(binary: &Binary) {
    let folder = TempDir::new();
    let server = Server::start(binary, &options(&folder));
    let tab = Browser::start().open();
    let write = |server: &Server, channel: &str, texts: &[&str]| {
        publish(server, channel, texts.iter().map(|&text| text.to_owned()));
    };
    write(&server, "house.hall", &["20 °C", "sensor: 21 °C"]);
    write(&server, "garden", &["5 °C"]);
    tab.go(&page_of(&server));
    wait_for_status(&tab, "Refused");
    // With only another fragment, the page would reload itself while the driver waits in it.
    tab.go(&format!("{}?again#key={KEY}", page_of(&server)));
    wait_for_status(&tab, "Live");
    tab.wait_for(&format!("{CARDS} === 'hall|21|°C|2'"));
    write(&server, "house.hall", &["22 °C"]);
    write(&server, "house.<i>door", &["<b>open</b>"]);
    let door = "<i>door|<b>open</b>||0";
    tab.wait_for(&format!("{CARDS} === '{door}; hall|22|°C|3'"));

    let successor = server.successor();
    server.stop().assert_code(0);
    wait_for_status(&tab, "Disconnected");
    let server = successor.line(&options(&folder)).start();
    write(&server, "house.hall", &["23 °C"]);
    wait_for_status(&tab, "Live");
    tab.wait_for(&format!("{CARDS} === '{door}; hall|23|°C|4'"));
    assert_clean(&tab, &[CONNECTION_REFUSED]);
}

pub(super) fn dashboard_picture(binary: &Binary) {
    let folder = TempDir::new();
    let server = Server::start(binary, &options(&folder));
    let tab = Browser::start().open();
    if tab.skips_without_chromium() {
        return;
    }
    let screen = json!({ "width": 1100, "height": 662, "deviceScaleFactor": 1.5, "mobile": false });
    tab.devtools("Emulation.setDeviceMetricsOverride", &screen);
    tab.go(&format!("{}#key={KEY}", page_of(&server)));
    wait_for_status(&tab, "Live");
    tab.run(SIX_HOURS);
    // The name, the unit, the decimals, the mean and the amplitude.
    let sensors = [
        ("boiler", "°C", 0, 56.0, 6.0),
        ("cellar.humidity", "%", 0, 63.0, 8.0),
        ("garden", "°C", 1, 4.0, 3.0),
        ("hall", "°C", 1, 20.8, 0.9),
        ("power", "W", 0, 620.0, 300.0),
        ("solar", "kW", 2, 1.6, 1.2),
    ];
    let speeds = [0.33, 0.05, 0.035, 0.11, 0.47, 0.028];
    for ((name, unit, decimals, mean, amplitude), speed) in sensors.into_iter().zip(speeds) {
        let readings = (0..72).map(|step| {
            let angle = f64::from(step) * speed;
            let value = mean + amplitude * (0.2 * (angle * 3.7).sin() - angle.cos());
            format!("{value:.decimals$} {unit}")
        });
        publish(&server, &format!("house.{name}"), readings);
    }
    tab.wait_for(&format!("{CARDS}.match(/\\|72/g)?.length === 6"));
    shoot(&tab, "dashboard");
    assert_clean(&tab, &[]);
}
