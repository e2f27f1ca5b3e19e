//! Recognises a replay by its payloads, for servers without entries (J2.6).

pub(super) mod recent_frames;
pub(super) mod replay;
mod replay_match;
