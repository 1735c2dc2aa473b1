"""commands.py -- what every command may reach. A command that is not listed here fails the test.

The tables may also list commands of Redis that this version lacks; those rows are not used.
"""

# Commands with keys or channels. "r:list" is a list that the command reads, "w:" a key that it
# writes, "rw:" both, and "n:" a key for which either permission is enough. "c:" is a channel.
# "A,B args" stands for two commands with the same arguments.
KEYED = """
GET,DIGEST,DUMP,TTL,PTTL,EXPIRETIME,PEXPIRETIME,BITCOUNT r:string
STRLEN,TYPE,EXISTS,TOUCH,WATCH n:string
EXISTS,TOUCH,WATCH n:string n:list
OBJECT|ENCODING,OBJECT|FREQ,OBJECT|IDLETIME,OBJECT|REFCOUNT,MEMORY|USAGE n:string
DEBUG OBJECT r:string
DEBUG DIGEST-VALUE r:string r:list
GETRANGE,SUBSTR r:string 0 -1
GETBIT,BITPOS r:string 1
MGET,LCS r:string r:number
GETDEL,GETEX rw:string
INCR,DECR,INCREX rw:number
INCRBY,DECRBY,INCRBYFLOAT,GETSET rw:number 1
SET,SETNX,APPEND,DELIFEQ w:string v
SET rw:string v GET
SET rw:string v IFEQ v
SETEX,PSETEX,SETRANGE w:string 100000 v
MSET,MSETNX w:string v w:number 1
MSETEX 2 w:string v w:number 1 EX 1000
SETBIT rw:string 1 1
BITFIELD rw:string SET u8 0 1
BITFIELD,BITFIELD_RO r:string GET u8 0
BITOP OR w:new r:string r:number
DELEX,PERSIST w:string
DEL,UNLINK w:string w:list
EXPIRE,PEXPIRE,EXPIREAT,PEXPIREAT w:string 99999999999999
COPY r:string w:new
COPY r:string w:new DB 1 REPLACE
MOVE rw:string 1
RENAME,RENAMENX rw:string w:new
RESTORE w:new 0 PAYLOAD REPLACE
MIGRATE 127.0.0.1 PORT rw:new 1 1000
MIGRATE 127.0.0.1 PORT EMPTY 1 1000 AUTH keys KEYS rw:new rw:new
SORT,SORT_RO r:list ALPHA
SORT r:list ALPHA STORE w:new
SORT r:list ALPHA STORE app:other STORE w:new
SORT r:list ALPHA STORE by STORE w:new
SORT r:list STORE w:new BY store ALPHA
PFADD w:hll a
PFCOUNT r:hll r:new
PFMERGE rw:new r:hll
PFDEBUG GETREG r:hll
BF.ADD,BF.MADD,CF.ADD,CF.ADDNX w:new a
CF.DEL w:cuckoo a
BF.INSERT,CF.INSERT,CF.INSERTNX w:new ITEMS a
BF.RESERVE w:new 0.01 100
CF.RESERVE w:new 100
CF.COMPACT w:cuckoo
BF.LOADCHUNK w:bloom 2 a
CF.LOADCHUNK w:cuckoo 2 a
BF.EXISTS,BF.MEXISTS,BF.SCANDUMP r:bloom 0
CF.COUNT,CF.EXISTS,CF.MEXISTS,CF.SCANDUMP r:cuckoo 0
BF.CARD,BF.DEBUG,BF.INFO n:bloom
CF.DEBUG,CF.INFO n:cuckoo
JSON.GET,JSON.RESP,JSON.TYPE,JSON.DEBUG|MEMORY r:json
JSON.ARRLEN,JSON.OBJKEYS,JSON.OBJLEN,JSON.STRLEN r:json $
JSON.ARRINDEX r:json $ 1
JSON.MGET r:json r:new $
JSON.ARRPOP,JSON.CLEAR,JSON.DEL,JSON.FORGET,JSON.TOGGLE rw:json $
JSON.SET,JSON.MERGE,JSON.ARRAPPEND,JSON.NUMINCRBY,JSON.NUMMULTBY,JSON.NUMPOWBY rw:json $ 1
JSON.ARRINSERT,JSON.ARRTRIM rw:json $ 0 1
JSON.STRAPPEND rw:json $ "a"
JSON.MSET rw:json $ 1 rw:new $ 1
CMS.INITBYDIM w:new 10 2
CMS.INITBYPROB w:new 0.1 0.1
CMS.INCRBY rw:cms a 1
CMS.MERGE w:cms 2 r:cms2 r:cms2 WEIGHTS 1 2
CMS.INFO r:cms
CMS.QUERY r:cms a
TOPK.RESERVE w:new 1
TOPK.ADD,TOPK.INCRBY rw:topk a 1
TOPK.INFO,TOPK.LIST r:topk
TOPK.COUNT,TOPK.QUERY r:topk a
FT.SUGADD rw:suggestions a 1
FT.SUGDEL w:suggestions a
FT.SUGGET r:suggestions EMPTY
FT.SUGLEN n:suggestions
FT.ADD index rw:hash 1 REPLACE PARTIAL FIELDS f v
FT.DEL index w:hash
FT.GET index r:hash
FT.MGET index r:hash r:hash
TDIGEST.CREATE w:new
TDIGEST.ADD w:tdigest 1
TDIGEST.RESET w:tdigest
TDIGEST.MERGE rw:new 2 r:tdigest r:tdigest OVERRIDE
TDIGEST.INFO,TDIGEST.MIN,TDIGEST.MAX r:tdigest
TDIGEST.CDF,TDIGEST.QUANTILE,TDIGEST.TRIMMED_MEAN r:tdigest 0 1
TDIGEST.RANK,TDIGEST.REVRANK,TDIGEST.BYRANK,TDIGEST.BYREVRANK r:tdigest 0
TS.CREATE w:new
TS.ALTER w:series RETENTION 0
TS.ADD rw:series 5 1
TS.MADD rw:series 5 1 rw:compacted 5 1
TS.INCRBY,TS.DECRBY rw:series 1
TS.DEL w:series 0 9
TS.CREATERULE rw:series w:series2 AGGREGATION avg 10
TS.DELETERULE w:series w:compacted
TS.GET,TS.INFO r:series
TS.RANGE,TS.REVRANGE r:series - +
HGETALL,HKEYS,HVALS,HRANDFIELD r:hash
HLEN n:hash
HGET,HMGET r:hash f
HEXISTS,HSTRLEN n:hash f
HSCAN r:hash 0
HDEL w:hash f
HSET,HMSET,HSETNX w:hash f v
HINCRBY,HINCRBYFLOAT rw:hash n 1
HEXPIRE,HPEXPIRE,HEXPIREAT,HPEXPIREAT w:hash 9999999999 FIELDS 1 f
HEXPIRETIME,HPEXPIRETIME,HTTL,HPTTL r:hash FIELDS 1 f
HPERSIST w:hash FIELDS 1 f
HGETDEL,HGETEX rw:hash FIELDS 1 f
HSETEX w:hash FIELDS 1 f v
LLEN n:list
LINDEX,LPOS r:list 0
LRANGE r:list 0 -1
LPUSH,RPUSH,LPUSHX,RPUSHX w:list v
LINSERT w:list BEFORE a b
LREM,LSET,LTRIM w:list 0 1
LPOP,RPOP rw:list
BLPOP,BRPOP rw:new rw:list 1
LMPOP 2 rw:new rw:list LEFT
BLMPOP 1 2 rw:new rw:list LEFT
RPOPLPUSH rw:list w:new
BRPOPLPUSH rw:list w:new 1
LMOVE,LMOVEM rw:list w:new LEFT LEFT
BLMOVE,BLMOVEM rw:list w:new LEFT LEFT 1
SCARD n:set
SISMEMBER n:set a
SMEMBERS,SRANDMEMBER r:set
SMISMEMBER,SSCAN r:set 0
SADD,SREM w:set a
SPOP rw:set
SMOVE rw:set w:new a
SDIFF,SINTER,SUNION r:set r:new
SDIFFSTORE,SINTERSTORE,SUNIONSTORE w:new r:set r:set
SINTERCARD,SUNIONCARD,SDIFFCARD 2 r:set r:new
ZCARD n:zset
ZRANDMEMBER r:zset
ZSCORE,ZMSCORE,ZRANK,ZREVRANK,ZSCAN r:zset 0
ZCOUNT,ZRANGE,ZREVRANGE,ZRANGEBYSCORE,ZREVRANGEBYSCORE r:zset 0 1
ZLEXCOUNT,ZRANGEBYLEX,ZREVRANGEBYLEX r:zset - +
ZADD,ZREM,ZREMRANGEBYRANK,ZREMRANGEBYSCORE w:zset 0 1
ZREMRANGEBYLEX w:zset - +
ZINCRBY rw:zset 1 a
ZPOPMIN,ZPOPMAX rw:zset
BZPOPMIN,BZPOPMAX rw:new rw:zset 1
ZMPOP 2 rw:new rw:zset MIN
BZMPOP 1 2 rw:new rw:zset MIN
ZDIFF,ZINTER,ZUNION,ZINTERCARD 2 r:zset r:set
ZDIFFSTORE,ZINTERSTORE,ZUNIONSTORE w:new 2 r:zset r:set
ZRANGESTORE w:new r:zset 0 -1
GEOADD w:zset 1 1 a
GEODIST,GEOHASH,GEOPOS r:zset a a
GEORADIUS,GEORADIUS_RO r:zset 1 1 9 km
GEORADIUS r:zset 1 1 9 km STORE w:new
GEORADIUS r:zset 1 1 9 km STORE app:other STORE w:new
GEORADIUS r:zset 1 1 9 km STOREDIST app:other COUNT 1 STOREDIST w:new
GEORADIUSBYMEMBER,GEORADIUSBYMEMBER_RO r:zset a 9 km
GEORADIUSBYMEMBER r:zset a 9 km STORE app:other STORE w:new
GEORADIUSBYMEMBER r:zset a 9 km STORE app:other STOREDIST w:new
GEOSEARCH r:zset FROMMEMBER a BYRADIUS 9 km
GEOSEARCHSTORE w:new r:zset FROMMEMBER a BYRADIUS 9 km
XLEN n:stream
XRANGE,XREVRANGE r:stream - +
XINFO|STREAM,XINFO|GROUPS r:stream
XINFO|CONSUMERS,XPENDING r:stream g
XREAD COUNT 1 STREAMS r:new r:stream 0 0
XREADGROUP GROUP g c STREAMS r:stream >
XREADGROUP COUNT 1 GROUP g streams STREAMS r:stream >
XADD w:stream * f v
XDEL,XSETID w:stream 9-9
XDELEX w:stream IDS 1 1-1
XTRIM w:stream MAXLEN 0
XACK w:stream g 1-1
XACKDEL w:stream g IDS 1 1-1
XNACK w:stream g FAIL IDS 1 1-1
XCFGSET w:stream IDMP-MAXSIZE 5
XIDMPRECORD w:stream p i 1-1
XCLAIM,XAUTOCLAIM w:stream g c 0 1-1
XGROUP|CREATE w:stream other 0
XGROUP|SETID,XGROUP|CREATECONSUMER,XGROUP|DELCONSUMER w:stream g 0
XGROUP|DESTROY w:stream g
EVAL return(1) 2 rw:string rw:list
EVAL_RO return(1) 2 r:string r:list
EVALSHA DIGEST 2 rw:string rw:list
EVALSHA_RO DIGEST 2 r:string r:list
FCALL one 2 rw:string rw:list
FCALL_RO one 2 r:string r:list
PUBLISH,SPUBLISH c:news hello
SUBSCRIBE,SSUBSCRIBE c:news c:more
PSUBSCRIBE c:*
"""

