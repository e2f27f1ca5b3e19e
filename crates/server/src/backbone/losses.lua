-- Functions for the hash `lost` of a channel, which precede each script that uses them (G2.8, G2.9).
-- The hash contains ts and seq of each origin's newest lost message, and three more fields:
--   count, the channel's count after the last entry that was added with this hash;
--   untracked, ts, origin and seq of each origin's last entry when the two counts last differed;
--   reports, the number of losses that were published.
-- These fields can't be in the channel's state, because older scripts count the fields of that hash.

-- Returns the field `count`, or false. If it exceeds the channel's count, the hash belongs to a deleted channel.
local function tracked_count(lost, count)
  local tracked = redis.call('HGET', lost, 'count')
  if tracked and tracked + 0 > count then
    redis.call('DEL', lost)
    return false
  end
  return tracked and tracked + 0
end

-- Returns ts, origin and seq of each origin in a hash, as an entry begins with them.
local function positions(hash)
  local fields, all = redis.call('HGETALL', hash), {}
  for i = 1, #fields, 2 do
    if #fields[i] == 32 then all[#all + 1] = fields[i + 1]:sub(1, 16) .. fields[i] .. fields[i + 1]:sub(17) end
  end
  return all
end

-- Records a loss and returns true, unless its origin has lost a later message. Keeps the newest losses of `origins`.
local function record_loss(lost, position, origins)
  local origin, seq = position:sub(17, 48), position:sub(49, 64)
  local known = redis.call('HGET', lost, origin)
  if known and known:sub(17) >= seq then return false end
  redis.call('HSET', lost, origin, position:sub(1, 16) .. seq)
  if not known and redis.call('HLEN', lost) > origins then
    local all = positions(lost)
    table.sort(all)
    for i = 1, #all - origins do redis.call('HDEL', lost, all[i]:sub(17, 48)) end
  end
  return true
end

