use super::*;
use crate::acme::{LETS_ENCRYPT, LETS_ENCRYPT_STAGING};

#[test]
fn names_of_the_public_server() {
    for (kind, parts, hash) in [
        (
            CERTIFICATE,
            &["example.org"][..],
            "A8KisD6x4WuXB8XJitNL_2CitCKJK7UU_5OiMs3XgoE",
        ),
        (
            CERTIFICATE,
            &["example.org", "www.example.org"],
            "3x_9IKhYjj0PyycEpRIqin6BISAKtMRDtQXcWxgZsNQ",
        ),
        (ACCOUNT, &[], "XnbTFRfs1mQOU8kW7TeI64kk-OHAL_EoQ84DHXSb9D4"),
        (
            ACCOUNT,
            &["mailto:admin@example.org"],
            "CbNLYX6ALatHkUeEDb_OUUbb6pcnvR1UgCQfwEnitdY",
        ),
    ] {
        assert_eq!(
            file_name(kind, parts, LETS_ENCRYPT),
            format!("{kind}{hash}")
        );
    }
}

#[test]
fn other_files_come_last_and_without_staging() {
    let folder = crate::acme::store::tests::Folder::new();
    let write = |name: &str, content: &[u8]| std::fs::write(folder.0.join(name), content).unwrap();
    let signed_by = |issuer: &str| {
        let mut params = rcgen::CertificateParams::new(["a.example.org".to_owned()]).unwrap();
        let name = rcgen::DnType::OrganizationName;
        params.distinguished_name.push(name, issuer);
        let key = rcgen::KeyPair::generate().unwrap();
        params.self_signed(&key).unwrap().pem().into_bytes()
    };
    let (test, real) = (
        signed_by("(STAGING) Let's Encrypt"),
        signed_by("Let's Encrypt"),
    );
    write("cached_cert_1", &test);
    write("cached_cert_2", &real);
    write("cached_account_3", b"key");
    write(&file_name(CERTIFICATE, &["a"], LETS_ENCRYPT), b"own");
    write(&file_name(CERTIFICATE, &["a"], LETS_ENCRYPT_STAGING), &test);
    assert_eq!(
        certificates(&folder.0, &["a"], LETS_ENCRYPT),
        [b"own".to_vec(), real]
    );
    assert_eq!(
        certificates(&folder.0, &["a"], LETS_ENCRYPT_STAGING),
        [test]
    );
    assert_eq!(accounts(&folder.0, &[], LETS_ENCRYPT), [b"key"]);
    assert!(accounts(&folder.0, &[], "https://ca.example/").is_empty());
    assert!(certificates(Path::new("/no/such"), &["a"], LETS_ENCRYPT).is_empty());
}
