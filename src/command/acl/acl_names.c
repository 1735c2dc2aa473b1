/* acl_names.c -- see acl_names.h. */
#include "command/acl/acl_names.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/level.h"
#include "command/left_out.h"

/* Those of version 0.3.0, sorted by their bytes. */
/* clang-format off */
static const char *const names[] = {
    "@array", "@bloom", "@cms", "@cuckoo", "@json", "@search", "@tdigest", "@timeseries", "@topk",
    "arcount", "ardel", "ardelrange", "arget", "argetrange", "argrep", "arinfo", "arinsert",
    "arlastitems", "arlen", "armget", "armset", "arnext", "arop", "arring", "arscan", "arseek",
    "arset", "bf.add", "bf.card", "bf.debug", "bf.exists", "bf.info", "bf.insert", "bf.loadchunk",
    "bf.madd", "bf.mexists", "bf.reserve", "bf.scandump", "cf.add", "cf.addnx", "cf.compact",
    "cf.count", "cf.debug", "cf.del", "cf.exists", "cf.info", "cf.insert", "cf.insertnx",
    "cf.loadchunk", "cf.mexists", "cf.reserve", "cf.scandump", "client|capa",
    "client|import-source", "client|routing", "cluster|migration", "cluster|slot-stats",
    "cluster|syncslots",
    "cms.incrby", "cms.info", "cms.initbydim", "cms.initbyprob", "cms.merge", "cms.query",
    "commandlog", "commandlog|get", "commandlog|help", "commandlog|len", "commandlog|reset",
    "delifeq", "failover", "ft._list", "ft.add", "ft.aggregate", "ft.aliasadd", "ft.aliasdel",
    "ft.aliasupdate", "ft.alter", "ft.config", "ft.create", "ft.cursor", "ft.del", "ft.dictadd",
    "ft.dictdel", "ft.dictdump", "ft.drop", "ft.dropindex", "ft.explain", "ft.explaincli", "ft.get",
    "ft.hybrid", "ft.info", "ft.mget", "ft.profile", "ft.search", "ft.spellcheck", "ft.sugadd",
    "ft.sugdel", "ft.sugget", "ft.suglen", "ft.synadd", "ft.syndump", "ft.synupdate", "ft.tagvals",
    "hotkeys", "hotkeys|get", "hotkeys|help", "hotkeys|reset", "hotkeys|start", "hotkeys|stop",
    "increx", "json.arrappend", "json.arrindex", "json.arrinsert", "json.arrlen", "json.arrpop",
    "json.arrtrim", "json.clear", "json.debug", "json.del", "json.forget", "json.get", "json.merge",
    "json.mget", "json.mset", "json.numincrby", "json.nummultby", "json.numpowby", "json.objkeys",
    "json.objlen", "json.resp", "json.set", "json.strappend", "json.strlen", "json.toggle",
    "json.type", "lolwut", "memory|malloc-stats", "memory|purge", "module", "module|help",
    "module|list", "module|load", "module|loadex", "module|unload", "quorum|cancel-move",
    "quorum|demote", "quorum|forget-sessions", "quorum|move-slots", "quorum|rebalance-lock",
    "quorum|remove-shard", "quorum|renew-scripts", "quorum|retry", "quorum|shards", "quorum|skip",
    "replicaof",
    "restore-asking", "script|show", "sflush",
    "slaveof", "tdigest.add", "tdigest.byrank", "tdigest.byrevrank", "tdigest.cdf",
    "tdigest.create", "tdigest.info", "tdigest.max", "tdigest.merge", "tdigest.min",
    "tdigest.quantile", "tdigest.rank", "tdigest.reset", "tdigest.revrank", "tdigest.trimmed_mean",
    "topk.add", "topk.count", "topk.incrby", "topk.info", "topk.list", "topk.query", "topk.reserve",
    "trimslots", "ts.add", "ts.alter", "ts.create", "ts.createrule", "ts.decrby", "ts.del",
    "ts.deleterule", "ts.get", "ts.incrby", "ts.info", "ts.madd", "ts.mget", "ts.mrange",
    "ts.mrevrange", "ts.queryindex", "ts.range", "ts.revrange", "vadd", "vcard", "vdim", "vemb",
    "vgetattr", "vinfo", "vismember", "vlinks", "vrandmember", "vrange", "vrem", "vsetattr", "vsim",
    "xcfgset", "xidmprecord", "xnack",
};
/* clang-format on */
_Static_assert(sizeof(names) / sizeof(names[0]) == 215,
               "version 0.3.0 refuses any other name: add it to later_names");