# Subcommands of QUORUM, each with rules that must deny it although they do not name it. All
# arguments are harmless.
EQUIVALENTS = {
    "QUORUM USERS NX EMPTY": ["-acl", "-acl|setuser", "-acl|deluser", "-acl|load"],
    "QUORUM SET NX maxmemory 0": ["-config", "-config|set"],
    "QUORUM BACKUP END": ["-sync -psync", "-acl"],
    "QUORUM ADD node-1 nowhere": ["-sync -psync", "-acl", "-cluster", "-cluster|meet"],
    "QUORUM ADDRESSES nobody RAFT nowhere": ["-sync -psync", "-acl", "-cluster|meet"],
    "QUORUM DEMOTE nobody": ["-cluster|forget"],
    "QUORUM ADMIT-SHARD": ["-cluster|failover"],
    "QUORUM CANCEL-MOVE 1": ["-cluster|setslot"],
    "QUORUM MARK-DRAINED 9": ["-cluster|setslot"],
    "QUORUM MOVE-SLOTS 1 1": ["-cluster|setslot"],
    "QUORUM REBALANCE-LOCK nobody 0": ["-cluster|setslot"],
    "QUORUM REMOVE-SHARD 1": ["-cluster|forget"],
    "QUORUM REPLACE-SHARD STEP 1 x": ["-acl", "-cluster|failover", "-flushall"],
    "QUORUM PROMOTE nobody": ["-cluster|meet"],
    "QUORUM REMOVE nobody": ["-cluster|forget"],
    "QUORUM LOCKS": ["-slowlog", "-slowlog|get"],
    "QUORUM SPANNING-SCRIPTS": ["-slowlog", "-slowlog|get"],
    "QUORUM TRANSFER nobody": ["-failover", "-cluster|failover"],
}

