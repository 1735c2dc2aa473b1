/* sim_draw.c -- commands of every type, by chance.
 *
 * Templates: words, in which a sign stands for something that is drawn:
 *   $h $l $s $z $t $q  a key of that letter (one in 40 times: of any)
 *   $J $B $C $M $T $D  likewise: JSON, Bloom, cuckoo, count-min, top-k, t-digest; $K: any of them
 *   $S  a time series
 *   $k  a key of any letter            $m  a member, a field     $v  a value
 *   $n  a small number, of any sign    $c  a count from 1        $i  an offset
 *   $e  milliseconds until it expires  $x  a score               $$  the sign itself
 *   $j  the ID of one of the first entries of a stream; all have the same time, ahead of the clock
 * A part in ( ) is repeated 1 to 4 times, or thousands of times.
 */
#include "sim/sim_draw.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"

enum {
    LETTERS = 6,
    OTHER_KEY_ONE_IN = 40,
    OFFSETS = 200,
    NUMBERS = 10,
    COUNTS = 4,
    EXPIRY_MS_MAX = 1500,
    REPEATED_MAX = 4,
    STREAM_IDS = 60,
    SERIES_ONE_IN = 8,
};

#define STREAM_TIME "9000000000000000"

static const char letters[LETTERS + 1] = "hlsztq";

