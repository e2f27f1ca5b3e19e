PRAGMA application_id = 0x4d6c6573;
PRAGMA user_version = 1;

CREATE TABLE channel (
    id INTEGER PRIMARY KEY,
    name TEXT NOT NULL UNIQUE
);

-- One row for each message, in the order of arrival at this server.
CREATE TABLE entry (
    id INTEGER PRIMARY KEY,
    channel INTEGER NOT NULL,
    origin BLOB NOT NULL,
    seq INTEGER NOT NULL,
    ts INTEGER NOT NULL,
    uid TEXT NOT NULL,
    payload BLOB NOT NULL,
    sent TEXT
);

-- Channels deleted while a server runs, whose memory has them still.
CREATE TABLE forgotten (
    channel TEXT PRIMARY KEY,
    ts INTEGER NOT NULL
);

-- For people.
CREATE VIEW message AS
SELECT datetime(ts / 1000000, 'unixepoch') AS time, channel.name AS channel, uid, payload
FROM entry JOIN channel ON channel.id = entry.channel
ORDER BY ts, origin, seq;
