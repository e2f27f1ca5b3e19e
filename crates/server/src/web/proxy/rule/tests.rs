use super::*;

#[test]
fn malformed_rules() {
    for (rule, expected) in [
        ("/api", "there is no '='"),
        ("=http://127.0.0.1", "the prefix is not a path"),
        (" = http://127.0.0.1", "the prefix is not a path"),
        ("/a\tb=http://127.0.0.1", "the prefix is not a path"),
        ("GET /api=http://127.0.0.1", "the prefix is not a path"),
        ("/a/%2E./b=http://127.0.0.1", "the prefix is not a path"),
        ("/api*=http://127.0.0.1", "no pattern"),
        ("/api/**=http://127.0.0.1", "no pattern"),
        ("^/api=http://127.0.0.1", "no pattern"),
        ("/users/{id}=http://127.0.0.1", "no pattern"),
        ("example.org/api=http://127.0.0.1", "all host names"),
        ("example.org=http://127.0.0.1", "all host names"),
        ("localhost:8077/api=http://127.0.0.1", "all host names"),
        ("https://example.org/api=http://127.0.0.1", "all host names"),
        ("/a/../b=http://127.0.0.1", "the prefix is not a path"),
        ("/a?b=http://127.0.0.1", "the prefix is not a path"),
        ("/api=", "malformed"),
        ("/api=127.0.0.1:3000", "neither http:// nor https://"),
        ("/api=localhost:3000", "neither http:// nor https://"),
        ("/api=ftp://127.0.0.1", "neither http:// nor https://"),
        ("/api=http://", "malformed"),
        ("/api=http://a:b@127.0.0.1", "user name"),
        ("/api=http://127.0.0.1:99999", "port"),
        ("/api=http://127.0.0.1:0", "port"),
        ("/api=http://127.0.0.1:", "port"),
        ("/api=http://127.0.0.1/?a", "query"),
        ("/api=http://127.0.0.1/#a", "fragment"),
        ("/api=http://127.0.0.1/*", "has a pattern"),
        ("/api=http://127.0.0.1/$1", "has a pattern"),
        ("/api=http://unix:app.sock", "absolute path"),
        ("/api=http://unix:", "absolute path"),
    ] {
        let error = ProxyRule::from_str(rule).unwrap_err();
        assert!(error.contains(expected), "{rule}: {error}");
        assert!(error.starts_with(&format!("'{rule}': ")), "{error}");
        assert!(error.contains("give "), "{error}");
    }
}

#[test]
fn rules() {
    for (rule, expected) in [
        ("/=http://127.0.0.1:3000/", "/=http://127.0.0.1:3000"),
        (
            "api/v1/=http://[::1]:3000/base/",
            "/api/v1=http://[::1]:3000/base",
        ),
        ("/a=https://app.internal", "/a=https://app.internal"),
        ("/api/*=http://a", "/api=http://a"),
        ("/*=http://a", "/=http://a"),
        (" /api = http://a ", "/api=http://a"),
        ("v1.0/a=http://a", "/v1.0/a=http://a"),
        // What a browser sends.
        (
            "/büro/my app=http://a/ü",
            "/b%C3%BCro/my%20app=http://a/%C3%BC",
        ),
        ("/b%c3%bcro/a%2fb=http://a", "/b%C3%BCro/a%2Fb=http://a"),
        ("/~a/b+c(d)'@:!=http://a", "/~a/b+c(d)'@:!=http://a"),
        (
            "/a=http://unix:/run/app.sock",
            "/a=http://unix:/run/app.sock",
        ),
    ] {
        assert_eq!(ProxyRule::from_str(rule).unwrap().to_string(), expected);
    }
}
