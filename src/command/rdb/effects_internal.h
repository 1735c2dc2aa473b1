/* effects_internal.h -- writing the commands of effects.h; for effects*.c and value_rows.c. */
#ifndef QUORUM_COMMAND_RDB_EFFECTS_INTERNAL_H
#define QUORUM_COMMAND_RDB_EFFECTS_INTERNAL_H

#include "command/rdb/effects.h"
#include "kv/stream/stream_id.h"

/* Begins a command of so many arguments, its name included, which follow one by one. */
void effects_begin(struct effects *effects, uint32_t database, const char *name, uint32_t count);
void effects_begin_named(struct effects *effects, uint32_t database, struct slice name,
                         uint32_t count);
void effects_put(struct effects *effects, struct slice argument);
void effects_put_word(struct effects *effects, const char *word);
void effects_put_number(struct effects *effects, int64_t number);
void effects_put_id(struct effects *effects, struct stream_id id);

/* One or two arguments more (second without bytes: one) for a command that takes any number of
 * them behind its key, or instead of one (key without bytes): with others of the kind they become
 * one command. name is always the same pointer for the same command. */
void effects_add(struct effects *effects, const struct element_change *change, const char *name,
                 struct slice first, struct slice second);
void effects_add_key(struct effects *effects, uint32_t database, const char *name,
                     struct slice key);

void effects_note_inexact(struct effects *effects, struct slice key);

/* effects_stream.c: what happened to a part of a stream, and then to all of it. */
void effects_of_stream(struct effects *effects, const struct element_change *change);
void effects_end_stream(struct effects *effects, const struct mutation *mutation);

/* effects_search.c: a mutation of the library, if it concerns a search index or an alias. */
void effects_of_catalog(struct effects *effects, const struct mutation *mutation);
void effects_of_suggestions(struct effects *effects, const struct element_change *change);
/* Follows a FLUSHDB with the indexes that RediSearch drops for it and Quorum keeps. */
void effects_keep_indexes(struct effects *effects, uint32_t flushed_database);

/* effects_elements.c: the same for the other types. */
void effects_of_list(struct effects *effects, const struct element_change *change);
void effects_of_hash(struct effects *effects, const struct element_change *change);
void effects_of_set(struct effects *effects, const struct element_change *change);
void effects_of_zset(struct effects *effects, const struct element_change *change);
void effects_of_blocks(struct effects *effects, const struct element_change *change);
void effects_end_blocks(struct effects *effects, const struct mutation *mutation);

#endif
