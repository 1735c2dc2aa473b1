/* random_commands.c -- see random_commands.h. In a pattern:
 *
 *     @t  a key of the type t         ?  a key of any type        &  a lifetime
 *     ^   a number below 3            #  one below 40             %  one below 2000
 *     $   a text, mostly short        ~  a time that is near      =  DUMP of some key
 *     !   the ID of an entry of the last key that was named       +  the next ID for that key
 *     [x] x a few times, rarely many times                        {x} x 1500 times
 */
#include "unit/command/undo/random_commands.h"

#include <stdio.h>

#include "base/bytes.h"
#include "command/rdb/dump.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/stream/stream.h"

enum { FILL_COUNT = 1500 };

const char *const random_commands_fillers[] = {
    "RPUSH l0{ $}",
    "HSET h0{ f% $}",
    "HSET h0{ g%% $}",
    "SADD e0{ %%}",
    "ZADD z0{ % m%%}",
    "SET s0 {$}",
    "MSET{ d^# 1}",
    "XGROUP CREATE x0 g0 0 MKSTREAM",
    "CMS.INITBYDIM M0 600 2",
    "CMS.INCRBY M0 a 1",
    "TOPK.RESERVE K0 5 3 2 0.9",
    "FT.SUGADD S0 t0 1",
    "FT.SUGADD S0 t1 1",
    "TDIGEST.CREATE T0",
    "TDIGEST.CREATE T1",
    "TDIGEST.ADD T1[ %]",
    "TS.CREATE R0 DUPLICATE_POLICY SUM",
    "TS.CREATE R1",
    "TS.CREATERULE R0 R1 AGGREGATION avg 50",
    "FT.CREATE index SKIPINITIALSCAN SCHEMA n NUMERIC", /* which a flush removes */
    "FT.ALIASADD alias index",
    "JSON.SET j0 . \\{\"n\":1,\"t\":true,\"s\":\"\",\"a\":\\[{%,}1\\],\"o\":\\{\"n\":1\\}\\}",
    NULL};

#define DOCUMENT                                                                                   \
    "\\{\"n\":%,\"t\":true,\"s\":\"$\",\"a\":\\[[%,]1\\],\"o\":\\{\"n\":1,\"a\":\\[\\[\\]\\]\\}"   \
    "\\}"

