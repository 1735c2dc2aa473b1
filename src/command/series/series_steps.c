/* series_steps.c -- see command/command_links.h. */
#include "command/command_links.h"

#include "base/rdb.h"
#include "command/command_slots.h"
#include "command/rdb/module_codec.h"
#include "command/series/series_links.h"
#include "command/series/series_support.h"
#include "kv/keyspace/keyspace_peek.h"
#include "kv/types/container_types.h"
#include "kv/types/hash_table.h"
#include "wire/reply_reader.h"

/* ---- Which partners a command may need ---- */

static bool changes_rules(const struct command *command)
{
    return command->id == COMMAND_TS_CREATERULE || command->id == COMMAND_TS_DELETERULE;
}

static bool needs_all_partners(const struct command *command)
{
    return changes_rules(command) || command->id == COMMAND_TS_INFO ||
           command_has(command, TRAIT_MOVES_KEYS);
}

/* Apart from those commands, a read needs only the source, and a write only the destinations. */
static bool needs_source(const struct command *command, const struct series *series)
{
    return series->has_source &&
           (command->class == COMMAND_CLASS_READ || needs_all_partners(command));
}

static struct slice needed_rules(const struct command *command, const struct series *series)
{
    return command->class != COMMAND_CLASS_READ || needs_all_partners(command) ? series->rules
                                                                               : slice_of(NULL, 0);
}

/* RDB always encodes the ID of a module's type as one byte and 64 big-endian bits. */
static bool is_dumped_series(struct slice payload)
{
    enum { ID_AT = 2 };
    return payload.size > ID_AT + sizeof(uint64_t) && payload.bytes[0] == RDB_MODULE &&
           module_find_type(__builtin_bswap64(bytes_read_u64(payload.bytes + ID_AT))) ==
               VALUE_TYPE_SERIES;
}

bool command_may_use_links(const struct command *command, const struct slice *arguments,
                           uint32_t count)
{
    if (!command_has(command, TRAIT_FOLLOWS_LINKS)) {
        return command_has(command, TRAIT_MAKES_LINKS) && is_dumped_series(arguments[3]);
    }
    bool may = command->class != COMMAND_CLASS_READ || needs_all_partners(command);
    for (uint32_t i = 2; i < count && !may; i++) {
        may = slice_is_word(arguments[i], "latest");
    }
    return may;
}

bool command_meets_links(const struct command_context *context)
{
    const struct command *command = context->command;
    if (!command_may_use_links(command, context->arguments, context->arguments_count)) {
        return false;
    }
    bool meets = command_has(command, TRAIT_MAKES_LINKS);
    struct command_slots walk;
    struct series series;
    command_slots_begin(&walk, command, context->arguments, context->arguments_count);
    for (struct slice key; !meets && command_slots_next(&walk, &key);) {
        const struct item *item = keyspace_peek_stored(context->keyspace, context->database, key);
        meets = series_open_item(context->keyspace, item, &series) &&
                (needs_source(command, &series) || needed_rules(command, &series).size > 0);
    }
    return meets;
}

/* ---- One step ----
 *
 *     KIND     FOLLOWED BY              REPLY
 *     HEAD     a slice key              the head; nil without a key; 0 for another type
 *     COMMAND  link_piece.partners      that of the command, and then any changes as a string
 *     CHANGE   a list of one change     OK, or the refusal by a rule of command_values.h
 *     SOURCES  pairs of slices: a destination and its source    this shard's share of BUCKETS
 *     BUCKETS  pairs of slices: a destination and its bucket    the part of the label query
 *
 * A shard's share of the next step is an array of two elements: its kind, and a string with pairs.
 */

enum step_kind { STEP_HEAD, STEP_COMMAND, STEP_CHANGE, STEP_SOURCES, STEP_BUCKETS };

bool link_step_key(struct slice step, struct slice *out)
{
    struct bytes_reader reader = bytes_reader_of(step);
    if (step.size == 0 || bytes_get_u8(&reader) == STEP_COMMAND) {
        return false;
    }
    *out = bytes_get_slice(&reader);
    return true;
}

static void reply_head(const struct command_context *context, struct slice key)
{
    const struct item *item = keyspace_peek(context->keyspace, context->database, key);
    struct series series;
    if (series_open_item(context->keyspace, item, &series)) {
        reply_bulk(context->reply, series.head);
    } else if (item == NULL) {
        reply_null(context->reply);
    } else {
        reply_integer(context->reply, 0);
    }
}

static void run_with_partners(struct command_context *context, struct slice partners)
{
    struct link_piece piece = {.partners = partners};
    context->link_piece = &piece;
    command_run(context);
    context->link_piece = NULL;
    if (buf_size(&piece.changes) > 0) {
        reply_bulk(context->reply, buf_slice(&piece.changes));
    }
    buf_deinit(&piece.changes);
}