/* Writes and reads by type; what is drawn more often stands twice. */
static const char *const templates[] = {
    /* Hashes. */
    "HSET $h ($m $v)",
    "HSET $h ($m $v)",
    "HSETNX $h $m $v",
    "HDEL $h ($m)",
    "HINCRBY $h $m $n",
    "HINCRBYFLOAT $h $m 0.25",
    "HMSET $h ($m $v)",
    "HGETALL $h",
    "HRANDFIELD $h $n",
    "HRANDFIELD $h $n WITHVALUES",
    "HLEN $h",
    "HGET $h $m",
    "HMGET $h $m $m",
    "HSCAN $h 0",
    /* Lists. */
    "RPUSH $l ($v)",
    "LPUSH $l ($v)",
    "RPUSHX $l $v",
    "LPUSHX $l $v",
    "LPOP $l",
    "RPOP $l $c",
    "LSET $l $n $v",
    "LREM $l $n $v",
    "LTRIM $l $n -2",
    "LTRIM $l 0 1500",
    "LINSERT $l BEFORE $v $v",
    "LINSERT $l AFTER $v $v",
    "LMOVE $l $l LEFT RIGHT",
    "LMOVE $l $l RIGHT LEFT",
    "RPOPLPUSH $l $l",
    "LMPOP 2 $l $l LEFT COUNT $c",
    "BLPOP $l $l 0.2",
    "BRPOP $l 0.5",
    "BLMOVE $l $l LEFT RIGHT 0.3",
    "BLMPOP 0.4 2 $l $l RIGHT COUNT $c",
    "LRANGE $l 0 $n",
    "LINDEX $l $n",
    "LPOS $l $v",
    "LLEN $l",
    /* Sets. */
    "SADD $s ($m)",
    "SADD $s ($m)",
    "SREM $s ($m)",
    "SPOP $s",
    "SPOP $s $c",
    "SPOP $s 1500",
    "SMOVE $s $s $m",
    "SUNIONSTORE $s $s $s",
    "SINTERSTORE $s $s $s",
    "SDIFFSTORE $s $s $s",
    "SRANDMEMBER $s",
    "SRANDMEMBER $s $n",
    "SMEMBERS $s",
    "SISMEMBER $s $m",
    "SINTERCARD 2 $s $s",
    "SADD $s ($n)",
    "SSCAN $s 0",
    /* Sorted sets. */
    "ZADD $z ($x $m)",
    "ZADD $z ($x $m)",
    "ZADD $z GT CH ($x $m)",
    "ZADD $z NX $x $m",
    "ZINCRBY $z $x $m",
    "ZREM $z ($m)",
    "ZPOPMIN $z",
    "ZPOPMAX $z $c",
    "ZMPOP 2 $z $z MIN COUNT $c",
    "BZPOPMIN $z $z 0.2",
    "ZREMRANGEBYRANK $z 0 $n",
    "ZREMRANGEBYSCORE $z $n 20",
    "ZREMRANGEBYLEX $z [m1 [m2",
    "ZRANGESTORE $z $z 0 $n",
    "ZUNIONSTORE $z 2 $z $s WEIGHTS 1 2",
    "ZINTERSTORE $z 2 $z $z",
    "ZDIFFSTORE $z 2 $z $z",
    "ZRANGE $z 0 -1 WITHSCORES",
    "ZRANDMEMBER $z",
    "ZRANDMEMBER $z $n WITHSCORES",
    "ZRANK $z $m",
    "ZSCORE $z $m",
    "ZCOUNT $z -inf $x",
    "GEOADD $z $n $n $m $n $n $m",
    "GEOSEARCHSTORE $z $z FROMLONLAT 1 1 BYBOX 900 900 km STOREDIST",
    "GEORADIUS $z 1 1 700 km ASC COUNT 3 STORE $z",
    "GEOSEARCH $z FROMMEMBER $m BYRADIUS 700 km WITHDIST",
    /* Sorted into lists. */
    "SORT $l ALPHA STORE $l",
    "SORT $s BY nosort GET # GET $t STORE $l",
    "SORT $z BY $t* DESC LIMIT 0 9 STORE $l",
    "SORT $l ALPHA DESC",
    /* Strings, counters, bitmaps, HyperLogLogs. */
    "SET $t $v",
    "SET $t $n",
    "SET $t $v PX $e",
    "SETNX $t $v",
    "GETSET $t $v",
    "GETDEL $t",
    "GETEX $t PX $e",
    "APPEND $t $v",
    "SETRANGE $t $i $v",
    "INCR $t",
    "DECRBY $t $c",
    "INCRBYFLOAT $t 0.5",
    "MSET $t $v $t $v",
    "MSETNX $t $v $t $v",
    "GET $t",
    "GETRANGE $t 0 $n",
    "SETBIT $t $i 1",
    "SETBIT $t $i 0",
    "BITOP XOR $t $t $t",
    "BITOP NOT $t $t",
    "BITCOUNT $t",
    "BITPOS $t 1",
    "BITFIELD $t SET u8 $i $c INCRBY i5 $i $n OVERFLOW SAT",
    "GETBIT $t $i",
    "PFADD $t ($m)",
    "PFADD $t ($m)",
    "PFMERGE $t $t $t",
    "PFCOUNT $t",
    "PFCOUNT $t $t",
    /* Of other kinds. */
    "PFADD $t ($m)",
    "PFMERGE $t $t $t",
    "PFCOUNT $t",
    "GEOADD $z ($n $n $m)",
    "GEOSEARCHSTORE $z $z FROMLONLAT 0 0 BYRADIUS 900 km ASC COUNT $c",
    "SORT $l ALPHA LIMIT 0 9 STORE $l",
    "SORT $s ALPHA DESC STORE $l",
    "SORT_RO $l ALPHA",
    /* Streams. */
    ("XADD $q " STREAM_TIME "-* ($m $v)"),
    ("XADD $q " STREAM_TIME "-* ($m $v)"),
    ("XADD $q " STREAM_TIME "-* $m $v"),
    "XADD $q * $m $v",
    "XADD $q MAXLEN ~ 100 * $m $v",
    "XADD $q NOMKSTREAM MINID $j * $m $v $m $v",
    "XDEL $q $j $j",
    "XTRIM $q MAXLEN $i",
    "XTRIM $q MAXLEN ~ $i LIMIT 100",
    "XSETID $q $j",
    "XGROUP CREATE $q g$c 0 MKSTREAM",
    "XGROUP CREATE $q g$c $j ENTRIESREAD $c",
    "XGROUP SETID $q g$c $j",
    "XGROUP CREATECONSUMER $q g$c $m",
    "XGROUP DELCONSUMER $q g$c $m",
    "XGROUP DESTROY $q g$c",
    "XREADGROUP GROUP g$c $m COUNT 10 STREAMS $q >",
    "XREADGROUP GROUP g$c $m COUNT 10 STREAMS $q >",
    "XREADGROUP GROUP g$c $m BLOCK 200 STREAMS $q $q > >",
    "XREADGROUP GROUP g$c $m NOACK STREAMS $q >",
    "XREADGROUP GROUP g$c $m STREAMS $q 0",
    "XACK $q g$c $j $j $j",
    "XCLAIM $q g$c $m 0 $j $j",
    "XCLAIM $q g$c $m 0 $j FORCE JUSTID",
    "XAUTOCLAIM $q g$c $m 50 0 COUNT 5",
    "XREAD COUNT 3 STREAMS $q $q 0 $j",
    "XREAD BLOCK 300 STREAMS $q $j",
    "XRANGE $q $j + COUNT 5",
    "XREVRANGE $q + - COUNT 5",
    "XPENDING $q g$c",
    "XPENDING $q g$c IDLE 10 - + 9 $m",
    "XINFO STREAM $q FULL",
    "XINFO GROUPS $q",
    "XLEN $q",
    /* Any key. */
    "DEL $k $k",
    "UNLINK $k",
    "RENAME $k $k",
    "RENAME $k $k",
    "RENAMENX $k $k",
    "COPY $k $k",
    "COPY $k $k REPLACE",
    "COPY $k $k DB 2 REPLACE",
    "MOVE $k 2",
    "PEXPIRE $k $e",
    "PEXPIRE $k $e NX",
    "PEXPIRE $k $e",
    "EXPIRE $k 1",
    "PERSIST $k",
    "PTTL $k",
    "TYPE $k",
    "EXISTS $k $k",
    "RANDOMKEY",
    "DBSIZE",
    "TOUCH $k",
    "OBJECT ENCODING $k",
    "SCAN 0",
};

