//! The address and the channels in the links that commands print.

use std::time::SystemTime;

use mles_common::secret::could_be_private;
use mles_server::run::banner;
use mles_server::settings::Settings;
use mles_server::settings::page_address::PAGE;
use mles_server::tls::reload::Certificates;

/// Whether a channel is probably private, so that a link without its secret would open it unencrypted. A name such as
/// `home-server-monitoring` has the right form, but a derived name almost always has capital letters inside a word.
pub(crate) fn is_omitted_from_links(channel: &str) -> bool {
    let is_word = |word: &str| !word.bytes().skip(1).any(|byte| byte.is_ascii_uppercase());
    let is_reserved = channel.starts_with(['_', '~']);
    could_be_private(channel) && (is_reserved || !channel.split(['-', '_']).all(is_word))
}

/// The address of the page, as others reach it.
pub(crate) fn public_page(settings: &Settings) -> Result<String, String> {
    settings
        .public_url
        .clone()
        .map_or_else(|| page_of(settings), Ok)
}

/// The address of the page that follows from the certificate and the port.
pub(crate) fn page_of(config: &Settings) -> Result<String, String> {
    let unknown = |why| {
        format!(
            "{why}: set public-url, or add --url, with the address of its page, such as https://example.org"
        )
    };
    let own_names = || match Certificates::own(&config.certificates, SystemTime::now()) {
        Ok((certificates, _)) => certificates.host_names(),
        Err(_) => Vec::new(),
    };
    let (names, addresses) = (
        banner::host_names(config, own_names),
        config.listen.addresses(),
    );
    if !config.behind_proxy.plain.is_empty() || !config.behind_proxy.trusted.is_empty() {
        return Err(unknown("the server is behind a proxy"));
    }
    if names.is_empty() && !config.local_mode() || addresses.iter().any(|it| it.port() == 0) {
        return Err(unknown("the settings do not tell the server's address"));
    }
    Ok(format!(
        "https://{}{PAGE}",
        banner::hosts(&addresses, &names)[0]
    ))
}
