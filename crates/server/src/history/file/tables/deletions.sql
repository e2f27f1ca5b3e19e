-- Tables that files of version 1 have gained. Earlier programs ignore them.

-- The newest deletions. `record` is one line of JSON.
CREATE TABLE IF NOT EXISTS deletion (
    channel TEXT NOT NULL,
    server INTEGER NOT NULL,
    low INTEGER NOT NULL,
    high INTEGER NOT NULL,
    ts INTEGER NOT NULL,
    record TEXT NOT NULL,
    UNIQUE (channel, server, low, high)
);

-- Ranges can overlap. Among ranges of similar length, those that contain an id begin close to it.
CREATE INDEX IF NOT EXISTS deletion_by_length ON deletion (channel, server, length(high - low), low);

-- The newest message of each channel and origin that the table `entry` lacks.
CREATE TABLE IF NOT EXISTS lost (
    channel TEXT NOT NULL,
    origin BLOB NOT NULL,
    seq INTEGER NOT NULL,
    ts INTEGER NOT NULL,
    PRIMARY KEY (channel, origin)
) WITHOUT ROWID;

-- Ranges of deleted messages whose rows are still being removed.
CREATE TABLE IF NOT EXISTS deleting (
    id INTEGER PRIMARY KEY,
    channel TEXT NOT NULL,
    server INTEGER NOT NULL,
    low INTEGER NOT NULL,
    high INTEGER NOT NULL
);

-- All deleted ids of kept channels, so that no peer brings their messages back. No two ranges touch.
CREATE TABLE IF NOT EXISTS tombstone (
    channel TEXT NOT NULL,
    server INTEGER NOT NULL,
    high INTEGER NOT NULL,
    low INTEGER NOT NULL,
    newest INTEGER NOT NULL,
    checksum INTEGER NOT NULL,
    PRIMARY KEY (channel, server, high)
) WITHOUT ROWID;
