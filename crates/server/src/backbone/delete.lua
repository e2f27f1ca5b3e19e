-- Removes entries from a channel. If there is a deletion record, also stores and publishes it (G2.5, G2.6).
-- KEYS: those of a channel, see add.lua; then the deletion log, see deletions.lua.
-- ARGV: the record, or an empty string; its time; topic; limit on the cost of the log; then server, low and high of each
--   range, in ascending order. No range contains another one.
local state, log, uids, sent, _, deletions = unpack(KEYS)
local record, ts, topic, limit = unpack(ARGV, 1, 4)
local call, ranges_of = redis.call, {}
for i = 5, #ARGV, 3 do
  ranges_of[ARGV[i]] = ranges_of[ARGV[i]] or {}
  table.insert(ranges_of[ARGV[i]], { low = ARGV[i + 1] + 0, high = ARGV[i + 2] + 0 })
end
local function is_deleted(server, number)
  local ranges = ranges_of[server] or {}
  local first, last = 1, #ranges
  while first <= last do
    local middle = math.floor((first + last) / 2)
    local range = ranges[middle]
    if number < range.low then last = middle - 1 elseif number > range.high then first = middle + 1 else return true end
  end
  return false
end

local entries, freed = call('ZRANGE', log, 0, -1, 'WITHSCORES'), 0
for i = 1, #entries, 2 do
  local entry = entries[i]
  if is_deleted(entry:sub(17, 28), entry:sub(49, 64) + 0) then
    call('ZREM', log, entry)
    if entries[i + 1] == '1' then call('HDEL', uids, entry:match('^%Z+', 66)) end
    freed = freed + #entry - 2
  end
end
if freed > 0 then
  -- The count and the last seq of each origin stay, so no server sees a gap or adds these entries again.
  local size = call('HGET', state, 'bytes')
  if size then call('HSET', state, 'bytes', math.max(size - freed, 0), 'small', 0) end
  -- The length of this list follows that of the log. The record carries the deleted numbers (V3.4).
  for _, element in ipairs(call('LRANGE', sent, 0, -1)) do
    local server, number = element:match('^(%x+)%.(%d+) ')
    if server and is_deleted(server, number + 0) then call('LREM', sent, 1, element) end
  end
end

if record == '' or call('ZADD', deletions, 'NX', ts, record) == 0 then return end
local count = -call('ZINCRBY', deletions, -1, 'count')
local cost = -call('ZINCRBY', deletions, -record:match('^%d+'), 'cost')
while cost > limit + 0 do -- V3.7
  local oldest = call('ZRANGE', deletions, 2, 2)[1]
  call('ZREM', deletions, oldest)
  cost = -call('ZINCRBY', deletions, oldest:match('^%d+'), 'cost')
end
for i = 1, #record, 16000 do -- In parts, as in add.lua.
  call('SPUBLISH', topic, count .. (#record < i + 16000 and ' ' or '+') .. record:sub(i, i + 15999))
end
