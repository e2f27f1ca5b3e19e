//! Replicas. The core copies the archive itself.

pub(crate) mod invited;
pub(crate) mod protection;
