-- Returns the counts of channels, and renews those that expire within half of their time.
-- KEYS: state, log, uids and sent of each channel, see add.lua. ARGV: expiry in seconds.
local counts = {}
for i = 1, #KEYS, 4 do
  counts[#counts + 1] = (redis.call('HGET', KEYS[i], 'count') or 0) + 0
  if redis.call('TTL', KEYS[i]) < ARGV[1] / 2 then
    for key = i, i + 3 do redis.call('EXPIRE', KEYS[key], ARGV[1]) end
  end
end
return counts