/* Those that need a higher level. The subcommands of JSON.DEBUG must not be here: version 0.3.0
 * accepts "+json.debug|memory", so every node must accept it at level 4. */
static const struct {
    const char *name;
    uint32_t level;
} later_names[] = {
    {"quorum|admit-shard", LEVEL_GENERATIONS},
    {"quorum|locks", LEVEL_GENERATIONS},
    {"quorum|mark-drained", LEVEL_DRAINED_SHARDS},
    {"quorum|replace-shard", LEVEL_GENERATIONS},
    {"quorum|spanning-scripts", LEVEL_GENERATIONS},
    {"blmovem", LEVEL_SMALL_COMMANDS},
    {"ft.aliaslist", LEVEL_LATER_SEARCH},
    {"lmovem", LEVEL_SMALL_COMMANDS},
    {"sdiffcard", LEVEL_SMALL_COMMANDS},
    {"sunioncard", LEVEL_SMALL_COMMANDS},
    {"ts.querylabels", LEVEL_TIME_SERIES},
};

/* What Redis 8.12 and Valkey 9.2 have besides the commands of left_out.h. */
static bool is_other_name(struct slice name)
{
    static const char *const others[] = {"@pathhash",        "ft._aliasaddifnx", "ft._aliasdelifx",
                                         "ft._alterifnx",    "ft._createifnx",   "ft._dropifx",
                                         "ft._dropindexifx", "ft.safeadd"};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (slice_is_word(name, others[i])) {
            return true;
        }
    }
    return false;
}

static int compare(const void *wanted, const void *row)
{
    return slice_compare(*(const struct slice *)wanted, slice_of_string(*(const char *const *)row));
}

static uint32_t level_of(struct slice name)
{
    for (size_t i = 0; i < sizeof(later_names) / sizeof(later_names[0]); i++) {
        if (slice_is_word(name, later_names[i].name)) {
            return later_names[i].level;
        }
    }
    uint8_t lower[32];
    if (name.size > sizeof(lower)) {
        return 0;
    }
    for (size_t i = 0; i < name.size; i++) {
        lower[i] = (uint8_t)tolower(name.bytes[i]);
    }
    const struct slice wanted = slice_of(lower, name.size);
    if (bsearch(&wanted, names, sizeof(names) / sizeof(names[0]), sizeof(names[0]), compare) !=
        NULL) {
        return LEVEL_ACL_NAMES;
    }
    return is_other_name(name) || left_out_has_command(name) ? LEVEL_VALKEY_SCRIPTS : 0;
}

bool acl_names_have(struct slice name)
{
    return level_of(name) != 0;
}

uint32_t acl_names_level(struct slice rule)
{
    for (size_t i = 0; i < rule.size && rule.bytes[0] != '@'; i++) {
        if (rule.bytes[i] == '|') {
            /* "config|get|x" is an error at every level, so two parts are enough to look at. */
            const uint8_t *end = memchr(rule.bytes + i + 1, '|', rule.size - i - 1);
            size_t size = end == NULL ? rule.size : (size_t)(end - rule.bytes);
            uint32_t level = level_of(slice_of(rule.bytes, size));
            return level != 0 ? level : level_of(slice_of(rule.bytes, i));
        }
    }
    return level_of(rule);
}