/* What came after Redis 7.0; one in so many commands is one of these, where all nodes know them. */
enum {
    LATER_ONE_IN = 12,
    LATER_WITHOUT_KEYS = 7, /* the last ones; they are left out with shards */
};
static const char *const later_templates[] = {
    "HPEXPIRE $h $e FIELDS 2 $m $m",
    "HPEXPIRE $h $e FIELDS 2 $m $m",
    "HPEXPIRE $h $e LT FIELDS 1 $m",
    "HPERSIST $h FIELDS 1 $m",
    "HSETEX $h PX $e FIELDS 2 $m $v $m $v",
    "HSETEX $h FNX KEEPTTL FIELDS 1 $m $v",
    "HGETEX $h PX $e FIELDS 1 $m",
    "HGETDEL $h FIELDS 1 $m",
    "HPTTL $h FIELDS 2 $m $m",
    "SET $t $n IFEQ $n",
    "SET $t $v IFNE $v GET",
    "DELEX $t IFEQ $n",
    "MSETEX 2 $t $v $t $v PX $e NX",
    "BITOP ONE $t $t $t $t",
    "XDELEX $q ACKED IDS 2 $j $j",
    "XADD $q ACKED MAXLEN 20 * $m $v",
    "XTRIM $q MAXLEN $i DELREF",
    "XTRIM $q MAXLEN $i ACKED",
    "XREADGROUP GROUP g$c $m COUNT 3 CLAIM 20 STREAMS $q >",
    "XREADGROUP GROUP g$c $m BLOCK 200 CLAIM 50 STREAMS $q $q > >",
    "XACKDEL $q g$c DELREF IDS 1 $j",
    "CONFIG SET hash-max-listpack-entries $i zset-max-listpack-entries $i",
    "CONFIG SET set-max-intset-entries $i stream-node-max-entries $i",
    /* Users who may do nearly everything, and clients who become one of them. */
    "ACL SETUSER u$c on nopass ~* &* +@all -zadd -set",
    "ACL SETUSER u$c on nopass +@all -hset -incr resetkeys ~*",
    "ACL DELUSER u$c",
    "AUTH u$c $v",
    "AUTH u$c $v",
};

