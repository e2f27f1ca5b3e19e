//! Text encodings, files and warnings (http.md, Q3.6 to Q3.9).

use super::call::Call;
use super::http_case;
use super::publishing::are_delivered;
use crate::case::{Case, Judged, holds};
use crate::server_test::{ServerTest, skip_if};
use crate::session::Message;

pub(super) fn cases() -> Vec<Case> {
    vec![
        http_case("Q3.6/byte-order-mark", byte_order_marks)
            .title("a text with a byte order mark becomes UTF-8 without the mark")
            .should(),
        http_case("Q3.6/charset", charsets)
            .title("a text is converted from its charset, as WHATWG defines the name")
            .should(),
        http_case("Q3.6/other-media-type", |test| {
            let other = "application/octet-stream; charset=iso-8859-1";
            stay(test, &[("image/x-raw", &utf16("hello")), (other, LATIN_1)])
        })
        .title("a body whose media type is not a text keeps its bytes"),
        http_case("Q3.6/no-media-type", |test| {
            stay(test, &[("", &utf16("hello")), ("", b"\xef\xbb\xbfa,b")])
        })
        .title("a body without a media type keeps its bytes")
        .should(),
        http_case("Q3.6/valid-utf-8", |test| {
            let types = [LATIN_1_TEXT, "text/plain; charset=utf-16"];
            stay(test, &types.map(|it| (it, "grüße!".as_bytes())))
        })
        .title("valid UTF-8 keeps its bytes, even if it is declared as another charset"),
        http_case("Q3.6/no-text", not_texts)
            .title("a body keeps its bytes if its conversion fails or is no plausible text"),
        http_case("Q3.6/above-1-mib", above_1_mib)
            .title("a body above 1 MiB is not converted")
            .alone(),
        http_case("Q3.7/file", files)
            .title("a file name makes the message a file with the unchanged body"),
        http_case("Q3.7/invalid-name", invalid_file_names)
            .title("an empty or overlong file name is ignored"),
        http_case("Q3.8/warns", |test| {
            let mut calls = doubtful(test).into_iter();
            calls.try_for_each(|(call, _)| warning_for(test, &call).map(drop))
        })
        .title("an unconverted text, a form and an ignored file name cause a warning")
        .should(),
        http_case("Q3.8/still-accepted", |test| {
            are_delivered(test, doubtful(test))
        })
        .title("a message that deserves a warning is published with its bytes"),
        http_case("Q3.8/no-echo", no_echo).title("a warning contains nothing that the client sent"),
        http_case("Q3.8/otherwise-absent", |test| {
            has_no_warning(test, &typed(test, "text/plain", b"backup done"))
        })
        .title("the answer to an ordinary text has no warning"),
        http_case("Q3.9/ignored-fields", ignored_fields)
            .title("the warning names each ignored header or parameter")
            .should(),
        http_case("Q3.9/priority-of-http", |test| {
            let call = |value| typed(test, "text/plain", b"hello").with("Priority", value);
            has_no_warning(test, &call("u=1, i"))?;
            has_no_warning(test, &call("i"))
        })
        .title("a Priority header of RFC 9218 causes no warning")
        .should(),
    ]
}

const LATIN_1: &[u8] = b"viele Gr\xfc\xdfe aus dem Garten";
const FORM: &str = "application/x-www-form-urlencoded";
const LATIN_1_TEXT: &str = "text/plain; charset=iso-8859-1";

/// Encodes a text as UTF-16LE with a byte order mark.
fn utf16(text: &str) -> Vec<u8> {
    let units = "\u{feff}".encode_utf16().chain(text.encode_utf16());
    units.flat_map(u16::to_le_bytes).collect()
}

/// Publishes a body with this `Content-Type`, or without one if the type is empty.
fn typed(test: &ServerTest, content_type: &str, body: &[u8]) -> Call {
    match content_type {
        "" => Call::post(&test.channel, body),
        _ => Call::post(&test.channel, body).with("Content-Type", content_type),
    }
}

/// The message that has the bytes of this body (Q3.1).
fn unchanged(body: &[u8]) -> Message {
    str::from_utf8(body).map_or_else(|_| Message::binary(body), Message::text)
}

/// Checks that each body, sent with its `Content-Type`, keeps its bytes.
fn stay(test: &ServerTest, bodies: &[(&str, &[u8])]) -> Judged {
    let call = |(media, body): &(&str, &[u8])| (typed(test, media, body), unchanged(body));
    are_delivered(test, bodies.iter().map(call))
}

fn byte_order_marks(test: &mut ServerTest) -> Judged {
    const TEXT: &str = "grüße 🌱";
    let little = utf16(TEXT);
    let big = Vec::from_iter(little.chunks(2).flat_map(|unit| [unit[1], unit[0]]));
    let calls = [
        typed(test, FORM, &little),
        typed(test, LATIN_1_TEXT, &big),
        typed(test, FORM, format!("\u{feff}{TEXT}").as_bytes()),
    ];
    are_delivered(test, calls.map(|call| (call, Message::text(TEXT))))
}

