//! The thread that orders and renews.

use std::collections::HashSet;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use crate::tls::Identity;
use mles_common::io::thread::lock;

use crate::acme::account;
use crate::acme::certificate::{date, unix};
use crate::acme::challenges::Challenges;
use crate::acme::clock::{Clock, SystemClock, Wake};
use crate::acme::http::Http;
use crate::acme::legacy;
use crate::acme::name::Name;
use crate::acme::order::Orders;
use crate::acme::plan::{self, Cause, MINUTE, Step};
use crate::acme::settings::Settings;
use crate::acme::store::Store;

/// Orders, keeps and renews certificates.
#[derive(Debug)]
pub struct Acme {
    settings: Settings,
    store: Store,
    names: Vec<Name>,
    challenges: Arc<Challenges>,
    orders: OrderStates,
    port_80: bool,
    /// Whether the clock was wrong at the last look.
    wrong_clock: bool,
}

/// How the orders for one name have gone.
#[derive(Debug)]
pub(crate) struct OrderState {
    pub(crate) name: String,
    pub(crate) has_certificate: bool,
    /// If the last order has failed, this completes "the certificate is".
    pub(crate) failure: Option<String>,
}

pub(crate) type OrderStates = Arc<Mutex<Vec<OrderState>>>;

/// Gets all certificates after each change.
type Publish<'p> = dyn FnMut(Vec<Identity>) + 'p;

