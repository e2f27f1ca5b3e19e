use super::*;

#[test]
fn a_kept_file_is_checked() {
    let name = DnsName::try_from("a.example.org").unwrap();
    let made = rcgen::generate_simple_self_signed(["a.example.org".to_owned()]).unwrap();
    let (key, chain) = (made.signing_key.serialize_pem(), made.cert.pem());
    let read = |pem: String, name| identity(pem.as_bytes(), name, SystemTime::now());
    let found = read(key.clone() + &chain, &name).unwrap();
    assert_eq!(found.certificate(), made.cert.der());
    // Expired and future ones are good, too.
    assert!(identity((key.clone() + &chain).as_bytes(), &name, UNIX_EPOCH).is_ok());
    let other = DnsName::try_from("b.example.org").unwrap();
    for (pem, name, expected) in [
        (key.clone() + &chain, &other, "for other names"),
        (key.clone(), &name, "NoCertificate"),
        (chain.clone(), &name, "key is damaged"),
        (String::new(), &name, "key is damaged"),
        (key + &chain.replace("MII", "M!I"), &name, "damaged"),
    ] {
        let error = read(pem, name).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn dates() {
    assert_eq!(date(0), "1970-01-01 00:00 UTC");
    assert_eq!(date(1_797_586_245), "2026-12-18 09:30 UTC");
    assert_eq!(date(u64::MAX), "9999-12-31 23:59 UTC");
}