static const char *const common[] = {
    "APPEND @s $",
    "APPEND @s [$]",
    "SETRANGE @s % $",
    "SETRANGE @s # [$]",
    "SETBIT @s %# 1",
    "BITFIELD @s INCRBY u8 % 7",
    "INCR @n",
    "DECR @n",
    "INCRBY @n %%",
    "DECRBY @n #",
    "INCRBYFLOAT n3 1.5",
    "INCREX @n BYINT % UBOUND %% PX & ENX",
    "INCREX n3 BYFLOAT 1.5 UBOUND % SATURATE PERSIST",
    "SET t% $ PX &",
    "SET p% $",
    "SETNX p% $",
    "SETEX t# 1 $",
    "PSETEX t# & $",
    "MSET[ p% $]",
    "MSETNX p% $ p% $",
    "MSETEX 2 t# $ t# $ PX &",
    "DEL[ p%]",
    "GETDEL d^#",
    "GETEX @s PX &0",
    "GETEX @s PERSIST",
    "DELEX d^# IFNE a",
    "DELIFEQ d^# 1",
    "BF.RESERVE b# 0.01 %1",
    "BF.ADD @b %",
    "BF.MADD @b[ %]",
    "BF.INSERT @b CAPACITY %1 ITEMS[ %]",
    "BF.LOADCHUNK @b 9 %",
    "CF.RESERVE c# %4",
    "CF.ADD @c ^",
    "CF.ADDNX @c #",
    "CF.INSERT @c CAPACITY #4 ITEMS 0 1 2[ %]",
    "CF.INSERTNX @c CAPACITY %4 ITEMS 0 1 2[ %]",
    "CF.DEL @c ^",
    "CF.COMPACT @c",
    "CF.LOADCHUNK @c 5 %",
    "PFADD @y[ %]",
    "PFCOUNT @y",
    "PFMERGE @y @y @y",
    "PFDEBUG TODENSE @y",

    "RPUSH @l[ $ #]",
    "LPUSH @l[ # $]",
    "RPUSHX @l #",
    "LPUSHX @l $",
    "LPOP @l",
    "RPOP @l",
    "LPOP @l #",
    "RPOP @l #",
    "LSET @l # $",
    "LSET @l -% $",
    "LINSERT @l BEFORE # $",
    "LREM @l -^ #",
    "LREM @l 0 #",
    "LMOVE @l @l LEFT RIGHT",
    "RPOPLPUSH @l @l",
    "LTRIM @l ^ -1^",
    "LMPOP 2 @l @l LEFT COUNT 3",
    "BLMOVE @l @l RIGHT LEFT 0",
    "LMOVEM @l @l LEFT LEFT COUNT 1# OBO",
    "BLMOVEM @l @l RIGHT RIGHT 0 EXACTLY 1^ BULK",
    "BLMPOP 0 1 @l RIGHT",
    "BLPOP @l 0",
    "BRPOP @l 0",
    "BRPOPLPUSH @l @l 0",
    "LRANGE @l # %",

    "HSET @h[ f# $]",
    "HSET @h[ f% #]",
    "HMSET @h f# $",
    "HSETNX @h f# $",
    "HDEL @h[ f#]",
    "HDEL @h[ f%]",
    "HINCRBY @h i^ 1",
    "HINCRBYFLOAT @h j^ 0.5",
    "HPEXPIRE @h & FIELDS 3 f# f# f%",
    "HEXPIRE @h ^ FIELDS 1 f#",
    "HPEXPIREAT @h ~ FIELDS 2 f# f%",
    "HEXPIREAT @h 2% FIELDS 1 f#",
    "HPERSIST @h FIELDS 2 f# f#",
    "HGETDEL @h FIELDS 2 f# f%",
    "HGETEX @h PX & FIELDS 2 f# f#",
    "HSETEX @h PX & FIELDS 2 f# $ f# #",
    "HSETEX @h KEEPTTL FIELDS 1 f# $",
    "HSCAN @h # COUNT 20",
    "HRANDFIELD @h 3",

    "SADD @e[ #]",
    "SADD @e[ %]",
    "SADD @e $",
    "SREM @e[ #]",
    "SREM @e[ %]",
    "SPOP @e",
    "SPOP @e #",
    "SMOVE @e @e #",
    "SRANDMEMBER @e 3",
    "SSCAN @e 0",

    "ZADD @z[ # m#]",
    "ZADD @z[ % m%]",
    "ZADD @z # $",
    "ZINCRBY @z 1.5 m#",
    "ZREM @z[ m#]",
    "ZREM @z[ m%]",
    "ZPOPMIN @z",
    "ZPOPMAX @z #",
    "BZPOPMIN @z 0",
    "BZPOPMAX @z 0",
    "ZMPOP 1 @z MIN COUNT 2",
    "BZMPOP 0 1 @z MAX",
    "ZREMRANGEBYRANK @z # #",
    "ZREMRANGEBYSCORE @z # #",
    "ZREMRANGEBYLEX @z (m# (m#",
    "ZRANDMEMBER @z 3",
    "GEOADD @g[ # # p#]",

    "XADD @x + a $",
    "XADD @x + a # b $",
    "XADD @x + a #",
    "XADD @x + a #",
    "XADD @x * a #",
    "XADD @x MAXLEN 1%# + a $",
    "XADD @x MAXLEN \\~ 1%# + a $",
    "XADD @x ACKED MAXLEN % + a #",
    "XADD @x IDMP p^ i# * a #",
    "XADD @x IDMP p# i^ MAXLEN 1%# * a #",
    "XADD @x IDMPAUTO p^ * a ^",
    "XADD @x IDMP p^ i^ REPLAYED ! a #",
    "XIDMPRECORD @x p^ i% !",
    "XCFGSET @x IDMP-MAXSIZE 1^ IDMP-DURATION 1",
    "XDEL @x[ !]",
    "XDELEX @x DELREF IDS 2 ! !",
    "XDELEX @x ACKED IDS 1 !",
    "XGROUP CREATE @x g^ 0 MKSTREAM",
    "XREADGROUP GROUP g^ c^ COUNT 3 STREAMS @x >",
    "XREADGROUP GROUP g^ c^ COUNT 1# STREAMS @x >",
    "XREADGROUP GROUP g^ c^ COUNT 2 STREAMS @x 0",
    "XREADGROUP GROUP g^ c^ COUNT 3 CLAIM ^ STREAMS @x >",
    "XACK @x g^[ !]",
    "XACKDEL @x g^ IDS 2 ! !",
    "XNACK @x g^ SILENT IDS 3 ! ! !",
    "XNACK @x g^ FATAL IDS 2 ! ! FORCE",
    "XREADGROUP GROUP g^ c^ MAXSIZE 1# CLAIM % STREAMS @x >",
    "XAUTOCLAIM @x g^ c^ 0 ! COUNT 9",
    "XCLAIM @x g^ c^ 0[ !] FORCE",
    "XGROUP CREATECONSUMER @x g^ c#",
    "XINFO STREAM @x FULL COUNT 3",

    "PEXPIRE ? &00",
    "PERSIST ?",
    "PERSIST ?",
    "PERSIST ?",
    "CMS.INITBYDIM @M 600 2",
    "CMS.INITBYPROB m% 0.1 0.1",
    "CMS.INCRBY @M[ $ #]",
    "CMS.MERGE M0 2 M0 M0 WEIGHTS 1 ^",
    "TOPK.RESERVE @K 5 3 2 0.9",
    "TOPK.RESERVE k% 1",
    "TOPK.ADD @K[ $]",
    "TOPK.INCRBY @K[ $ %]",
    "FT.SUGADD S0 t# -^.5 INCR PAYLOAD $",
    "FT.SUGDEL S0 t^",
    "FT.ADD index @h 0.5 REPLACE PARTIAL FIELDS f% $",
    "FT.DEL alias h2",
    "TDIGEST.CREATE @T",
    "TDIGEST.CREATE u% COMPRESSION 1",
    "TDIGEST.ADD @T[ %]",
    "TDIGEST.MERGE @T 1 @T",
    "TDIGEST.RESET T1",
    "TS.CREATE v% LABELS a b#",
    "TS.ALTER @R RETENTION %## LABELS a b#",
    "TS.ADD @R %# %.% ON_DUPLICATE LAST",
    "TS.MADD[ @R %# %.%]",
    "TS.INCRBY @R % TIMESTAMP 2%#",
    "TS.DECRBY @R % TIMESTAMP 2%#",
    "TS.DEL @R %# %#",
    "TS.CREATERULE R0 @R AGGREGATION twa 1#",
    "TS.DELETERULE R0 @R",
    ("JSON.SET @j . " DOCUMENT),
    "JSON.SET @j f# \"$\"",
    ("JSON.MSET j1 . " DOCUMENT " @j o.f# %"),
    "JSON.MERGE @j . \\{\"f#\":null,\"o\":\\{\"g#\":%\\}\\}",
    "JSON.NUMINCRBY @j ..n #",
    "JSON.NUMMULTBY @j a\\[^:9\\] ^.5",
    "JSON.NUMPOWBY @j ..n ^",
    "JSON.TOGGLE @j t",
    "JSON.STRAPPEND @j s \"[$]\"",
    "JSON.ARRAPPEND @j ..a[ %]",
    "JSON.ARRINSERT @j ..a ^[ %]",
    "JSON.ARRPOP @j ..a #",
    "JSON.ARRTRIM @j a ^ -^",
    "JSON.CLEAR @j o.*",
    "JSON.DEL @j a\\[#::%1\\]",
    "JSON.FORGET @j \\[\"f#\",\"f#\"\\]",
    "JSON.FORGET @j ..a",
    "RANDOMKEY",
    "OBJECT ENCODING ?",
};

