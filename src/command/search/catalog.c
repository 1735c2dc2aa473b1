/* catalog.c -- see catalog.h.
 *
 * A key is CATALOG_ROW, a letter of enum row_kind, and possibly a name. A value begins with the
 * format's version as a u8.
 */
#include "command/search/catalog.h"

#include "base/assert.h"
#include "base/bytes.h"
#include "base/hash.h"
#include "base/level.h"
#include "kv/keyspace/keyspace_limits.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/value.h"
#include "wire/shard/shard_catalog.h"
#include "wire/shard/shard_state.h"

enum { FORMAT_VERSION = 1, KEY_HEAD_BYTES = 2 };

enum row_kind {
    /* Sorted names, each as by bytes_put_slice. They spare a scan of the library. */
    ROW_INDEXES = 'I',
    ROW_ALIASES = 'A',
    /* A u64 and the schema. The number is 0 without SKIPINITIALSCAN. Otherwise it differs from that
     * of any earlier index of this name. */
    ROW_INDEX = 'i',
    ROW_ALIAS = 'a', /* the name of its index */
    /* Each shard writes this row once, when it learns of an index with SKIPINITIALSCAN. Its
     * modification index is the first_index. It has a byte if it is from catalog_start_early. */
    ROW_START = 's',
    ROW_CHANGE = 'f', /* for catalog_take_change */
    /* From LEVEL_SEARCH_TEXT on. */
    ROW_SYNONYMS = 'y', /* of the index with this name */
    ROW_DEFAULTS = 'd', /* a u8 with the dialect, and one with the scorer unless that is 0 */
};

#define NO_NAME SLICE_LITERAL("")
#define TRIED_NAME SLICE_LITERAL("the index that this transaction defines\0")

/* ---- Rows ---- */

struct row_key {
    uint8_t bytes[KEY_HEAD_BYTES + CATALOG_NAME_BYTES_MAX];
};

static struct slice key_of(enum row_kind kind, struct slice name, struct row_key *key)
{
    ASSERT(name.size <= CATALOG_NAME_BYTES_MAX);
    key->bytes[0] = CATALOG_ROW;
    key->bytes[1] = (uint8_t)kind;
    if (name.size > 0) {
        memcpy(key->bytes + KEY_HEAD_BYTES, name.bytes, name.size);
    }
    return slice_of(key->bytes, KEY_HEAD_BYTES + name.size);
}

static struct slice name_of(struct slice key)
{
    return slice_of(key.bytes + KEY_HEAD_BYTES, key.size - KEY_HEAD_BYTES);
}

static const struct item *find_row(struct keyspace *keyspace, enum row_kind kind, struct slice name)
{
    struct row_key key;
    return name.size > CATALOG_NAME_BYTES_MAX
               ? NULL
               : keyspace_peek(keyspace, KEYSPACE_LIBRARY, key_of(kind, name, &key));
}

/* The value after the version. It has no bytes if there is no such row. */
static struct slice read_row(struct keyspace *keyspace, enum row_kind kind, struct slice name)
{
    const struct item *item = find_row(keyspace, kind, name);
    if (item == NULL) {
        return slice_of(NULL, 0);
    }
    const struct slice value = keyspace_row_value(item).string;
    return slice_of(value.bytes + 1, value.size - 1);
}

static void write_row(struct keyspace *keyspace, enum row_kind kind, struct slice name,
                      struct slice body)
{
    struct row_key key;
    struct buf bytes = {0};
    bytes_put_u8(&bytes, FORMAT_VERSION);
    buf_append_slice(&bytes, body);
    const struct value value = value_of_bytes(buf_slice(&bytes));
    keyspace_set(keyspace, KEYSPACE_LIBRARY, key_of(kind, name, &key), &value, KEYSPACE_NEVER);
    buf_deinit(&bytes);
}

static void delete_row(struct keyspace *keyspace, enum row_kind kind, struct slice name)
{
    struct row_key key;
    (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY, key_of(kind, name, &key));
}

/* ---- Lists of names ---- */

static struct bytes_reader read_list(struct keyspace *keyspace, enum row_kind kind)
{
    return bytes_reader_of(read_row(keyspace, kind, NO_NAME));
}

static bool next_name(struct bytes_reader *list, struct slice *name)
{
    if (bytes_left(list) == 0) {
        return false;
    }
    *name = bytes_get_slice(list);
    list->bad |= name->size > CATALOG_NAME_BYTES_MAX;
    return !list->bad;
}

