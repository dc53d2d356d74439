/** Lua code for behaviour that the generators do not reach. Each line is one case, and `¶` stands for a line break. */

function cases(text: string): string[] {
  return text
    .trim()
    .split('\n')
    .map((line) => line.replaceAll('¶', '\n'));
}

const SYNTAX = String.raw`
return "end", 'return', "(", ",", {type "="}
for i = 1, 3 do if i == 2 then break; end end return 1;
return [==[¶a]]¶]==], "a\¶b", '\a\b\f\v\0\255\q\x41' --[[ comment ]] -- comment
local function f() return 1, 2 end return {(f())}, {f()}, (f() --[[ ) ]] )
local function f() return 1, 2 end return select('#', (f())), select('#', f()), select('#', ((f())))
return -2 ^ 2, 2 ^ -1, 2 ^ 3 ^ 2, not 1 == 2, 1 .. 2 .. 3, -3 % 5, 3 % -5, 1e308 * 10, 0xff, 3e-2, 5.
local function f(...) return arg end return f(1, nil, 3)
local function f(...) local a = ... return arg end return f(1)
local t = {a = {}} function t.a:f(x) return self == t.a, x end function t.a.g(x) return x end return t.a.g(1), t.a:f(2)
local a, b, t = 1, 2, {} a, b = b, a a, t[a] = 5, 6 return a, b, t
local n, t = 0, {} local function f() n = n + 1 return n end t[n] = f() t[n], t.x = f(), f() return t, {[n] = f()}
local n, t = 0, {} local function f() n = n + 1 return n end t[n], n = f(), 7 n, t[n] = 9, f() return t, n
local n = 0 local function f() n = n + 1 return n end return n + f(), n == f(), n > f(), n .. f(), (n) * -f(), n and f()
local t = {1} local function f() t = {2} return 1 end local a = t[f()] local old = t t.x = f() return a, old, t
local n = 0 local function f() n = n + 1 return n end return (function() return n + f() end)()
local x = 1 local x = x + 1 do local x = x + 1 end return x
return {[1] = 'a', 'b', [3] = 'c', nil, 'd'}, #{1, nil, 3}, #{1, 2, nil}, #{nil, nil, 3}, #{n = 1, nil, 2}
local t = {} t[3] = 3 t[2] = 2 t[1] = 1 t[1.5] = 0 t[0] = 0 return #t, t
local t = {} for i = 1, 50 do t['k' .. i] = i end for k in pairs(t) do t[k] = nil end return next(t)
local function f(n) if n == 0 then return 'done' end return f(n - 1) end return f(100000)
local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end return f(300)
return 1 +
return 1 1
x
x y
x = = 1
local 1
local function
if x then
for i = 1 do end
end
break
return 1x
return 1..2
return 'a
return 'a¶b'
return [[a
return {1, 2
return @
f()¶(g)()
local function f() return ... end
goto done
`;

const ERRORS = String.raw`
return undefined_name
undefined_name = 1
function global_function() end
string.rep = nil
rawset(_G, 'x', 1)
setmetatable(_G, nil)
table.insert(math, 1)
getmetatable(_G).__index = nil
return print
return io
return require
return dofile
return debug
local t = {} return t.a.b
local t = {} t[1].x = 1
local t = {} t:missing()
local t = {} t[nil] = 1
local t = {} t[0/0] = 1
return {[nil] = 1}
local u local function f() return u.x end return f()
local s = 'a' s.x = 1
local s = 'a' s = s .. {}
local s s = s .. 'a'
return #5
return {} < {}
return 1 < '2'
for i = 1, {} do end
for i = 'x', 2 do end
for i = 1, 2, nil do end
for k in 5 do end
for k in next, 5 do end
for k in pairs(nil) do end
return next({}, 'x')
error()
error(12)
error({code = 1})
error('plain', 0)
local function f() error('caller', 2) end¶f()
local function f() error('tail', 2) end¶local function g() return f() end¶g()
return pcall(error, 'from pcall')
return pcall(string.rep)
return pcall(nil)
return pcall(error, {err = 'text'})
return xpcall(function() error({1}) end, function(e) return e, 2 end)
return xpcall(function() return 1, 2 end, error)
return xpcall(error, error)
return xpcall(error, nil)
return assert(false)
return assert()
return ('x'):rep({})
local t = {rep = string.rep} return t:rep(1)
return unpack({}, 1, 1e6)
return select('#', unpack({}, 1, 7997))
return select('#', unpack({}, 1, 7998))
return ('x'):rep(9000):byte(1, -1)
table.sort({1, 'a', 2})
table.insert({}, 1, 2, 3)
return ('%100d'):format(1)
return ('%------d'):format(1)
return ('%d %d'):format(1)
return ('%'):format(1)
return ('a'):match(('()'):rep(33))
`;

