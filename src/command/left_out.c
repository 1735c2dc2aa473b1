/* left_out.c -- see left_out.h. */
#include "command/left_out.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "command/command.h"
#include "kv/keyspace/keyspace.h"

static const struct left_out {
    const char *commands;
    const char *options; /* NULL: the commands themselves are missing */
    const char *note;    /* follows "Quorum lacks" */
} rows[] = {
    /* Redis */
    {"vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim",
     NULL, "vector sets; use FT.CREATE with a VECTOR field, and FT.SEARCH"},
    {"arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget "
     "armset arnext arop arring arscan arseek arset",
     NULL, "arrays; use a list, or a hash with the indexes as fields"},
    {"backup backup|abort backup|cleanup backup|help backup|list backup|seal backup|start "
     "backup|status",
     NULL, "BACKUP; use quorumctl backup"},
    {"trimslots", NULL, "TRIMSLOTS; use quorumctl rebalance, which leaves no keys behind"},
    {"himport himport|discard himport|discardall himport|prepare himport|set", NULL,
     "HIMPORT; use HSET in a pipeline"},
    {"saddex sexpire sexpireat sexpiretime spersist spexpire spexpireat spexpiretime spttl sttl",
     NULL, "expiring set members; use the fields of a hash, with HEXPIRE"},
    {"zmove bzmove zmovemember", NULL, "moves between sorted sets; use ZREM and ZADD in a script"},
    {"bless bless|clear bless|get bless|scan bless|set", NULL,
     "BLESS; use a volatile maxmemory-policy, which never evicts a key without a TTL"},
    {"bitrangeintarray", NULL, "Roaring bitmaps; use BITPOS on an ordinary bitmap"},
    {"ft.spellcheck ft.dictadd ft.dictdel ft.dictdump", NULL,
     "spelling; search for %word%, or use FT.SUGGET with FUZZY"},
    {"ts.read", NULL, "TS.READ; poll with TS.RANGE, starting after the last timestamp"},
    {"ts.nrange ts.nrevrange", NULL,
     "ranges that join series by time; use TS.MRANGE, or TS.RANGE for each key"},
    {"json.set", "fpha", "the option FPHA; omit it, and numbers keep 64 bits"},
    {"cms.initbydim cms.initbyprob", "cell_size", "the option CELL_SIZE; omit it"},
    /* Redis and Valkey */
    {"sflush cluster|flushslot", NULL, "commands that empty slots; use SCAN and UNLINK"},
    {"cluster|migration cluster|syncslots cluster|migrateslots cluster|getslotmigrations "
     "cluster|cancelslotmigrations",
     NULL, "this kind of slot migration; use quorumctl rebalance"},
    /* Valkey */
    {"clusterscan", NULL, "CLUSTERSCAN; use SCAN"},
    {"commandlog commandlog|get commandlog|help commandlog|len commandlog|reset", NULL,
     "COMMANDLOG; use SLOWLOG"},
    {"client|import-source", NULL, "the import mode; use quorumctl import"},
    {"phcard phdel phdelprefix phexists phget phgetall phlongest phmget phmset phpathexists "
     "phpathscan phprefixes phscan phset",
     NULL, "path hashes; use a hash for each path"},
    {"acl|setrole acl|getrole acl|delrole acl|roles", NULL,
     "ACL roles; give each user the role's rules as a selector"},
    {"geosearch geosearchstore", "bypolygon",
     "the option BYPOLYGON; use BYBOX, and filter the result"},
    {"client|kill client|list",
     "capa db flags idle ip lib-name lib-ver name not-addr not-capa not-db not-flags not-id not-ip "
     "not-laddr not-lib-name not-lib-ver not-name not-type not-user",
     "this filter; filter the output of CLIENT LIST, and use the IDs"},
    {"client|list", "addr laddr maxage skipme user",
     "this filter in CLIENT LIST; filter the output"},
    {"exec", "ifeq ifne nx xx", "conditions in EXEC; use WATCH"},
};
enum { ROWS = sizeof(rows) / sizeof(rows[0]), NAME_BYTES_MAX = 32, NOTE_BYTES = 128 };

/* A name in lower case. It is empty if it is too long, or not one word. */
struct name {
    uint8_t bytes[NAME_BYTES_MAX];
    size_t size;
};

/* Joins one or two words as in "bless|set". */
static struct name name_of(const struct slice *words, uint32_t count)
{
    struct name name = {.size = 0};
    for (uint32_t i = 0; i < count; i++) {
        if (words[i].size + i > NAME_BYTES_MAX - name.size) {
            return (struct name){.size = 0};
        }
        if (i > 0) {
            name.bytes[name.size++] = '|';
        }
        for (size_t j = 0; j < words[i].size; j++) {
            name.bytes[name.size++] = (uint8_t)tolower(words[i].bytes[j]);
        }
    }
    name.size = memchr(name.bytes, ' ', name.size) == NULL ? name.size : 0;
    return name;
}

static bool lists(const char *words, const struct name *name)
{
    const char *end = words + strlen(words);
    const char *at = words;
    while (name->size > 0 &&
           (at = memmem(at, (size_t)(end - at), name->bytes, name->size)) != NULL) {
        if ((at == words || at[-1] == ' ') && (at + name->size == end || at[name->size] == ' ')) {
            return true;
        }
        at += name->size;
    }
    return false;
}

bool left_out_has_command(struct slice name)
{
    const struct name wanted = name_of(&name, 1);
    for (size_t i = 0; i < ROWS; i++) {
        if (rows[i].options == NULL && lists(rows[i].commands, &wanted)) {
            return true;
        }
    }
    return false;
}

static bool names_option(const struct left_out *row, const struct slice *arguments, uint32_t count)
{
    enum { SEARCHED_MAX = 16 }; /* the search is not metered */
    for (uint32_t i = 1; i < count && i < SEARCHED_MAX; i++) {
        const struct name option = name_of(&arguments[i], 1);
        if (lists(row->options, &option)) {
            return true;
        }
    }
    return false;
}

void left_out_explain(const struct slice *arguments, uint32_t count, struct reply *reply)
{
    const struct name command = name_of(arguments, 1);
    const struct name subcommand = name_of(arguments, count > 1 ? 2 : 0);
    for (const struct left_out *row = rows; row < rows + ROWS; row++) {
        if ((lists(row->commands, &command) || lists(row->commands, &subcommand)) &&
            (row->options == NULL || names_option(row, arguments, count))) {
            char note[NOTE_BYTES];
            (void)snprintf(note, sizeof(note), "(Quorum lacks %s)", row->note);
            reply_extend_error(reply, note);
            return;
        }
    }
}

void left_out_explain_command(const struct command_context *context)
{
    if (keyspace_level(context->keyspace) >= LEVEL_VALKEY_SCRIPTS) {
        left_out_explain(context->arguments, context->arguments_count, context->reply);
    }
}
