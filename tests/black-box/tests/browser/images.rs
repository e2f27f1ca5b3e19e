//! Images and other files that are sent from the page.

use black_box::{Binary, Message};

use super::user::{ALICE_JOINED, CONNECTION_REFUSED, IMAGE, alice_alone, assert_clean, say};

/// A photo is made smaller and stands upright, and what its file tells besides the picture stays with its sender.
pub(super) fn a_photo(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    let mut terminal = server.join("terminal", "example");
    terminal.expect([ALICE_JOINED]);
    let drawn = tab.run(
        "const canvas = document.createElement('canvas');
         canvas.width = 4096;
         canvas.height = 1024;
         canvas.getContext('2d').fillRect(0, 0, 100, 100);
         return [...atob(canvas.toDataURL('image/jpeg').split(',')[1])].map((c) => c.charCodeAt(0))");
    let drawn: Vec<u8> = serde_json::from_value(drawn).expect("bytes");
    // One entry: the picture is turned by 90°, as a phone is that is held upright.
    let place =
        b"Exif\0\0II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0\0\0\0\0A SECRET PLACE";
    let length = [0, place.len() as u8 + 2];
    let photo = [&drawn[..2], b"\xff\xe1", &length, place, &drawn[2..]].concat();
    tab.type_into("#file", &server.home().file("photo.jpg", photo));
    tab.wait_for("document.getElementById('attached').innerText.includes('Reduced to 800 × 3200')");
    say(&tab, "");
    let Message::Binary(sent) = terminal.recv() else {
        panic!("an image is a binary message");
    };
    assert!(sent.starts_with(b"\xff\xd8\xff") && sent.ends_with(b"\0alice\0mles"));
    assert!(!sent.windows(6).any(|part| part == b"SECRET"));
    terminal.send(Message::Binary(sent));
    tab.wait_for(
        "[...document.querySelectorAll('.message:not(.own) img')].some((it) => \
         it.naturalWidth === 800 && it.naturalHeight === 3200 && it.alt === 'Image from terminal')",
    );
    // What not every browser can show becomes what it can.
    let bitmap = [
        &b"BM\x3e\0\0\0\0\0\0\0\x36\0\0\0\x28\0\0\0\x02\0\0\0\x01\0\0\0\x01\0\x18\0"[..],
        &[0; 32],
    ]
    .concat();
    tab.type_into("#file", &server.home().file("image.bmp", bitmap));
    tab.wait_for("document.querySelector('#attached img')?.naturalWidth === 2");
    say(&tab, "");
    let Message::Binary(sent) = terminal.recv() else {
        panic!("an image is a binary message");
    };
    assert!(sent.starts_with(b"RIFF") || sent.starts_with(b"\x89PNG"));

    tab.type_into("#file", &server.home().file("door.png", IMAGE));
    tab.wait_for("document.querySelector('#attached input')");
    tab.type_into("#attached input", "Front door\u{e007}");
    terminal.expect([Message::binary(
        [IMAGE, b"\0\0alice\0Front door\0note"].concat(),
    )]);

    // Several in one go, which are sent as soon as they are ready.
    let pictures = ["a.png", "b.png"].map(|name| server.home().file(name, IMAGE));
    tab.type_into("#file", &pictures.join("\n"));
    say(&tab, "two");
    let framed = [IMAGE, b"\0alice\0mles"].concat();
    terminal.expect([
        Message::binary(framed.clone()),
        Message::binary(framed),
        Message::text("alice: two"),
    ]);
    assert_clean(&tab, &[]);
}

/// An image that is pasted is made smaller if it is large: a history holds 8 MiB.
pub(super) fn a_screenshot(binary: &Binary) {
    let (_server, tab) = alice_alone(binary);
    tab.run(
        "const canvas = document.createElement('canvas');
         canvas.width = canvas.height = 1024;
         const context = canvas.getContext('2d');
         const noise = context.createImageData(1024, 1024);
         for (let at = 0; at < noise.data.length; at += 65536) crypto.getRandomValues(noise.data.subarray(at, at + 65536));
         context.putImageData(noise, 0, 0);
         canvas.toBlob((blob) => {
           document.body.dataset.size = blob.size;
           const paste = (clipboardData) =>
             document.getElementById('say').dispatchEvent(new ClipboardEvent('paste', { clipboardData, cancelable: true }));
           // What office programs do: the browser pastes the text.
           const cells = new DataTransfer();
           cells.setData('text/plain', 'text');
           cells.setData('text/html', '<b>text</b>');
           cells.items.add(new File([blob], 'image.png', { type: 'image/png' }));
           document.body.dataset.isText = paste(cells) && cells.files.length === 1;
           // What WebKitGTK does: the event has nothing.
           const item = { types: ['text/html', 'image/png'], getType: async () => blob };
           Object.defineProperty(navigator, 'clipboard', { value: { read: async () => [item] } });
           Object.defineProperty(navigator, 'vendor', { value: 'Apple' });
           paste(new DataTransfer());
         })");
    tab.wait_for("!document.getElementById('attached').hidden");
    let sizes = tab.value(
        "(() => {
           const [number, unit] = document.querySelector('#attached small').textContent.split(' ');
           return [Number(document.body.dataset.size), number * { KiB: 2 ** 10, MiB: 2 ** 20 }[unit]];
         })()",
    );
    let [drawn, sent] = [0, 1].map(|at| sizes[at].as_f64().unwrap());
    assert!(sent < drawn / 2.0, "{sizes}");
    tab.expect("document.body.dataset.isText", "true");
    assert_clean(&tab, &[]);
}

