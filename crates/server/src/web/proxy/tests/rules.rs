use super::*;

#[test]
fn longest_prefix_wins_by_whole_segments() {
    let [all, api, users] = [
        always("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n1"),
        always("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n2"),
        always("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n3"),
    ];
    let rules = [
        format!("/api=http://{api}"),
        format!("/=http://{all}"),
        format!("api/users/=http://{users}/"),
    ];
    let rules = rules.iter().map(|rule| Proxy::parse(rule).unwrap());
    let mut client = Peer::connect(proxy(rules.collect()));
    for (path, expected) in [
        ("/api/", "2"),
        ("/api/?a=/api/users", "2"),
        ("/api/users/", "3"),
        ("/api/users/7", "3"),
        ("/api/usersandmore", "2"),
        ("/apiary", "1"),
        ("/", "1"),
        ("http://mles.example/api/a", "2"),
    ] {
        client.send(format!("GET {path} {HOST}\r\n"));
        assert!(client.head().starts_with("HTTP/1.1 200"));
        assert_eq!(client.exactly(1), expected, "{path}");
    }
}

#[test]
fn paths_without_a_rule() {
    let mut client = client_of(always("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"));
    for path in ["/", "/ap", "/apis", "/API", "//api"] {
        client.send(format!("GET {path} {HOST}\r\n"));
        assert!(client.head().starts_with("HTTP/1.1 404"), "{path}");
        client.exactly("No rule.\n".len());
    }
}

/// Nothing outside the base of the URL is reachable, however the upstream reads the path.
#[test]
fn paths_that_leave_the_base() {
    for (path, is_allowed) in [
        ("/api/../admin", false),
        ("/api/%2e%2E/admin", false),
        ("/api/a/..%2fadmin", false),
        ("/api/..\\admin", false),
        ("/api/..%5Cadmin", false),
        ("/api/..;/admin", false),
        ("/api/..%3ba=b/admin", false),
        ("/api/..", false),
        ("/api/a#b", false),
        ("/api/a..b/...", true),
        ("/api/group%2Fproject?a=../b", true),
    ] {
        let mut client = client_of(always("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"));
        client.send(format!("GET {path} {HOST}\r\n"));
        let status = if is_allowed { "200" } else { "400" };
        let head = client.head();
        assert_eq!(head.split(' ').nth(1), Some(status), "{path}");
    }
}