const METATABLES = String.raw`
local t = setmetatable({}, {__index = function(_, k) return k .. '!' end}) return t.a, t[1], rawget(t, 'a')
local t = {} setmetatable(t, {__index = t, __newindex = t}) return pcall(function() t.x = 1 end), t.x
local store = {} local t = setmetatable({a = 1}, {__newindex = store}) t.a, t.b = 2, 3 return t, store
local t = setmetatable({}, {__metatable = 'locked'}) return getmetatable(t), pcall(setmetatable, t, {})
return tostring(setmetatable({}, {__tostring = function() return 'custom' end})), tostring(cjson.null), tostring({})
return #setmetatable({1}, {__len = function() return 5 end}), getmetatable('').__index == string
local t = setmetatable({}, {__add = 1}) return t + 1
local s = 'a' s = s .. 'b' .. setmetatable({}, {__concat = function(a) return a .. '?' end}) return s
return loadstring('return ...')(1, 2)
return loadstring('error("x")')()
return loadstring('local a\nerror("x")', 'name')()
return loadstring('return +', '=name')
local parts = {'return ', '1 + 2'} return load(function() return table.remove(parts, 1) end)()
`;

const LIBRARIES = String.raw`
return math.random(1000000), math.random(1000000)
return _VERSION, math.pi, math.huge, cjson._VERSION, collectgarbage(), type(collectgarbage('count'))
return table.foreach({5}, function(k, v) return k + v end), table.foreachi({5, 6}, function() end)
return ('%5s|%s'):format('a\0b', ('\0'):rep(100)), ('%#g %#.0f %#.3g'):format(1, 2, 1e10)
return cjson.encode({}), cjson.encode({{}}), cjson.encode({[1] = 1, [4] = 4}), cjson.encode(nil)
return cjson.encode(type)
return cjson.encode(0/0)
return cjson.encode()
local t = {} t[1] = t return cjson.encode(t)
return #cjson.encode(cjson.decode(('['):rep(1000) .. '1' .. (']'):rep(1000)))
return cjson.decode(('['):rep(1001))
local c = cjson.new() return c.encode_sparse_array(true), c.encode({[20] = 1}), c.encode_sparse_array()
local c = cjson.new() return c.encode_number_precision(3), c.encode(3.14159), c.encode(12345), cjson.encode(3.14159)
local c = cjson.new() return c.encode_invalid_numbers('null'), c.encode(1/0), c.encode_invalid_numbers(true), c.encode(-1/0)
local c = cjson.new() c.decode_invalid_numbers(false) return select(2, pcall(c.decode, '01')), pcall(c.decode, 'inf')
local c = cjson.new() return c.encode_max_depth(1), c.decode_max_depth(), c.encode_keep_buffer(), c.encode({{}})
return cjson.encode_number_precision(15)
local t = {} t[1] = t return cmsgpack.pack(t)
return cmsgpack.pack()
return cmsgpack.pack(nil, type, 2^63, -2^63, 2^64)
local all = {} for i, n in ipairs{31, 32, 255, 256, 65535, 65536} do all[i] = cmsgpack.pack(('x'):rep(n)):sub(1, 6) end return all
local t = {} for i = 1, 16 do t[i] = i end return cmsgpack.pack(t)
return struct.unpack('Bc0s', struct.pack('Bc0s', 3, 'abc', 'de'))
return struct.pack('i33', 1)
return struct.pack('!3i', 1)
return struct.pack('>i12', -2), struct.unpack('<i12', struct.pack('<i12', -2))
`;

export const EDGE_CASES: readonly string[] = [SYNTAX, ERRORS, METATABLES, LIBRARIES].flatMap((text) => cases(text));

/** Scripts whose error reply is compared, including the line that Redis appends to it. */
export const UNCAUGHT_ERRORS: readonly string[] = cases(String.raw`
local a = 1¶return a.b.c
¶¶return missing
local function f()¶error('inner')¶end¶f()
local function f()¶error('outer', 2)¶end¶f()
¶return string.rep(¶{},¶1)
local t = {}¶local x = 1 +¶t
¶x = 1
`);