/// Any file can be chosen, dropped or pasted. It is never opened as a page.
pub(super) fn files(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    let mut terminal = server.join("terminal", "example");
    terminal.expect([ALICE_JOINED]);
    let svg = "<svg xmlns='http://www.w3.org/2000/svg'><script>alert(1)</script></svg>";
    tab.type_into("#file", &server.home().file("plan.svg", svg));
    tab.run(
        "const give = (type, member, file) => document.getElementById('say').dispatchEvent(
           Object.assign(new Event(type, { bubbles: true }), { [member]: { types: ['Files'], files: [file] } }));
         give('drop', 'dataTransfer', new File(['tune'], '<b>song</b>.MP3'));
         give('paste', 'clipboardData', new File([], 'empty'));
         give('drop', 'dataTransfer', new File([new Uint8Array(17 * 2 ** 20)], 'film'))",
    );
    tab.wait_for(
        "document.getElementById('say-hint').textContent.includes('16.0 MiB is the most')",
    );
    tab.wait_for("document.getElementById('preparing').hidden");
    tab.run(
        "const { createObjectURL } = URL;
         window.types = [];
         URL.createObjectURL = (blob) => types.push(blob.type) && createObjectURL(blob)",
    );
    let has_progress = "document.getElementById('send').click(); return document.querySelectorAll('.own progress').length";
    assert_eq!(tab.run(has_progress), 3);
    let frames = [
        format!("{svg}\0plan.svg\0alice\0file"),
        "tune\0<b>song<_b>.MP3\0alice\0file".to_owned(),
        "\0empty\0alice\0file".to_owned(),
    ];
    terminal.expect(frames.map(|frame| Message::binary(frame.into_bytes())));
    tab.wait_for("document.querySelector('progress') === null");
    terminal.send(Message::binary(
        "<script>\0a\u{202e}fdp.html\0alice\0file".as_bytes(),
    ));
    tab.wait_for("document.querySelectorAll('.message').length === 4");
    let shown = "[...document.querySelectorAll('.message')].map((it) => \
        `${it.querySelector('.name').textContent} ${it.querySelector('a').download} ${it.querySelector('small').textContent}`)";
    tab.expect(
        shown,
        [
            "alice plan.svg 71 bytes",
            "alice <b>song<_b>.MP3 4 bytes",
            "alice empty 0 bytes",
            "terminal a_fdp.html 8 bytes",
        ],
    );
    let saved = "application/octet-stream";
    tab.expect("types", [saved, saved, "audio/mpeg", saved, saved]);
    assert_clean(&tab, &[]);
}