fn charsets(test: &mut ServerTest) -> Judged {
    // For WHATWG, ISO-8859-1 is a name of windows-1252, which has the euro sign.
    let euro = typed(test, LATIN_1_TEXT, b"gr\xfc\xdfe: 5 \x80");
    let russian = typed(
        test,
        "application/json; charset=\"KOI8-R\"",
        b"\"\xc4\xc1\"",
    );
    let calls = [(euro, "grüße: 5 €"), (russian, "\"да\"")];
    are_delivered(test, calls.map(|(call, it)| (call, Message::text(it))))
}

fn not_texts(test: &mut ServerTest) -> Judged {
    let lone_surrogate = [&utf16("hello")[..], b"\x00\xd8a\x00"].concat();
    let bodies: [(&str, &[u8]); 5] = [
        (LATIN_1_TEXT, b"gr\xfc\xdfe\x01"),
        ("text/plain", &lone_surrogate),
        ("text/plain", &utf16("")),
        (FORM, &utf16("a\u{e000}")),
        (FORM, &utf16("日本")),
    ];
    stay(test, &bodies)
}

fn above_1_mib(test: &mut ServerTest) -> Judged {
    let why = "the case needs messages of 2 MiB, which is above the largest size";
    skip_if(test.limits().max_message < 2 << 20, why)?;
    let mut body = vec![b'x'; 1 << 20];
    body.push(0xfc);
    stay(test, &[(LATIN_1_TEXT, &body)])
}

fn files(test: &mut ServerTest) -> Judged {
    let body = utf16("hello");
    let call = || typed(test, "text/plain", &body);
    let file = |names: &str| Message::binary([&body, names.as_bytes(), b"\0file"].concat());
    let both = call().with("X-Filename", "b.txt").query("filename=c.txt");
    let calls = [
        (call().with("Filename", "a.txt"), file("\0a.txt\0")),
        (both, file("\0b.txt\0")),
        (
            call().query("filename=c+d.txt&name=ann"),
            file("\0c d.txt\0ann"),
        ),
    ];
    are_delivered(test, calls)
}

fn invalid_file_names(test: &mut ServerTest) -> Judged {
    let named = |name: &str| typed(test, "", b"hello").query(&format!("filename={name}"));
    let longest = "n".repeat(255);
    let file = Message::binary(format!("hello\0{longest}\0\0file"));
    let calls = [
        (named(&longest), file),
        (named(&"n".repeat(256)), Message::text("hello")),
        (named(""), Message::text("hello")),
    ];
    are_delivered(test, calls)
}

/// A word that each of the [`doubtful`] requests contains.
const WORD: &str = "fromtheclient";

/// Requests that deserve a warning, and the messages that they publish.
fn doubtful(test: &ServerTest) -> [(Call, Message); 4] {
    let text = [LATIN_1, b" ", WORD.as_bytes()].concat();
    let form = format!("text={WORD}&room=garden");
    let part = format!("Content-Disposition: form-data; name=\"text\"\r\n\r\n{WORD}");
    let multipart = format!("--b\r\n{part}\r\n--b--\r\n");
    let call = |media, body: &[u8]| (typed(test, media, body), unchanged(body));
    let (file, message) = call("text/plain", b"hello");
    [
        call("text/plain", &text),
        call("application/x-www-form-urlencoded", form.as_bytes()),
        call("multipart/form-data; boundary=b", multipart.as_bytes()),
        (file.with("Filename", WORD.repeat(20)), message),
    ]
}

fn warning_for(test: &ServerTest, call: &Call) -> Judged<String> {
    let answer = call.is_accepted(test)?;
    let warning = answer["warning"].as_str().unwrap_or_default();
    let expected = "an answer with a warning";
    holds(!warning.is_empty(), expected, answer.to_string()).map(|()| warning.to_owned())
}

fn has_no_warning(test: &ServerTest, call: &Call) -> Judged {
    let answer = call.is_accepted(test)?;
    let is_absent = answer.get("warning").is_none();
    holds(is_absent, "an answer without a warning", answer.to_string())
}

fn no_echo(test: &mut ServerTest) -> Judged {
    for (call, _) in doubtful(test) {
        let answer = call.with("Title", WORD).is_accepted(test)?;
        let answer = answer.to_string();
        let expected = format!("an answer without {WORD:?}");
        holds(!answer.contains(WORD), expected, answer)?;
    }
    Ok(())
}

fn ignored_fields(test: &mut ServerTest) -> Judged {
    const NAMES: &str = "Attach Actions Icon Markdown Template Delay Email Call";
    let forms: [fn(Call, &str) -> Call; 3] = [
        |call, name| call.with(name, "1"),
        |call, name| call.with(&format!("X-{name}"), "1"),
        |call, name| call.query(&format!("{}=1", name.to_ascii_lowercase())),
    ];
    for add in forms {
        let call = NAMES.split(' ').fold(typed(test, "", b"hello"), add);
        let warning = warning_for(test, &call)?;
        for name in NAMES.split(' ') {
            let is_named = warning.to_lowercase().contains(&name.to_lowercase());
            holds(
                is_named,
                format!("a warning about {name}"),
                format!("{warning:?}"),
            )?;
        }
    }
    Ok(())
}
