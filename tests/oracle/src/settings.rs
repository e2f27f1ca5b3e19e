//! The first line of a run: the settings of the node.

use mles_sansio::{Config, NodeId, Seed};

use crate::Result;
use crate::fields::{Field, Object};

/// The wall clock at the start of a run, in microseconds since 1970.
const DEFAULT_CLOCK: u64 = 1_700_000_000_000_000;

/// The seed of the node id that most traces use.
const DEFAULT_SEED: Seed = Seed([7; 32]);

/// Limit on `limit`, in messages.
const HISTORY_LIMIT_MAX: usize = 1_000_000;

pub(crate) struct Settings {
    pub(crate) config: Config,
    pub(crate) seed: Seed,
    pub(crate) clock: u64,
}

pub(crate) fn read(settings: &Field) -> Result<Settings> {
    settings.object(|it| {
        Ok(Settings {
            config: config(it)?,
            seed: seed(it)?,
            clock: it.get("clock", Field::number)?.unwrap_or(DEFAULT_CLOCK),
        })
    })
}

fn config(it: &mut Object) -> Result<Config> {
    let mut config = Config {
        key: it.get("key", Field::key)?,
        store_history: it.flag("store_history")?,
        bridges: it.list("bridges", Field::name)?,
        ..Config::default()
    };
    config.peering.key = it.get("peer_key", Field::key)?;
    config.peering.open = it.flag("open_peering")?;
    if let Some(limit) = it.optional("limit") {
        config.history_limit = limit.number_in(0..=HISTORY_LIMIT_MAX)?;
    }
    for (name, bytes) in [
        ("channel_bytes", &mut config.history_channel_bytes),
        ("history_bytes", &mut config.history_bytes),
        ("max_payload", &mut config.peering.max_payload),
    ] {
        *bytes = it.get(name, Field::number)?.unwrap_or(*bytes);
    }
    Ok(config)
}

/// The core derives its node id from its seed. The ids in traces are those of seeds with 32 equal
/// bytes, so the seed can be found.
fn seed(it: &mut Object) -> Result<Seed> {
    let given = it.get("seed", Field::byte_array)?.map(Seed);
    let Some(uid) = it.optional("uid") else {
        return Ok(given.unwrap_or(DEFAULT_SEED));
    };
    let id = NodeId(uid.id()?);
    let known = (0..=u8::MAX).map(|byte| Seed([byte; 32]));
    let mut seeds = given.into_iter().chain(known.filter(|_| given.is_none()));
    seeds.find(|seed| NodeId::of(seed) == id).ok_or_else(|| {
        let id = NodeId::of(&given.unwrap_or(DEFAULT_SEED));
        uid.error(format!(
            "the seed determines the id: use {id}, or omit the field"
        ))
    })
}
