"""compare.py -- whether two raw replies to a command mean the same.

Equal bytes always do. What else does: the elements of a set in another order, a random pick that is of
what was there, times that differ by no more than the two servers were apart, and payloads from which
redis-server makes the same.
"""

import relays
import resp

# Beyond the moment between the two: redis-server's clock of accesses ticks once a second. The log's clock
# here goes from entry to entry, and a new leader begins by what it has heard of it, which on a busy
# machine is old.
CLOCK_MS = 1000
IDLE_MS = 1000
SHARED_REFERENCES = 2**31 - 1
TIME_COMMANDS = {b"TTL": 1000, b"EXPIRETIME": 1000, b"PTTL": 1, b"PEXPIRETIME": 1}
SET_LIKE = {b"KEYS", b"SMEMBERS", b"SINTER", b"SUNION", b"SDIFF", b"HKEYS", b"HVALS"}
LCS_TOO_LARGE = b"ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len"
BIT_WRITERS = {b"SETBIT", b"BITFIELD"}
# The step looks at what there is, picks, and ends the key if something was taken.
PICKS = {b"SPOP", b"SRANDMEMBER", b"HRANDFIELD", b"ZRANDMEMBER", b"RANDOMKEY"}


def is_error(tree):
    return tree[0] == b"-"


def near(a, b, tolerance):
    """Two answers about a time: equal, or both a time and close to each other."""
    if a[0] != b":" or b[0] != b":" or a[1] < 0 or b[1] < 0:
        return a == b
    return abs(a[1] - b[1]) <= tolerance


def any_order(a, b):
    return a[0] == b[0] and isinstance(a[1], list) and isinstance(b[1], list) and sorted(
        map(repr, a[1])) == sorted(map(repr, b[1]))


def in_pairs(tree):
    """Pairs laid flat, with each pair made one element."""
    kind, values = tree
    return (kind, list(zip(values[0::2], values[1::2]))) if isinstance(values, list) else tree


def in_order(tree):
    """The same with its sets and maps sorted: from a script they come in the order of its tables."""
    kind, values = tree
    if not isinstance(values, list):
        return tree
    values = [in_order(each) for each in values]
    if kind == b"%":
        values = [each for pair in sorted(zip(values[0::2], values[1::2]), key=repr) for each in pair]
    return kind, sorted(values, key=repr) if kind == b"~" else values


def same_scan(name, a, b):
    if a[0] != b"*" or b[0] != b"*" or a[1][0] != b[1][0]:
        return False
    if name in (b"HSCAN", b"ZSCAN"):
        return any_order(in_pairs(a[1][1]), in_pairs(b[1][1]))
    return any_order(a[1][1], b[1][1])


def leaves(tree):
    """The values in a reply, at any depth."""
    if not isinstance(tree[1], list):
        return [tree[1]]
    return [leaf for element in tree[1] for leaf in leaves(element)]


def shape(tree):
    """The kinds of a reply, without its values."""
    return (tree[0], [shape(each) for each in tree[1]]) if isinstance(tree[1], list) else tree[0]


def same_pick(command, a, b, before):
    """Two random picks are alike in shape; ours is of what was there, and once only if counted so."""
    picked = leaves(a)
    if shape(a) != shape(b) or (before is None and picked):
        return False
    if not isinstance(a[1], list):
        return leaves(b)[0] is not None and picked[0] in leaves(before)
    distinct = not command[2].startswith(b"-") and len(command) == 3
    return set(picked) <= set(leaves(before)) and (not distinct or len(set(picked)) == len(picked))


def near_times(a, b, slack_ms):
    """XINFO replies are equal except for Unix times and the values of "idle" and "inactive"."""
    if not isinstance(a[1], list) or not isinstance(b[1], list):
        return a == b or (a[0] == b[0] == b":" and min(a[1], b[1]) > 10**12 and near(a, b, slack_ms))
    if a[0] != b[0] or len(a[1]) != len(b[1]):
        return False
    before = [(b"", None)] + a[1]
    return all(near(x, y, slack_ms) if word[1] in (b"idle", b"inactive") else near_times(x, y, slack_ms)
               for word, x, y in zip(before, a[1], b[1]))


def near_idle(a, b, slack_ms):
    """The entries of XPENDING: ID, consumer, idle time, deliveries."""
    return (a[0] == b[0] == b"*" and len(a[1]) == len(b[1]) and all(
        isinstance(x[1], list) and isinstance(y[1], list) and len(x[1]) == len(y[1]) == 4 and
        x[1][:2] + x[1][3:] == y[1][:2] + y[1][3:] and near(x[1][2], y[1][2], slack_ms)
        for x, y in zip(a[1], b[1])))


def near_ids(a, b, slack_ms):
    """IDs that are made of the time."""
    times = [(b":", int((each[1] or b"0").split(b"-")[0])) for each in (a, b)]
    return a[0] == b[0] == b"$" and min(times)[1] > 10**12 and near(*times, slack_ms)


def is_small_integer(tree):
    """Whether a value is one of the integers that Redis keeps once for all keys."""
    text = tree[1] if tree is not None and tree[0] == b"$" else None
    return text is not None and text.isdigit() and int(text) < 10000 and text == b"%d" % int(text)