/* The commands and options that need feature level 7. */
static const char *const newest_templates[] = {
    "XNACK $q g$c FAIL IDS 1 $j FORCE",
    "XNACK $q g$c SILENT IDS 2 $j $j",
    "XADD $q IDMP $m $i * f v",
    "XADD $q IDMPAUTO p$c MAXLEN ~ 100 * f $c",
    "XCFGSET $q IDMP-MAXSIZE $c",
    "XREADGROUP GROUP g$c $m MAXCOUNT $c STREAMS $q $q > >",
    "XREAD MAXSIZE $e STREAMS $q $q 0 $j",
    "INCREX $t BYINT $n UBOUND 9 PX $e ENX",
    "LMOVEM $l $l LEFT RIGHT COUNT $c OBO",
    "BLMOVEM $l $l RIGHT RIGHT 0.3 EXACTLY $c BULK",
    "SUNIONCARD 2 $s $s",
    "ZUNIONSTORE $z 2 $z $s AGGREGATE COUNT",
};

/* Long values fill chunks quickly. Low times are late samples, or lie beyond the retention. */
static const char *const series_templates[] = {
    "TS.ADD $S * $x DUPLICATE_POLICY LAST LABELS kind $m",
    "TS.ADD $S $e $x DUPLICATE_POLICY SUM LABELS kind $m",
    "TS.MADD ($S $e$i $x$e$e)",
    "TS.MADD ($S $e$i $x$e$e)",
    "TS.INCRBY $S $n TIMESTAMP $e$e",
    "TS.DEL $S $e$c $e$e",
    "TS.ALTER $S RETENTION $c$e$e",
    "TS.CREATERULE $S $S AGGREGATION avg $e0",
    "TS.CREATERULE $S $S AGGREGATION twa $e $i",
    "TS.DELETERULE $S $S",
    "TS.REVRANGE $S - + LATEST COUNT $c AGGREGATION sum,last $e",
    "TS.RANGE $S - + AGGREGATION std.p 100000",
    "TS.INFO $S",
    "COPY $S $S REPLACE",
    "RENAME $S $S",
    "PEXPIRE $S $e",
};

/* The commands of JSON, filters and sketches. */
enum { MODULE_ONE_IN = 6, JSON_ONE_IN = 3 };
static const char *const sketch_templates[] = {
    "BF.MADD $B ($m)",
    "BF.INSERT $B CAPACITY $c ERROR 0.0$c ITEMS ($m)",
    "BF.MEXISTS $B $m $m",
    "BF.SCANDUMP $B 1",
    "CF.INSERT $C CAPACITY $c0 ITEMS ($m)",
    "CF.ADDNX $C $m",
    "CF.DEL $C $m",
    "CF.COMPACT $C",
    "CMS.INITBYDIM $M 700 3",
    "CMS.INCRBY $M ($m $c)",
    "CMS.MERGE $M 2 $M $M WEIGHTS 1 $c",
    "CMS.QUERY $M $m",
    "TOPK.RESERVE $T $c $c 3 0.9",
    "TOPK.ADD $T ($m)",
    "TOPK.INCRBY $T $m $c0",
    "TOPK.LIST $T WITHCOUNT",
    "TDIGEST.CREATE $D COMPRESSION $c0",
    "TDIGEST.ADD $D ($x)",
    "TDIGEST.MERGE $D 2 $D $D",
    "TDIGEST.QUANTILE $D 0.$c",
    "UNLINK $K",
    "RENAME $K $K",
    "COPY $K $K DB 2 REPLACE",
    "PEXPIRE $K $e",
    "CONFIG SET json-and-search yes", /* the last one; it is left out with shards */
};
static const char *const json_templates[] = {
    "JSON.SET $J . {\"n\":$n,\"list\":[],\"text\":\"\"} NX",
    "JSON.SET $J .$m {\"n\":$x,\"on\":true}",
    "JSON.MSET $J . {\"n\":$x,\"list\":[1]} $J . {\"n\":$n,\"list\":[],\"text\":\"\"}",
    "JSON.MERGE $J . {\"$m\":null,\"$m\":{\"n\":$n}}",
    "JSON.NUMINCRBY $J $$..n $x",
    "JSON.ARRAPPEND $J $$.list ({\"$m\":$x})",
    "JSON.ARRINSERT $J $$.list 0 ($n)",
    "JSON.ARRPOP $J $$.list $n",
    "JSON.ARRTRIM $J $$.list $c 2000",
    "JSON.STRAPPEND $J $$.text \"$m\"",
    "JSON.TOGGLE $J $$..on",
    "JSON.DEL $J $$..$m",
    "JSON.MGET $J $J $$.n",
    "JSON.GET $J",
};