/// A file can be cancelled while it is being prepared, also after Send, and while it waits for a connection.
pub(super) fn files_that_are_cancelled(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    tab.run(
        "window.drop = (...files) => dispatchEvent(Object.assign(new Event('drop'), { dataTransfer: { types: ['Files'], files } }));
         const arrayBuffer = () => new Promise((resolve) => { document.body.dataset.reads = window.endReading = resolve; });
         drop(Object.assign(new File([], 'slow'), { arrayBuffer }), new File([], 'next'))",
    );
    tab.wait_for("window.endReading");
    tab.click("#send");
    tab.click("#preparing button");
    tab.run("endReading(new ArrayBuffer(1))");
    let successor = server.successor();
    server.stop();
    tab.wait_for("document.body.dataset.status !== 'joined'");
    tab.run("drop(new File([], 'unwanted'), new File([], 'wanted'))");
    tab.wait_for("document.getElementById('preparing').hidden");
    say(&tab, "that is all");
    tab.click("[data-sending=pending] .sending button");
    let names = "[...document.querySelectorAll('a.file')].map((it) => it.download)";
    tab.expect(names, ["wanted"]);
    let server = successor.start();
    let mut received = server
        .join("bob", "example")
        .recv_until("alice: that is all");
    received.retain(Message::is_binary);
    assert_eq!(received, [Message::binary(&b"\0wanted\0alice\0file"[..])]);
    assert_clean(&tab, &[CONNECTION_REFUSED]);
}

/// The content of a file decides what happens to it, and the sender is told about each file.
pub(super) fn files_with_notes_and_errors(binary: &Binary) {
    let (_server, tab) = alice_alone(binary);
    tab.run(
        "const file = (name, text, type) => new File([text], name, { type });
         const files = [
           file('photo.dat', '\\0\\0\\0\\x18ftypheic'),
           file('plan.dxf', '0 SECTION', 'image/vnd.dxf'),
           file('large.zip', new Uint8Array(17 * 2 ** 20)),
           file('empty.jpg', '', 'image/jpeg'),
           file('song.m4a', '\\0\\0\\0\\x14moov\\0\\0\\0\\x0cudtahome'),
         ];
         dispatchEvent(Object.assign(new Event('drop'), { dataTransfer: { types: ['Files'], files } }))",
    );
    let prepared = "document.getElementById('preparing').hidden";
    tab.wait_for(prepared);
    let rejected = "document.getElementById('say-hint').innerText.trim().split('\\n').map((it) => it.split(':')[0])";
    tab.expect(rejected, ["photo.dat", "large.zip"]);
    // Send does not send a file whose warning the user has not seen yet.
    tab.run(
        "const files = [new File(['RIFF....AVI '], 'clip')];
         dispatchEvent(Object.assign(new Event('drop'), { dataTransfer: { types: ['Files'], files } }));
         document.getElementById('send').click()",
    );
    tab.wait_for(prepared);
    tab.expect(
        "[...document.querySelectorAll('#attached .words')].map((it) => \
         [...it.children].map((line) => line.textContent).join('|'))",
        [
            "plan.dxf|9 bytes",
            "empty.jpg|0 bytes",
            "song.m4a|20 bytes|Metadata removed, such as location and title",
            "clip|12 bytes|May contain location data that this page cannot remove",
        ],
    );
    assert_clean(&tab, &[]);
}

/// Whatever a script sends can be saved, and can be read if it is text in a common encoding.
pub(super) fn messages_of_scripts(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    let mut script = server.join("script", "example");
    script.send_all([
        Message::binary(&b"Die T\xfcr kostet 5 \x80"[..]),
        Message::binary(&b"%PDF-1.4\n\xe2\xe3"[..]),
        Message::binary(&IMAGE[..12]),
    ]);
    tab.wait_for("document.querySelectorAll('.message').length === 3");
    tab.expect(
        "[...document.querySelectorAll('.message')].map((it) => \
         `${it.querySelector('.text')?.textContent ?? ''}|${it.querySelector('a').download}|${it.querySelector('small').textContent}`)",
        [
            "Die T\u{fffd}r kostet 5 \u{fffd}|message.txt|18 bytes",
            "|message.pdf|11 bytes",
            "|message.png|12 bytes",
        ],
    );
    assert_clean(&tab, &[]);
}

pub(super) fn a_film(binary: &Binary) {
    let (server, tab) = alice_alone(binary);
    let mut terminal = server.join("terminal", "example");
    terminal.expect([ALICE_JOINED]);
    let film = b"\0\0\0\x18moov\0\0\0\x10udtaat home!";
    tab.type_into("#file", &server.home().file("IMG_0001", film));
    say(&tab, "");
    let sent = b"\0\0\0\x18moov\0\0\0\x10free\0\0\0\0\0\0\0\0\0IMG_0001\0alice\0file";
    terminal.expect([Message::binary(&sent[..])]);
    assert_clean(&tab, &[]);
}