/* Most of these destroy much. */
static const char *const rare[] = {
    "SET @s $",
    "SET @s [$] KEEPTTL",
    "GETSET @s $",
    "BITOP XOR @s @s @s",
    "DEL ?",
    "UNLINK ?",
    "RENAME ? ?",
    "RENAME @l @l",
    "RENAME @x @x",
    "RENAME @h @h",
    "RENAME @s @s",
    "RENAMENX ? ?",
    "COPY @h @h REPLACE",
    "COPY @x @x DB ^ REPLACE",
    "COPY ? ? REPLACE",
    "MOVE ? ^",
    "RESTORE ? 0 = REPLACE",
    "DUMP ?",
    "PEXPIRE ? &",
    "EXPIRE ? ^",
    "PEXPIREAT ? ~",
    "EXPIREAT ? 2%",
    "LTRIM @l # -%",
    "SORT @l ALPHA STORE @l",
    "SUNIONSTORE @e @e @e",
    "SINTERSTORE @e @e @e",
    "SDIFFSTORE @e @e @e",
    "SPOP @e %",
    "ZUNIONSTORE @z 2 @z @z",
    "ZINTERSTORE @z 2 @z @z",
    "ZDIFFSTORE @z 2 @z @z",
    "ZRANGESTORE @z @z # %",
    "ZREMRANGEBYRANK @z 0 -1",
    "ZREMRANGEBYRANK @z # %",
    "GEORADIUS @g # # 900 km STORE @z",
    "GEORADIUSBYMEMBER @g p# 900 km STORE @g",
    "GEOSEARCHSTORE @g @g FROMLONLAT # # BYRADIUS 2000 km",
    "XTRIM @x MAXLEN %",
    "XTRIM @x MAXLEN \\~ %",
    "XTRIM @x MINID !",
    "XTRIM @x MAXLEN # ACKED",
    "XTRIM @x MAXLEN % DELREF",
    "XTRIM @x MAXLEN 0",
    "XSETID @x +",
    "XSETID @x %",
    "XGROUP DESTROY @x g^",
    "XGROUP DELCONSUMER @x g^ c^",
    "XGROUP SETID @x g^ !",
};