/* One in so many commands is one of these. */
enum { RARE_ONE_IN = 300 };
static const char *const rare_templates[] = {"FLUSHDB", "SWAPDB 1 2", "KEYS *"};

static uint64_t below(const struct sim_draw *draw, uint64_t bound)
{
    return prng_below(draw->prng, bound);
}

void sim_drawn_deinit(struct sim_drawn *drawn)
{
    buf_deinit(&drawn->text);
    drawn->count = 0;
}

uint32_t sim_drawn_slices(const struct sim_drawn *drawn, struct slice *out)
{
    const uint8_t *text = buf_slice(&drawn->text).bytes;
    uint32_t from = 0;
    for (uint32_t i = 0; i < drawn->count; i++) {
        out[i] = slice_of(text + from, drawn->ends[i] - from);
        from = drawn->ends[i];
    }
    return drawn->count;
}

/* ---- Words ---- */

static void end_word(struct sim_drawn *out)
{
    ASSERT(out->count < SIM_DRAWN_MAX);
    out->ends[out->count++] = (uint32_t)buf_size(&out->text);
}

static void put_key(const struct sim_draw *draw, char letter, struct sim_drawn *out)
{
    const char *kin = letter < 'a' ? "JBCMTD" : letters;
    if (letter == 'k' || letter == 'K' || below(draw, OTHER_KEY_ONE_IN) == 0) {
        letter = kin[below(draw, LETTERS)];
    }
    bool has_tag = draw->tag != NULL && (!draw->is_scattered || below(draw, 2) == 0);
    buf_append_format(&out->text, "%c%" PRIu64 "%s", letter, below(draw, draw->keys_count),
                      has_tag ? draw->tag : "");
}

static void put_value(const struct sim_draw *draw, struct sim_drawn *out)
{
    uint64_t size = below(draw, 8) == 0 ? below(draw, 100) : below(draw, 5);
    buf_append_format(&out->text, "%" PRIu64, below(draw, 20));
    for (uint64_t i = 0; i < size; i++) {
        buf_append_byte(&out->text, (uint8_t)below(draw, 256));
    }
}

static void put_sign(const struct sim_draw *draw, char sign, uint64_t members,
                     struct sim_drawn *out)
{
    switch (sign) {
    case '$':
        buf_append_byte(&out->text, '$');
        break;
    case 'm':
        buf_append_format(&out->text, "m%" PRIu64, below(draw, members));
        break;
    case 'v':
        put_value(draw, out);
        break;
    case 'n':
        buf_append_format(&out->text, "%" PRId64, (int64_t)below(draw, 2 * NUMBERS) - NUMBERS);
        break;
    case 'c':
        buf_append_format(&out->text, "%" PRIu64, 1 + below(draw, COUNTS));
        break;
    case 'i':
        buf_append_format(&out->text, "%" PRIu64, below(draw, OFFSETS));
        break;
    case 'e':
        buf_append_format(&out->text, "%" PRIu64, 1 + below(draw, EXPIRY_MS_MAX));
        break;
    case 'j':
        buf_append_format(&out->text, STREAM_TIME "-%" PRIu64, below(draw, STREAM_IDS));
        break;
    case 'x':
        buf_append_format(&out->text, "%" PRId64 ".%" PRIu64, (int64_t)below(draw, 40) - 20,
                          below(draw, 4) * 25);
        break;
    default:
        put_key(draw, sign, out);
        break;
    }
}

