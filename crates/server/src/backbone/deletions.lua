-- Returns the number of deletions that were ever stored, and the records, oldest first.
-- KEYS: the deletion log, a sorted set. A record is its cost (V3.7), a space and its JSON form, and has its time as the
--   score. The members `count` and `cost` have the negated totals as their scores, so they come before the records, and
--   no command can remove the records without the totals.
-- ARGV: `records`, or `count` if the records are not needed.
local count = 0 - (redis.call('ZSCORE', KEYS[1], 'count') or 0)
return { count, ARGV[1] == 'records' and redis.call('ZRANGE', KEYS[1], 2, -1) or {} }