# Commands that ignore key patterns, as in Redis, or act on the whole node. "-@dangerous" denies them.
DANGEROUS = """
flushall flushdb swapdb keys sync psync monitor shutdown replicaof slaveof failover slowlog|get
quorum|forget-sessions quorum|pause-expiry quorum|renew-scripts quorum|retry quorum|skip
""".split()

# Commands that ignore key patterns, as in Redis, and return names of keys but no values.
NAMES = "scan randomkey cluster|getkeysinslot".split()

# All other commands. The test gives them the name of a protected key for every argument.
KEYLESS = """
acl|cat,deluser,dryrun,genpass,getuser,help,list,load,log,save,setuser,users,whoami
client|caching,capa,getname,getredir,help,id,index,info,kill,list,no-evict,no-touch,pause,reply,routing
client|session,setinfo,setname,tracking,trackinginfo,unblock,unpause
cluster|addslots,addslotsrange,bumpepoch,count-failure-reports,countkeysinslot,delslots
cluster|delslotsrange,failover,flushslots,forget,help,info,keyslot,links,meet,myid,myshardid,nodes
cluster|replicas,replicate,reset,saveconfig,set-config-epoch,setslot,shards,slaves,slot-stats,slots
command command|count,docs,getkeys,getkeysandflags,help,info,list
config|get,help,resetstat,rewrite,set
function|delete,dump,flush,help,kill,list,load,restore,stats
latency|doctor,graph,help,histogram,history,latest,reset
memory|doctor,help,malloc-stats,purge,stats module|help,list,load,loadex,unload
pubsub|channels,help,numpat,numsub,shardchannels,shardnumsub
quorum|changes,help,members,shards script|debug,exists,flush,help,kill,load,show
slowlog|help,len,reset hotkeys|get,help,reset,start,stop
ft._list ft.aggregate ft.aliasadd ft.aliasdel ft.aliasupdate ft.alter ft.create ft.cursor|del,gc,help,read
ft.drop ft.dropindex ft.hybrid ft.info ft.profile ft.search ft.tagvals
ft.aliaslist ft.config|get,help,set ft.explain ft.explaincli ft.syndump ft.synupdate
ts.mget ts.mrange ts.mrevrange ts.queryindex ts.querylabels
json.debug|help object|help xgroup|help xinfo|help
asking auth bgrewriteaof bgsave dbsize discard echo exec hello info lastsave lolwut multi pfselftest
ping punsubscribe quit readonly readwrite replconf reset role save select sunsubscribe time
unsubscribe unwatch wait waitaof
"""

