/* replace_internal.h -- what the files behind replace.h share. */
#ifndef QUORUM_REPLICA_REPLACE_REPLACE_INTERNAL_H
#define QUORUM_REPLICA_REPLACE_REPLACE_INTERNAL_H

#include "replica/replace/replace.h"

/* ---- replace_survey.c ---- */

/* Sets the error. Returns false. */
bool replace_fail(struct replace *replace, const char *format, ...) PRINTF_LIKE(2, 3);
void replace_note(const struct replace *replace, enum replace_stage stage, uint64_t keys);

/* Sends one request, and appends the reply. */
MUST_CHECK bool replace_ask(struct replace *replace, uint32_t shard, const char *request,
                            struct slice data, struct buf *reply);
/* Each of these replaces the report of that shard, or of REPLACE_NEW_GROUP. */
MUST_CHECK bool replace_refresh(struct replace *replace, uint32_t shard);
MUST_CHECK bool replace_send_bytes(struct replace *replace, uint32_t shard, struct slice step);
/* It fills in the shard and the mark. */
MUST_CHECK bool replace_send(struct replace *replace, uint32_t shard, struct shard_step step);

/* The survivor with the newest catalog. */
const struct replacement_report *replace_newest(const struct replace *replace);
/* The shard's latest replacement that any survivor knows. */
struct catalog_replacement replace_latest(const struct replace *replace, uint32_t shard);
/* The lowest shard of the newest catalog that has to be asked and was not; SHARD_NONE: none. */
uint32_t replace_find_unasked(const struct replace *replace);
/* Whether the new group is between ADOPT and OPEN for the latest replacement. */
bool replace_is_adopted(const struct replace *replace);

/* ---- replace_plan.c ---- */

/* NULL: none has the lost shard's number. */
const struct saved_shard *replace_own_saved(const struct replace *replace);
/* The last move that it has accepted, or 0. */
uint64_t replace_accepted_move(const struct replace *replace);
/* Sets the plan's move and slots from the reports. */
void replace_plan_slots(struct replace *replace);
/* Visits the keys that a saved shard gives to the plan's slots. */
MUST_CHECK bool replace_visit(struct replace *replace, const struct saved_shard *saved,
                              const struct saved_visitor *visitor);

/* ---- replace_receipts.c ---- */

/* Appends the rows of the records that call_rows lacks, in its format. names gets those of all
 * records, saved or rebuilt. */
void replace_rebuild_records(const struct replace *replace, struct buf *names, struct buf *rows);

/* ---- replace_load.c ---- */

/* Brings the new group's data to exactly the saved data, and returns the progress at its end. */
MUST_CHECK bool replace_load(struct replace *replace, struct load_progress *out);

#endif
