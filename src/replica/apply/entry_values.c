/* entry_values.c -- see entry_values.h. */
#include "replica/apply/entry_values.h"

#include "command/command_support.h"
#include "command/command_values.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/apply/exec_entry.h"
#include "replica/lend/lend_shard.h"
#include "replica/replica_internal.h"
#include "replica/resources/eviction.h"
#include "replica/resources/loads.h"
#include "wire/shard/call_entry.h"

/* One look at some commands. It ends when no load is free, or when enough was ordered. */
struct look {
    struct replica *replica;
    struct value_request request;
    bool skips_reads;    /* only another node has a client for their replies */
    uint32_t skip_count; /* commands that an earlier look has dealt with */
    uint32_t count;
    uint64_t counted_max; /* of loads.counted; 0: there is no limit */
    uint64_t arguments;
    bool is_cut; /* it has ended before the last command */
};

static bool is_over(const struct look *look)
{
    if (look->request.rank == LOAD_COUNT_ONLY) {
        return look->counted_max != 0 &&
               (look->replica->loads->counted >= look->counted_max ||
                look->request.bytes >= loads_bytes_max(look->replica) / 2);
    }
    return look->request.worst == WANTED_LATER ||
           (look->request.rank != LOAD_FOR_READ &&
            look->request.bytes >= loads_bytes_max(look->replica));
}

static void want_command(struct look *look, const struct command_arguments *arguments)
{
    if (look->count < look->skip_count) {
        look->count++;
        return;
    }
    const struct command *command = command_lookup_words(arguments->slices, arguments->count);
    if (command != NULL && arguments->database < LIMIT_DATABASES &&
        command_accepts_count(command, arguments->count) &&
        (command->class == COMMAND_CLASS_WRITE || !look->skips_reads)) {
        const struct command_context context = {.keyspace = look->replica->keyspace,
                                                .command = command,
                                                .database = arguments->database,
                                                .arguments = arguments->slices,
                                                .arguments_count = arguments->count};
        command_want_values(&context, &look->request);
        look->arguments += arguments->count;
    }
    look->count += look->request.worst != WANTED_LATER;
}

/* A call may hold transactions, and nothing nests more deeply. Returns the bytes parsed. */
static size_t want_commands(struct look *look, struct slice commands, uint32_t depth)
{
    enum { DEPTH_MAX = 2 };
    struct command_arguments arguments = {0};
    struct bytes_reader reader = bytes_reader_of(commands);
    while (!is_over(look) && bytes_left(&reader) > 0 &&
           batch_get_command(&reader, &arguments) == RESULT_OK) {
        struct call_entry entry;
        if (depth == 0 && call_entry_get(&arguments, &entry)) {
            const bool skips_reads = look->skips_reads;
            look->skips_reads = false;
            (void)want_commands(look, entry.call.commands, 1);
            look->skips_reads = skips_reads;
        } else if (depth < DEPTH_MAX && exec_is_entry(&arguments)) {
            (void)want_commands(look, arguments.slices[2], DEPTH_MAX);
        } else {
            want_command(look, &arguments);
        }
    }
    command_arguments_deinit(&arguments);
    look->is_cut |= bytes_left(&reader) > 0;
    return commands.size - bytes_left(&reader);
}

static size_t want_call(struct look *look, const struct call *call)
{
    struct keyspace *keyspace = look->replica->keyspace;
    struct bytes_reader keys = bytes_reader_of(call->keys);
    const size_t size = want_commands(look, call->commands, 1);
    for (struct call_key key; (call->flags & CALL_LENDS_KEYS) != 0 &&
                              look->request.bytes <= LEND_BYTES_MAX &&
                              call_key_next(&keys, &key);) {
        const struct item *item =
            key.is_overwritten ? NULL : keyspace_peek_stored(keyspace, key.database, key.name);
        const enum wanted wanted = keyspace_want(keyspace, key.database, item, look->request.rank);
        look->arguments += 2; /* as for a GET */
        value_request_note(&look->request, wanted,
                           wanted == WANTED_COMES ? keyspace_item_loadable_bytes(item) : 0);
    }
    return size;
}

