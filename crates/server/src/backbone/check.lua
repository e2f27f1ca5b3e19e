-- Returns the count and the number of reported losses of each channel. Renews keys that expire within half of their time.
-- KEYS: those of each channel, see add.lua. ARGV: expiry in seconds; the number of keys for each channel.
local counts, expiry, keys = {}, ARGV[1], ARGV[2] + 0
for i = 1, #KEYS, keys do
  local lost = keys > 4 and KEYS[i + 4]
  counts[#counts + 1] = (redis.call('HGET', KEYS[i], 'count') or 0) + 0
  counts[#counts + 1] = (lost and redis.call('HGET', lost, 'reports') or 0) + 0
  if redis.call('TTL', KEYS[i]) < expiry / 2 then
    for key = i, i + 3 do redis.call('EXPIRE', KEYS[key], expiry) end
  end
  -- Older servers renew the other keys without this one.
  if lost and redis.call('TTL', lost) < expiry / 2 then redis.call('EXPIRE', lost, expiry) end
end
return counts