def without_minus_zero(tree):
    """Quorum has one zero among scores; Redis has it in small sorted sets only."""
    kind, value = tree
    if isinstance(value, list):
        return kind, [without_minus_zero(each) for each in value]
    return kind, b"0" if value == b"-0" else value


def cut_at_nul(tree):
    """What SORT ALPHA compares by: of equal ones, any may come first."""
    return tree[0], [value and value.split(b"\0")[0] for _, value in tree[1]]


class Comparison:
    """Follows one pair of connections, since what a reply means may depend on what was before it.

    same_payloads says whether two payloads of DUMP hold the same."""

    def __init__(self, same_payloads):
        self.same_payloads = same_payloads
        self.queued = []
        self.before = None
        self.has_bits = False
        self.slack_ms = CLOCK_MS

    def were_apart(self, seconds):
        """The commands that come next were answered by both servers within so many seconds: a key's
        time may differ by that when it is set, and when it is looked at."""
        self.slack_ms = max(self.slack_ms, CLOCK_MS + int(2000 * seconds))

    def same(self, command, ours, theirs):
        """Whether two raw replies to the next command mean the same."""
        alike = ours == theirs or self._same(command, ours, theirs)
        self.has_bits = self.has_bits or any(
            each[0].upper() in BIT_WRITERS for each in [command] + (relays.relayed(command) or []))
        self.before = ours
        if ours == b"+QUEUED\r\n":
            self.queued.append(command)
        elif command[0].upper() in (b"EXEC", b"DISCARD"):
            self.queued = []
        return alike

    def _same(self, command, ours, theirs):
        a, b = resp.parse(ours), resp.parse(theirs)
        if command[0].upper() == b"EXEC":
            return self._same_each(self.queued, a, b)
        # Only these two ask.
        needs_before = command[0].upper() in PICKS | {b"OBJECT"} and self.before is not None
        return self._same_trees(command, a, b, resp.parse(self.before) if needs_before else None)

    def _same_each(self, commands, a, b):
        """As _same_trees(), of the replies of a transaction or a relay."""
        return (a[0] == b[0] == b"*" and bool(a[1]) and bool(b[1]) and len(a[1]) == len(b[1]) and
                all(x == y or self._same_trees(each, x, y)
                    for each, x, y in zip(commands, a[1], b[1])))

    def _same_trees(self, command, a, b, before=None):
        """As same(), of replies already parsed and not equal."""
        if (relayed := relays.relayed(command)) is not None:
            return self._same_each(relayed, in_order(a), in_order(b))
        name = command[0].upper()
        if is_error(a) or is_error(b):
            # WITHSCORE may stand there, as from Redis 7.2 on: another word is not one too many.
            if name in (b"ZRANK", b"ZREVRANK") and len(command) == 4:
                return is_error(a) and is_error(b)
            # The default of proto-max-bulk-len is lower than Redis's, and bounds what LCS may take.
            return name == b"LCS" and a == (b"-", LCS_TOO_LARGE)
        if name in PICKS:
            return same_pick(command, a, b, before)
        if name.startswith((b"Z", b"BZ")):
            a, b = without_minus_zero(a), without_minus_zero(b)
            if a == b:
                return True
        if name.startswith(b"SORT"):
            return (shape(a) == shape(b) and isinstance(a[1], list) and
                    cut_at_nul(a) == cut_at_nul(b))
        if name in SET_LIKE:
            return any_order(a, b)
        if name == b"HGETALL":
            return any_order(in_pairs(a), in_pairs(b))
        if name.endswith(b"SCAN"):
            return same_scan(name, a, b)
        if name == b"OBJECT":
            return self._same_object(command, a, b, before)
        if name == b"DUMP":
            return a[0] == b[0] and None not in (a[1], b[1]) and self.same_payloads(
                a[1], b[1], self.slack_ms)
        return self._same_times(name, a, b)

    def _same_times(self, name, a, b):
        if name in TIME_COMMANDS:
            unit_ms = TIME_COMMANDS[name]
            return near(a, b, -(-self.slack_ms // unit_ms))  # rounded up
        way = {b"XINFO": near_times, b"XPENDING": near_idle, b"XADD": near_ids}.get(name)
        return way is not None and way(a, b, self.slack_ms)

    def _same_object(self, command, a, b, before):
        word = command[1].upper() if len(command) > 1 else b""
        # A SETBIT or BITFIELD that changes no bit makes a string raw in Redis, though WATCH sees no
        # change; here what changes nothing changes nothing.
        if word == b"ENCODING":
            return self.has_bits and b[1] == b"raw" and a[1] in (b"embstr", b"int")
        # Redis counts references to its shared small integers, which a copy is not; here the value
        # decides.
        if word == b"REFCOUNT":
            return is_small_integer(before) and (a[1], b[1]) == (SHARED_REFERENCES, 1)
        # For these integers it keeps one time as well.
        return word == b"IDLETIME" and (before == (b"$", b"int") or
                                        near(a, b, -(-(self.slack_ms + IDLE_MS) // 1000)))
