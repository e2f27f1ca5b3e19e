//! Limits and evictions, compared with a simple model.

use std::net::Ipv4Addr;

use proptest::prelude::*;

use super::*;

const NOW: Duration = Duration::from_secs(1);

fn v4(last: u8) -> Source {
    Source::of([192, 0, 2, last].into())
}

fn loopback() -> Source {
    Source::of(Ipv4Addr::LOCALHOST.into())
}

fn limits(max_pending: u32, max_sessions: u32, per_ip_limit: u32) -> Limits {
    Limits {
        max_pending,
        max_sessions,
        per_ip_limit: NonZeroU32::new(per_ip_limit),
        rate_limit: None,
    }
}

fn new_limiter(limits: Limits) -> Limiter {
    Limiter::new(limits, RandomState::new())
}

const FINE: Result<Admitted, Refused> = Ok(Admitted { evict: None });

fn evicts(connection: u64) -> Result<Admitted, Refused> {
    Ok(Admitted {
        evict: Some(connection),
    })
}

/// Limits count the clients behind a proxy instead of the proxy.
#[test]
fn clients_behind_a_proxy() {
    let mut limiter = new_limiter(limits(8, 8, 1));
    let [proxy, one, other] = [1, 2, 3].map(v4);
    for connection in 1..=3 {
        assert_eq!(limiter.admit_proxy(connection, proxy).evict, None);
    }
    assert_eq!(limiter.identify(1, one, Duration::ZERO), Ok(()));
    assert_eq!(
        limiter.identify(2, one, Duration::ZERO),
        Err(Refused::PerIp)
    );
    assert_eq!(
        limiter.identify(2, other, Duration::ZERO),
        Err(Refused::NotPending)
    );
    assert_eq!(limiter.identify(3, other, Duration::ZERO), Ok(()));
    assert_eq!((limiter.pending(), limiter.start_session(3)), (2, Ok(())));
    assert_eq!(
        limiter.identify(3, one, Duration::ZERO),
        Err(Refused::NotPending)
    );
}

#[test]
fn sources() {
    let of = |text: &str| Source::of(text.parse().unwrap());
    assert_eq!(of("::ffff:192.0.2.1"), of("192.0.2.1"));
    assert_eq!(of("2001:db8:0:1::1"), of("2001:db8:0:1:ffff::2"));
    assert_ne!(of("2001:db8:0:1::1"), of("2001:db8:0:2::1"));
    assert_ne!(of("192.0.2.1"), of("192.0.2.2"));
    for (text, shown, is_loopback) in [
        ("192.0.2.1", "192.0.2.1", false),
        ("2001:db8:0:1::1", "2001:db8:0:1::/64", false),
        ("127.0.0.1", "127.0.0.1", true),
        ("127.9.9.9", "127.9.9.9", true),
        ("::ffff:127.0.0.1", "127.0.0.1", true),
        ("::1", "::1", true),
        ("::2", "::/64", false),
    ] {
        assert_eq!(
            (of(text).to_string().as_str(), of(text).is_loopback()),
            (shown, is_loopback)
        );
        assert_eq!(Source::of_key(of(text).key()), of(text), "{text}");
    }
}

#[test]
fn concurrent_connections_of_a_source() {
    let mut limiter = new_limiter(limits(100, 100, 2));
    assert_eq!(limiter.admit(1, v4(1), NOW), FINE);
    assert_eq!(limiter.admit(2, v4(1), NOW), FINE);
    assert_eq!(limiter.admit(3, v4(1), NOW), Err(Refused::PerIp));
    assert_eq!(limiter.admit(3, v4(2), NOW), FINE);
    // A session counts like a pending connection.
    assert_eq!(limiter.start_session(1), Ok(()));
    assert_eq!(limiter.admit(4, v4(1), NOW), Err(Refused::PerIp));
    limiter.closed(1);
    assert_eq!(limiter.admit(4, v4(1), NOW), FINE);
    for connection in 10..30 {
        assert_eq!(limiter.admit(connection, loopback(), NOW), FINE);
    }
}

#[test]
fn rate_of_a_source() {
    let mut limiter = new_limiter(Limits {
        rate_limit: NonZeroU32::new(2),
        ..limits(100, 100, 0)
    });
    for source in [v4(1), loopback()] {
        let base = if source.is_loopback() { 10 } else { 0 };
        assert_eq!(limiter.admit(base + 1, source, NOW), FINE);
        assert_eq!(limiter.admit(base + 2, source, NOW), FINE);
        assert_eq!(limiter.admit(base + 3, source, NOW), Err(Refused::Rate));
        limiter.closed(base + 1);
        assert_eq!(limiter.admit(base + 3, source, NOW), Err(Refused::Rate));
        assert_eq!(
            limiter.admit(base + 3, source, NOW + Duration::from_secs(30)),
            FINE
        );
    }
    assert_eq!(limiter.pending(), 4);
}

