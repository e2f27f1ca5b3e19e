-- Adds entries to a channel, and publishes each with the count of all that were added. Returns the last count, or nothing.
-- KEYS: state, a hash: count, bytes, floor, small (how many of the oldest messages cost at most their share, M3.12; there
--   may be more), and the last ts and seq of each origin; log, a sorted set: messages with score 0 and announcements
--   with score 1, all beginning with ts, origin and seq; uids, a hash of the announcements; sent, a list with id and
--   `sent` of the latest entries that have one (E3.6); lost, see losses.lua, unless the user may not use that key;
--   list, see channels.lua, on the same condition.
-- ARGV: topic; limits: entries, bytes, origins; expiry in seconds; then for each entry: itself, its uid if it announces
--   that, and its element of the list if it has one.
local state, log, uids, sent, lost, list = unpack(KEYS)
local topic, most, bytes, origins, expiry = unpack(ARGV, 1, 5)
local call, first = redis.call, ARGV[6]:sub(17, 48)
local before, size, floor, small, latest = unpack(call('HMGET', state, 'count', 'bytes', 'floor', 'small', first))
local count, last, announces = (before or 0) + 0, { [first] = latest }, false
most, bytes, size, floor, small = most + 0, bytes + 0, (size or 0) + 0, floor or '', (small or 0) + 0
local has_sent, was_empty, losses, is_news = false, size == 0, {}, false
local share = bytes / (2 * most)
if not before then call('DEL', log, uids, sent) end -- The engine evicted the state.
local tracked = lost and tracked_count(lost, count)
-- G2.9: an older server has added entries, and may have evicted others without a record.
local untracked = lost and (tracked or 0) ~= count and table.concat(positions(state))
-- V2.1: notes the newest lost message of each origin.
local function lose(entry)
  local origin = entry:sub(17, 48)
  if not losses[origin] or losses[origin]:sub(49) < entry:sub(49, 64) then losses[origin] = entry:sub(1, 64) end
end
-- Removes a part of the log.
local function remove(from, number)
  local old = call('ZRANGE', log, from, from + number - 1, 'WITHSCORES')
  if old[1] then call('ZREMRANGEBYRANK', log, from, from + number - 1) else size = 0 end -- The engine evicted the log.
  for i = 1, #old, 2 do
    size = size - #old[i] + 2 -- M3.5: payload, uid and 64.
    if old[i + 1] == '1' then call('HDEL', uids, old[i]:match('^%Z+', 66)) else lose(old[i]) end
  end
  if from < small then small = math.max(small - number, from) end
end
for i = 6, #ARGV, 3 do
  local entry, uid = ARGV[i], ARGV[i + 1]
  local ts, origin, seq = entry:sub(1, 16), entry:sub(17, 48), entry:sub(49, 64)
  if last[origin] == nil then last[origin] = call('HGET', state, origin) end
  latest = last[origin]
  -- S1.1: what is not above the last seq of its origin was added before. S2.2: so was what is not above the floor.
  if latest and seq > latest:sub(17) or not latest and ts > floor then
    is_news = is_news or not latest or latest:sub(1, 10) ~= ts:sub(1, 10) -- The origin's first entry in this second.
    count, last[origin], announces = count + 1, ts .. seq, announces or uid ~= ''
    -- J3.6: of the announcements of a uid, the latest stays. M3.8: what is too big by itself is not stored.
    -- M3.4: with a limit of 0, a message must not be added even briefly, because the database may log each command.
    local older = uid ~= '' and call('HGET', uids, uid)
    if most > 0 and #entry - 2 <= bytes and (not older or older:sub(1, 64) < entry:sub(1, 64)) then
      if older then size = size - call('ZREM', log, older) * (#older - 2) end
      if uid ~= '' then call('HSET', uids, uid, entry) end
      size = size + call('ZADD', log, uid == '' and '0' or '1', entry) * (#entry - 2)
      if uid == '' and #entry - 2 > share then small = math.min(small, call('ZRANK', log, entry)) end
    elseif uid == '' then
      lose(entry)
    end
    -- M3.3, J3.7: the newest messages stay, and as many announcements. Up to an eighth more may wait to be removed.
    if count % (math.floor(most / 8) + 1) == 0 then
      local messages = call('ZCOUNT', log, '0', '0')
      local others = call('ZCARD', log) - messages
      if others > most then remove(messages, others - most) end
      if messages > most then remove(0, messages - most) end
    end
    while size > bytes do -- M3.6, M3.12: the oldest message above its share goes first, and announcements last.
      local oldest, score = unpack(call('ZRANGE', log, small, small, 'WITHSCORES'))
      if score ~= '0' then remove(0, 1) elseif #oldest - 2 > share then remove(small, 1) else small = small + 1 end
    end
    -- S2.2: over the number of origins, the quietest is forgotten, and the floor rises to its last ts.
    if not latest then
      call('HSET', state, origin, ts .. seq, 'count', count, 'bytes', size, 'floor', floor, 'small', small)
      if call('HLEN', state) > origins + 4 then
        local all, quiet = call('HGETALL', state), ts .. origin
        for j = 1, #all, 2 do
          local this = #all[j] == 32 and (last[all[j]] or all[j + 1]):sub(1, 16) .. all[j] or quiet
          if this < quiet then quiet = this end
        end
        floor, last[quiet:sub(17)] = quiet:sub(1, 16), false
        call('HDEL', state, quiet:sub(17))
      end
    end
    if ARGV[i + 2] ~= '' then
      has_sent = call('RPUSH', sent, ARGV[i + 2])
      call('SPUBLISH', topic .. ':sent', ARGV[i + 2])
    end
    -- In parts: Valkey 9.0 and 9.1 tear apart what has 16 KiB (valkey-io/valkey#4231). All but the last have a plus.
    for j = 1, #entry, 16000 do
      call('SPUBLISH', topic, count .. (#entry < j + 16000 and ' ' or '+') .. entry:sub(j, j + 15999))
    end
  end
end
if count == (before or 0) + 0 then return end
local fields = { 'count', count, 'bytes', size, 'floor', floor, 'small', small }
for origin, position in pairs(last) do
  if position then fields[#fields + 1], fields[#fields + 2] = origin, position end
end
call('HSET', state, unpack(fields))
if lost then
  call('HSET', lost, 'count', count)
  if untracked then call('HSET', lost, 'untracked', untracked) end
  for _, position in pairs(losses) do record_loss(lost, position, origins + 0) end
end
if has_sent then
  -- The tags of replaced announcements (N4.2) stay in the list, so it is longer than the log.
  call('LTRIM', sent, -1 - call('ZCARD', log) - most, -1)
  call('EXPIRE', sent, expiry)
end
-- L1.3: a channel without members expires. The check of the counts renews the others. A new key has no expiry yet.
if announces or was_empty or lost and not tracked then
  for _, key in ipairs({ state, log, uids, sent, lost }) do call('EXPIRE', key, expiry) end
end
-- G2.10: servers that want the channel, and have not joined it, learn its name.
if list and is_news then
  local name = state:sub(7, -8)
  if call('SADD', list, name) == 1 then
    -- Each new name pays for the check of two others, so that at most about half of the list has expired.
    for _, other in ipairs(call('SRANDMEMBER', list, 2)) do
      if call('EXISTS', '{mles:' .. other .. '}:state') == 0 then call('SREM', list, other) end
    end
  end
  call('SPUBLISH', '{mles:}:' .. topic:match('%d+$') .. ':channels', name)
end
return count
