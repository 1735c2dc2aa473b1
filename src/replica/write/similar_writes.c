/* similar_writes.c -- see similar_writes.h. */
#include "replica/write/similar_writes.h"

#include "replica/apply/exec_entry.h"
#include "replica/call/number_set.h"
#include "replica/write/batch_requeue.h"
#include "wire/entry_payload.h"
#include "wire/shard/call_entry.h"

/* A longer queue keeps its order. That bounds the copying, and the bytes that postponed batches
 * take out of the write window. */
enum { REORDERED_BYTES_MAX = 2 * 1024 * 1024 };

struct write_kind {
    struct slice name; /* empty: the write resembles no other */
    struct slice argument;
    bool is_call;
};

struct similarity {
    struct write_kind costly;
    bool compares_argument;
    struct number_set seen_senders;
    struct number_set similar_senders;
    struct command_arguments arguments;
};

static bool decode_first(struct slice commands, struct command_arguments *out)
{
    struct bytes_reader reader = bytes_reader_of(commands);
    return commands.size > 0 && batch_get_command(&reader, out) == RESULT_OK && out->count > 0;
}

/* Other writes may wait for the locks of a transaction across shards, so its calls stay ahead. */
static bool is_plain_run(const struct call *call)
{
    return call->kind == CALL_RUN && call->participants.size == 0 &&
           (call->flags & (CALL_HOLDS_LOCK | CALL_IS_SHARED)) == 0;
}

/* A call or a transaction has the kind of its first command. */
static struct write_kind find_write_kind(struct slice command, struct command_arguments *arguments)
{
    struct call_entry entry;
    bool is_known = decode_first(command, arguments);
    const bool is_call = is_known && call_entry_is(arguments);
    if (is_call) {
        is_known = call_entry_get(arguments, &entry) && is_plain_run(&entry.call) &&
                   decode_first(entry.call.commands, arguments);
    }
    if (!is_known || (exec_is_entry(arguments) && !decode_first(arguments->slices[2], arguments))) {
        return (struct write_kind){.is_call = is_call};
    }
    return (struct write_kind){arguments->slices[0], arguments->slices[arguments->count > 1],
                               is_call};
}

/* A connection's first command decides for all its commands, which keeps them in order. */
static bool is_similar_write(void *context, const struct waiter *waiter, struct slice command)
{
    struct similarity *similarity = context;
    if (waiter->client != NULL && !number_set_add(&similarity->seen_senders, waiter->sender)) {
        return number_set_has(&similarity->similar_senders, waiter->sender);
    }
    const struct write_kind kind = find_write_kind(command, &similarity->arguments);
    if (!slice_equals(kind.name, similarity->costly.name) ||
        (similarity->compares_argument &&
         !slice_equals(kind.argument, similarity->costly.argument))) {
        return false;
    }
    return waiter->client == NULL ? kind.is_call
                                  : number_set_add(&similarity->similar_senders, waiter->sender);
}

void similar_writes_postpone(struct batches *batches, struct slice costly)
{
    if (batches->bytes > REORDERED_BYTES_MAX) {
        return;
    }
    struct similarity similarity = {.compares_argument = false};
    similarity.costly = find_write_kind(costly, &similarity.arguments);
    for (int pass = 0; pass < 2 && similarity.costly.name.size > 0; pass++) {
        batches_postpone_selected(batches, is_similar_write, &similarity);
        number_set_deinit(&similarity.seen_senders);
        number_set_deinit(&similarity.similar_senders);
        similarity.compares_argument = true;
    }
    command_arguments_deinit(&similarity.arguments);
}
