/* backup_file.c -- see backup_file.h. */
#include "storage/offline/backup_file.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "storage/file/file_copy.h"
#include "storage/offline/backup_set.h"
#include "storage/state/state_db.h"
#include "storage/state/state_merge.h"

enum {
    CHAIN_MAX = 24, /* differences that are built upon one whole backup */
    ROW_OVERHEAD_BYTES = 64,
    LISTINGS_MAX = 8, /* of a series that changes while it is read */
};

/* Whoever restores a backup makes it its own, so nobody asks whose a difference is. */
static const struct state_store_options owner = {.node_name = "backup"};

/* ---- What a file says of itself ---- */

struct head {
    uint64_t stamp; /* of its data */
    uint64_t built_on;
    bool holds_changes;
    enum state_layout layout;
    bool is_set;                               /* of several shards */
    struct state_db_totals whole;              /* of the state's rows, whatever the file holds */
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]; /* of its first shard */
    uint32_t groups_count;
    struct backup_groups groups;
};

/* Tells data apart. The log grows without a change, too: by checks, or when a leader is elected. */
static uint64_t stamp_of(const struct state_meta *meta, const struct state_db_totals *whole)
{
    struct state_meta data = *meta;
    data.index = whole->rows_count;
    data.term = whole->rows_sum;
    data.clock_ms = 0;
    return state_meta_stamp(&data);
}

static void add_group(struct head *head, uint64_t shard, const struct state_meta *meta)
{
    if (head->groups_count++ == 0) {
        memset(&head->groups, 0, sizeof(head->groups));
        memcpy(head->cluster_id, meta->configuration.cluster_id, RAFT_CLUSTER_ID_BYTES);
    }
    if (shard < LIMIT_SHARDS) {
        memcpy(head->groups.ids[shard], meta->configuration.cluster_id, RAFT_CLUSTER_ID_BYTES);
    }
}

static enum result read_set_head(struct held_file file, struct head *out)
{
    struct backup_set set;
    enum result result = backup_set_read(file, &set);
    *out = (struct head){.is_set = true};
    for (uint32_t i = 0; result == RESULT_OK && i < set.count; i++) {
        struct state_db db;
        result = backup_set_open_part(&set, i, &db);
        out->stamp = hash_mix(out->stamp, stamp_of(&db.meta, &db.totals));
        add_group(out, set.parts[i].shard, &db.meta);
        state_db_close(&db, false);
    }
    return result;
}

static enum result read_held_head(struct held_file file, struct head *out)
{
    enum result result = backup_set_recognize(file, &out->is_set);
    if (result != RESULT_OK) {
        return result;
    }
    if (out->is_set) {
        return read_set_head(file, out);
    }
    struct state_db db;
    result = state_db_open_held(&db, file);
    if (result == RESULT_OK) {
        out->holds_changes = db.holds_changes;
        out->built_on = db.built_on;
        out->layout = db.layout;
        out->whole = db.holds_changes ? db.whole : db.totals;
        out->stamp = stamp_of(&db.meta, &out->whole);
        out->groups_count = 0;
        add_group(out, 0, &db.meta);
    }
    state_db_close(&db, false);
    return result;
}

/* The caller releases file->descriptor, also after a failure. */
static enum result hold(const char *path, struct held_file *file, struct head *out)
{
    enum result result = state_file_hold(path, file);
    return result == RESULT_OK ? read_held_head(*file, out) : result;
}

static enum result read_head(const char *path, struct head *out)
{
    struct held_file file;
    enum result result = hold(path, &file, out);
    file_ownership_release(file.descriptor);
    return result;
}

bool backup_file_is_same(const char *a, const char *b)
{
    struct head left;
    struct head right;
    return read_head(a, &left) == RESULT_OK && read_head(b, &right) == RESULT_OK &&
           left.stamp == right.stamp;
}

/* ---- Which cluster it belongs to ---- */

enum result backup_file_read_cluster(const char *path, uint8_t out[RAFT_CLUSTER_ID_BYTES])
{
    struct head head;
    const enum result result = read_head(path, &head);
    if (result == RESULT_OK) {
        memcpy(out, head.cluster_id, RAFT_CLUSTER_ID_BYTES);
    }
    return result;
}