/* Frees the names. */
static void write_list(struct keyspace *keyspace, enum row_kind kind, struct buf *names)
{
    if (buf_size(names) == 0) {
        delete_row(keyspace, kind, NO_NAME);
    } else {
        write_row(keyspace, kind, NO_NAME, buf_slice(names));
    }
    buf_deinit(names);
}

static void set_listed(struct keyspace *keyspace, enum row_kind kind, struct slice name,
                       bool is_listed)
{
    struct bytes_reader list = read_list(keyspace, kind);
    struct buf names = {0};
    for (struct slice other; next_name(&list, &other);) {
        const int order = slice_compare(other, name);
        if (order > 0 && is_listed) {
            bytes_put_slice(&names, name);
            is_listed = false;
        }
        if (order != 0) {
            bytes_put_slice(&names, other);
        }
    }
    if (is_listed) {
        bytes_put_slice(&names, name);
    }
    write_list(keyspace, kind, &names);
}

static uint32_t count_names(struct bytes_reader *list)
{
    uint32_t count = 0;
    for (struct slice name; next_name(list, &name);) {
        count++;
    }
    return count;
}

/* ---- Reading ---- */

static bool find_index(struct keyspace *keyspace, struct slice name, struct catalog_entry *out)
{
    const struct item *item = find_row(keyspace, ROW_INDEX, name);
    if (item == NULL) {
        return false;
    }
    struct bytes_reader row = bytes_reader_of(keyspace_row_value(item).string);
    (void)bytes_get_u8(&row);
    const struct item *start =
        bytes_get_u64(&row) == 0 ? NULL : find_row(keyspace, ROW_START, name);
    *out = (struct catalog_entry){.name = name_of(keyspace_item_key(item)),
                                  .schema = bytes_get_bytes(&row, bytes_left(&row)),
                                  .first_index =
                                      start == NULL ? 0 : keyspace_item_modified_index(start)};
    return true;
}

bool catalog_find(struct keyspace *keyspace, struct slice name, struct catalog_entry *out)
{
    if (find_index(keyspace, name, out)) {
        return true;
    }
    const struct slice index = read_row(keyspace, ROW_ALIAS, name);
    return index.bytes != NULL && find_index(keyspace, index, out);
}

void catalog_visit(struct keyspace *keyspace, catalog_visitor *visit, void *context)
{
    struct bytes_reader list = read_list(keyspace, ROW_INDEXES);
    struct catalog_entry entry;
    for (struct slice name; next_name(&list, &name);) {
        if (find_index(keyspace, name, &entry)) {
            visit(context, &entry);
        }
    }
}

void catalog_visit_aliases(struct keyspace *keyspace, struct slice index, alias_visitor *visit,
                           void *context)
{
    struct bytes_reader list = read_list(keyspace, ROW_ALIASES);
    for (struct slice alias; next_name(&list, &alias);) {
        if (slice_equals(read_row(keyspace, ROW_ALIAS, alias), index)) {
            visit(context, alias);
        }
    }
}

struct slice catalog_find_synonyms(struct keyspace *keyspace, struct slice index)
{
    return read_row(keyspace, ROW_SYNONYMS, index);
}

uint32_t catalog_default_dialect(struct keyspace *keyspace)
{
    const struct slice row = read_row(keyspace, ROW_DEFAULTS, NO_NAME);
    return row.size == 0 ? 1 : row.bytes[0];
}

const char *const catalog_scorer_names[] = {
    "auto", "TFIDF", "TFIDF.DOCNORM", "BM25", "BM25STD", "DISMAX", "DOCSCORE", "HAMMING", NULL};

uint8_t catalog_default_scorer(struct keyspace *keyspace)
{
    const size_t count = sizeof(catalog_scorer_names) / sizeof(catalog_scorer_names[0]) - 1;
    const struct slice row = read_row(keyspace, ROW_DEFAULTS, NO_NAME);
    return row.size < 2 || row.bytes[1] >= count ? 0 : row.bytes[1];
}

static struct slice find_query_synonyms(void *context, struct slice index)
{
    struct keyspace *keyspace = *(struct keyspace **)context;
    return keyspace == NULL ? slice_of(NULL, 0) : catalog_find_synonyms(keyspace, index);
}

struct query_host catalog_query_host(struct keyspace **keyspace, struct search_work *work)
{
    struct query_host host = {
        .work = work, .find_synonyms = find_query_synonyms, .context = keyspace};
    if (*keyspace != NULL) {
        const uint8_t scorer = catalog_default_scorer(*keyspace);
        host.dialect = catalog_default_dialect(*keyspace);
        host.scorer = slice_of_string(scorer == 0 ? "" : catalog_scorer_names[scorer]);
        host.follows_redis_8 = keyspace_redis_compat(*keyspace) >= REDIS_COMPAT_8;
    }
    return host;
}

