//! The account at the authority.

use data_encoding::BASE64URL_NOPAD;
use instant_acme::{Account, AccountCredentials, Error, ExternalAccountKey, Key, NewAccount};
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};

use crate::acme::Settings;
use crate::acme::failure::Failure;
use crate::acme::http::{Http, block_on};
use crate::acme::legacy;
use crate::acme::store::{KeptAccount, Store, VERSION};

/// An account with its key.
type Opened = (Account, AccountCredentials);

/// Opens the account that is kept, or one of the public server, or creates one.
pub(crate) fn open(settings: &Settings, store: &Store, http: &Http) -> Result<Account, Failure> {
    if let Some(mut kept) = store.account()
        && kept.directory == settings.directory
        && let Ok(key) = BASE64URL_NOPAD.decode(kept.key.as_bytes())
    {
        let (url, directory) = (kept.account.clone(), kept.directory.clone());
        let account = block_on(builder(http).from_parts(url, key.into(), directory))?;
        if kept.contacts != settings.contacts {
            match block_on(account.update_contacts(&contacts(settings))) {
                Ok(()) => {
                    kept.contacts.clone_from(&settings.contacts);
                    store.save_account(&kept).map_err(Failure::authority)?;
                }
                // A failed update must not stop renewals.
                Err(error) => tracing::warn!("can't change the contacts of the account: {error}"),
            }
        }
        return Ok(account);
    }
    let ((account, credentials), contacts) = match take_over(settings, http)? {
        // Which contacts it has is unknown.
        Some(found) => (found, Vec::new()),
        None => (create(settings, http)?, settings.contacts.clone()),
    };
    let kept = KeptAccount {
        version: VERSION,
        directory: settings.directory.clone(),
        account: account.id().to_owned(),
        key: BASE64URL_NOPAD.encode(credentials.private_key().secret_pkcs8_der()),
        contacts,
    };
    store.save_account(&kept).map_err(Failure::authority)?;
    Ok(account)
}

fn take_over(settings: &Settings, http: &Http) -> Result<Option<Opened>, Failure> {
    let Some(cache) = &settings.cache else {
        return Ok(None);
    };
    for der in legacy::accounts(cache, &contacts(settings), &settings.directory) {
        let key = PrivatePkcs8KeyDer::from(der);
        let found = Key::from_pkcs8_der(key.clone_key()).and_then(|signer| {
            let pair = (signer, PrivateKeyDer::Pkcs8(key));
            block_on(builder(http).from_key(pair, settings.directory.clone()))
        });
        match found {
            Ok(found) => {
                tracing::info!(
                    "continuing with the account that another server program left in --cache"
                );
                return Ok(Some(found));
            }
            // The key is damaged, or has no account there.
            Err(Error::KeyRejected | Error::Crypto | Error::Api(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(None)
}

fn create(settings: &Settings, http: &Http) -> Result<Opened, Failure> {
    let contacts = contacts(settings);
    let new = NewAccount {
        contact: &contacts,
        terms_of_service_agreed: true,
        only_return_existing: false,
    };
    let external = settings.external_account.as_ref();
    let external = external.map(|(id, key)| ExternalAccountKey::new(id.clone(), key));
    let created = builder(http).create(&new, settings.directory.clone(), external.as_ref());
    let created = block_on(created)?;
    tracing::info!("created an account at {}", settings.directory);
    Ok(created)
}

fn contacts(settings: &Settings) -> Vec<&str> {
    settings.contacts.iter().map(String::as_str).collect()
}

fn builder(http: &Http) -> instant_acme::AccountBuilder {
    Account::builder_with_http(Box::new(http.clone()))
}
