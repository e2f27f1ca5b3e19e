//! The setting `push-service`.

use mles_common::http::host;
use mles_common::io::address::Address;

/// `HOST[:PORT]` as a URL has it: in lower case, and without `:443`.
pub(crate) fn service(text: &str) -> Result<String, String> {
    let address = Address::parse_https(&format!("https://{text}")).ok();
    let address = address.filter(|_| !text.contains(['/', '?', '#']));
    address.as_ref().map(host).ok_or_else(|| {
        format!("'{text}' is not HOST[:PORT]: give a host without https:// and without a path, such as push.example.org")
    })
}
