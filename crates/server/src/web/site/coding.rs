//! The forms of a file that a client accepts (RFC 9110 section 12.5.3).

use mles_connection::http::Head;

/// A form in which the server may send a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Variant {
    /// A compressed file beside it, with this coding and this end of its name.
    Ready(&'static str, &'static str),
    /// Compressed at run time.
    Packed,
    /// As it is.
    Plain,
}

/// The best one first.
const VARIANTS: [Variant; 5] = [
    Variant::Ready("br", ".br"),
    Variant::Ready("zstd", ".zst"),
    Variant::Ready("gzip", ".gz"),
    Variant::Packed,
    Variant::Plain,
];

impl Variant {
    /// The value of `Content-Encoding`.
    pub(super) fn coding(self) -> Option<&'static str> {
        match self {
            Self::Ready(coding, _) => Some(coding),
            Self::Packed => Some("br"),
            Self::Plain => None,
        }
    }

    /// The end of the entity tag: each form has its own.
    pub(super) fn tag_suffix(self) -> &'static str {
        match self {
            Self::Ready(_, suffix) => suffix,
            Self::Packed => ".packed",
            Self::Plain => "",
        }
    }
}

/// What the client accepts, in the order of its preference, then ours. The plain file is always there: it is what a client
/// gets if nothing fits.
pub(super) fn accepted(head: &Head<'_>) -> Vec<Variant> {
    let weight = |coding| head.encoding_weight(coding);
    let mut ranked = Vec::from(VARIANTS.map(|variant| match variant.coding() {
        Some(coding) => (weight(coding).unwrap_or(0.0), variant),
        None => (weight("identity").unwrap_or(0.001), variant),
    }));
    ranked.retain(|(weight, variant)| *weight > 0.0 || *variant == Variant::Plain);
    ranked.sort_by(|one, other| other.0.total_cmp(&one.0));
    ranked.into_iter().map(|(_, variant)| variant).collect()
}

#[cfg(test)]
mod tests {
    use mles_connection::http::parse_head;

    use super::*;

    const BR: Variant = Variant::Ready("br", ".br");
    const ZSTD: Variant = Variant::Ready("zstd", ".zst");
    const GZIP: Variant = Variant::Ready("gzip", ".gz");

    #[track_caller]
    fn check(header: &str, expected: &[Variant]) {
        let head = format!("GET / HTTP/1.1\r\nHost: a\r\n{header}\r\n\r\n");
        let (head, _) = parse_head(head.as_bytes()).unwrap().unwrap();
        assert_eq!(accepted(&head), expected, "{header}");
    }

    /// The examples of RFC 9110 section 12.5.3, and what browsers send.
    #[test]
    fn the_client_chooses() {
        check("Accept: text/html", &[Variant::Plain]);
        check("Accept-Encoding:", &[Variant::Plain]);
        check("Accept-Encoding: compress, gzip", &[GZIP, Variant::Plain]);
        check(
            "Accept-Encoding: *",
            &[BR, ZSTD, GZIP, Variant::Packed, Variant::Plain],
        );
        check(
            "Accept-Encoding: compress;q=0.5, gzip;q=1.0",
            &[GZIP, Variant::Plain],
        );
        check(
            "Accept-Encoding: gzip;q=1.0, identity; q=0.5, *;q=0",
            &[GZIP, Variant::Plain],
        );
        check(
            "Accept-Encoding: gzip, deflate, br, zstd",
            &[BR, ZSTD, GZIP, Variant::Packed, Variant::Plain],
        );
        check("Accept-Encoding: identity;q=1, *;q=0", &[Variant::Plain]);
    }

    #[test]
    fn weights_decide_before_the_order() {
        check(
            "Accept-Encoding: br;q=0.1, GZIP ; Q=0.2",
            &[GZIP, BR, Variant::Packed, Variant::Plain],
        );
        check(
            "Accept-Encoding: gzip;q=0.001, identity",
            &[Variant::Plain, GZIP],
        );
        check(
            "Accept-Encoding: br;q=0\r\nAccept-Encoding: x-gzip",
            &[GZIP, Variant::Plain],
        );
        check(
            "Accept-Encoding: br;q=0, *;q=0.5",
            &[ZSTD, GZIP, Variant::Plain],
        );
    }

    #[test]
    fn invalid_weights_mean_no() {
        for weight in ["", "x", "-1", "2", "nan", "inf", "1e9"] {
            check(
                &format!("Accept-Encoding: br;q={weight}"),
                &[Variant::Plain],
            );
        }
    }
}