static const char *const flushes[] = {"FLUSHDB", "FLUSHALL", "SWAPDB ^ ^", "SWAPDB 0 1"};

#define CHOOSE(prng, array) (array)[prng_below(prng, sizeof(array) / sizeof(*(array)))]

const char *random_commands_choose(struct prng *prng, char focus, bool may_flush)
{
    if (may_flush && prng_below(prng, 25) == 0) {
        return CHOOSE(prng, flushes);
    }
    bool is_rare = prng_below(prng, 8) == 0;
    bool is_free = focus == 0 || prng_below(prng, 5) == 0;
    for (;;) {
        const char *pattern = is_rare ? CHOOSE(prng, rare) : CHOOSE(prng, common);
        if (is_free || strstr(pattern, (char[]){'@', focus, 0}) != NULL) {
            return pattern;
        }
    }
}

struct expansion {
    const struct command_source *source;
    struct buf *out;
    struct buf word;
    char key[3]; /* the last one named */
};

static unsigned below(const struct expansion *expansion, uint64_t bound)
{
    return (unsigned)prng_below(expansion->source->prng, bound);
}

/* The keys with the number 0 are the large ones. */
static const struct item *choose_key(struct expansion *expansion, char type)
{
    expansion->key[0] = type != 0 ? type : "slhezx"[below(expansion, 6)];
    expansion->key[1] = "0012"[below(expansion, 4)];
    return keyspace_peek(expansion->source->keyspace, expansion->source->database,
                         slice_of_string(expansion->key));
}

