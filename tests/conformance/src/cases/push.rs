//! Notifications (push.md): what a server shows of them without a push service.

use data_encoding::BASE64URL_NOPAD;

use super::plain_http::call::Call;
use crate::ServerTest;
use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::skip_if;
use crate::wire::Response;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("N1.5/public-key", public_key)
            .title("the server's key for notifications is an uncompressed point in base64url"),
        case("N1.6/services", services)
            .title("the response with that key names the push services")
            .should(),
    ]
}

/// The response with the key. A web server may answer every path with a page, which is no key.
fn key_response(test: &ServerTest) -> Judged<Response> {
    let why = "the server does not have notifications: /mles/push-key is not a key";
    let response = Call::new("GET", "/mles/push-key").send(test);
    let response = response.map_err(|stop| match stop {
        Stop::Fail { .. } => Stop::Skip(why.into()),
        Stop::Skip(_) | Stop::Inconclusive(_) => stop,
    })?;
    let is_word = !response.text().trim().contains([' ', '<', '\n']) && response.body.len() > 40;
    skip_if(response.status != 200 || !is_word, why)?;
    Ok(response)
}

fn public_key(test: &mut ServerTest) -> Judged {
    let text = key_response(test)?.text();
    let key = BASE64URL_NOPAD.decode(text.trim().as_bytes());
    let is_point = key.is_ok_and(|key| key.len() == 65 && key[0] == 4);
    let expected = "65 bytes that begin with 4, in base64url without padding";
    holds(is_point, expected, crate::shown(text.as_bytes()))
}

fn services(test: &mut ServerTest) -> Judged {
    let response = key_response(test)?;
    let mut values = response.all("Mles-Push-Services");
    let is_named = values.any(|value| !value.trim().is_empty());
    holds(is_named, "the header Mles-Push-Services", "no such header")
}
