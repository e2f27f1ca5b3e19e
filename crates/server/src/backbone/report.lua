-- Records the losses that a node reports, and publishes each new one with the count of all reports (V5.3, G2.8).
-- KEYS: those of a channel, see add.lua.
-- ARGV: topic; limit on origins; expiry in seconds; the node's id; then ts, origin and seq of each loss, as an entry
--   begins with them.
local state, lost = KEYS[1], KEYS[5]
local topic, origins, expiry, node = unpack(ARGV, 1, 4)
local count, floor = unpack(redis.call('HMGET', state, 'count', 'floor'))
tracked_count(lost, (count or 0) + 0)
for i = 5, #ARGV do
  local loss = ARGV[i]
  local latest = redis.call('HGET', state, loss:sub(17, 48))
  -- S1.1, S2.2: a message that counts as added is not lost.
  local is_new = latest and loss:sub(49) > latest:sub(17) or not latest and loss:sub(1, 16) > (floor or '')
  if is_new and record_loss(lost, loss, origins + 0) then
    local reports = redis.call('HINCRBY', lost, 'reports', 1)
    redis.call('EXPIRE', lost, expiry)
    redis.call('SPUBLISH', topic, reports .. ' ' .. node .. loss)
  end
end