uint32_t catalog_count_indexes(struct keyspace *keyspace)
{
    struct bytes_reader list = read_list(keyspace, ROW_INDEXES);
    return count_names(&list);
}

uint32_t catalog_count_aliases(struct keyspace *keyspace)
{
    struct bytes_reader list = read_list(keyspace, ROW_ALIASES);
    return count_names(&list);
}

/* ---- Changes ---- */

static uint64_t read_creation(struct keyspace *keyspace, struct slice name)
{
    struct bytes_reader row = bytes_reader_of(read_row(keyspace, ROW_INDEX, name));
    return bytes_get_u64(&row);
}

static void write_index(struct keyspace *keyspace, struct slice name, uint64_t creation,
                        struct slice schema)
{
    struct buf body = {0};
    bytes_put_u64(&body, creation);
    buf_append_slice(&body, schema);
    write_row(keyspace, ROW_INDEX, name, buf_slice(&body));
    buf_deinit(&body);
}

void catalog_add(struct keyspace *keyspace, struct slice name, struct slice schema,
                 bool skips_initial_scan)
{
    /* The log of a replaced shard 0 may repeat an index, but not at the same time. */
    const uint64_t creation =
        hash_mix(keyspace_applied_index(keyspace), (uint64_t)keyspace_clock(keyspace)) | 1;
    write_index(keyspace, name, skips_initial_scan ? creation : 0, schema);
    if (skips_initial_scan) {
        write_row(keyspace, ROW_START, name, slice_of(NULL, 0));
    }
    set_listed(keyspace, ROW_INDEXES, name, true);
}

void catalog_alter(struct keyspace *keyspace, struct slice name, struct slice schema)
{
    const bool covers_all = keyspace_level(keyspace) >= LEVEL_ALTER_SCANS_ALL;
    write_index(keyspace, name, covers_all ? 0 : read_creation(keyspace, name), schema);
    if (covers_all) {
        delete_row(keyspace, ROW_START, name);
    }
}

void catalog_set_synonyms(struct keyspace *keyspace, struct slice index, struct slice synonyms)
{
    write_row(keyspace, ROW_SYNONYMS, index, synonyms);
}

static void write_defaults(struct keyspace *keyspace, uint8_t dialect, uint8_t scorer)
{
    const uint8_t row[] = {dialect, scorer};
    write_row(keyspace, ROW_DEFAULTS, NO_NAME, slice_of(row, scorer == 0 ? 1 : 2));
}

void catalog_set_default_dialect(struct keyspace *keyspace, uint8_t dialect)
{
    write_defaults(keyspace, dialect, catalog_default_scorer(keyspace));
}

void catalog_set_default_scorer(struct keyspace *keyspace, uint8_t scorer)
{
    write_defaults(keyspace, (uint8_t)catalog_default_dialect(keyspace), scorer);
}

static void delete_index(struct keyspace *keyspace, struct slice name)
{
    delete_row(keyspace, ROW_INDEX, name);
    delete_row(keyspace, ROW_START, name);
    if (find_row(keyspace, ROW_SYNONYMS, name) != NULL) {
        delete_row(keyspace, ROW_SYNONYMS, name);
    }
}

/* Deletes the rows of this kind that have the listed names, and frees the list. */
static void delete_rows(struct keyspace *keyspace, enum row_kind kind, struct buf *names)
{
    struct bytes_reader list = bytes_reader_of(buf_slice(names));
    for (struct slice name; next_name(&list, &name);) {
        if (kind == ROW_INDEX) {
            delete_index(keyspace, name);
        } else {
            delete_row(keyspace, kind, name);
        }
    }
    buf_deinit(names);
}

void catalog_remove(struct keyspace *keyspace, struct slice name)
{
    struct bytes_reader list = read_list(keyspace, ROW_ALIASES);
    struct buf kept = {0};
    struct buf gone = {0};
    for (struct slice alias; next_name(&list, &alias);) {
        const bool is_gone = slice_equals(read_row(keyspace, ROW_ALIAS, alias), name);
        bytes_put_slice(is_gone ? &gone : &kept, alias);
    }
    if (buf_size(&gone) > 0) {
        write_list(keyspace, ROW_ALIASES, &kept);
    }
    buf_deinit(&kept);
    delete_rows(keyspace, ROW_ALIAS, &gone);
    delete_index(keyspace, name);
    set_listed(keyspace, ROW_INDEXES, name, false);
}

void catalog_set_alias(struct keyspace *keyspace, struct slice alias, struct slice index)
{
    if (find_row(keyspace, ROW_ALIAS, alias) == NULL) {
        set_listed(keyspace, ROW_ALIASES, alias, true);
    }
    write_row(keyspace, ROW_ALIAS, alias, index);
}