impl Acme {
    /// Reads the folder. It uses no network, and writes nothing.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn open(mut settings: Settings, now: SystemTime) -> Result<Self, String> {
        if !settings.directory.starts_with("https://") {
            let url = &settings.directory;
            return Err(format!(
                "'{url}' is not the directory of a certificate authority: give a URL that begins with https://"
            ));
        }
        for domain in &mut settings.domains {
            *domain = domain.to_lowercase_owned();
        }
        let store = Store::new(settings.cache.as_deref(), &settings.directory);
        let before = settings.cache.as_ref().map_or_else(Vec::new, |cache| {
            let listed: Vec<&str> = settings.domains.iter().map(AsRef::as_ref).collect();
            legacy::certificates(cache, &listed, &settings.directory)
        });
        let mut seen = HashSet::new();
        settings.domains.retain(|name| seen.insert(name.clone()));
        let names = settings.domains.iter();
        let names: Vec<_> = names
            .map(|name| Name::open(name, &store, &before, now))
            .collect();
        // With all certificates there is time to correct this: each failed order says so.
        if names.iter().any(|name| name.identity.is_none()) {
            store.check()?;
        }
        Ok(Self {
            settings,
            store,
            names,
            challenges: Arc::default(),
            orders: Arc::default(),
            port_80: true,
            wrong_clock: false,
        })
    }

    /// For a server that does not listen on port 80: if the authority can't connect there, the log says why.
    #[must_use]
    pub fn without_port_80(mut self) -> Self {
        self.port_80 = false;
        self
    }

    /// The certificates to serve at once, in the order of the settings. They may have expired. A name without one has
    /// none here.
    pub fn identities(&self) -> Vec<Identity> {
        let mut identities: Vec<Identity> = Vec::new();
        for identity in self.names.iter().filter_map(|name| name.identity.as_ref()) {
            if !identities.iter().any(|one| one.shows_the_same(identity)) {
                identities.push(identity.clone());
            }
        }
        identities
    }

    /// The responses to challenges, for the servers on ports 443 and 80.
    pub fn challenges(&self) -> Arc<Challenges> {
        self.challenges.clone()
    }

    /// The state of each name, which [`Acme::run`] keeps current.
    pub(crate) fn states(&self) -> OrderStates {
        let states = self.names.iter().map(|name| OrderState {
            name: name.name.to_string(),
            has_certificate: name.identity.is_some(),
            failure: name.record.failure.as_ref().and_then(|_| name.summary()),
        });
        *lock(&self.orders) = states.collect();
        self.orders.clone()
    }

    /// Orders and renews until the sender of `ask` is dropped. This blocks, so it needs a thread of its own. `publish`
    /// gets all certificates after each change. A message in `ask` repeats failed orders as soon as the authority's
    /// limits allow.
    ///
    /// An order in progress delays the end by up to two minutes: do not wait for the thread when the server stops.
    pub fn run(self, publish: impl FnMut(Vec<Identity>), ask: &Receiver<()>) {
        self.run_with(&mut SystemClock(ask), publish);
    }

    /// The same with another clock.
    pub fn run_with(mut self, clock: &mut dyn Clock, mut publish: impl FnMut(Vec<Identity>)) {
        if self.settings.cache.is_none() {
            tracing::warn!(
                "certificates are not kept: each start orders new ones, and certificate authorities issue only a few per week; give --cache FOLDER"
            );
        }
        self.log();
        loop {
            let next = self.work(clock, &mut publish);
            self.states();
            // The clock may jump.
            let pause = next.saturating_sub(unix(clock.now())).clamp(1, MINUTE);
            match clock.wait(Duration::from_secs(pause)) {
                Wake::Elapsed => {}
                Wake::Requested => {
                    for name in &mut self.names {
                        name.record.requested();
                    }
                    self.log();
                }
                Wake::Stopped => return,
            }
        }
    }

    /// Does what is due. Returns the time of the next step.
    fn work(&mut self, clock: &mut dyn Clock, publish: &mut Publish<'_>) -> u64 {
        let now = unix(clock.now());
        if !self.check_clock(now) {
            return now + MINUTE;
        }
        let mut next = u64::MAX;
        let mut due = Vec::new();
        for (index, name) in self.names.iter_mut().enumerate() {
            name.record.correct(name.validity().as_ref(), now);
            match name.next(now) {
                Step::Wait(until) => next = next.min(until),
                Step::Order | Step::Ask => due.push(index),
            }
        }
        let Some(&first) = due.first() else {
            return next;
        };
        // A failure of the authority ends the round, even if one name causes it. So each round begins with another.
        let failure = self.names[first].record.failure.as_ref();
        let turn = failure.map_or(0, |failure| failure.count as usize % due.len());
        due.rotate_left(turn);
        self.work_on(&due, clock, publish);
        unix(clock.now())
    }

    /// Does the next step of these names.
    fn work_on(&mut self, due: &[usize], clock: &mut dyn Clock, publish: &mut Publish<'_>) {
        let http = &Http::new(&self.settings.trust);
        let mut account = account::open(&self.settings, &self.store, http);
        for index in due {
            let name = &mut self.names[*index];
            let done = match &account {
                Ok(account) => name.step(&mut Orders {
                    account,
                    http,
                    clock,
                    challenges: &self.challenges,
                    port_80: self.port_80,
                    profile: self.settings.profile.as_deref(),
                }),
                Err(failure) => Err(failure.clone()),
            };
            match done {
                Ok(false) => {}
                Ok(true) => {
                    publish(self.identities());
                    self.names[*index].log_new_certificate();
                }
                Err(failure) => {
                    let now = clock.now();
                    let retry_after = http.order_after(now);
                    name.failed(unix(now), &failure, retry_after);
                    match failure.cause {
                        Cause::Refused | Cause::Validation(_) => {}
                        Cause::Authority => account = Err(failure),
                        Cause::Account => {
                            self.store.drop_account();
                            account = Err(failure);
                        }
                    }
                }
            }
        }
    }

    /// Whether the clock can be right.
    fn check_clock(&mut self, now: u64) -> bool {
        let certificates: Vec<_> = self.names.iter().filter_map(Name::validity).collect();
        let plausible = plan::is_plausible(now, &certificates);
        if !plausible && !self.wrong_clock {
            tracing::warn!(
                "the clock of this machine is wrong ({}): the server orders certificates as soon as it is corrected",
                date(now)
            );
        }
        self.wrong_clock = !plausible;
        plausible
    }

    fn log(&self) {
        for name in &self.names {
            if let Some(summary) = name.summary() {
                tracing::info!("{}: certificate {summary}", name.name);
            }
        }
    }
}
