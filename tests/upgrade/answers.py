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
COMMANDS_SINCE_0_4 = """
QUORUM ADMIT-SHARD | LOCKS | REPLACE-SHARD nonsense 9 x | SPANNING-SCRIPTS
FT.CURSOR HELP
"""
COMMANDS_SINCE_0_5 = """
QUORUM MARK-DRAINED 9
FT.CONFIG HELP TIMEOUT
"""
# Asked as a whole of a node of each version, which must give the same replies.
MODULE_COMMANDS = """
FLUSHALL
FT.CREATE index ON JSON SCHEMA $.rows[?(@.tags[*])].id AS id NUMERIC $.rows[*].tags[*] AS tag TAG
FT.ALTER index SCHEMA ADD $.name AS name TEXT
FT.ALIASADD alias index
FT.ALIASUPDATE alias index
JSON.SET doc $ {"name":"n","on":true,"list":[1,2,3,4],"rows":[{"id":1,"tags":["a","b"]},{"id":2,"tags":["a"]}]}
JSON.MSET doc $.first 1 doc $.absent.second 2
JSON.MERGE doc $ {"first":null,"third":3}
JSON.NUMINCRBY doc $..[?(@==3)] 10
JSON.NUMMULTBY doc $.list[0,0] 2
JSON.NUMPOWBY doc $.list[*] 2
JSON.ARRAPPEND doc $..tags "c"
JSON.ARRINSERT doc $.list 1 7
JSON.ARRPOP doc $..tags
JSON.ARRTRIM doc $.list 0 3
JSON.STRAPPEND doc $.name "s"
JSON.TOGGLE doc $.on
JSON.ARRINDEX doc $.list 7
JSON.ARRLEN doc $.list
JSON.OBJKEYS doc
JSON.OBJLEN doc
JSON.STRLEN doc $.name
JSON.TYPE doc $.*
JSON.RESP doc
JSON.DEBUG HELP | MEMORY nothing
FT.SEARCH alias @id:[1 2] | index * RETURN 1 id
FT.AGGREGATE index * LOAD 1 @name
FT.TAGVALS index tag
FT.CURSOR DEL index 1 | READ index 1
FT.INFO nothing
FT._LIST
FT.ALIASDEL alias
FT.DROP nothing
FT.DROPINDEX index
JSON.DEL doc $.rows[?(!@.tags[*])]
JSON.FORGET doc $.list[1:3]
JSON.GET doc
JSON.CLEAR doc $.*
JSON.MGET doc nothing $
BF.RESERVE bloom 0.01 2
BF.ADD bloom a
BF.MADD bloom b c d
BF.INSERT bloom ITEMS d e
BF.EXISTS bloom a
BF.MEXISTS bloom e f
BF.CARD bloom
BF.INFO bloom
BF.DEBUG bloom
BF.SCANDUMP bloom 0
BF.LOADCHUNK bloom 1 nonsense
CF.RESERVE cuckoo 4
CF.ADD cuckoo a
CF.ADDNX cuckoo a
CF.INSERT cuckoo ITEMS a b c d e f g h i j
CF.INSERTNX cuckoo ITEMS j k
CF.DEL cuckoo a | cuckoo b | cuckoo c
CF.COMPACT cuckoo
CF.COUNT cuckoo a
CF.EXISTS cuckoo b
CF.MEXISTS cuckoo c d
CF.INFO cuckoo
CF.DEBUG cuckoo
CF.SCANDUMP cuckoo 0
CF.LOADCHUNK cuckoo 1 nonsense
CMS.INITBYDIM counts 20 2 | sum 20 2
CMS.INITBYPROB other 0.1 0.1
CMS.INCRBY counts a 3
CMS.MERGE sum 2 counts counts
CMS.QUERY sum a
CMS.INFO other
TOPK.RESERVE top 2 1000 2 0.9
TOPK.ADD top a b a
TOPK.INCRBY top c 5
TOPK.QUERY top c
TOPK.COUNT top c
TOPK.LIST top WITHCOUNT
TOPK.INFO top
TDIGEST.CREATE digest
TDIGEST.ADD digest 1 2 3 4
TDIGEST.MERGE merged 2 digest digest
TDIGEST.RESET digest
TDIGEST.BYRANK merged 1
TDIGEST.BYREVRANK merged 1
TDIGEST.CDF merged 2
TDIGEST.MAX merged
TDIGEST.MIN merged
TDIGEST.QUANTILE merged 0.5
TDIGEST.RANK merged 2
TDIGEST.REVRANK merged 2
TDIGEST.TRIMMED_MEAN merged 0.1 0.9
TDIGEST.INFO merged
DUMP doc | bloom | cuckoo | sum | top | merged
"""
MODULE_COMMANDS_SINCE_0_5 = """
FT.CREATE names PREFIX 1 name- SCHEMA name TEXT
FT.SYNUPDATE names 1 bob robert
FT.SYNDUMP names
FT.ADD names name-1 1 FIELDS name robert
FT.SEARCH names bob
FT.GET names name-1
FT.MGET names name-1 name-2
FT.EXPLAIN names running
FT.EXPLAINCLI names running
FT.PROFILE nothing SEARCH QUERY bob
FT.HYBRID names SEARCH bob VSIM @nothing $v PARAMS 2 v abcd
FT.CURSOR GC names 0
FT.CONFIG SET MINPREFIX 2 | GET MINPREFIX
FT.DEL names name-1
FT.DROPINDEX names
FT.SUGADD words hello 1 | words help 2
FT.SUGGET words hal FUZZY WITHSCORES
FT.SUGDEL words hello
FT.SUGLEN words
"""
WITH_SAME_ANSWER = (b"GEORADIUS", b"ZRANGE")
# name:value a line, or name=value in one.
FIELD = re.compile(rb"^([\w-]+):|(?:^|[ ,])([\w-]+)=", re.MULTILINE)


def all_commands(released_names):
    """Each as a list of words."""
    lines = COMMANDS + (COMMANDS_SINCE_0_2 if b"ACL" in released_names else "")
    lines += COMMANDS_SINCE_0_3 if b"DELIFEQ" in released_names else ""
    lines += COMMANDS_SINCE_0_5 if b"FT.SUGADD" in released_names else ""
    return parse(lines + (COMMANDS_SINCE_0_4 if b"JSON.SET" in released_names else ""))


def module_commands(released_names):
    lines = MODULE_COMMANDS if b"JSON.SET" in released_names else ""
    return parse(lines + (MODULE_COMMANDS_SINCE_0_5 if b"FT.SUGADD" in released_names else ""))


def parse(lines):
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
