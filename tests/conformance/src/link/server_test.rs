//! Links as a case gets them.

use super::{Kind, Link, random_uid};
use crate::server_test::{ServerTest, skip_if};
use crate::session::Session;
use crate::wire::{Request, Response};
use crate::{Judged, Stop};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

impl ServerTest {
    /// A connection on which no handshake was sent.
    ///
    /// # Errors
    /// The server takes no peers, or there is no connection with nonces.
    pub fn peer(&self, who: &str) -> Judged<Link> {
        let key = self.peer_key()?;
        // Else joins are refused (C1.8).
        let bytes = self.limits().history_bytes;
        let why = format!(
            "history-bytes is only {bytes}, so the server may refuse the joins of a peer (C1.8)"
        );
        skip_if(bytes < 64 << 10, why)?;
        let dialer = random_uid();
        let (session, response) = self
            .with_nonces(who, &[&dialer])
            .map_err(Stop::on_the_way)?;
        let Some(acceptor) = response.field("Mles-Nonce") else {
            let why = "the server sends no nonce, so it does not support peering";
            return Err(Stop::Inconclusive(why.into()));
        };
        let nonces = [dialer, acceptor.to_owned()];
        Ok(Link::new(session, nonces, key, &self.channel))
    }

    /// An upgrade whose request has a field for each of these nonces.
    pub(crate) fn with_nonces(&self, who: &str, nonces: &[&str]) -> Judged<(Session, Response)> {
        let with = |request: Request, nonce: &&str| request.with("Mles-Nonce", nonce);
        self.upgrade(
            self.tls(who)?,
            &nonces.iter().fold(self.upgrade_request(), with),
        )
    }

    /// A link, whose lower end the tester is.
    pub fn link(&self, who: &str) -> Judged<Link> {
        let mut link = self.peer(who)?;
        link.shake().map_err(Stop::on_the_way)?;
        Ok(link)
    }

    /// A link on which the case's channel is joined and synchronised, and `alice`, a member of it, who hears what is
    /// said there from now on.
    pub fn link_and_alice(&mut self) -> Judged<(Link, Session)> {
        let mut link = self.link("peer")?;
        let mut alice = self.join("alice")?;
        link.join(&self.channel)?;
        self.reach(&mut alice, |marker| link.tells(marker))
            .map_err(Stop::on_the_way)?;
        Ok((link, alice))
    }

    /// Waits until a client that is joining receives a text that `tell` sends over a link.
    pub(crate) fn reach(
        &mut self,
        client: &mut Session,
        mut tell: impl FnMut(&str) -> Judged,
    ) -> Judged {
        // Where little is kept, the text may be gone before the client is a member.
        let tries = if self.keeps_little() { 8 } else { 1 };
        let patience = client.patience();
        client.connection().patience = patience / tries;
        let mut heard = Ok(Vec::new());
        for _ in 0..tries {
            let marker = self.marker();
            tell(&marker)?;
            heard = client.until(&marker);
            if heard.is_ok() {
                break;
            }
        }
        client.connection().patience = patience;
        heard.map(drop)
    }

    /// The path in what the server replies to a probe.
    pub fn path_of_server(&self) -> Judged<Vec<String>> {
        let mut link = self.peer("probe")?;
        link.probe().map_err(Stop::on_the_way)?;
        let reply = link.hello.take();
        link.leave();
        let path = reply["path"].as_array().map(Vec::as_slice);
        let nodes = path.unwrap_or_default().iter();
        Ok(nodes.filter_map(Value::as_str).map(str::to_owned).collect())
    }

    /// Waits until the server has this path.
    ///
    /// # Errors
    /// It has another when time is up.
    pub fn has_path(&self, path: &[String]) -> Judged {
        let deadline = Instant::now() + self.patience();
        loop {
            let came = self.path_of_server()?;
            if came == path {
                return Ok(());
            }
            if Instant::now() > deadline {
                let expected = format!("the server's path is {}", json!(path));
                return Err(Stop::fail(expected, json!(came).to_string()));
            }
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Goes on only if the server has no upstream: the tester is going to be it.
    ///
    /// # Errors
    /// It has one: the case is skipped.
    pub fn is_root(&self) -> Judged {
        match self.has_path(&[]) {
            Err(Stop::Fail { came, .. }) => Err(Stop::Skip(format!(
                "the server has an upstream, and the tester would have to take its place; its path: {came}"
            ))),
            other => other,
        }
    }

    /// A link whose upper end the tester is, while the case is about it. Afterwards the server is as it was: a root.
    pub fn beneath(&mut self, judge: impl FnOnce(&mut Self, &mut Link) -> Judged) -> Judged {
        self.is_root()?;
        let mut upstream = self.link("upstream")?;
        upstream.say(upstream.turn_of(&[]))?;
        upstream.turned();
        let answer = upstream.until("the answer to its turn", |heard| heard.kind == Kind::Turn);
        answer.map_err(Stop::on_the_way)?;
        let judged = judge(self, &mut upstream);
        upstream.leave();
        let restored = self.has_path(&[]).map_err(Stop::on_the_way);
        judged.and(restored)
    }
}