struct call_values entry_values_count(struct replica *replica, const struct call *call,
                                      uint64_t count_max)
{
    struct look look = {.replica = replica,
                        .request.rank = LOAD_COUNT_ONLY,
                        .counted_max = (call->flags & CALL_MAY_STOP) != 0 ? count_max : 0};
    replica->loads->counted = 0;
    const size_t size =
        keyspace_has_stubs(replica->keyspace) ? want_call(&look, call) : call->commands.size;
    return (struct call_values){replica->loads->counted, size};
}

void entry_values_prefetch(struct replica *replica, const struct call *call, enum load_rank rank)
{
    (void)want_call(&(struct look){.replica = replica, .request.rank = rank}, call);
}

bool entry_values_await(struct replica *replica, const struct call *call, bool is_lone,
                        struct load_wait *wait, struct entry_counts *taken)
{
    if (!keyspace_has_stubs(replica->keyspace)) {
        return false;
    }
    struct look look = {
        .replica = replica,
        .request = {.rank = loads_begin_look(replica, wait, is_lone), .taken = taken}};
    (void)want_call(&look, call);
    if (look.is_cut && look.request.worst == WANTED_COMES) {
        look.request.worst = WANTED_LATER; /* The remaining commands may lack values too. */
    }
    loads_end_look(replica, wait, is_lone, &look.request);
    return look.request.worst != WANTED_IS_THERE && !load_wait_is_in_vain(wait, look.arguments);
}

static void want_entry(struct look *look, const struct raft_entry *entry)
{
    struct bytes_reader reader = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header;
    struct batch_header batch;
    struct slice commands;
    if (entry->type != RAFT_ENTRY_COMMAND ||
        entry_payload_get_header(&reader, &header) != RESULT_OK || header.kind != ENTRY_BATCHES) {
        return;
    }
    for (uint32_t i = 0;
         i < header.batches_count && batch_get_header(&reader, &batch, &commands) == RESULT_OK;
         i++) {
        look->skips_reads = batch.origin != look->replica->self;
        if (!eviction_is_batch(&batch)) {
            (void)want_commands(look, commands, 0);
        }
    }
}

void entry_values_order(struct replica *replica)
{
    struct entry_values *values = replica->entry_values;
    if (!keyspace_has_stubs(replica->keyspace) || !replica->has_started ||
        replica->is_state_missing) {
        return;
    }
    if (values->done_index < replica->applied_index ||
        values->done_index > replica->status.last_index) {
        *values = (struct entry_values){.done_index = replica->applied_index};
    }
    if (values->done_index == replica->applied_index && values->done_count == 0) {
        values->ahead_bytes = 0;
        values->taken = (struct entry_counts){{0}};
    }
    /* More would be dropped again before its turn. */
    while (values->done_index < replica->status.last_index &&
           values->ahead_bytes < loads_bytes_max(replica)) {
        struct look look = {.replica = replica,
                            .request = {.rank = LOAD_FOR_LOG,
                                        .bytes = values->ahead_bytes,
                                        .taken = &values->taken},
                            .skip_count = values->done_count};
        replica->loads->entry_index = values->done_index + 1;
        want_entry(&look, raft_entry_at(replica->raft, values->done_index + 1));
        replica->loads->entry_index = 0;
        values->ahead_bytes = look.request.bytes;
        if (look.request.worst == WANTED_LATER && look.request.bytes < loads_bytes_max(replica)) {
            values->done_count = look.count;
            return;
        }
        values->done_index++;
        values->done_count = 0;
    }
}

bool entry_values_are_awaited(const struct replica *replica)
{
    return loads_hold_entry(replica->loads, replica->applied_index + 1);
}
