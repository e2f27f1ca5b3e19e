//! The host's own part: it decides about clients and their messages, and sends its own.

use std::fmt;
use std::time::{Duration, Instant};

use futures_lite::FutureExt;
use futures_lite::future::Boxed;
use mles_sansio::access::Rights;
use mles_sansio::history::{self, Deletion};
use mles_sansio::publish::Caller;
use mles_sansio::{
    Config, ConnId, EntryId, Event, Frame, Input, Kind, Name, Output, control, header,
};

use super::{Endpoint, Outcome};
use crate::refusal::Answer;
use crate::wake::Owner;
use crate::{Error, Join, Limits, Message, Refusal, join};

/// The reason for a page whose origin is not allowed. The log names the origin.
const FOREIGN_ORIGIN: &str = "the origin of this page is not allowed to use the user's login";

/// The host's functions.
#[derive(Default)]
pub(super) struct Host {
    decide: Option<Box<dyn FnMut(Join) -> Decision + Send>>,
    allows_origin: Option<AllowsOrigin>,
    filter: Option<Filter>,
    /// The log gets no line about a client before this time.
    quiet_until: Option<Instant>,
}

impl Host {
    /// The input that tells a client of a refusal. `refuse` creates it from the reason of a final answer.
    fn input_for(
        &mut self,
        conn: ConnId,
        refusal: Refusal,
        refuse: impl FnOnce(Name) -> control::Input,
    ) -> Input {
        match refusal.0 {
            Answer::Final(reason) => refuse(reason).into(),
            Answer::TryAgain(cause) => {
                self.warn(format_args!(
                    "the application cannot decide about a client now: {cause:?}"
                ));
                control::Input::TryAgain(conn).into()
            }
        }
    }

    /// Logs at most one line a second, because anybody can cause these lines.
    fn warn(&mut self, line: fmt::Arguments<'_>) {
        let now = Instant::now();
        if self.quiet_until.is_none_or(|until| until <= now) {
            self.quiet_until = Some(now + Duration::from_secs(1));
            tracing::warn!("{line}");
        }
    }
}