#[test]
fn sessions_are_bounded() {
    let mut limiter = new_limiter(limits(100, 1, 0));
    assert_eq!(
        (limiter.admit(1, v4(1), NOW), limiter.admit(2, v4(2), NOW)),
        (FINE, FINE)
    );
    assert_eq!(limiter.start_session(1), Ok(()));
    assert_eq!(limiter.start_session(1), Err(Refused::NotPending));
    assert_eq!(limiter.start_session(2), Err(Refused::Sessions));
    assert_eq!((limiter.pending(), limiter.sessions()), (1, 1));
    limiter.closed(1);
    assert_eq!(limiter.start_session(2), Ok(()));
    assert_eq!((limiter.pending(), limiter.sessions()), (0, 1));
}

#[test]
fn a_flood_evicts_only_its_own_connections() {
    let mut limiter = new_limiter(limits(4, 100, 0));
    assert_eq!(limiter.admit(1, v4(1), NOW), FINE);
    for connection in 2..=4 {
        assert_eq!(limiter.admit(connection, v4(9), NOW), FINE);
    }
    // Other sources evict connections of the flood, down to an equal share.
    let sources = std::iter::repeat_n(9, 45).chain([2, 1]);
    for (connection, source) in (5..).zip(sources) {
        let evicted = limiter.admit(connection, v4(source), NOW).unwrap().evict;
        let evicted = evicted.unwrap();
        assert!((2..50).contains(&evicted), "{evicted}");
        assert_eq!(limiter.start_session(evicted), Err(Refused::NotPending));
        limiter.closed(evicted);
    }
    assert_eq!((limiter.pending(), limiter.sessions()), (4, 0));
    for connection in [1, 50, 51] {
        assert_eq!(limiter.start_session(connection), Ok(()));
    }
}

#[test]
fn a_single_place() {
    let mut limiter = new_limiter(limits(0, 100, 0));
    assert_eq!(limiter.admit(1, v4(1), NOW), FINE);
    assert_eq!(limiter.admit(2, v4(1), NOW), evicts(1));
    assert_eq!(limiter.admit(3, v4(2), NOW), evicts(2));
}

/// Clients that come back together get in, also if more of them arrive during a handshake than may be pending.
#[test]
fn a_crowd_of_clients() {
    for one_source in [false, true] {
        let mut limiter = new_limiter(limits(100, 10_000, 0));
        let source = |client: u64| match one_source {
            true => v4(1),
            false => Source::of(Ipv4Addr::from_bits(client as u32).into()),
        };
        for client in 0..2000 {
            let admitted = limiter.admit(client, source(client), NOW);
            assert!(admitted.is_ok());
            // Its handshake takes as long as it takes 150 others to arrive.
            if let Some(done) = client.checked_sub(150) {
                let _ = limiter.start_session(done);
            }
        }
        assert!(limiter.sessions() > 200, "{}", limiter.sessions());
    }
}

/// Connections that wait for a request go before those that transfer something.
#[test]
fn evicts_idle_connections_first() {
    let mut limiter = new_limiter(limits(4, 100, 0));
    for connection in 1..=4 {
        assert_eq!(limiter.admit(connection, v4(1), NOW), FINE);
    }
    limiter.set_idle(3, true);
    limiter.set_idle(2, true);
    limiter.set_idle(4, true);
    limiter.set_idle(4, false);
    for (connection, evicted) in [(5, 3), (6, 2)] {
        assert_eq!(limiter.admit(connection, v4(1), NOW), evicts(evicted));
    }
    // It was evicted, or is a session.
    limiter.set_idle(2, true);
    assert_eq!(limiter.start_session(6), Ok(()));
    limiter.set_idle(6, true);
    assert_eq!((limiter.pending(), limiter.sessions()), (3, 1));
}

#[test]
fn a_flood_from_many_sources_is_cheap() {
    let most: u32 = 40_000;
    let mut limiter = new_limiter(limits(most, 100, 32));
    let source = |n: u32| Source::of(Ipv4Addr::from_bits(n).into());
    for n in 0..most {
        assert_eq!(limiter.admit(n.into(), source(n), NOW), FINE);
    }
    // Scanning the table for each would take minutes.
    for n in most..2 * most {
        assert!(
            limiter
                .admit(n.into(), source(n), NOW)
                .unwrap()
                .evict
                .is_some()
        );
    }
}