static void reply_share(struct reply *reply, enum step_kind kind, struct slice pairs)
{
    reply_array(reply, 2);
    reply_integer(reply, kind);
    reply_bulk(reply, pairs);
}

void series_reply_lacking(struct reply *reply, struct slice list)
{
    reply_share(reply, STEP_SOURCES, list);
}

bool link_step_of_replies(struct slice replies, struct buf *step)
{
    while (replies.size > 0) {
        struct slice reply = reply_take_whole(&replies);
        if (reply_is_error(reply, "")) {
            return false;
        }
        if (reply_take(&reply).kind == REPLY_KIND_ARRAY) {
            const uint8_t kind = (uint8_t)reply_take(&reply).integer;
            buf_append(step, &kind, buf_size(step) == 0);
            buf_append_slice(step, reply_take(&reply).text);
        }
    }
    return buf_size(step) > 0;
}

void series_reply_buckets(struct command_context *context)
{
    struct bytes_reader list = bytes_reader_of(context->link_piece->partners);
    struct buf buckets = {0};
    while (bytes_left(&list) > 0 && !list.bad) {
        const struct slice destination = bytes_get_slice(&list);
        const struct slice name = bytes_get_slice(&list);
        struct sample sample;
        if (series_find_open_bucket(context, name, destination, &sample)) {
            bytes_put_slice(&buckets, destination);
            bytes_put_varint(&buckets, 2 * sizeof(uint64_t));
            bytes_put_u64(&buckets, (uint64_t)sample.time);
            bytes_put_u64(&buckets, sample_bits(sample.value));
        }
        if (!command_spend(context, 0)) {
            break;
        }
    }
    reply_share(context->reply, STEP_BUCKETS, buf_slice(&buckets));
    buf_deinit(&buckets);
}

static void run_with_buckets(struct command_context *context, struct bytes_reader *pairs)
{
    struct link_piece piece = {.buckets =
                                   keyspace_create_container(context->keyspace, VALUE_TYPE_HASH)};
    while (bytes_left(pairs) > 0 && !pairs->bad) {
        const struct slice destination = bytes_get_slice(pairs);
        command_charge(context, 2 * meter_lookup_steps(destination));
        (void)hash_table_set(hash_table_of(piece.buckets), destination, bytes_get_slice(pairs),
                             &container_limits_default);
    }
    context->link_piece = &piece;
    command_run(context);
    context->link_piece = NULL;
    container_free(piece.buckets);
}

static void handle_change(struct command_context *context)
{
    const struct slice changes = buf_slice(&context->link_piece->changes);
    context->link_piece = NULL;
    if (series_admit_changes(context, changes)) {
        series_make_changes(context, changes);
        reply_ok(context->reply);
    }
}

/* The change runs as a command, so that its shard pauses while it waits for a cold chunk. */
static void run_change(const struct command_context *whole, struct slice changes)
{
    struct link_piece piece = {0};
    struct command command = *whole->command;
    struct command_context run = *whole;
    buf_append_slice(&piece.changes, changes);
    command.handler = handle_change;
    run.command = &command;
    run.link_piece = &piece;
    if (run.meter == NULL) {
        command_run(&run);
    } else {
        run.meter->is_piece = true;
        command_run(&run);
        run.meter->is_piece = false;
    }
    buf_deinit(&piece.changes);
}

void link_step_run(struct command_context *context, struct slice step)
{
    if (step.size == 0) {
        command_run(context);
        return;
    }
    struct bytes_reader reader = bytes_reader_of(step);
    const uint8_t kind = bytes_get_u8(&reader);
    const struct slice rest = slice_of(step.bytes + 1, step.size - 1);
    if (kind == STEP_BUCKETS) {
        run_with_buckets(context, &reader);
    } else if (kind == STEP_COMMAND || kind == STEP_SOURCES) {
        run_with_partners(context, rest);
    } else if (kind == STEP_CHANGE && context->command->class == COMMAND_CLASS_WRITE) {
        run_change(context, rest);
    } else {
        reply_head(context, bytes_get_slice(&reader));
    }
}

/* ---- All steps of a command ---- */

struct stepper {
    const struct link_host *host;
    struct command_context *whole;
    struct buf step; /* the STEP_COMMAND */
};

/* A STEP_CHANGE runs as the client's command, so that the change feed names that command as the
 * cause. A STEP_HEAD runs as TS.INFO, so that it is not treated as a write. */
static void run_on_key(const struct stepper *stepper, struct slice key, struct slice change,
                       struct buf *reply)
{
    const struct slice words[] = {SLICE_LITERAL("ts.info"), key};
    const bool is_change = change.size > 0;
    struct command_context run = *stepper->whole;
    struct buf step = {0};
    if (!is_change) {
        run.command = command_by_id(COMMAND_TS_INFO);
        run.arguments = words;
        run.arguments_count = 2;
    }
    run.reply = &(struct reply){.out = reply, .protocol = REPLY_RESP2};
    run.is_in_script = false;
    bytes_put_u8(&step, is_change ? STEP_CHANGE : STEP_HEAD);
    bytes_put_slice(&step, key);
    if (is_change) {
        bytes_put_slice(&step, change);
    }
    stepper->host->run(stepper->host->context, &run, buf_slice(&step), is_change);
    buf_deinit(&step);
}

