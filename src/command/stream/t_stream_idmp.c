/* t_stream_idmp.c -- idempotent XADD (see stream_idmp.h), XCFGSET and XIDMPRECORD. */
#include "base/hash.h"
#include "base/min_max.h"
#include "command/command_handlers.h"
#include "command/meter.h"
#include "command/stream/stream_idmp.h"
#include "kv/keyspace/keyspace_limits.h"

enum {
    MS_PER_SECOND = 1000,
    /* An XADD frees more receipts than it adds, so expired ones do not accumulate. */
    EXPIRED_AT_ONCE = 4,
};

struct stream_idmp command_idmp_of(const struct command_context *context,
                                   const struct stream *stream)
{
    const struct budgets *budgets = keyspace_budgets(context->keyspace);
    return stream != NULL && stream_idmp(stream) != NULL
               ? *stream_idmp(stream)
               : (struct stream_idmp){.duration_s = budgets->idmp_duration_s,
                                      .size_max = budgets->idmp_size_max};
}

uint64_t command_oldest_receipt_ms(const struct command_context *context,
                                   const struct stream *stream)
{
    const int64_t now_ms = context->now_ms - keyspace_epoch(context->keyspace);
    return minus_u64(now_ms < 0 ? 0 : (uint64_t)now_ms + 1,
                     command_idmp_of(context, stream).duration_s * MS_PER_SECOND);
}

/* ---- XADD ---- */

/* IDMPAUTO names a message by 128 bits of its pairs. Their order does not matter, because clients
 * take them from maps. Receipts store these names, so the computation must never change. */
static struct slice name_message(const struct command_context *context, uint32_t first,
                                 uint8_t digest[2 * sizeof(uint64_t)])
{
    static const uint64_t seeds[] = {UINT64_C(0x9e3779b97f4a7c15), UINT64_C(0xc2b2ae3d27d4eb4f)};
    for (size_t half = 0; half < 2; half++) {
        uint64_t sum = 0;
        for (uint32_t i = first; i < context->arguments_count; i += 2) {
            sum += hash_bytes(hash_bytes(seeds[half], context->arguments[i]),
                              context->arguments[i + 1]);
        }
        bytes_set_u64(digest + half * sizeof(sum), sum);
    }
    return slice_of(digest, 2 * sizeof(uint64_t));
}

void command_keep_receipt(const struct command_context *context, struct stream *stream,
                          const struct stream_receipt *receipt)
{
    if (stream_receipts_count(stream) > 0) {
        stream_receipts_expire(stream, command_oldest_receipt_ms(context, stream), EXPIRED_AT_ONCE);
    }
    if (receipt != NULL) {
        struct stream_idmp idmp = command_idmp_of(context, stream);
        idmp.added++;
        stream_set_idmp(stream, &idmp);
        stream_receipt_put(stream, receipt);
    }
}

/* Counts a duplicate, or stores a replayed receipt that the stream lacks. No entry changes. */
static void note_repetition(struct command_context *context, const struct stream_receipt *lacking)
{
    struct keyspace_change change;
    struct stream *stream = command_change_groups(context, 1, &change);
    struct stream_idmp idmp = command_idmp_of(context, stream);
    change.is_quiet = lacking == NULL;
    idmp.duplicates += lacking == NULL;
    stream_set_idmp(stream, &idmp);
    if (lacking != NULL) {
        stream_receipt_put(stream, lacking);
    }
    (void)keyspace_change_end(&change);
}

/* With REPLAYED, another server has decided by its own clock. It has added an entry exactly if the
 * command has an ID above the last one. */
static bool answer_replayed(struct command_context *context, const struct trim_options *options,
                            const struct stream *found, struct stream_receipt receipt)
{
    const struct stream_id last = found == NULL ? STREAM_ID_MIN : stream_head(found)->last_id;
    if (!options->is_any_id && stream_id_compare(options->id, last) > 0) {
        return false;
    }
    if (found != NULL) {
        const bool is_known =
            options->is_any_id || (stream_receipt_find(found, 0, &receipt) &&
                                   stream_id_compare(receipt.id, options->id) == 0);
        receipt.id = options->id;
        note_repetition(context, is_known ? NULL : &receipt);
    }
    reply_null(context->reply);
    return true;
}

