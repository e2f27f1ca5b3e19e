//! The names, words and numbers that the parsers know. One byte of input selects an entry of a list.

use arbitrary::{Result, Unstructured};

use crate::node::one_of;

type Word = Result<&'static str>;

/// One of the words of a list that is separated by spaces.
fn one_word(u: &mut Unstructured<'_>, list: &'static str) -> Word {
    one_of(u, &Vec::from_iter(list.split(' ')))
}

/// Small numbers, and those around the limits of our parsers and of `serde_json`.
pub(super) fn count(u: &mut Unstructured<'_>) -> Result<usize> {
    let counts = [
        1, 1, 1, 1, 2, 3, 6, 12, 13, 17, 21, 40, 65, 100, 120, 126, 127, 128, 1001, 2001, 30_000,
    ];
    one_of(u, &counts)
}

pub(super) fn preset(u: &mut Unstructured<'_>) -> Word {
    one_word(u, "alertmanager github grafana")
}

/// The headers and parameters.
pub(super) fn option(u: &mut Unstructured<'_>) -> Word {
    let names = "message title priority tags click status sequence-id template actions attach \
        filename name x-github-event markdown delay cache content-encoding";
    one_word(u, names)
}

pub(super) fn content_type(u: &mut Unstructured<'_>) -> Word {
    let types = " application/json application/x-www-form-urlencoded application/octet-stream \
        text/plain;charset=iso-8859-1 text/plain;charset=utf-16 multipart/form-data \
        multipart/form-data;boundary=\"\"";
    one_word(u, types)
}

pub(super) fn ntfy_field(u: &mut Unstructured<'_>) -> Word {
    let names = "message title topic priority tags click attach filename actions action url icon \
        markdown email call delay template unifiedpush cache sequence_id Message";
    one_word(u, names)
}

/// The fields of forms and of chat messages, those that presets read, and the steps into arrays.
pub(super) fn webhook_field(u: &mut Unstructured<'_>) -> Word {
    let names = "payload payload_json text body content blocks attachments embeds type title \
        title_link url name value fallback pretext alt_text description fields elements rows \
        accessory actions image image_url author author_name author_link footer color style \
        username token id status alerts labels annotations groupKey commits * 0 a~1b a/b";
    one_word(u, names)
}

/// The names with which `serde_json` marks its own types.
pub(super) fn library_field(u: &mut Unstructured<'_>) -> Word {
    one_word(
        u,
        "$serde_json::private::RawValue $serde_json::private::Number",
    )
}

pub(super) fn block_type(u: &mut Unstructured<'_>) -> Word {
    let types = "section header actions context divider image table rich_text rich_text_section \
        rich_text_quote button emoji link text mrkdwn";
    one_word(u, types)
}

/// The places of texts in chat messages and in ntfy's JSON, and the pointers of the presets.
pub(super) fn pointer(u: &mut Unstructured<'_>) -> Word {
    let pointers = "/message /title /text /tags/* /actions/* /* /*/* /blocks/* /blocks/*/elements/* \
        /attachments/* /attachments/*/text /attachments/*/fields/*/value /embeds/* \
        /embeds/*/description /status /groupKey /commonLabels/alertname /alerts/*/status \
        /alerts/*/labels/alertname /alerts/*/annotations/summary /alerts/0/generatorURL \
        /repository/full_name /issue/title /issue/html_url /sender/login /action /comment/body \
        /commits/*/message /starred_at";
    one_word(u, pointers)
}

/// JSON that a parser may get wrong, and what some senders take for JSON.
pub(super) fn literal(u: &mut Unstructured<'_>) -> Word {
    let literals = r#"1 0 5 null true "" [] {} -0.0 1e999 18446744073709551616 NaN -Infinity -nan "\ud83d" "\udc00\\" {"\ud83d":1} {"action":"view","url":"https://example.org/"}"#;
    one_word(u, literals)
}

/// The values of options and fields.
pub(super) fn word(u: &mut Unstructured<'_>) -> Word {
    let words = "a alerts firing resolved alertmanager github grafana urgent min 5 no view \
        action=view url=https://example.org/ https://example.org/(a) photo.png NaN \u{e4} \u{1f525} \
        =?UTF-8?B?w6Q=?= =?ISO-8859-1?Q?=E4?=";
    one_word(u, words)
}

/// The notation of Slack and Discord, that of our alerts, and characters with a special meaning.
pub(super) fn markup(u: &mut Unstructured<'_>) -> Word {
    let pieces = [
        "<",
        ">",
        "<https://example.org/|label>",
        "<!here>",
        "<!date^1|today>",
        "<@U1|alice>",
        "<mailto:a@example.org|a>",
        "<t:1700000000:R>",
        "&lt;",
        "&amp;",
        "**",
        " (priority urgent)",
        " (tags a,b)",
        " (corrects 1-1)",
        " (link https://example.org/)",
        "\x1b[31m",
        "\u{feff}",
        "\u{2028}",
        "\0",
        "\"",
        "'",
        "\\",
        "\\n",
    ];
    one_of(u, &pieces)
}

pub(super) fn separator(u: &mut Unstructured<'_>) -> Word {
    one_of(u, &["", " ", ",", ";", "\n", "\r\n", "|"])
}
