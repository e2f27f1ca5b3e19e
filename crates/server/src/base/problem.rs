//! The problems that `mles status` and the alerts know, each with its subject.

/// The severity of a problem, and how soon it causes an alert.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Urgency {
    Warning,
    /// A warning that can't wait for an hour.
    Soon,
    /// A warning that can't wait at all.
    Urgent,
    Error,
}

macro_rules! problems {
    ($($subject:ident $id:literal $good:literal { $($code:ident $name:literal $urgency:ident $title:literal;)+ })+) => {
        /// A part of the server that has one alert for all of its problems.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
        pub(crate) enum Subject {
            $(#[serde(rename = $id)] $subject,)+
        }

        /// Of two problems with the same subject, the greater one is worse.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
        pub(crate) enum Code {
            $($(#[serde(rename = $name)] $code,)+)+
        }

        const SUBJECTS: &[(Subject, &str, &str)] = &[$((Subject::$subject, $id, $good),)+];
        const CODES: &[(Code, Subject, &str, Urgency, &str)] =
            &[$($((Code::$code, Subject::$subject, $name, Urgency::$urgency, $title),)+)+];
    };
}

// The names are stored, and appear in JSON. A title must reveal nothing, because other keys may read the alerts.
problems! {
    Server "server" "The server responds again" {
        NotResponding "not_responding" Error "The server does not respond";
    }
    Stops "stops" "The server runs steadily" {
        UncleanStops "unclean_stops" Urgent "The server keeps crashing";
    }
    Disk "disk" "The disk is fine" {
        DiskSlow "disk_slow" Warning "The disk is too slow";
        DiskHigh "disk_high" Warning "The disk is nearly full";
        ArchiveDiskLow "archive_disk_low" Warning "The disk is too full for photos and files";
    }
    HistoryFile "history" "The history file is fine" {
        HistoryFileEmptied "history_file_emptied" Warning "The history file was emptied";
        HistoryFileSalvaged "history_file_salvaged" Warning "The history file was damaged";
        HistoryFileUnread "history_file_unread" Error "The history file needs a restart";
        HistoryFileUnreadable "history_file_unreadable" Error "The history file can't be read";
        HistoryFileDamaged "history_file_damaged" Error "The history file is damaged";
        HistoryFileFailed "history_file_failed" Error "Messages can't be stored";
    }
    Archive "archive" "The archive is fine" {
        ArchiveNotKept "archive_not_kept" Warning "An archived channel has no rule";
        ArchivePayloadsMissing "archive_payloads_missing" Warning "The archive lacks photos or files";
        ArchiveHigh "archive_high" Warning "The archive is nearly full";
        ArchiveFull "archive_full" Warning "The archive is full";
        ArchiveOverloaded "archive_overloaded" Error "The archive misses new messages";
    }
    Backup "backup" "The daily backup works" {
        BackupTemporary "backup_temporary" Soon "The daily backup is on a temporary disk";
        BackupMissing "backup_missing" Soon "The daily backup is gone";
        BackupOverdue "backup_overdue" Urgent "The daily backup is overdue";
        BackupFailed "backup_failed" Urgent "The daily backup has failed";
    }
    Replicas "replicas" "The replicas are current" {
        ReplicaRecordFailed "replica_record_failed" Warning "The list of replicas can't be stored";
        RepairIncomplete "repair_incomplete" Warning "A comparison of archives was incomplete";
        ReplicaUnconfirmed "replica_unconfirmed" Warning "A replica's copy is unconfirmed";
        ReplicaBehind "replica_behind" Warning "A replica is behind";
        ReplicaLacking "replica_lacking" Warning "A replica lacks some data";
        ReplicaFull "replica_full" Warning "A replica is full";
        ReplicaOpen "replica_open" Warning "A replica has no keys";
        ReplicaUnsupported "replica_unsupported" Warning "A replica's peer has no archive";
        ReplicaFailing "replica_failing" Warning "A replica can't copy all messages";
        ReplicaAway "replica_away" Warning "A replica is not connected";
    }
    SettingsCopy "copies" "The replicas have the current settings and keys" {
        SettingsCopyBehind "settings_copy_behind" Warning "A replica lacks the current settings and keys";
        SettingsCopyConflict "settings_copy_conflict" Warning "A replica has other settings and keys";
    }
    Certificates "certificates" "The certificates are valid" {
        CertificateFileFailed "certificate_file_failed" Warning "A certificate file is unusable";
        CertificateOrderFailed "certificate_order_failed" Warning "A certificate can't be renewed";
        CertificateExpiring "certificate_expiring" Warning "A certificate expires soon";
        CertificateKeyLost "certificate_key_lost" Soon "The self-signed certificate has lost its key";
        CertificateMissing "certificate_missing" Error "A certificate is missing";
        CertificateExpired "certificate_expired" Error "A certificate has expired";
    }
    Address "address" "Invitation links lead to this server" {
        AddressChanged "address_changed" Warning "Invitation links lead to a former address";
    }
    Peers "peers" "Another server is connected" {
        PeerUnreachable "peer_unreachable" Warning "No other server is connected";
    }
    Keys "keys" "The key file is valid" {
        KeyFileInvalid "key_file_invalid" Error "The key file has an error";
    }
    Clock "clock" "The clocks are right again" {
        ClockBehind "clock_behind" Warning "The server's clock is not set";
        PeerClock "peer_clock" Warning "The clocks of two servers differ";
        PeerDelayed "peer_delayed" Error "A peer gets no new messages";
    }
    Memory "memory" "The server has enough memory" {
        MemoryAboveLimit "memory_above_limit" Warning "The setting memory is too high";
        UploadsWaiting "uploads_waiting" Warning "Large messages wait for memory";
        MemoryHigh "memory_high" Warning "The server is short of memory";
    }
    Load "load" "The server is within its limits" {
        SenderSlowed "sender_slowed" Warning "A sender is at its send rate";
        SessionsHigh "sessions_high" Warning "Nearly all sessions are in use";
        ConnectionsRefused "connections_refused" Warning "A limit refuses clients";
    }
    Subscriptions "subscriptions" "Subscriptions to notifications are stored" {
        PushFileFailed "push_file_failed" Error "Subscriptions to notifications can't be stored";
    }
    Push "push" "Notifications are delivered" {
        PushRefused "push_refused" Warning "A push service accepts no notifications";
        PushKeyLost "push_key_lost" Soon "The key for notifications was lost";
        PushOff "push_off" Soon "Notifications are off";
    }
    Control "control" "Commands reach the server" {
        ControlOff "control_off" Soon "Commands can't reach the server";
    }
    Restart "restart" "The server does not need a restart" {
        ProgramChanged "program_changed" Warning "An upgrade needs a restart";
        SettingsChanged "settings_changed" Warning "Changed settings need a restart";
    }
}

impl Subject {
    pub(crate) fn all() -> impl Iterator<Item = Self> {
        SUBJECTS.iter().map(|row| row.0)
    }

    pub(crate) fn name(self) -> &'static str {
        SUBJECTS[self as usize].1
    }

    /// The title of a resolved alert.
    pub(crate) fn all_clear(self) -> &'static str {
        SUBJECTS[self as usize].2
    }
}

impl Code {
    pub(crate) fn all() -> impl DoubleEndedIterator<Item = Self> {
        CODES.iter().map(|row| row.0)
    }

    pub(crate) fn subject(self) -> Subject {
        CODES[self as usize].1
    }

    pub(crate) fn name(self) -> &'static str {
        CODES[self as usize].2
    }

    pub(crate) fn is_error(self) -> bool {
        CODES[self as usize].3 == Urgency::Error
    }

    /// The seconds for which a subject must have been bad before this problem opens its alert.
    pub(crate) fn delay(self) -> u64 {
        match CODES[self as usize].3 {
            Urgency::Urgent => 0,
            Urgency::Soon | Urgency::Error => 60,
            Urgency::Warning => 3600,
        }
    }

    pub(crate) fn title(self) -> &'static str {
        CODES[self as usize].4
    }
}
