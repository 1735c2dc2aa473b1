/* live_index.h -- one index that follows the keyspace: its marked keys, its build and its readers.
 *
 * A query reads a view of the contents, which go on changing. It may open one at once if no key is
 * marked. Otherwise it waits for a sync: the index holds an instant, and indexes the keys that were
 * marked until then as they were then. So a sync ends however fast writes arrive, and it leaves the
 * contents at exactly one instant.
 */
#ifndef QUORUM_COMMAND_SEARCH_LIVE_INDEX_H
#define QUORUM_COMMAND_SEARCH_LIVE_INDEX_H

#include "command/search/catalog.h"
#include "command/search/key_versions.h"
#include "command/search/key_walk.h"
#include "command/search/search_run.h"

enum sync_phase {
    SYNC_NONE,
    SYNC_RUNNING,
    SYNC_REACHED, /* the contents stay at that instant until live_index_end_sync */
};

struct index_sync {
    enum sync_phase phase;
    bool is_wanted; /* a query waits for one that has not begun */
    uint64_t count; /* of those that have begun */
    uint64_t marks_left;
    uint32_t whole_fields; /* of the index, when it began */
    struct instant instant;
};

struct index_maintenance {
    bool is_wanted;
    bool goes_first; /* before marks and further queries, until it has used its steps */
    uint64_t steps;
    /* The vectors of the last build are not all linked. Later ones must not prolong that. */
    bool is_cold;
    uint64_t cold_rounds; /* that are left; 0: they have not been counted */
};

/* What FT.ALTER has replaced, but a job or a paused change may still use. */
struct former_definition {
    struct former_definition *older;
    struct buf bytes;
    struct schema *schema;
    struct document_reader *reader;
};

struct live_index {
    struct search_site *site;
    struct buf name;
    struct buf definition;
    uint64_t first_index;
    struct schema *schema; /* NULL: this node cannot use the definition, as the error says */
    struct search_error error;
    struct document_reader *reader;
    struct former_definition *former;
    /* The contents. Queries read search_job.contents instead. NULL once they are freed. */
    struct search_index *latest;
    bool must_extend; /* they still have a former schema */
    /* For this many of the first fields, each document is indexed or marked. */
    uint32_t whole_fields;
    uint32_t route;
    struct list busy_link;
    struct list debtor_link;
    struct search_task task;

    struct key_queue marks; /* a flagged key was removed */
    uint64_t removals;      /* flagged marks */
    uint64_t debt;          /* marks to be indexed before further writes are applied */
    uint64_t mark_steps;    /* a moving average for one key */
    struct key_versions versions;
    struct index_sync sync;
    struct index_build build;
    struct index_maintenance maintenance;
    struct value_wait wait; /* for the next document */

    bool is_stale; /* it has missed changes, and has to be replaced */
    bool is_retired;
    bool is_held; /* its views take too much memory, so it does not change until one is closed */
    uint32_t readers;
    uint32_t references; /* by jobs, which borrow the schema */
    uint64_t uses;

    /* As of the last slice. */
    uint64_t bytes;
    uint64_t view_bytes;
    uint64_t lasting_bytes;
    uint64_t documents;
    uint64_t document_bytes; /* one document's share of lasting_bytes */

    /* Its shares of the site's sums. */
    uint64_t counted_bytes;
    uint64_t counted_lasting_bytes;
};

/* Begins to build it. */
struct live_index *live_index_create(struct search_site *site, const struct catalog_entry *entry);

/* From now on live_index_work frees its memory, and does not use the keyspace. No query may read it
 * or hold one of its instants. */
void live_index_retire(struct live_index *index);

/* Frees a retired index if it has no work and no references left. Returns whether it did. */
bool live_index_try_destroy(struct live_index *index);

/* ---- live_index_define.c ---- */

/* Gives a new index its definition, and begins to build it if this node can use that. */
void live_index_define(struct live_index *index, const struct catalog_entry *entry);

/* Adopts a definition that only adds fields, and begins to build those. False: it is another. */
MUST_CHECK bool live_index_alter(struct live_index *index, const struct catalog_entry *entry);

/* Whether another index has the same definition, or one that only adds fields. */
bool live_index_is_continued(const struct live_index *index, const struct live_index *successor);

/* Neither a job, nor a paused change, nor the contents may still use one. */
void live_index_free_former_definitions(struct live_index *index);

/* ---- What the keyspace's watcher reports. The index's prefixes cover the keys. ---- */

void live_index_note_key(struct live_index *index, struct slice key, const struct item *item);
void live_index_note_removal(struct live_index *index, const struct item *item);
void live_index_note_hidden(struct live_index *index);

/* The index becomes stale if it may have other documents, values or words at this feature level. */
void live_index_note_level(struct live_index *index, uint32_t level);

/* ---- For key_walk.h ---- */

void live_index_mark(struct live_index *index, struct slice key);
void live_index_end_build(struct live_index *index);

/* ---- Work ---- */

/* Updates the site's lists and sums. Call it after anything that may give the index work. */
void live_index_touch(struct live_index *index);

bool live_index_has_work(const struct live_index *index);

/* Works until a monotonic time, or until a sync is reached. */
void live_index_work(struct live_index *index, uint64_t end_us);

/* Ends a sync in any phase. */
void live_index_end_sync(struct live_index *index);

/* Whether the contents show the present instant, in this many of their first fields. */
bool live_index_is_current(const struct live_index *index, uint32_t fields);

/* Whether a further query should read them at once. */
static inline bool live_index_admits(const struct live_index *index, uint32_t fields)
{
    return !index->maintenance.goes_first && live_index_is_current(index, fields);
}

/* The index has to be current, or to have reached a sync. */
const struct search_index *live_index_open_view(struct live_index *index);
void live_index_close_view(struct live_index *index, const struct search_index *view);

/* Work of this many steps has kept the index from its maintenance. */
void live_index_note_steps(struct live_index *index, uint64_t steps);

/* Whether its readers have to give way, because they hold it and too many keys are marked. */
bool live_index_is_congested(const struct live_index *index);

/* ---- Figures ---- */

/* Whether a key has the type of its documents. */
bool live_index_has_type(const struct live_index *index, const struct item *item);

struct index_state live_index_state(const struct live_index *index);

#endif
