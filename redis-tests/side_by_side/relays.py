"""relays.py -- a script that is always the same: it runs the commands that it gets as arguments, and
returns their replies, so that each can be compared as if it had been sent by itself.

An argument such as "->hash:1" is a pointer. The script replaces it with the word in that key."""

import hashlib

_BODY = b"""
    local function follow(word)
        local kind = word:match('^%->(%a+):')
        local found = kind == 'string' and redis.call('GET', word) or
            kind == 'hash' and redis.call('HGET', word, 'next') or
            kind == 'list' and redis.call('LINDEX', word, 0)
        return found and follow(found) or word
    end
    local replies, at = {}, 1
    while at <= #arguments do
        local size = tonumber(arguments[at])
        local words = {unpack(arguments, at + 1, at + size)}
        for i = 2, size do
            words[i] = follow(words[i])
        end
        local reply = redis.pcall(unpack(words))
        if reply == nil then
            reply = false
        end
        replies[#replies + 1] = reply
        at = at + size + 1
    end
    return replies
"""
RELAY = b"local arguments = ARGV" + _BODY
RELAY_RESP3 = b"redis.setresp(3)\n" + RELAY
LIBRARY = (b"#!lua name=relays\nredis.register_function('relay', function(keys, arguments)" +
           _BODY + b"end)\n"
           b"redis.register_function{function_name='relay_ro', flags={'no-writes'},\n"
           b"callback=function(keys, arguments)" + _BODY + b"end}")


def digest(text: bytes) -> bytes:
    """What EVALSHA knows a script by."""
    return hashlib.sha1(text).hexdigest().encode()


_RELAYS = {RELAY, RELAY_RESP3, digest(RELAY), digest(RELAY_RESP3), b"relay", b"relay_ro"}


def relayed(command: list[bytes]) -> list[list[bytes]] | None:
    """The commands that a relay runs, or None where the command is no relay."""
    if len(command) < 3 or command[1] not in _RELAYS:
        return None
    words, commands = command[3 + int(command[2]):], []
    while words:
        size = int(words[0])
        commands.append(words[1:size + 1])
        words = words[size + 1:]
    return commands
