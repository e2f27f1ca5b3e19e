-- Reads a channel: its state, and its log and list of `sent` unless the node has all that was added.
-- KEYS: state, log, uids and sent, see add.lua. ARGV: each origin that the node knows, and its last seq.
local state, known, lacks = redis.call('HGETALL', KEYS[1]), {}, false
for i = 1, #ARGV, 2 do known[ARGV[i]] = ARGV[i + 1] end
for i = 1, #state, 2 do
  lacks = lacks or #state[i] == 32 and state[i + 1]:sub(17) > (known[state[i]] or '')
end
if not lacks then return { state, {}, {} } end
return { state, redis.call('ZRANGE', KEYS[2], 0, -1), redis.call('LRANGE', KEYS[4], 0, -1) }
