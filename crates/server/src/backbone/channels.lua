-- Returns a part of the list of channels, and the cursor for the next part. Removes the channels that have expired (G2.10).
-- KEYS: the list, a set of names. ARGV: the cursor, as for SSCAN.
local cursor, names = unpack(redis.call('SSCAN', KEYS[1], ARGV[1], 'COUNT', 500))
local existing = {}
for _, name in ipairs(names) do
  if redis.call('EXISTS', '{mles:' .. name .. '}:state') == 1 then
    existing[#existing + 1] = name
  else
    redis.call('SREM', KEYS[1], name)
  end
end
return { cursor, existing }
