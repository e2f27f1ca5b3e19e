-- Raises the counter that all servers share, and returns it (G2.11).
-- KEYS: the counter. ARGV: a server's counter, in the fixed width of an entry's ts.
local stored = redis.call('GET', KEYS[1])
if stored and stored >= ARGV[1] then return stored end
redis.call('SET', KEYS[1], ARGV[1])
return ARGV[1]
