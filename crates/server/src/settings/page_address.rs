//! The address of the chat page in a link.

use mles_common::io::address::Address;
use mles_common::link::Link;

/// The address of `--url`, for a browser.
pub fn page_at(url: &str) -> Result<String, String> {
    parse_page(url).map_err(|why| format!("--url: {why}"))
}

/// The page of the server at this address.
pub fn parse_page(url: &str) -> Result<String, String> {
    let address = Address::parse_typed(&Link::parse(url).address)?;
    let path = match address.uri.path() {
        "/" => PAGE,
        path => path,
    };
    let authority = address.uri.authority().map_or("", |it| it.as_str());
    // The page loads its files by relative addresses, so the address of a folder must end with a slash.
    let last = path.rsplit('/').next().unwrap_or_default();
    let slash = if last.is_empty() || last.contains('.') {
        ""
    } else {
        "/"
    };
    Ok(format!("https://{authority}{path}{slash}"))
}

/// The page is there even if the server gets a website later.
pub const PAGE: &str = "/mles/";
