"""programs.py -- random programs in Lua that call random commands.

A program is made of templates, in which <n> stands for another expression that gives a number, <t> a
text, <l> a list, <v> any value, <i> a small whole number, <p> a pattern, <call> and <any call> a
command. Functions of floating point appear where their result is exact. What a redis-server gives
otherwise, though all nodes of the target must give the same, is kept as a digest under a key that no
command reads.
"""

import re
from collections.abc import Callable
from random import Random

import compare

# What every program can use.
PRELUDE = """\
local function show(value) -- in one order, and with one zero
    if type(value) == 'number' then
        return value ~= value and 'nan' or string.format('%.17g', value + 0)
    elseif type(value) == 'string' then
        return value == '-0' and '"0"' or string.format('%q', value)
    elseif type(value) ~= 'table' then
        return tostring(value)
    end
    local texts = {}
    for key, field in pairs(value) do
        texts[#texts + 1] = (type(key) == 'number' and '' or show(key) .. '=') .. show(field)
    end
    table.sort(texts)
    return '{' .. table.concat(texts, ',') .. '}'
end
local function text(value) return (type(value) == 'string' and value or show(value)):sub(1, 200) end
local function list(value) return type(value) == 'table' and value or {value} end
local function number(value)
    value = tonumber(value) or 0
    return math.abs(value) < 1e15 and value or 1
end
local function remember(...) -- where nobody looks
    local before = redis.call('get', 'remembered') or ''
    redis.call('set', 'remembered', redis.sha1hex(before .. show({...})))
end
local out, replies = {}, {}
"""

NUMBERS = ["0", "1", "-1", "2", "3", "7", "10", "255", "-128", "65536", "0.5", "-2.25", "0.1", "1e10",
           "2 ^ 31", "-2 ^ 40", "123456789012", "0x1f"]
TEXTS = ["''", "'a'", "'7'", "'-1.5'", "'0x10'", "'hello world'", "'a,b,,c'", "'key=value; k2=v2'",
         "'\\0\\255\\r\\n'", "'%d%%'", "'(a(b)c)'", "'10 20 30'", "'{\"a\":[1,2,{\"b\":null}]}'"]
PATTERNS = ["'a'", "'%w+'", "'(%w)(%w*)'", "'[^,]*'", "'%s*$'", "'^%a'", "'%b()'", "'.'", "'.-,'",
            "'(%d+)'", "'%f[%w]%w'", "'[%z\\1-\\31]'", "'()'", "'[a'"]
EXPRESSIONS = {
    "n": ["<n> + <n>", "<n> - <n>", "<n> * <n>", "<n> / 8", "<n> % 7", "-<n>", "2 ^ (#<t> % 50)", "#<t>",
          "#<l>", "math.floor(<n>)", "math.ceil(<n>)", "math.abs(<n>)", "math.max(<n>, <n>)",
          "math.min(<n>, <n>, 3)", "math.fmod(<n>, 9)", "math.sqrt(math.abs(<n>))",
          "math.ldexp(<n>, <i>)", "(math.frexp(<n>))", "(math.modf(<n>))", "number(<t>)", "number(<v>)",
          "#list(redis.pcall(<call>))", "(tonumber(<t>, 16) or 1)", "(<t>:byte(<i>) or 5)",
          "select('#', <v>, nil)", "table.maxn(<l>)", "(<t>:find(<p>) or 0)", "bit.band(<n>, <n>)",
          "bit.bor(<n>, <n>)", "bit.bxor(<n>, <n>, 255)", "bit.lshift(<n>, <i>)", "bit.rshift(<n>, <i>)",
          "bit.arshift(<n>, <i>)", "bit.bnot(<n>)", "bit.rol(<n>, <i>)", "bit.bswap(<n>)",
          "bit.tobit(<n>)", "(math.randomseed(<i>) or math.random(<i> + 9))",
          "struct.size('>i4i8!4c5I2')"],
    "t": ["(<t> .. <t>)", "(<n> .. <t>)", "<t>:upper()", "<t>:lower()", "<t>:reverse()",
          "<t>:sub(<i>, <i>)", "<t>:rep(<i> % 4)", "(<t>:gsub(<p>, '<%0>'))",
          "(<t>:gsub(<p>, string.upper, 2))", "(<t>:gsub('%w', {a = 'b', b = 1, c = false}))",
          "(<t>:gsub('%a', function(each) return <v> end, 2))",
          "string.format('%5.2f|%-6d|%x|%e', <n>, <i>, 255, <n>)",
          "string.format('%q %10.3s', <t>, 'abcdef')",
          "string.format('%c%i%o%u%g%s', 65, <i>, 8, 9, <n>, <t>)", "tostring(<n>)", "type(<v>)",
          "text(<v>)", "cjson.encode(<l>)", "cjson.encode(<v>)",
          "cjson.encode({id = <v>, name = <v>, x = <v>, y = <v>})",
          "cjson.encode(list(redis.pcall(<call>)))", "cmsgpack.pack(<v>, <n>)",
          "struct.pack('>i4<h', <i>, <i>)", "struct.pack('!4Bi2s', 7, <i>, <t>)", "bit.tohex(<n>, <i>)",
          "redis.sha1hex(<t>)", "table.concat({<t>, <n>, <t>}, <t>)", "string.char(<i> + 70, 0)",
          "(<t>:match(<p>) or '-')"],
    "l": ["{<v>, <v>, <v>}", "{<n>, <t>, {<v>}}", "{<t>:byte(1, 5)}", "{<t>:find(<p>)}",
          "{math.modf(<n>)}", "{pcall(function() return <v> end)}", "{pcall(error, <v>)}",
          "{unpack(<l>, 1, 3)}", "KEYS", "ARGV", "{struct.unpack('>i4<h', '\\1\\2\\3\\4\\5\\6')}",
          "(cmsgpack.unpack(cmsgpack.pack(<l>)))", "list(cjson.decode(cjson.encode(<l>)))", "{name = <v>}",
          "{[<i>] = <v>, x = <v>}", "{loadstring('return ' .. <n>)()}",
          "{coroutine.resume(coroutine.create(function() return <v> end))}"],
    "v": ["<n>", "<n>", "<t>", "<t>", "<l>", "true", "false", "nil", "<n> < <n>", "<t> == <t>", "<t> <= <t>",
          "not <v>", "(<v> and <v>)", "(<v> or <v>)", "cjson.null", "redis.pcall(<call>)",
          "show(redis.pcall(<any call>))"],
}
# A processor without FMA rounds about one in 2,000 results of the C library in another way.
COMPUTE = ("local bits = {} for i = 1, 250 do local x = i / 10 + (<i> + 4) / 99 "
           "bits[i] = struct.pack('dddddddd', x ^ 0.3, math.sin(x), math.cos(x), math.tan(x), math.exp(x), "
           "math.log(x), math.atan2(x, 3), math.asin(x / 26)) end remember(table.concat(bits))")