static void put_id(struct expansion *expansion, bool is_next)
{
    const struct item *item = keyspace_peek(
        expansion->source->keyspace, expansion->source->database, slice_of_string(expansion->key));
    struct stream_entry entry = {.id = {1, 0}};
    if (item != NULL && keyspace_item_type(item) == VALUE_TYPE_STREAM) {
        const struct stream *stream = stream_of_const(keyspace_row_value(item).container);
        uint64_t last_ms = stream_head(stream)->last_id.ms;
        entry.id.ms = last_ms + 1;
        if (!is_next) {
            uint64_t span = below(expansion, 2) == 0 ? 100 : 2000;
            uint64_t ms = below(expansion, 2) == 0 && last_ms > span
                              ? last_ms - below(expansion, span)
                              : stream_first_id(stream).ms + below(expansion, span);
            struct stream_walk walk;
            stream_walk_begin(&walk, stream, (struct stream_id){ms, 0}, STREAM_ID_MAX, false);
            (void)stream_walk_next(&walk, &entry);
        }
    }
    buf_append_format(&expansion->word, "%llu-%llu", (unsigned long long)entry.id.ms,
                      (unsigned long long)entry.id.seq);
}

static void put_symbol(struct expansion *expansion, char symbol)
{
    struct buf *word = &expansion->word;
    if (symbol == '^' || symbol == '#' || symbol == '%') {
        buf_append_format(word, "%u",
                          below(expansion, symbol == '^'   ? 3
                                           : symbol == '#' ? 40
                                                           : 2000));
    } else if (symbol == '&' || symbol == '~') {
        int64_t base = symbol == '&' ? 1 : keyspace_clock(expansion->source->keyspace);
        buf_append_format(word, "%lld", (long long)base + below(expansion, 100));
    } else if (symbol == '$') {
        int width = (int)below(expansion, below(expansion, 40) == 0 ? 400 : 20);
        buf_append_format(word, "v%0*u", width, below(expansion, 1000));
    } else if (symbol == '!' || symbol == '+') {
        put_id(expansion, symbol == '+');
    } else if (symbol == '=') {
        const struct item *item = choose_key(expansion, 0);
        struct value value = item == NULL ? value_of_integer(1) : keyspace_row_value(item);
        dump_write_plain(&value, word);
    } else if (symbol == ' ') {
        bytes_put_slice(expansion->out, buf_slice(word));
        buf_clear(word);
    } else {
        buf_append_byte(word, (uint8_t)symbol);
    }
}

/* Returns the end of the pattern, or of the repeated part. */
static const char *expand(struct expansion *expansion, const char *at)
{
    for (; *at != '\0' && *at != ']' && *at != '}'; at++) {
        if (*at == '[' || *at == '{') {
            unsigned count =
                *at == '{' ? FILL_COUNT : 1 + below(expansion, below(expansion, 12) == 0 ? 300 : 4);
            const char *begin = at + 1;
            while (count-- > 0) {
                at = expand(expansion, begin);
            }
        } else if (*at == '@' || *at == '?') {
            (void)choose_key(expansion, *at == '@' ? *++at : 0);
            buf_append_slice(&expansion->word, slice_of_string(expansion->key));
        } else if (*at == '\\') {
            buf_append_byte(&expansion->word, (uint8_t) * ++at);
        } else {
            put_symbol(expansion, *at);
        }
    }
    return at;
}

void random_commands_expand(const struct command_source *source, const char *pattern,
                            struct buf *out)
{
    struct expansion expansion = {.source = source, .out = out, .key = "x0"};
    (void)expand(&expansion, pattern);
    put_symbol(&expansion, ' ');
    buf_deinit(&expansion.word);
}
