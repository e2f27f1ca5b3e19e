//! Removes deleted messages from the archive.

use mles_sansio::history::Deletion;

use super::write::Tables;
use crate::history::database::Trouble;

impl Tables<'_> {
    /// Removes the messages of a deletion. Returns their number.
    pub(crate) fn delete(&mut self, deletion: &Deletion) -> Result<u64, Trouble> {
        let Some(channel) = super::read::channel_id(self.connection, &deletion.channel)? else {
            return Ok(0);
        };
        let (range, mut count) = (deletion.range, 0);
        let values = [
            channel,
            range.server as i64,
            range.low as i64,
            range.high as i64,
        ];
        loop {
            let rows = self.rows("AND server = ? AND seq BETWEEN ? AND ? LIMIT 1000", values)?;
            if rows.is_empty() {
                return Ok(count);
            }
            count += rows.len() as u64;
            rows.iter().try_for_each(|row| self.remove(channel, row))?;
        }
    }
}