/* Appends a template's words up to its end or the ')', which is returned. */
static const char *put_words(const struct sim_draw *draw, const char *at, uint64_t members,
                             struct sim_drawn *out)
{
    bool is_in_word = false;
    for (; *at != '\0' && *at != ')' && *at != '('; at++) {
        if (*at == ' ') {
            if (is_in_word) {
                end_word(out);
            }
            is_in_word = false;
            continue;
        }
        is_in_word = true;
        if (*at == '$') {
            put_sign(draw, *++at, members, out);
        } else {
            buf_append_byte(&out->text, (uint8_t)*at);
        }
    }
    if (is_in_word) {
        end_word(out);
    }
    return at;
}

void sim_draw_words(const struct sim_draw *draw, const char *template, struct sim_drawn *out)
{
    const char *at = put_words(draw, template, SIM_DRAW_FEW_MEMBERS, out);
    if (*at != '(') {
        return;
    }
    uint64_t count = 1 + below(draw, REPEATED_MAX);
    uint64_t members = SIM_DRAW_FEW_MEMBERS;
    if (below(draw, 1000) < draw->many_per_mille) {
        count = 1 + below(draw, SIM_DRAW_MANY_ELEMENTS);
        members = SIM_DRAW_MANY_ELEMENTS;
    }
    const char *part = at + 1;
    for (uint64_t i = 0; i < count; i++) {
        at = put_words(draw, part, members, out);
    }
    ASSERT(at[0] == ')' && at[1] == '\0');
}

static void draw_of_module(const struct sim_draw *draw, bool is_json, struct sim_drawn *out)
{
    size_t count =
        is_json ? sizeof(json_templates) / sizeof(json_templates[0])
                : sizeof(sketch_templates) / sizeof(sketch_templates[0]) - (draw->tag != NULL);
    sim_draw_words(draw, (is_json ? json_templates : sketch_templates)[below(draw, count)], out);
}

/* A run that favours streams draws again, a few times, until it has a command for one. */
static const char *draw_template(const struct sim_draw *draw, const char *const *all, size_t count)
{
    enum { TRIES_MAX = 12 };
    const char *template = all[below(draw, count)];
    for (int i = 0; i < TRIES_MAX && draw->favours_streams && template[0] != 'X'; i++) {
        template = all[below(draw, count)];
    }
    return template;
}

void sim_draw_command(const struct sim_draw *draw, enum sim_knowledge knowledge, bool knows_newest,
                      struct sim_drawn *out)
{
    buf_clear(&out->text);
    out->count = 0;
    if (draw->favours_streams && below(draw, 3) == 0) {
        sim_draw_words(draw, "XADD $q " STREAM_TIME "-* $m $v", out);
    } else if (below(draw, RARE_ONE_IN) == 0) {
        size_t count = sizeof(rare_templates) / sizeof(rare_templates[0]);
        sim_draw_words(draw, rare_templates[below(draw, count)], out);
    } else if (knowledge >= SIM_KNOWS_SKETCHES && below(draw, MODULE_ONE_IN) == 0) {
        draw_of_module(draw, knowledge == SIM_KNOWS_JSON && below(draw, JSON_ONE_IN) == 0, out);
    } else if (knows_newest && below(draw, SERIES_ONE_IN) == 0) {
        size_t count = sizeof(series_templates) / sizeof(series_templates[0]);
        sim_draw_words(draw, series_templates[below(draw, count)], out);
    } else if (knows_newest && below(draw, LATER_ONE_IN) == 0) {
        size_t count = sizeof(newest_templates) / sizeof(newest_templates[0]);
        sim_draw_words(draw, draw_template(draw, newest_templates, count), out);
    } else if (knowledge >= SIM_KNOWS_LATER && below(draw, LATER_ONE_IN) == 0) {
        size_t count = sizeof(later_templates) / sizeof(later_templates[0]);
        count -= draw->tag == NULL ? 0 : LATER_WITHOUT_KEYS;
        sim_draw_words(draw, draw_template(draw, later_templates, count), out);
    } else {
        size_t count = sizeof(templates) / sizeof(templates[0]);
        sim_draw_words(draw, draw_template(draw, templates, count), out);
    }
}