enum result backup_file_read_groups(const char *path, struct backup_groups *out)
{
    struct head head;
    const enum result result = read_head(path, &head);
    if (result == RESULT_OK) {
        *out = head.groups;
    }
    return result;
}

bool backup_file_is_foreign(const char *path, const uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES])
{
    uint8_t id[RAFT_CLUSTER_ID_BYTES];
    return backup_file_read_cluster(path, id) == RESULT_OK &&
           memcmp(id, cluster_id, sizeof(id)) != 0;
}

struct listed {
    uint64_t stamp;
    uint64_t built_on;
    bool is_delta;
    bool is_protected;
};

/* Versions up to 0.3.0 built deltas on the backups of other clusters. Like put_next, this looks
 * for each base from the next file on. */
static void protect_bases(struct listed *files, uint32_t count, uint32_t at)
{
    for (uint32_t next = (at + 1) % count; files[at].is_delta && next != at;
         next = (next + 1) % count) {
        if (files[next].stamp == files[at].built_on) {
            if (files[next].is_protected) {
                return;
            }
            files[next].is_protected = true;
            at = next;
        }
    }
}

enum result backup_file_select_own(struct backup_series *series, const char *own_path)
{
    struct head own;
    uint32_t count = series->count;
    enum result result = read_head(own_path, &own);
    if (result != RESULT_OK || count == 0) {
        return result;
    }
    struct listed *files = mem_alloc(count * sizeof(*files));
    for (uint32_t i = 0; i < count; i++) {
        char path[PATH_MAX];
        struct head head;
        backup_series_path(series, &series->names[i], path);
        files[i] = read_head(path, &head) == RESULT_OK
                       ? (struct listed){head.stamp, head.built_on, head.holds_changes,
                                         !backup_groups_agree(&head.groups, &own.groups)}
                       : (struct listed){.is_protected = true};
    }
    for (uint32_t i = 0; i < count; i++) {
        if (files[i].is_protected) {
            protect_bases(files, count, i);
        }
    }
    series->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (!files[i].is_protected) {
            series->names[series->count++] = series->names[i];
        }
    }
    mem_free(files);
    return RESULT_OK;
}

/* ---- What it is built upon ---- */

/* Each file stays open, because a backup that runs meanwhile may replace or remove its name. */
struct chain {
    struct held_file *files; /* the whole backup first */
    char **paths;            /* what the files borrow, in any order */
    uint32_t count;
    enum state_layout layout;     /* of the whole backup */
    struct state_db_totals whole; /* what the rows of the last one's state add up to */
};

/* Takes ownership of the descriptor. */
static void put_first(struct chain *chain, struct held_file file)
{
    chain->paths = mem_realloc(chain->paths, (chain->count + 1) * sizeof(*chain->paths));
    chain->files = mem_realloc(chain->files, (chain->count + 1) * sizeof(*chain->files));
    memmove(chain->files + 1, chain->files, chain->count * sizeof(*chain->files));
    chain->paths[chain->count] = mem_copy_string(file.path);
    chain->files[0] = (struct held_file){file.descriptor, chain->paths[chain->count++]};
}

static void chain_deinit(struct chain *chain)
{
    for (uint32_t i = 0; i < chain->count; i++) {
        file_ownership_release(chain->files[i].descriptor);
        mem_free(chain->paths[i]);
    }
    mem_free(chain->files);
    mem_free(chain->paths);
}