# HTTP routes: a request, its body, and rules that must deny it. A key in it is a protected one.
ROUTES = [
    ("/get?key=secret:string", None, ["-get", "resetkeys ~app:*", "resetkeys %W~*"]),
    ("/put", {"key": "secret:string", "value": "v"}, ["-set", "resetkeys %R~*"]),
    ("/delete?key=secret:string", {}, ["-del", "resetkeys %R~*"]),
    ("/cmd", ["GET", "secret:string"], ["-get", "resetkeys ~app:*"]),
    ("/changes", None, ["-quorum|changes", "-@pubsub"]),
    ("/backup", None, ["-quorum|backup", "-sync -psync", "-acl"]),
    ("/status", None, ["-info"]),
    ("/metrics", None, ["-info"]),
    ("/history", None, ["-info"]),
    ("/memory", None, ["-scan", "-memory|usage"]),
    ("/cluster/members", None, ["-quorum|members"]),
    ("/cluster/shards", None, ["-quorum|shards"]),
    ("/cluster/add", {"nodeId": "node-1", "raftAddr": "127.0.0.1:1"}, ["-sync -psync", "-cluster"]),
    ("/cluster/remove", {"nodeId": "nobody"}, ["-quorum|remove", "-cluster|forget"]),
    ("/cluster/demote", {"nodeId": "nobody"}, ["-quorum|demote", "-cluster|forget"]),
    ("/cluster/promote", {"nodeId": "nobody"}, ["-quorum|promote", "-cluster|meet"]),
]

# Routes that need no password. They tell nothing about keys or users.
PUBLIC_ROUTES = ["/health", "/version", "/openapi.json", "/livez", "/readyz", "*"]


def keyed() -> list[list[str]]:
    """The rows of KEYED, one for each command. The first word is a name as COMMAND LIST has it."""
    rows = [line.split() for line in KEYED.strip().splitlines()]
    return [[name.lower(), *row[1:]] for row in rows for name in row[0].split(",")]


def keyless() -> list[str]:
    names = []
    for word in KEYLESS.split():
        container, bar, subcommands = word.rpartition("|")
        names += [container + bar + name for name in subcommands.split(",")]
    return names
