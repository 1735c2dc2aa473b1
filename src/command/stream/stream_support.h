/* stream_support.h -- what the handlers of streams share. Private to this directory.
 *
 * Functions that return bool have replied with the error when they return false.
 */
#ifndef QUORUM_COMMAND_STREAM_STREAM_SUPPORT_H
#define QUORUM_COMMAND_STREAM_STREAM_SUPPORT_H

#include "command/command_support.h"
#include "kv/stream/stream.h"
#include "kv/stream/stream_group.h"

/* Room for the text of an ID. */
#define STREAM_ID_TEXT_BYTES (2 * NUMBER_INT64_BYTES)

/* Writes "ms-seq". */
struct slice command_format_stream_id(struct stream_id id, char out[STREAM_ID_TEXT_BYTES]);

/* Reads "ms-seq", or "ms" alone with the other number as it is in missing_seq, without a reply;
 * false, *out untouched, for anything else. is_any_seq: NULL, or "ms-*" is good too, and says so
 * there. */
bool command_parse_stream_id(struct slice text, uint64_t missing_seq, bool *is_any_seq,
                             struct stream_id *out);

/* "ERR unknown subcommand or wrong number of arguments for '...'. Try ... HELP." */
void command_refuse_subcommand(struct command_context *context);

/* "ERR Invalid stream ID specified as stream command argument". */
void command_refuse_stream_id(struct command_context *context);

/* Reads an argument as the ID of an entry; one without its second number ends in 0. */
MUST_CHECK bool command_read_stream_id(struct command_context *context, uint32_t argument,
                                       struct stream_id *out);

/* Reads an end of a range: an ID, "-", "+", or behind "(" one that is not in the range itself. */
MUST_CHECK bool command_read_range_start(struct command_context *context, uint32_t argument,
                                         struct stream_id *out);
MUST_CHECK bool command_read_range_end(struct command_context *context, uint32_t argument,
                                       struct stream_id *out);

/* Takes KEEPREF, DELREF or ACKED; false, *out untouched, for any other word. */
bool command_take_references(struct slice word, enum stream_references *out);

/* Looks a key argument up: NULL when it is not there; false: WRONGTYPE. */
MUST_CHECK bool command_find_stream(struct command_context *context, uint32_t argument,
                                    const struct stream **out);

/* Looks a group up by the key and the name behind it: "NOGROUP No such key '...' or consumer group
 * '...'". */
MUST_CHECK bool command_find_stream_group(struct command_context *context, uint32_t argument,
                                          const struct stream **stream,
                                          struct stream_group **group);

/* The same for subcommands, whose key is the argument before the name and is there: "NOGROUP No
 * such consumer group '...' for key name '...'". */
MUST_CHECK bool command_find_named_group(struct command_context *context,
                                         const struct stream *stream, struct stream_group **out);

/* Begins a change of the stream at a key argument, which is there or is to be. */
struct stream *command_change_stream(struct command_context *context, uint32_t argument,
                                     struct keyspace_change *change);

/* The same for what does not change its entries: WATCH passes over that. */
struct stream *command_change_groups(struct command_context *context, uint32_t argument,
                                     struct keyspace_change *change);

/* The consumer of a name, noted as heard of now; made if there is none. key: of the stream. */
struct stream_consumer *command_take_consumer(struct command_context *context, struct slice key,
                                              struct stream_group *group, struct slice name);

/* Since Redis 7.2, an attempt to read or claim creates the consumer and sets its seen time, even if
 * it gets nothing. argument: the key, which has a group of that name. Call it outside a change. */
void command_note_attempt(struct command_context *context, uint32_t argument,
                          struct slice group_name, struct slice name);

/* Makes an entry pending for a consumer that command_take_consumer returned, which is active now.
 */
void command_deliver(const struct command_context *context, const struct stream_pending *pending);

/* For how long a pending entry has been idle at a time. A released entry has INT64_MAX. */
static inline int64_t command_idle_ms(const struct stream_pending *pending, int64_t now_ms)
{
    return pending->consumer == NULL ? INT64_MAX : now_ms - pending->delivered_ms;
}

/* Counts one more delivery. The count INT64_MAX, which XNACK FATAL sets, does not change. */
void command_count_delivery(const struct command_context *context, struct stream_pending *pending);

/* The name of a pending entry's consumer, which is empty for a released entry. */
struct slice command_pending_owner(const struct stream_pending *pending);

void command_reply_stream_id(struct reply *reply, struct stream_id id);

/* An ID with its fields and values. */
void command_reply_stream_entry(struct reply *reply, struct stream_entry *entry);

/* The same, with how long ago it was delivered and how often, before now. */
void command_reply_stream_delivery(struct reply *reply, struct stream_entry *entry, int64_t idle_ms,
                                   uint64_t deliveries);

/* The entries of a walk, count_max at most (0: all of them), as an array. */
void command_reply_stream_walk(struct reply *reply, struct stream_walk *walk, uint64_t count_max);

/* The price of finding an entry, for which its node is searched (meter.h). */
enum { STREAM_FIND_STEPS = 150 };

#endif