/* The directory that a path lies in, and where its name begins in the path. */
static const char *split(const char *path, char directory[PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    if (slash == NULL) {
        (void)snprintf(directory, PATH_MAX, ".");
        return path;
    }
    (void)snprintf(directory, PATH_MAX, "%.*s", slash == path ? 1 : (int)(slash - path), path);
    return slash + 1;
}

/* Where to look first for what a backup of that name is built upon: at the next one, or at the
 * newest when the name is none of the series. */
static uint32_t place_behind(const struct backup_series *series, const char *name)
{
    uint32_t at = series->count;
    while (at > 0 && strcmp(series->names[at - 1].text, name) != 0) {
        at--;
    }
    return at > 0 ? at : series->count - 1;
}

/* Puts what head is built upon before it: as a rule the next one, unless names were changed. */
static bool put_next(const struct backup_series *series, struct chain *chain, uint32_t *at,
                     struct head *head)
{
    char path[PATH_MAX];
    for (uint32_t i = 0; i < series->count; i++) {
        uint32_t place = (*at + i) % series->count;
        struct head next;
        struct held_file file = {.descriptor = -1};
        backup_series_path(series, &series->names[place], path);
        if (access(path, F_OK) == 0 && hold(path, &file, &next) == RESULT_OK &&
            next.stamp == head->built_on) {
            put_first(chain, file);
            *at = place + 1;
            *head = next;
            return true;
        }
        file_ownership_release(file.descriptor);
    }
    return false;
}

/* Extends the chain as far as one listing of the directory allows. newest is the last name of the
 * previous listing, and is updated. RESULT_NOT_FOUND: the listing has not changed. */
static enum result extend(const char *path, struct chain *chain, struct head *head,
                          struct backup_name *newest)
{
    struct backup_series series = {.directory = NULL};
    char directory[PATH_MAX];
    const char *name = split(path, directory);
    enum result result = backup_series_open(&series, directory);
    if (result == RESULT_OK &&
        (series.count == 0 || strcmp(series.names[series.count - 1].text, newest->text) == 0)) {
        result = RESULT_NOT_FOUND;
    }
    if (result == RESULT_OK) {
        *newest = series.names[series.count - 1];
        uint32_t at = place_behind(&series, name);
        /* Of more files than there are, one would be built upon itself. */
        uint32_t left = series.count;
        while (head->holds_changes && left > 0 && put_next(&series, chain, &at, head)) {
            left--;
        }
    }
    backup_series_close(&series);
    return result;
}

/* chain_deinit after a failure, too. */
static enum result find_chain(const char *path, struct chain *chain)
{
    struct head head = {.holds_changes = false};
    struct held_file file;
    struct backup_name newest = {.index = 0};
    *chain = (struct chain){.paths = NULL};
    enum result result = hold(path, &file, &head);
    put_first(chain, file);
    chain->whole = head.whole;
    for (int i = 0; i < LISTINGS_MAX && result == RESULT_OK && head.holds_changes; i++) {
        result = extend(path, chain, &head, &newest);
    }
    chain->layout = head.layout;
    if (!head.holds_changes || result == RESULT_IO) {
        return result;
    }
    logger_log(LOGGER_ERROR,
               "%s is a delta that needs a later backup of its series, which is missing or "
               "damaged: put that backup back in the same directory, or use a later backup",
               chain->files[0].path);
    return RESULT_CORRUPT;
}

/* ---- Reading and copying ---- */

/* Takes every row of the state; the last call is with NULL and what the state is. */
typedef enum result on_row(const struct state_row *row, const struct state_meta *meta,
                           void *context);

/* Reads the state that the last file of a chain leads to; all rows verify, and add up. */
static enum result read_chain(const struct chain *chain, on_row *take, void *context)
{
    struct state_merge *merge = NULL;
    const struct state_row *row = NULL;
    struct state_db_totals totals = {0};
    enum result result = state_merge_open_held(chain->files, chain->count, &merge);
    while (result == RESULT_OK && (result = state_merge_next(merge, &row)) == RESULT_OK &&
           row != NULL) {
        totals.rows_count++;
        totals.rows_sum += state_db_row_checksum(row);
        result = take(row, state_merge_meta(merge), context);
    }
    if (result == RESULT_OK && (totals.rows_count != chain->whole.rows_count ||
                                totals.rows_sum != chain->whole.rows_sum)) {
        logger_log(LOGGER_ERROR, "%s does not match the later backups that it depends on",
                   chain->files[chain->count - 1].path);
        result = RESULT_CORRUPT;
    }
    if (result == RESULT_OK) {
        result = take(NULL, state_merge_meta(merge), context);
    }
    state_merge_close(merge);
    return result;
}

struct verdict {
    struct state_meta *meta;
    uint8_t *replica_state;
};

static enum result take_verified(const struct state_row *row, const struct state_meta *meta,
                                 void *context)
{
    const struct verdict *verdict = context;
    if (row == NULL && verdict != NULL) {
        state_meta_copy(meta, verdict->meta, verdict->replica_state);
    }
    return RESULT_OK;
}

enum result backup_file_verify(const char *path, struct state_meta *meta, uint8_t *replica_state)
{
    struct chain chain;
    struct verdict verdict = {meta, replica_state};
    enum result result = find_chain(path, &chain);
    if (result == RESULT_OK) {
        result = chain.count == 1 ? state_file_verify_held(chain.files[0], meta, replica_state)
                                  : read_chain(&chain, take_verified, &verdict);
    }
    chain_deinit(&chain);
    return result;
}

enum result backup_file_find_row(const char *path, const struct state_row *wanted,
                                 struct buf *value)
{
    struct chain chain;
    enum result result = find_chain(path, &chain);
    result = result == RESULT_OK ? RESULT_NOT_FOUND : result;
    for (uint32_t i = chain.count; i > 0 && result == RESULT_NOT_FOUND; i--) {
        struct state_db db;
        result = state_db_open_held(&db, chain.files[i - 1]);
        result = result == RESULT_OK ? state_db_find_row(&db, wanted, value) : result;
        state_db_close(&db, false);
    }
    chain_deinit(&chain);
    return result;
}

static enum result take_copied(const struct state_row *row, const struct state_meta *meta,
                               void *context)
{
    struct state_db *out = context;
    return row != NULL ? state_db_add_row(out, row) : state_db_finish(out, meta, NULL);
}

static enum result copy_chain(const struct chain *chain, const char *to)
{
    struct state_db out;
    enum result result =
        state_db_create(&out, to, &owner, chain->layout, file_bytes(chain->files[0].path));
    if (result == RESULT_OK) {
        result = read_chain(chain, take_copied, &out);
    }
    state_db_close(&out, false);
    return result;
}

enum result backup_file_copy(const char *from, const char *to)
{
    struct chain chain;
    enum result result = find_chain(from, &chain);
    if (result == RESULT_OK) {
        result = chain.count == 1 ? file_copy_open(chain.files[0].descriptor, from, to)
                                  : copy_chain(&chain, to);
    }
    chain_deinit(&chain);
    return result;
}

/* ---- Differences ---- */

struct difference {
    struct state_db old_db;
    struct state_db new_db;
    struct state_cursor old_rows;
    struct state_cursor new_rows;
    struct state_db out;
    uint64_t bytes;
    uint64_t bytes_max;
};

static bool is_same_row(const struct state_row *a, const struct state_row *b)
{
    return a->type == b->type && a->expiry_ms == b->expiry_ms &&
           a->modified_index == b->modified_index && slice_equals(a->value, b->value);
}

static enum result add(struct difference *difference, const struct state_row *row)
{
    difference->bytes += row->key.size + row->value.size + ROW_OVERHEAD_BYTES;
    return state_db_add_row(&difference->out, row);
}

/* Takes the lower of the two rows, or both of one key. */
static enum result step(struct difference *difference)
{
    struct state_cursor *old_rows = &difference->old_rows;
    struct state_cursor *new_rows = &difference->new_rows;
    int order = !new_rows->is_at_row   ? -1
                : !old_rows->is_at_row ? 1
                                       : state_row_compare(&old_rows->row, &new_rows->row);
    enum result result = RESULT_OK;
    if (order < 0 || (order == 0 && !is_same_row(&old_rows->row, &new_rows->row))) {
        result = add(difference, &old_rows->row);
    } else if (order > 0) {
        struct state_row gone = {
            .slot = new_rows->row.slot, .type = STATE_ROW_REMOVED, .key = new_rows->row.key};
        result = add(difference, &gone);
    }
    if (result == RESULT_OK && order <= 0) {
        result = state_cursor_next(old_rows);
    }
    if (result == RESULT_OK && order >= 0) {
        result = state_cursor_next(new_rows);
    }
    return result;
}

static enum result write_rows(struct difference *difference)
{
    enum result result = state_cursor_begin(&difference->old_rows, &difference->old_db);
    if (result == RESULT_OK) {
        result = state_cursor_begin(&difference->new_rows, &difference->new_db);
    }
    while (result == RESULT_OK && difference->bytes <= difference->bytes_max &&
           (difference->old_rows.is_at_row || difference->new_rows.is_at_row)) {
        result = step(difference);
    }
    state_cursor_end(&difference->old_rows);
    state_cursor_end(&difference->new_rows);
    return result;
}

/* Writes at part what differs; is_worth_it says whether that is little. */
static enum result write_difference(const char *old_path, const char *new_path, const char *part,
                                    bool *is_worth_it)
{
    struct difference difference = {.bytes_max = file_bytes(old_path) / 2};
    enum result result = state_db_open_still(&difference.old_db, old_path);
    if (result == RESULT_OK) {
        result = state_db_open_still(&difference.new_db, new_path);
    }
    if (result == RESULT_OK) {
        result = state_db_create(&difference.out, part, &owner, STATE_LAYOUT_ROWS, 0);
    }
    if (result == RESULT_OK) {
        result = state_db_put_difference(&difference.out, &owner);
    }
    if (result == RESULT_OK) {
        result = write_rows(&difference);
    }
    *is_worth_it = difference.bytes <= difference.bytes_max;
    if (result == RESULT_OK && *is_worth_it) {
        uint64_t built_on = stamp_of(&difference.new_db.meta, &difference.new_db.totals);
        difference.out.whole = difference.old_db.totals;
        result = state_db_finish(&difference.out, &difference.old_db.meta, &built_on);
        *is_worth_it = file_bytes(part) <= difference.bytes_max;
    }
    state_db_close(&difference.out, false);
    state_db_close(&difference.old_db, false);
    state_db_close(&difference.new_db, false);
    return result;
}

static enum result read_as_others_will(const char *path)
{
    struct chain chain;
    enum result result = find_chain(path, &chain);
    if (result == RESULT_OK) {
        result = read_chain(&chain, take_verified, NULL);
    }
    chain_deinit(&chain);
    return result;
}

/* Whether the backup is to stay as it is. */
static enum result is_to_stay(const struct backup_series *series, uint32_t at, bool *stays)
{
    char path[PATH_MAX];
    struct head head = {.holds_changes = true};
    backup_series_path(series, &series->names[at], path);
    enum result result = read_head(path, &head);
    *stays = head.holds_changes || head.is_set;
    if (result == RESULT_OK && !*stays) {
        backup_series_path(series, &series->names[at + 1], path);
        result = read_head(path, &head);
        *stays = head.is_set;
    }
    uint32_t before = 0;
    while (result == RESULT_OK && !*stays && before < at) {
        backup_series_path(series, &series->names[at - before - 1], path);
        if (read_head(path, &head) != RESULT_OK || !head.holds_changes) {
            break;
        }
        *stays = ++before == CHAIN_MAX;
    }
    return result;
}

enum result backup_file_shrink(const struct backup_series *series, uint32_t at)
{
    char old_path[PATH_MAX];
    char new_path[PATH_MAX];
    char part[PATH_MAX];
    bool stays;
    bool is_worth_it = false;
    enum result result = is_to_stay(series, at, &stays);
    if (result != RESULT_OK || stays) {
        return result;
    }
    backup_series_path(series, &series->names[at], old_path);
    backup_series_path(series, &series->names[at + 1], new_path);
    backup_series_part_path(series, part);
    result = write_difference(old_path, new_path, part, &is_worth_it);
    if (result == RESULT_OK && is_worth_it) {
        result = read_as_others_will(part);
    }
    if (result == RESULT_OK && is_worth_it) {
        return state_file_put_in_place(part, old_path);
    }
    (void)unlink(part);
    return result;
}