void catalog_remove_alias(struct keyspace *keyspace, struct slice alias)
{
    delete_row(keyspace, ROW_ALIAS, alias);
    set_listed(keyspace, ROW_ALIASES, alias, false);
}

/* The state of a keyspace without shards is SHARD_ALONE. */
static void read_shard(struct keyspace *keyspace, struct shard_state *state)
{
    const struct item *item = keyspace_peek(keyspace, KEYSPACE_LIBRARY, SHARD_STATE_ROW);
    shard_state_init(state);
    if (item != NULL) {
        const enum result result = shard_state_decode(keyspace_row_value(item).string, state);
        ASSERT(result == RESULT_OK);
    }
}

static void delete_list(struct keyspace *keyspace, enum row_kind list, enum row_kind members)
{
    struct buf names = {0};
    buf_append_slice(&names, read_row(keyspace, list, NO_NAME));
    delete_rows(keyspace, members, &names);
    delete_row(keyspace, list, NO_NAME);
}

/* Another shard waits for shard 0's copy. If it removed its rows itself, it could lose an index
 * that shard 0 has created after the flush, or keep one that shard 0 has not flushed. */
void catalog_flush(struct keyspace *keyspace)
{
    if (find_row(keyspace, ROW_INDEXES, NO_NAME) == NULL || catalog_is_copy(keyspace)) {
        return;
    }
    delete_list(keyspace, ROW_ALIASES, ROW_ALIAS);
    delete_list(keyspace, ROW_INDEXES, ROW_INDEX);
    catalog_note_change(keyspace);
}

/* ---- Shards ---- */

bool catalog_is_copy(struct keyspace *keyspace)
{
    struct shard_state state;
    read_shard(keyspace, &state);
    return state.standing != SHARD_ALONE && state.number != SHARD_FIRST;
}

/* A row without bytes is deleted. */
static void set_row(struct keyspace *keyspace, enum row_kind kind, struct slice name,
                    struct slice row)
{
    if (row.size > 0 && !slice_equals(row, read_row(keyspace, kind, name))) {
        write_row(keyspace, kind, name, row);
    } else if (row.size == 0 && find_row(keyspace, kind, name) != NULL) {
        delete_row(keyspace, kind, name);
    }
}

static void lend_row(struct keyspace *keyspace, enum row_kind kind, struct slice name,
                     struct keyspace *scratch)
{
    const struct slice row = read_row(keyspace, kind, name);
    if (row.bytes != NULL) {
        write_row(scratch, kind, name, row);
    }
}

void catalog_lend(struct keyspace *keyspace, struct slice name, struct keyspace *scratch)
{
    const struct slice alias = read_row(keyspace, ROW_ALIAS, name);
    const struct slice index = alias.bytes != NULL ? alias : name;
    if (find_row(scratch, ROW_INDEX, index) == NULL) {
        lend_row(keyspace, ROW_INDEX, index, scratch);
    }
    lend_row(keyspace, ROW_ALIAS, name, scratch);
}

void catalog_lend_all(struct keyspace *keyspace, struct keyspace *scratch)
{
    struct slice name;
    for (struct bytes_reader list = read_list(keyspace, ROW_INDEXES); next_name(&list, &name);) {
        lend_row(keyspace, ROW_INDEX, name, scratch);
        lend_row(keyspace, ROW_SYNONYMS, name, scratch);
    }
    for (struct bytes_reader list = read_list(keyspace, ROW_ALIASES); next_name(&list, &name);) {
        lend_row(keyspace, ROW_ALIAS, name, scratch);
    }
    lend_row(keyspace, ROW_INDEXES, NO_NAME, scratch);
    lend_row(keyspace, ROW_ALIASES, NO_NAME, scratch);
    lend_row(keyspace, ROW_DEFAULTS, NO_NAME, scratch);
}

void catalog_put_index(struct keyspace *keyspace, struct slice name, struct buf *out)
{
    bytes_put_slice(out, name);
    bytes_put_slice(out, read_row(keyspace, ROW_INDEX, name));
    bytes_put_slice(out, read_row(keyspace, ROW_SYNONYMS, name));
    bytes_put_slice(out, read_row(keyspace, ROW_DEFAULTS, NO_NAME));
}

