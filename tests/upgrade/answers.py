"""answers.py -- the commands that tell of a node or a connection, and so are no random commands:
whether a node of the present version answers them in the form that a released one does.

What a program reads is still there: the kind of the reply, the first word of an error, the names of
fields, options and commands. There may be more of them; values are each node's own.
"""

import re

import compare
import resp

COMMANDS = """
ASKING
AUTH wrong
BGSAVE
CLIENT GETNAME | HELP | ID | INFO | KILL ID 99999999 | LIST | NO-EVICT ON | PAUSE 1 | REPLY ON
CLIENT SETINFO LIB-NAME test | SETNAME test | UNBLOCK 99999999 | UNPAUSE
CLUSTER ADDSLOTS 1 | ADDSLOTSRANGE 1 2 | BUMPEPOCH | COUNT-FAILURE-REPORTS x | COUNTKEYSINSLOT 1
CLUSTER DELSLOTS 1 | DELSLOTSRANGE 1 2 | FAILOVER | FLUSHSLOTS | FORGET x | GETKEYSINSLOT 1 1 | HELP
CLUSTER INFO | KEYSLOT x | LINKS | MEET localhost 1 | MYID | NODES | REPLICAS x | REPLICATE x
CLUSTER RESET | SAVECONFIG | SET-CONFIG-EPOCH 1 | SETSLOT 1 STABLE | SHARDS | SLAVES x | SLOTS
COMMAND COUNT | DOCS get | HELP | INFO get set | LIST
CONFIG GET * | HELP | RESETSTAT | REWRITE | SET slowlog-max-len 128
DEBUG HELP
FUNCTION FLUSH | HELP | LIST
GEOADD places 13.361389 38.115556 Palermo 15.087269 37.502669 Catania
GEORADIUS places 15 37 200 km WITHDIST WITHCOORD ASC
GEORADIUS places 15 37 200 km STOREDIST near
GEORADIUSBYMEMBER places Palermo 200 km DESC
GEORADIUSBYMEMBER_RO places Palermo 200 km DESC
GEORADIUS_RO places 15 37 200 km ASC
ZRANGE near 0 -1 WITHSCORES
HELLO
INFO everything
LASTSAVE
LATENCY DOCTOR | GRAPH command | HELP | HISTOGRAM | HISTORY command | LATEST | RESET
MEMORY HELP | USAGE places
MONITOR
OBJECT HELP
PFADD log a b c
PFDEBUG ENCODING log
PFSELFTEST
PUBSUB HELP | SHARDCHANNELS
QUIT
QUORUM ADD x | ADDRESSES x | BACKUP READ 0 1 | HELP | MEMBERS | PROMOTE nobody | REMOVE nobody
QUORUM TRANSFER nobody
READONLY
READWRITE
RESET
ROLE
SAVE
SHUTDOWN nonsense
SLOWLOG GET | HELP | LEN | RESET
TIME
WAIT 0 0
XGROUP HELP
XINFO HELP
"""
# Asked only if the released version knows them. Each is run twice in one cluster.
COMMANDS_SINCE_0_2 = """
ACL CAT | DELUSER nobody | DRYRUN default GET k | GENPASS | GETUSER default | HELP | LIST | LOAD
ACL LOG | SAVE | SETUSER other ~k* +get | USERS | WHOAMI
BGREWRITEAOF
CLIENT CACHING YES | GETREDIR | INDEX | NO-TOUCH ON | SESSION name | TRACKING ON | TRACKINGINFO
CLUSTER MYSHARDID
MSETEX 2 first 1 second 2 EX 100000
DIGEST first
DELEX first IFEQ 1
FUNCTION DELETE nothing | DUMP | KILL | RESTORE nonsense | STATS
HSETEX fields EX 100000 FIELDS 3 a 1 b 2 c 3
HEXPIRE fields 200000 FIELDS 1 a
HEXPIREAT fields 4102444800 FIELDS 1 a
HPEXPIRE fields 300000000 FIELDS 1 b
HPEXPIREAT fields 4102444800000 FIELDS 1 b
HEXPIRETIME fields FIELDS 1 a
HPEXPIRETIME fields FIELDS 1 a
HTTL fields FIELDS 1 a
HPTTL fields FIELDS 1 a
HPERSIST fields FIELDS 1 a
HGETEX fields PERSIST FIELDS 1 b
HGETDEL fields FIELDS 1 c
MEMORY DOCTOR | STATS
MIGRATE localhost 1 nothing 0 100
PSYNC
QUORUM CHANGES AFTER nonsense | PAUSE-EXPIRY 0 | SET set-max-intset-entries 512 | USERS nonsense
REPLCONF capa eof
SCRIPT DEBUG NO | EXISTS nothing | FLUSH | HELP | KILL
SYNC nonsense
WAITAOF 0 0 0
XADD entries * field value
XACKDEL entries group IDS 1 1-1
XDELEX entries IDS 1 1-1
"""
COMMANDS_SINCE_0_3 = """
CLIENT ROUTING
CLUSTER SLOT-STATS SLOTSRANGE 0 1
DELIFEQ second 2
LOLWUT
MEMORY PURGE
MODULE HELP | LIST | LOAD nothing | LOADEX nothing | UNLOAD nothing
QUORUM CANCEL-MOVE 9 | DEMOTE nobody | FORGET-SESSIONS nobody | MOVE-SLOTS 1 9 | REBALANCE-LOCK test 0
QUORUM REMOVE-SHARD 9 | RENEW-SCRIPTS nonsense | RETRY | SHARDS | SKIP nonsense
REPLICAOF NO ONE
SLAVEOF NO ONE
"""
WITH_SAME_ANSWER = (b"GEORADIUS", b"ZRANGE")
# name:value a line, or name=value in one.
FIELD = re.compile(rb"^([\w-]+):|(?:^|[ ,])([\w-]+)=", re.MULTILINE)


def all_commands(released_names):
    """Each as a list of words."""
    lines = COMMANDS + (COMMANDS_SINCE_0_2 if b"ACL" in released_names else "")
    lines += COMMANDS_SINCE_0_3 if b"DELIFEQ" in released_names else ""
    for line in lines.encode().splitlines():
        name, _, rest = line.partition(b" ")
        for arguments in rest.split(b" | ") if name else []:
            yield [name] + arguments.split()


def names_in(command, tree):
    """What programs look for in a reply."""
    kind, value = tree
    if command[:2] == [b"CONFIG", b"GET"] or command == [b"HELLO"]:
        return set(compare.leaves(tree)[0::2])
    if command == [b"COMMAND", b"LIST"]:
        return set(compare.leaves(tree))
    if kind not in b"$=" or value is None:
        return set()
    return {first or second for first, second in FIELD.findall(value)}


def keeps_form(command, before, now):
    """Whether a program that understood the reply before understands it now."""
    if before == now or command[0].startswith(WITH_SAME_ANSWER):
        return before == now
    old, new = resp.parse(before), resp.parse(now)
    if compare.is_error(old) or compare.is_error(new):
        return old[0] == new[0] and old[1].split()[0] == new[1].split()[0]
    return old[0] == new[0] and names_in(command, old) <= names_in(command, new)


def ask(port, command):
    """The reply on a connection of its own."""
    connection = resp.Connection(port, 2)
    try:
        return connection.ask([command])[0]
    finally:
        connection.close()
