-- Corrects the dates of a channel that a wrong clock has given (S2.5), and has all servers read it again.
-- KEYS: those of a channel, see add.lua. ARGV: the time, and the latest right date, both as entries have them.
local state, log, uids, _, lost = unpack(KEYS)
local now, latest = unpack(ARGV)
local entries, last, floor = redis.call('ZRANGE', log, 0, -1, 'WITHSCORES'), latest, '0'
for i = 1, #entries, 2 do
  local ts = entries[i]:sub(1, 16)
  if ts > last then last = ts elseif ts <= latest and ts > floor then floor = ts end
end
if last == latest then return end
for i = 1, #entries, 2 do
  local old, score = entries[i], entries[i + 1]
  local ts = old:sub(1, 16)
  if ts > latest then
    ts = math.max(ts - (last - now), floor + 0)
    local new = string.format('%016.0f', ts) .. old:sub(17)
    redis.call('ZREM', log, old)
    redis.call('ZADD', log, score, new)
    if score == '1' then redis.call('HSET', uids, old:match('^%Z+', 66), new) end
  end
end
if lost then
  for _, loss in ipairs(positions(lost)) do
    if loss:sub(1, 16) > latest then redis.call('HSET', lost, loss:sub(17, 48), now .. loss:sub(49)) end
  end
  if redis.call('HEXISTS', lost, 'count') == 1 then redis.call('HINCRBY', lost, 'count', 1) end -- Nothing was evicted.
end
redis.call('HDEL', state, 'small') -- The order has changed.
redis.call('HINCRBY', state, 'count', 1) -- The servers notice it with their next check.