/// What a test does; numbers name connections and sources.
#[derive(Clone, Debug)]
enum Step {
    Admit(u8),
    Upgrade(usize),
    Close(usize),
}

/// All connections in the order of their admission: number, source, session.
#[derive(Default)]
struct Model(Vec<(u64, Source, bool)>);

impl Model {
    fn count(&self, source: Source, session: bool) -> usize {
        self.0
            .iter()
            .filter(|it| it.1 == source && it.2 == session)
            .count()
    }

    fn pending(&self) -> usize {
        self.0.iter().filter(|it| !it.2).count()
    }

    /// Of the connections that may be evicted, `evicted` is.
    fn admit(
        &mut self,
        connection: u64,
        source: Source,
        limits: &Limits,
        evicted: Option<u64>,
    ) -> Result<Admitted, Refused> {
        let held = self.count(source, false) + self.count(source, true);
        if limits
            .per_ip_limit
            .is_some_and(|limit| !source.is_loopback() && held >= limit.get() as usize)
        {
            return Err(Refused::PerIp);
        }
        let evict = (self.pending() >= limits.max_pending as usize).then(|| {
            let with_newcomer = |it: Source| self.count(it, false) + usize::from(it == source);
            // Of sources with as many, the new connection's comes last.
            let place = |it: &(u64, Source, bool)| (with_newcomer(it.1), it.1 != source);
            let pending = || self.0.iter().filter(|it| !it.2);
            let most = pending().map(place).max();
            let mut most = pending()
                .filter(|it| Some(place(it)) == most)
                .map(|it| it.0);
            let first = most.clone().next().unwrap();
            most.find(|it| Some(*it) == evicted).unwrap_or(first)
        });
        self.0.retain(|it| Some(it.0) != evict);
        self.0.push((connection, source, false));
        Ok(Admitted { evict })
    }

    fn upgrade(&mut self, connection: u64, limits: &Limits) -> Result<(), Refused> {
        let sessions = self.0.len() - self.pending();
        match self.0.iter_mut().find(|it| it.0 == connection && !it.2) {
            None => Err(Refused::NotPending),
            Some(_) if sessions >= limits.max_sessions as usize => Err(Refused::Sessions),
            Some(it) => {
                it.2 = true;
                Ok(())
            }
        }
    }
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0u8..6).prop_map(Step::Admit),
        2 => any::<usize>().prop_map(Step::Upgrade),
        2 => any::<usize>().prop_map(Step::Close),
    ]
}

proptest! {
    #[test]
    fn agrees_with_the_model_and_never_leaks(
        max_pending in 1u32..8,
        max_sessions in 0u32..6,
        per_ip_limit in 0u32..5,
        steps in proptest::collection::vec(step(), 0..200),
    ) {
        let limits = limits(max_pending, max_sessions, per_ip_limit);
        let mut limiter = new_limiter(limits);
        let mut model = Model::default();
        let mut minted = 0;
        for step in steps {
            // Also one that was refused, evicted or closed.
            let named = |any: usize| any as u64 % (minted + 1);
            match step {
                Step::Admit(source) => {
                    let source = if source == 0 { loopback() } else { v4(source) };
                    minted += 1;
                    let admitted = limiter.admit(minted, source, NOW);
                    let evicted = admitted.ok().and_then(|admitted| admitted.evict);
                    prop_assert_eq!(admitted, model.admit(minted, source, &limits, evicted));
                }
                Step::Upgrade(any) => {
                    prop_assert_eq!(limiter.start_session(named(any)), model.upgrade(named(any), &limits));
                }
                Step::Close(any) => {
                    limiter.closed(named(any));
                    model.0.retain(|it| it.0 != named(any));
                }
            }
            prop_assert_eq!(limiter.pending() as usize, model.pending());
            prop_assert_eq!(limiter.sessions() as usize, model.0.len() - model.pending());
            prop_assert!(limiter.pending() <= max_pending && limiter.sessions() <= max_sessions);
            // No entries of closed connections remain.
            let sources: BTreeSet<Source> = model.0.iter().map(|it| it.1).collect();
            let waiting: BTreeSet<Source> = model.0.iter().filter(|it| !it.2).map(|it| it.1).collect();
            prop_assert_eq!(limiter.sources.len(), sources.len());
            prop_assert_eq!(limiter.ranking.iter().map(|it| it.source).collect::<BTreeSet<_>>(), waiting);
        }
        for connection in 0..=minted {
            limiter.closed(connection);
        }
        prop_assert_eq!((limiter.pending(), limiter.sessions()), (0, 0));
        prop_assert!(limiter.connections.is_empty() && limiter.sources.is_empty() && limiter.ranking.is_empty());
    }
}
