//! Reads many channels over one connection.
//!
//! ```no_run
//! use mles_client::Options;
//! use mles_client::feed::{Feed, Update};
//!
//! async fn dashboard() -> Result<(), mles_client::Error> {
//!     let options = Options::feed("house.*,garden", 1).key("a key with the permission list");
//!     let feed = Feed::start("wss://mles.example", options)?;
//!     loop {
//!         if let Update::Message { channel, message, .. } = feed.next().await? {
//!             println!("{channel}: {:?}", message.text());
//!         }
//!     }
//! }
//! ```
//!
//! A feed includes channels that appear later. After a lost connection, it reconnects and continues exactly where it
//! was. It reads only the history that the server has in memory, and cannot decrypt private channels.

use std::fmt;
use std::future::poll_fn;
use std::sync::Arc;
use std::time::Instant;

use mles_common::feed_list;
use mles_common::link::Link;
pub use mles_sansio::feed::Cursor;
use mles_sansio::unstable::compose_query;

use crate::blocking::{TimedOut, block_on, block_until};
use crate::socket::Target;
use crate::{Error, Event, IdRange, Message, Name, Options};
use connection::Reconnecting;
use progress::Progress;
use queue::Queue;

mod connection;
mod progress;
mod queue;

/// A feed takes no name on its channels. This one appears only in the operator's lists.
pub(crate) const DEFAULT_NAME: &str = "feed";

/// What has happened on one of the channels, or to the connection.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[expect(
    clippy::large_enum_variant,
    reason = "nearly every update is a message"
)]
pub enum Update {
    /// A channel has a message.
    #[non_exhaustive]
    Message {
        /// The channel.
        channel: Name,
        /// The message.
        message: Message,
        /// Where a later feed continues after this message.
        cursor: Cursor,
    },
    /// The server has deleted messages. A feed does not learn of deletions while it is disconnected.
    #[non_exhaustive]
    Deleted {
        /// The channel.
        channel: Name,
        /// The ids of the messages.
        ranges: Vec<IdRange>,
    },
    /// The state of the connection has changed. [`Event::Resumed`] reports that messages may be missing. This is never
    /// [`Event::Ended`].
    Status(Event),
}

/// A running feed, with a thread of its own. Dropping the feed ends it.
pub struct Feed(Arc<Queue>);

impl Feed {
    /// Starts a feed without waiting for the server. `url` may be an invitation link, which supplies the key, name and
    /// pin. The options come from [`Options::feed`]. Of the other options, the key, the trust, `retry`, `since`,
    /// `max_message` and [`resume_feed`](Options::resume_feed) apply.
    ///
    /// # Errors
    /// An option is invalid, or the system has no thread or no file descriptor.
    pub fn start(url: &str, options: Options) -> Result<Self, Error> {
        let link = Link::parse(url);
        if link.secret.is_some() || options.secret.is_some() {
            return Err(Error::Invalid(
                "a feed cannot decrypt a private channel: use a client".to_owned(),
            ));
        }
        let asks_name = options.name_from_key && link.bound_name().is_none();
        let options = options.check(&link)?;
        let target = Target::new(&link, &options)?;
        let list = feed_list::parse(&options.config.channel);
        let list =
            list.map_err(|why| Error::Invalid(format!("the list of channels is invalid: {why}")))?;
        let name = link.bound_name().map_or(options.config.uid, Into::into);
        let key = options.config.key.or(link.key);
        let query = key
            .as_ref()
            .filter(|_| asks_name)
            .map(|key| compose_query("", key));
        let progress = Progress::new((name, key), list, &options.history, options.cursor)?;
        let (queue, woken) = Queue::new(options.cursor)?;
        let connection = Reconnecting::new(
            target,
            progress,
            query,
            queue.clone(),
            woken,
            options.config.patient,
        );
        crate::driver::spawn("feed", move || connection.run()).map_err(Error::System)?;
        Ok(Self(queue))
    }

    /// The next update. Dropping the future loses nothing.
    ///
    /// # Errors
    /// The feed has ended: the server has refused it, or the first connection has failed without
    /// [`retry`](Options::retry).
    pub async fn next(&self) -> Result<Update, Error> {
        poll_fn(|cx| self.0.poll_next(cx)).await
    }

    /// Does the same as [`next`](Self::next), for a plain thread.
    ///
    /// # Errors
    /// The feed has ended.
    pub fn next_blocking(&self) -> Result<Update, Error> {
        block_on(self.next(), std::thread::park)
    }

    /// Does the same as [`next_blocking`](Self::next_blocking), with a deadline.
    ///
    /// # Errors
    /// The outer error says that nothing has happened in time.
    pub fn next_until(&self, deadline: Instant) -> Result<Result<Update, Error>, TimedOut> {
        block_until(self.next(), deadline)
    }

    /// The place after the updates that you have taken. Store it when you have handled them, and pass it to
    /// [`Options::resume_feed`] at the next start.
    #[must_use]
    pub fn cursor(&self) -> Option<Cursor> {
        self.0.cursor()
    }
}

impl Drop for Feed {
    fn drop(&mut self) {
        self.0.abandon();
    }
}

impl fmt::Debug for Feed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Feed").finish_non_exhaustive()
    }
}