STATEMENTS = [
    "replies[#replies + 1] = redis.call(<call>)",
    "replies[#replies + 1] = redis.pcall(<call>)",
    "replies[#replies + 1] = redis.pcall(<call>)",
    "out[#out + 1] = show(redis.pcall(<any call>))",
    "out[#out + 1] = show(redis.pcall(<any call>))",
    "out[#out + 1] = <v>",
    "out[#out + 1] = <v>",
    "for i = 1, <i> % 5 do redis.pcall(<call>) end",
    "for i, each in ipairs(list(replies[#replies])) do out[i] = text(each) .. i end",
    "for i, each in ipairs(replies) do out[#out + 1] = type(each) end",
    "if <v> then out[#out + 1] = <v> else replies[#replies + 1] = redis.pcall(<call>) end",
    "table.sort(out, function(a, b) return show(a) < show(b) end)",
    "table.sort(replies, function(a, b) redis.pcall(<call>) return show(a) > show(b) end)",
    "table.insert(out, 1, <v>)",
    "table.remove(out, <i>)",
    "local some = list(replies[#replies]) some[5] = nil some[3] = nil out[#out + 1] = #some",
    "for key, value in pairs({a = <v>, id = <v>, name = <v>, x = <v>}) do out[#out + 1] = key .. text(value) end",
    "local is_good, reply = pcall(redis.call, <call>) out[#out + 1] = show({is_good, reply})",
    "for word in <t>:gmatch(<p>) do out[#out + 1] = word end",
    "redis.setresp(<resp>)",
    COMPUTE,
    "remember(math.random(), math.random(1000), redis.call('time'), tostring({}), tostring(remember))",
    "for _, i in pairs({[{}] = 1, [{}] = 2, [show] = 3, [{}] = 4}) do remember(i) end",
]
# Each ends the program, or may. A table without a text `err` as an error makes redis-server crash.
ENDS = [
    "error(<t>)", "error({err = <t>})", "error(<n> < <n>)", "error(cjson.null)", "assert(<v>, <t>)",
    "redis.call('nosuch')", "nosuch = 1", "local x = nosuch", "local x = (<v>).x",
    "return redis.error_reply(<t>)", "return redis.status_reply(<t>)", "return {err = <t>}",
    "return {ok = <t>}", "return {double = <n>}", "return {map = {a = <v>}}", "return {set = {a = true}}",
    "return {big_number = <t>}", "return {verbatim_string = {string = <t>, format = <t>}}", "return <v>",
    "return unpack(out)", "return redis.call(<call>)",
]
DEPTH_MAX = 3

