-- Reads a channel: its state, its log and list of `sent` unless the node has all that was added, and its losses.
-- KEYS: those of a channel, see add.lua. ARGV: each origin that the node knows, and its last seq.
local state, known, lacks, losses = redis.call('HGETALL', KEYS[1]), {}, false, { '', '', 0 }
for i = 1, #ARGV, 2 do known[ARGV[i]] = ARGV[i + 1] end
for i = 1, #state, 2 do
  lacks = lacks or #state[i] == 32 and state[i + 1]:sub(17) > (known[state[i]] or '')
end
local lost = KEYS[5]
if lost then
  local count = (redis.call('HGET', KEYS[1], 'count') or 0) + 0
  local is_tracked = (tracked_count(lost, count) or 0) == count
  local untracked, reports = unpack(redis.call('HMGET', lost, 'untracked', 'reports'))
  if not is_tracked then untracked = table.concat(positions(KEYS[1])) end
  losses = { table.concat(positions(lost)), untracked or '', (reports or 0) + 0 }
end
if not lacks then return { state, {}, {}, losses } end
return { state, redis.call('ZRANGE', KEYS[2], 0, -1), redis.call('LRANGE', KEYS[4], 0, -1), losses }