type AllowsOrigin = Box<dyn Fn(&str) -> bool + Send>;
type Filter = Box<dyn FnMut(&Message<'_>) -> Result<(), Refusal> + Send>;
type Decision = Boxed<Result<Rights, Refusal>>;

impl Endpoint {
    /// Like [`new`](Self::new), for a server on which your program decides who joins.
    ///
    /// The endpoint calls `decide` for each valid header. The future returns the client's
    /// permissions on that channel, or a [`Refusal`]. Other clients are served meanwhile. If there is
    /// no answer `config.header_timeout` after the upgrade (10 s), the endpoint drops the future, and
    /// the client tries again later.
    ///
    /// A client with `Rights::Read` is closed if it sends a message. A uid has one session on each
    /// channel, so a second browser tab is closed with code 4002. To allow several tabs, let each tab
    /// add a suffix to the uid, and admit every suffix.
    ///
    /// A client that waits counts towards [`Limits::max_sessions`]. The future runs within
    /// [`next`](Self::next), so it must not block its thread.
    ///
    /// Your decision only adds to the other checks. If there is a `config.key` or there are rules,
    /// the client also needs its key, and gets only the permissions that both allow. Peers need the
    /// peer key, and never reach `decide`. A feed of several channels is always refused.
    ///
    /// # Errors
    /// As for [`new`](Self::new), or `config.peering.open` is set.
    pub fn with_admission<S, F>(
        mut config: Config,
        limits: Limits,
        sleep_until: impl Fn(Instant) -> S + Send + Sync + 'static,
        mut decide: impl FnMut(Join) -> F + Send + 'static,
    ) -> Result<Self, Error>
    where
        S: Future + Send + 'static,
        F: Future<Output = Result<Rights, Refusal>> + Send + 'static,
    {
        if config.peering.open {
            return Err(Error::OpenPeering);
        }
        config.host_admits = true;
        let mut endpoint = Self::new(config, limits, sleep_until)?;
        endpoint.host.decide = Some(Box::new(move |join| decide(join).boxed()));
        Ok(endpoint)
    }

    /// Lets the pages of other origins use your users' cookies, such as a subdomain or a development
    /// server. `is_allowed` gets the header `Origin`, for example `http://localhost:5173`.
    ///
    /// A browser sends your cookies even if a page of another site opens the WebSocket, and that page
    /// could then act as your user. An endpoint [with an admission](Self::with_admission) therefore
    /// refuses a page of another origin if its request has any cookie, or an `Authorization` header.
    /// Programs send no `Origin`, and are not affected.
    ///
    /// Your own origin is `https://` with the host and port of the header `Host`. On `localhost`,
    /// `http://` counts too. A reverse proxy has to pass `Host` on unchanged.
    pub fn allow_origins(&mut self, is_allowed: impl Fn(&str) -> bool + Send + 'static) {
        self.host.allows_origin = Some(Box::new(is_allowed));
    }

    /// Calls `check` for each message of a client, before anybody gets the message. It runs within
    /// [`next`](Self::next), so it must not block.
    ///
    /// A refused message reaches no member, peer or history. The commands and libraries of Mles
    /// report your reason to their user, and continue with the next message. Other clients are closed
    /// with that reason. After [`Refusal::try_again`], the commands and libraries reconnect, and send
    /// the message again.
    ///
    /// `check` may see a message again after a reconnect. It does not see your own messages, or those
    /// that arrive from a peer or over one of `config.bridges`. Give each server of a network the same
    /// filter.
    pub fn filter(
        &mut self,
        check: impl FnMut(&Message<'_>) -> Result<(), Refusal> + Send + 'static,
    ) {
        self.host.filter = Some(Box::new(check));
    }

    /// Ends one session. Its user reads `reason`, as for [`Refusal::because`]. `conn` is from the [`Join`]
    /// or from `Notice::Joined`. Nothing happens if that session has already ended.
    pub fn revoke(&mut self, conn: ConnId, reason: &str) {
        self.input(control::Input::Refuse(conn, reason.into()));
    }

    /// Ends all sessions of a uid on an endpoint [with an admission](Self::with_admission), for example
    /// when its user logs out. That includes clients about which your program is still deciding. Remove
    /// the login from your database first, so that the user cannot join again.
    pub fn revoke_uid(&mut self, uid: &str, reason: &str) {
        let places = self
            .places
            .iter()
            .filter(|(_, place)| place.uid.as_deref() == Some(uid));
        let mut conns = Vec::from_iter(places.map(|(conn, _)| *conn));

        // A newer client may be waiting for the uid, and would join when the older session ends.
        conns.sort_unstable();
        for conn in conns.into_iter().rev() {
            self.revoke(conn, reason);
        }
    }

    /// Sends a message to one session under the name `uid`. Call it after that session's
    /// `Notice::Joined`.
    ///
    /// The client gets it like any other message, after the channel's history. Nobody else gets it and
    /// no history stores it, so it is lost if the connection ends before it arrives.
    ///
    /// # Errors
    /// The name or the message is invalid, or the session has ended.
    pub fn send(&mut self, conn: ConnId, uid: &str, frame: Frame) -> Result<(), Error> {
        self.check_message("-", uid, &frame)?;
        let is_answer =
            |output: &Output| matches!(output, Output::Control(control::Output::Sent(_)));
        match self.ask_node(control::Input::Send(conn, uid.into(), frame), is_answer) {
            Some(Output::Control(control::Output::Sent(true))) => Ok(()),
            Some(_) | None => Err(Error::NoSession),
        }
    }

    /// Sends a message to all members of a channel under the name `uid`, and stores it in the
    /// history. No key, rule or rate applies. [`next`](Self::next) does not report the message.
    ///
    /// # Errors
    /// A name or the message is invalid, or the endpoint is shutting down.
    pub fn publish(&mut self, channel: &str, uid: &str, frame: Frame) -> Result<EntryId, Error> {
        self.check_message(channel, uid, &frame)?;
        let mut caller = Caller::new(channel.into());
        (caller.name, caller.is_host) = (Some(uid.into()), true);

        let is_answer = |output: &Output| matches!(output, Output::Published(_));
        match self.ask_node(Input::Publish { caller, frame }, is_answer) {
            Some(Output::Published(Ok(published))) => Ok(published.id),
            Some(_) | None => Err(Error::ShuttingDown),
        }
    }

    /// Deletes a message and its edits from the history, on peers too, and tells the clients that ask
    /// for deletions. `id` is from [`publish`](Self::publish), or is `entry.id()` of an `Output::Message`.
    ///
    /// Returns whether this server's history contained the message. Clients and peers learn of the
    /// deletion in either case, because they may still have the message.
    pub fn delete(&mut self, channel: &str, id: EntryId) -> bool {
        let mut records = self.node.history(channel);
        let position = records
            .find(|record| record.id() == id)
            .map(|record| record.ts);
        drop(records);

        let newest = position.unwrap_or_else(|| self.node.counter(self.clock.now()));
        self.input(history::Input::Erase(Deletion::new(
            channel.into(),
            id.into(),
            newest,
        )));
        position.is_some()
    }

    fn check_message(&self, channel: &str, uid: &str, frame: &Frame) -> Result<(), Error> {
        if header::parse(&header::announcement(uid, channel)).is_err() {
            return Err(Error::InvalidName);
        }
        let is_bad_text = frame.kind == Kind::Text && str::from_utf8(&frame.payload).is_err();
        if is_bad_text || frame.payload.len() > self.max_message {
            return Err(Error::InvalidMessage);
        }
        Ok(())
    }

    /// Passes an input to the node, and takes its answer out of the outputs for the host.
    fn ask_node(
        &mut self,
        input: impl Into<Input>,
        is_answer: fn(&Output) -> bool,
    ) -> Option<Output> {
        self.input(input);
        let index = self.outputs.iter().rposition(is_answer)?;
        self.outputs.remove(index)
    }

    /// The input for an event of a connection, after the host's filter.
    #[inline]
    pub(super) fn filtered(&mut self, event: Event) -> Input {
        if let Some(check) = &mut self.host.filter
            && let Event::Frame { conn, frame } = &event
            && let Some((uid, channel)) = self.node.sender(*conn, frame)
            && let Err(refusal) = check(&Message {
                conn: *conn,
                uid,
                channel,
                frame,
            })
        {
            let refuse = |reason| control::Input::RefuseMessage(*conn, frame.clone(), reason);
            return self.host.input_for(*conn, refusal, refuse);
        }
        event.into()
    }

    /// Starts the host's decision about a client.
    pub(super) fn ask_host(&mut self, conn: ConnId, uid: Name, channel: Name) {
        let decision = self.start_decision(conn, uid, channel);
        let answer = async move { Outcome::Decided(conn, async { decision?.await }.await) };
        self.begin(Owner::Undecided(conn), answer.boxed());
    }

    pub(super) fn apply_decision(&mut self, conn: ConnId, answer: Result<Rights, Refusal>) {
        let input = match answer {
            Ok(rights) => control::Input::Admit(conn, rights).into(),
            Err(refusal) => self
                .host
                .input_for(conn, refusal, |reason| control::Input::Refuse(conn, reason)),
        };
        self.step(self.clock.now(), input);
    }

    fn start_decision(
        &mut self,
        conn: ConnId,
        uid: Name,
        channel: Name,
    ) -> Result<Decision, Refusal> {
        let place = self.places.get_mut(&conn);
        let known = place.and_then(|place| {
            place.uid = Some(uid.clone());
            Some((place.address, *place.request.take()?))
        });
        let (Some((address, request)), Some(decide)) = (known, &mut self.host.decide) else {
            return Err(Refusal::because("the server cannot read this request"));
        };

        let is_allowed = |origin| {
            self.host
                .allows_origin
                .as_ref()
                .is_some_and(|allows| allows(origin))
        };
        if let Some(origin) = join::foreign_origins(&request).find(|origin| !is_allowed(origin)) {
            self.host.warn(format_args!(
                "`Endpoint::allow_origins` does not allow the origin {origin:.200}"
            ));
            return Err(Refusal::because(FOREIGN_ORIGIN));
        }

        Ok(decide(Join {
            conn,
            uid,
            channel,
            address,
            request,
        }))
    }
}