bool command_answer_duplicate(struct command_context *context, const struct trim_options *options,
                              const struct stream *found, struct xadd_receipt *out)
{
    out->receipt.producer = context->arguments[options->producer];
    out->receipt.name = options->has_message_name
                            ? context->arguments[options->producer + 1]
                            : name_message(context, options->id_argument + 1, out->digest);
    if (options->is_replayed) {
        return answer_replayed(context, options, found, out->receipt);
    }
    if (found == NULL ||
        !stream_receipt_find(found, command_oldest_receipt_ms(context, found), &out->receipt)) {
        return false;
    }
    note_repetition(context, NULL);
    command_reply_stream_id(context->reply, out->receipt.id);
    return true;
}

/* ---- XIDMPRECORD ---- */

/* Returns why the receipt cannot be recorded, or NULL. */
static const char *record(struct command_context *context, const struct stream *found,
                          const struct stream_receipt *receipt)
{
    if (receipt->producer.size == 0) {
        return "ERR producer ID must be non-empty";
    }
    if (receipt->name.size == 0) {
        return "ERR idempotent ID must be non-empty";
    }
    if (found == NULL) {
        return "ERR no such key";
    }
    if (!stream_find(found, receipt->id, NULL)) {
        return "ERR No such message in stream";
    }
    struct stream_receipt old = *receipt;
    if (stream_receipt_find(found, command_oldest_receipt_ms(context, found), &old)) {
        return stream_id_compare(old.id, receipt->id) == 0
                   ? NULL
                   : "ERR IID already exists for this producer with a different stream ID";
    }
    struct keyspace_change change;
    command_keep_receipt(context, command_change_stream(context, 1, &change), receipt);
    (void)keyspace_change_end(&change);
    return NULL;
}

void handle_xidmprecord(struct command_context *context)
{
    struct stream_receipt receipt = {context->arguments[2], context->arguments[3], STREAM_ID_MIN};
    const struct stream *found = NULL;
    if (!command_read_stream_id(context, 4, &receipt.id) ||
        !command_find_stream(context, 1, &found)) {
        return;
    }
    const char *error = record(context, found, &receipt);
    if (error != NULL) {
        reply_error(context->reply, error);
    } else {
        reply_ok(context->reply);
    }
}

/* ---- XCFGSET ---- */

/* Reads the option at an argument into its field of *out, which is 0 until it is given. */
static bool read_setting(struct command_context *context, uint32_t argument,
                         struct stream_idmp *out)
{
    const bool is_duration = slice_is_word(context->arguments[argument], "idmp-duration");
    const char *name = is_duration ? "IDMP-DURATION" : "IDMP-MAXSIZE";
    const int max = is_duration ? STREAM_IDMP_DURATION_MAX : STREAM_IDMP_SIZE_MAX;
    uint64_t *field = is_duration ? &out->duration_s : &out->size_max;
    int64_t value = 0;
    if (argument + 1 == context->arguments_count ||
        !(is_duration || slice_is_word(context->arguments[argument], "idmp-maxsize"))) {
        command_refuse_syntax(context);
        return false;
    }
    if (*field != 0) {
        reply_error_format(context->reply, "ERR %s specified multiple times", name);
        return false;
    }
    if (!command_read_int64(context, argument + 1, &value)) {
        return false;
    }
    if (value < 1 || value > max) {
        reply_error_format(context->reply, "ERR %s must be between 1 and %d %s", name, max,
                           is_duration ? "seconds" : "entries");
        return false;
    }
    *field = (uint64_t)value;
    return true;
}

void handle_xcfgset(struct command_context *context)
{
    const struct stream *found = NULL;
    struct stream_idmp given = {0};
    if (!command_find_stream(context, 1, &found)) {
        return;
    }
    if (found == NULL || context->arguments_count == 2) {
        reply_error(context->reply, found == NULL ? "ERR no such key"
                                                  : "ERR At least one parameter must be specified");
        return;
    }
    for (uint32_t i = 2; i < context->arguments_count; i += 2) {
        if (!read_setting(context, i, &given)) {
            return;
        }
    }
    const struct stream_idmp old = command_idmp_of(context, found);
    struct stream_idmp idmp = old;
    idmp.duration_s = given.duration_s != 0 ? given.duration_s : old.duration_s;
    idmp.size_max = given.size_max != 0 ? given.size_max : old.size_max;
    if (stream_idmp(found) == NULL || idmp.duration_s != old.duration_s ||
        idmp.size_max != old.size_max) {
        if (!command_spend(context, stream_receipts_count(found) * METER_LOOKUP_STEPS)) {
            return;
        }
        struct keyspace_change change;
        struct stream *stream = command_change_groups(context, 1, &change);
        stream_receipts_clear(stream);
        stream_set_idmp(stream, &idmp);
        (void)keyspace_change_end(&change);
    }
    reply_ok(context->reply);
}