/* The result borrows from the buffer, which is empty at first. */
static struct reply_element read_head(const struct stepper *stepper, struct slice key,
                                      struct buf *reply)
{
    run_on_key(stepper, key, slice_of(NULL, 0), reply);
    struct slice bytes = buf_slice(reply);
    struct reply_element head = reply_take(&bytes);
    head.text = head.kind == REPLY_KIND_BULK ? head.text : slice_of(NULL, 0);
    return head;
}

static void supply(struct stepper *stepper, struct slice name, uint8_t flags, struct slice head)
{
    bytes_put_slice(&stepper->step, name);
    bytes_put_u8(&stepper->step, flags);
    bytes_put_slice(&stepper->step, head);
}

/* Labels may be long and the step is logged, so only RENAME gets them: it rewrites whole heads. */
static void supply_partner(struct stepper *stepper, struct slice name)
{
    const struct command *command = stepper->whole->command;
    const bool is_written = command->class == COMMAND_CLASS_WRITE && !needs_all_partners(command);
    struct buf reply = {0};
    struct buf head = {0};
    struct series series;
    if (series_open_head(read_head(stepper, name, &reply).text, &series)) {
        series.labels.size = command_has(command, TRAIT_MOVES_KEYS) ? series.labels.size : 0;
        series_encode_head(&series, &head);
    }
    supply(stepper, name,
           is_written && !series_may_write(stepper->whole, name) ? PARTNER_IS_FORBIDDEN : 0,
           buf_slice(&head));
    buf_deinit(&reply);
    buf_deinit(&head);
}

static void supply_partners(struct stepper *stepper, struct slice head)
{
    const struct command *command = stepper->whole->command;
    struct series series;
    if (!series_open_head(head, &series)) {
        return;
    }
    if (needs_source(command, &series)) {
        supply_partner(stepper, series.source);
    }
    struct bytes_reader rules = bytes_reader_of(needed_rules(command, &series));
    for (struct rule rule; rule_next(&rules, &rule);) {
        supply_partner(stepper, rule.destination);
    }
}

/* TS.CREATERULE and TS.DELETERULE need only heads. Those of their two keys come first, because the
 * first match counts, and supply_partner omits the labels. */
static void supply_heads(struct stepper *stepper)
{
    const struct command_context *whole = stepper->whole;
    const uint32_t count = changes_rules(whole->command) ? 2 : 1;
    struct buf replies[2] = {0};
    struct reply_element heads[2];
    for (uint32_t i = 0; i < count; i++) {
        heads[i] = read_head(stepper, whole->arguments[1 + i], &replies[i]);
        if (changes_rules(whole->command)) {
            supply(stepper, whole->arguments[1 + i],
                   heads[i].kind == REPLY_KIND_INTEGER ? PARTNER_HAS_OTHER_TYPE : 0, heads[i].text);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        supply_partners(stepper, heads[i].text);
        buf_deinit(&replies[i]);
    }
}

/* The limit of the client's reply must not cut the changes, so a write has its own buffer. */
static void run_write(const struct stepper *stepper)
{
    struct command_context run = *stepper->whole;
    struct buf replies = {0};
    struct buf unread = {0};
    run.reply = &(struct reply){.out = &replies, .protocol = run.reply->protocol};
    if (changes_rules(run.command)) {
        link_step_run(&run, buf_slice(&stepper->step));
    } else {
        stepper->host->run(stepper->host->context, &run, buf_slice(&stepper->step), false);
    }
    struct slice rest = buf_slice(&replies);
    if (reply_is_error(rest, "NOPERM")) {
        series_note_denial(stepper->whole);
    }
    buf_append_slice(stepper->whole->reply->out, reply_take_whole(&rest));
    struct bytes_reader changes = bytes_reader_of(rest.size == 0 ? rest : reply_take(&rest).text);
    while (bytes_left(&changes) > 0 && !changes.bad) {
        const struct slice key = bytes_get_slice(&changes);
        run_on_key(stepper, key, bytes_get_slice(&changes), &unread);
    }
    buf_deinit(&replies);
    buf_deinit(&unread);
}

void command_run_in_steps(const struct link_host *host, struct command_context *whole)
{
    struct stepper stepper = {.host = host, .whole = whole};
    bytes_put_u8(&stepper.step, STEP_COMMAND);
    supply_heads(&stepper);
    if (whole->command->class == COMMAND_CLASS_READ) {
        host->run(host->context, whole, buf_slice(&stepper.step), false);
    } else {
        run_write(&stepper);
    }
    buf_deinit(&stepper.step);
}