# What these answer is never used: it goes by the time, or differs on purpose (compare.py).
LEFT_OUT = compare.PICKS | compare.BIT_WRITERS | set(compare.TIME_COMMANDS) | {
    b"OBJECT", b"DUMP", b"XINFO", b"XPENDING", b"LCS", b"SORT", b"SORT_RO"}
# Only shown: these come in any order, or with another zero. (COMMAND tells sets of statuses, which are
# tables to Lua, and ordered by their addresses.)
ONLY_SHOWN = compare.SET_LIKE | {b"HGETALL", b"COMMAND"}
ONLY_SHOWN_BEGINS = (b"Z", b"BZ", b"GEO")
# The last word of these is a value, which may be any.
TAKES_VALUE = {b"APPEND", b"GETSET", b"SETNX", b"LPUSH", b"RPUSH", b"SADD", b"HSETNX", b"ECHO", b"PFADD"}
# A longer word is handed over as an argument.
WORD_BYTES_MAX = 30


def as_library(text: bytes) -> bytes:
    """A library with a program as its function."""
    return (b"#!lua name=programs\nredis.register_function('program', function(KEYS, ARGV)\n" + text +
            b"\nend)")


def quoted(word: bytes) -> str:
    """Bytes as a text of Lua's."""
    return "'%s'" % "".join(chr(byte) if 32 <= byte < 127 and byte not in b"'\\" else "\\%03d" % byte
                            for byte in word)


class Program:
    """One program, with its keys and arguments. draw gives the commands that it calls."""

    def __init__(self, random: Random, draw: Callable[[], list[bytes]]) -> None:
        self.random = random
        self.draw = draw
        self.keys: list[bytes] = []
        self.arguments: list[bytes] = []
        self.commands: list[list[bytes]] = []
        body = "\n".join(self.lines())
        self.text = (PRELUDE + body).encode("latin-1")

    def lines(self) -> list[str]:
        """The statements behind the prelude."""
        random = self.random
        lines = [self.fill(random.choice(STATEMENTS), DEPTH_MAX) for _ in range(random.randint(1, 8))]
        if random.random() < 0.3:
            # In a block of its own: nothing may stand behind a return.
            lines.append("do %s end" % self.fill(random.choice(ENDS), DEPTH_MAX))
        lines.append(random.choice(["return out", "return {out, replies}", "return show({out, replies})"]))
        return lines

    def fill(self, template: str, depth: int) -> str:
        """The template with its places filled."""
        return re.sub(r"<(n|t|l|v|i|p|resp|call|any call)>", lambda place: self.part(place[1], depth - 1),
                      template)

    def part(self, kind: str, depth: int) -> str:
        """What stands in a place of that kind."""
        random = self.random
        if kind == "i":
            return str(random.randint(-3, 12))
        if kind == "p":
            return random.choice(PATTERNS)
        if kind == "resp":
            return random.choice("233")
        if kind.endswith("call"):
            return self.call(depth, kind == "any call")
        if depth > 0 and random.random() < 0.6:
            made = self.fill(random.choice(EXPRESSIONS[kind]), depth)
            return "(%s)" % made if kind in "nv" else made
        given = "ARGV[%d]" % random.randint(1, 3)  # which may not be there
        simple = {"n": NUMBERS + ["number(%s)" % given], "t": TEXTS + ["text(%s)" % given],
                  "l": ["{unpack(out)}", "{unpack(replies)}", "{}", "{1, 2, 3}", "{3, 'a', 1.5}"],
                  "v": NUMBERS + TEXTS + ["out[1]", "replies[1]", "nil", "true"]}
        return "(%s)" % random.choice(simple[kind])

    def call(self, depth: int, is_shown: bool) -> str:
        """The arguments of a redis.call."""
        while True:
            command = self.draw()
            name = command[0].upper()
            if name in LEFT_OUT or name.endswith(b"SCAN"):
                continue
            if is_shown or not (name in ONLY_SHOWN or name.startswith(ONLY_SHOWN_BEGINS)):
                break
        self.commands.append(command)
        words = [self.word(word, at) for at, word in enumerate(command)]
        if name in TAKES_VALUE and len(words) > 2 and self.random.random() < 0.5:
            words[-1] = self.part(self.random.choice("nt"), depth)
        return ", ".join(words)

    def word(self, word: bytes, at: int) -> str:
        """One word of a command: in the text, or handed over."""
        if at == 1 and self.random.random() < 0.3:
            self.keys.append(word)
            return "KEYS[%d]" % len(self.keys)
        if len(word) > WORD_BYTES_MAX:
            self.arguments.append(word)
            return "ARGV[%d]" % len(self.arguments)
        is_number = word.isdigit() and len(word) < 16 and word == b"%d" % int(word)
        return word.decode() if is_number and self.random.random() < 0.5 else quoted(word)
