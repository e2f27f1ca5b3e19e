PRAGMA user_version = 2;

-- A channel with archived messages or holes.
CREATE TABLE kept (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    name TEXT NOT NULL UNIQUE,
    -- What its messages count towards --keep-bytes.
    bytes INTEGER NOT NULL DEFAULT 0,
    -- The retention by which messages are deleted. A shorter --keep replaces it after a day.
    retention TEXT NOT NULL
);

-- The full id of each server that has accepted an archived message.
CREATE TABLE origin (
    server INTEGER PRIMARY KEY,
    node BLOB NOT NULL
);

CREATE TABLE archived (
    id INTEGER PRIMARY KEY,
    channel INTEGER NOT NULL,
    ts INTEGER NOT NULL,
    server INTEGER NOT NULL,
    seq INTEGER NOT NULL,
    uid TEXT NOT NULL,
    sent TEXT,
    who TEXT,
    -- The length of a payload that is stored apart, and 1 as long as its file exists.
    size INTEGER,
    has_file INTEGER,
    -- Text or a blob. It is empty if the payload is stored apart.
    payload BLOB NOT NULL
);
CREATE INDEX archived_by_time ON archived (channel, ts, server, seq);
CREATE UNIQUE INDEX archived_by_id ON archived (channel, server, seq);
CREATE INDEX archived_files ON archived (channel, ts) WHERE has_file = 1;

-- Messages of a server up to `seq` and `ts` are missing. Channel 0 stands for all channels.
CREATE TABLE hole (
    channel INTEGER NOT NULL,
    -- 0: they never arrived. 1: they have expired. 2: their payloads have expired.
    kind INTEGER NOT NULL,
    server INTEGER NOT NULL,
    seq INTEGER NOT NULL,
    ts INTEGER NOT NULL,
    -- When the hole was recorded.
    found INTEGER NOT NULL,
    PRIMARY KEY (channel, kind, server, seq)
) WITHOUT ROWID;

-- What protects the archive from a wrong clock and from mistyped settings.
CREATE TABLE guard (
    name TEXT PRIMARY KEY,
    value INTEGER NOT NULL
) WITHOUT ROWID;