struct slice catalog_try_index(struct keyspace *keyspace, struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    const struct slice name = bytes_get_slice(&reader);
    const struct slice row = bytes_get_slice(&reader);
    if (reader.bad || name.size > CATALOG_NAME_BYTES_MAX) {
        return TRIED_NAME;
    }
    set_row(keyspace, ROW_SYNONYMS, name, bytes_get_slice(&reader));
    set_row(keyspace, ROW_DEFAULTS, NO_NAME, bytes_get_slice(&reader));
    if (slice_equals(row, read_row(keyspace, ROW_INDEX, name))) {
        return name;
    }
    reader = bytes_reader_of(row);
    const bool skips_initial_scan = bytes_get_u64(&reader) != 0;
    catalog_add(keyspace, TRIED_NAME, bytes_get_bytes(&reader, bytes_left(&reader)),
                skips_initial_scan);
    return TRIED_NAME;
}

void catalog_start_early(struct keyspace *keyspace, struct slice name)
{
    if (name.size <= CATALOG_NAME_BYTES_MAX) {
        write_row(keyspace, ROW_START, name, SLICE_LITERAL("e"));
    }
}

void catalog_note_change(struct keyspace *keyspace)
{
    struct shard_state state;
    read_shard(keyspace, &state);
    if (state.standing != SHARD_ALONE && state.number == SHARD_FIRST) {
        write_row(keyspace, ROW_CHANGE, NO_NAME, slice_of(NULL, 0));
    }
}

bool catalog_take_change(struct keyspace *keyspace)
{
    const bool has_changed = find_row(keyspace, ROW_CHANGE, NO_NAME) != NULL;
    if (has_changed) {
        delete_row(keyspace, ROW_CHANGE, NO_NAME);
    }
    return has_changed;
}

static bool is_row(struct slice key, enum row_kind kind)
{
    return key.size >= KEY_HEAD_BYTES && key.bytes[0] == CATALOG_ROW && key.bytes[1] == kind;
}

bool catalog_row_is_shared(struct slice key)
{
    return is_row(key, ROW_INDEXES) || is_row(key, ROW_ALIASES) || is_row(key, ROW_INDEX) ||
           is_row(key, ROW_ALIAS) || catalog_row_level(key) == LEVEL_SEARCH_TEXT;
}

uint32_t catalog_row_level(struct slice key)
{
    return is_row(key, ROW_SYNONYMS) || is_row(key, ROW_DEFAULTS) ? LEVEL_SEARCH_TEXT
                                                                  : LEVEL_MODULE_TYPES;
}

bool catalog_row_is_local(struct slice key)
{
    return is_row(key, ROW_START);
}

bool catalog_read_row(struct slice key, struct slice value, struct catalog_row *out)
{
    if (!is_row(key, ROW_INDEX) && !is_row(key, ROW_ALIAS) && !is_row(key, ROW_SYNONYMS)) {
        return false;
    }
    struct bytes_reader row = bytes_reader_of(value);
    (void)bytes_get_bytes(&row, is_row(key, ROW_INDEX) ? 1 + sizeof(uint64_t) : 1);
    *out = (struct catalog_row){.is_alias = is_row(key, ROW_ALIAS),
                                .is_synonyms = is_row(key, ROW_SYNONYMS),
                                .name = name_of(key),
                                .content = bytes_get_bytes(&row, bytes_left(&row))};
    return true;
}

bool catalog_row_is_sound(struct slice key, struct slice value)
{
    struct bytes_reader row = bytes_reader_of(value);
    const uint8_t version = bytes_get_u8(&row);
    if (is_row(key, ROW_INDEX)) {
        (void)bytes_get_u64(&row);
    } else if (is_row(key, ROW_INDEXES) || is_row(key, ROW_ALIASES)) {
        (void)count_names(&row);
    }
    return version == FORMAT_VERSION && !row.bad && name_of(key).size <= CATALOG_NAME_BYTES_MAX;
}

void catalog_copy_row(struct keyspace *keyspace, struct slice key, struct slice value, bool is_late)
{
    const struct slice name = name_of(key);
    const uint64_t former = is_row(key, ROW_INDEX) ? read_creation(keyspace, name) : 0;
    if (value.size == 0) {
        (void)keyspace_delete(keyspace, KEYSPACE_LIBRARY, key);
    } else {
        const struct value kept = value_of_bytes(value);
        keyspace_set(keyspace, KEYSPACE_LIBRARY, key, &kept, KEYSPACE_NEVER);
    }
    const uint64_t creation = is_row(key, ROW_INDEX) ? read_creation(keyspace, name) : 0;
    if (creation != former && (creation == 0 || is_late)) {
        delete_row(keyspace, ROW_START, name);
    } else if (creation != former && read_row(keyspace, ROW_START, name).size == 0) {
        write_row(keyspace, ROW_START, name, slice_of(NULL, 0));
    }
}
