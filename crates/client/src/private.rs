//! Puts a [`Member`] of a private channel between the user and the state machine.

use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};

use mles_common::io::random;
use mles_common::io::thread::lock;
use mles_common::link::Link;
use mles_common::private::{Irregularities, Member, sealed_size};
use mles_sansio::client::Delivery;

use crate::inbox::Report;
use crate::{Envelope, Error, Event, Frame, Name, Options, Update};

/// What the user can ask.
pub(crate) struct Private {
    /// The name inside of messages. The state machine has its sealed form.
    pub(crate) name: Name,
    pub(crate) irregularities: Mutex<Irregularities>,
}

pub(crate) struct Sealer {
    member: Member,
    /// Bytes of the largest message that the user wants.
    max_message: usize,
    pub(crate) shared: Arc<Private>,
}

impl Sealer {
    /// Changes the options to what the server sees. `None` if they are not for a private channel.
    pub(crate) fn new(url: &Link, options: &mut Options) -> Result<Option<Self>, Error> {
        let linked = url.secret.clone().transpose();
        let linked = linked.map_err(|why| Error::Invalid(why.to_owned()))?;
        // D2.2
        if linked.is_some() && linked != options.secret {
            let why = "the link is for a private channel, and the options are not: use Options::from_link";
            return Err(Error::Invalid(why.to_owned()));
        }
        let Some(secret) = &options.secret else {
            return Ok(None);
        };
        let mut session = [0; 8];
        random::fill(&mut session).map_err(|error| Error::System(error.to_string()))?;
        let (name, max_message) = (options.config.uid.clone(), options.max_message);
        let member = Member::new(secret, name.clone(), session).map_err(Error::Invalid)?;
        if !options.is_bound {
            options.config.uid = member.uid();
        }
        options.max_message = sealed_size(max_message);
        let irregularities = Mutex::default();
        let shared = Arc::new(Private {
            name,
            irregularities,
        });
        Ok(Some(Self {
            member,
            max_message,
            shared,
        }))
    }

    pub(crate) fn seal(&mut self, frame: &Frame) -> Frame {
        self.member.seal(frame, clock())
    }

    /// Decrypts a frame from the server. If messages are missing before it, `reports` gets a gap.
    pub(crate) fn open(
        &mut self,
        delivery: &Delivery,
        outer: Option<Envelope>,
        reports: &mut Vec<Report>,
    ) -> Option<(Delivery, Option<Envelope>)> {
        let opened = self.member.open(delivery, outer, clock());
        let noticed = self.member.irregularities();
        let before = std::mem::replace(&mut *lock(&self.shared.irregularities), noticed);
        if noticed.missing > before.missing {
            reports.push(Report::Update(Update::Status(Event::Resumed {
                gap_possible: true,
            })));
        }
        opened.filter(|(it, _)| it.frame.payload.len() <= self.max_message)
    }
}

/// Milliseconds since 1970.
fn clock() -> u64 {
    let time = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
