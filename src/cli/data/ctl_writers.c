/* ctl_writers.c -- see ctl_writers.h. */
#include "cli/data/ctl_writers.h"

#include <stdio.h>

#include "base/mem.h"
#include "cli/ctl_text.h"
#include "cli/data/ctl_data.h"
#include "cli/data/log_epochs.h"
#include "command/search/ft_define.h"
#include "storage/offline/offline_past.h"
#include "wire/shard/call_entry.h"

enum { FLUSH_BYTES = 1 << 16 };

typedef unsigned long long u64;

/* ---- One entry ---- */

/* What a line says before the command. */
struct place {
    uint64_t index;
    int64_t stamp_ms; /* with the lead */
    const struct batch_header *batch;
    const char *what; /* behind the origin; "": a command of its own */
};

/* An entry tells no keys, only arguments; where it has the key, that may be a value, too. */
static bool concerns(const struct ctl_writers *writers, const struct command_arguments *command)
{
    static const char *const of_all_keys[] = {"flushall", "flushdb", "swapdb"};
    for (uint32_t i = 1; i < command->count; i++) {
        if (slice_equals(command->slices[i], writers->key)) {
            return true;
        }
    }
    for (size_t i = 0; i < sizeof(of_all_keys) / sizeof(of_all_keys[0]); i++) {
        if (slice_is_word(command->slices[0], of_all_keys[i])) {
            return true;
        }
    }
    const struct command *named = command_lookup(command->slices[0]);
    return named != NULL && ft_drop_deletes(named, command->slices, command->count);
}

static void put_place(const struct ctl_writers *writers, const struct place *place, struct buf *out)
{
    buf_append_format(out, "%llu ", (u64)place->index);
    ctl_text_time(out, place->stamp_ms - writers->offset_ms);
    if (place->batch->origin != RAFT_ID_NONE) {
        buf_append_format(out, " from ");
        ctl_entry_put_node(out, &writers->configuration, place->batch->origin);
    }
}

static void put_command(const struct ctl_writers *writers, const struct place *place,
                        const struct command_arguments *command, struct buf *out)
{
    put_place(writers, place, out);
    if (command->names_user && command->user.size > 0) {
        buf_append_format(out, ", user ");
        buf_append_slice(out, command->user);
    }
    buf_append_format(out, "%s: ", place->what);
    ctl_entry_put_command(out, command, writers->shown_max);
    buf_append_byte(out, '\n');
}

static enum result read_transaction(const struct ctl_writers *writers, const struct place *place,
                                    struct slice commands, struct buf *out)
{
    struct place inside = *place;
    struct bytes_reader reader = bytes_reader_of(commands);
    struct command_arguments command = {0};
    enum result result = RESULT_OK;
    inside.what = ", in a transaction";
    while (bytes_left(&reader) > 0 && result == RESULT_OK) {
        result = batch_get_command(&reader, &command);
        if (result == RESULT_OK && command.count > 0 && concerns(writers, &command)) {
            put_command(writers, &inside, &command, out);
        }
    }
    command_arguments_deinit(&command);
    return result;
}

static enum result read_one(const struct ctl_writers *writers, const struct place *place,
                            const struct command_arguments *command, struct buf *out)
{
    if (command->count == 0) {
        return RESULT_OK;
    }
    if (place->batch->origin == RAFT_ID_NONE) {
        if (slice_equals(command->slices[0], writers->key)) {
            put_place(writers, place, out);
            buf_append_format(out, " evicted from db%u, if not changed after %llu\n",
                              command->database, (u64)place->batch->sequence);
        }
        return RESULT_OK;
    }
    if (ctl_entry_is_transaction(command)) {
        return read_transaction(writers, place, command->slices[2], out);
    }
    if (concerns(writers, command)) {
        put_command(writers, place, command, out);
    }
    return RESULT_OK;
}

/* Effects have whole values instead of commands. */
static void read_effects(const struct ctl_writers *writers, const struct place *place,
                         struct slice effects, struct buf *out)
{
    struct buf key = {0};
    bytes_put_slice(&key, writers->key);
    if (effects.size > 0 &&
        memmem(effects.bytes, effects.size, key.bytes, buf_size(&key)) != NULL) {
        put_place(writers, place, out);
        buf_append_format(out, "%s: the effects of a command over several shards name this key\n",
                          place->what);
    }
    buf_deinit(&key);
}

static enum result read_call(const struct ctl_writers *writers, const struct place *place,
                             const struct call *call, struct buf *out)
{
    struct place inside = *place;
    struct bytes_reader reader = bytes_reader_of(call->commands);
    struct command_arguments command = {0};
    enum result result = RESULT_OK;
    inside.what =
        call->kind == CALL_LOCK ? ", forwarded, if its transaction commits" : ", forwarded";
    read_effects(writers, &inside, call->effects, out);
    while (bytes_left(&reader) > 0 && result == RESULT_OK) {
        result = batch_get_command(&reader, &command);
        result = result == RESULT_OK ? read_one(writers, &inside, &command, out) : result;
    }
    command_arguments_deinit(&command);
    return result;
}

static enum result read_batch(const struct ctl_writers *writers, struct place *place,
                              struct bytes_reader *bytes, struct buf *out)
{
    struct batch_header batch;
    struct slice commands;
    enum result result = batch_get_header(bytes, &batch, &commands);
    if (result != RESULT_OK) {
        return result;
    }
    struct bytes_reader reader = bytes_reader_of(commands);
    struct command_arguments command = {0};
    place->batch = &batch;
    for (uint32_t i = 0; i < batch.commands_count && result == RESULT_OK; i++) {
        result = batch_get_command(&reader, &command);
        struct call_entry entry;
        if (result == RESULT_OK && call_entry_get(&command, &entry)) {
            result = read_call(writers, place, &entry.call, out);
        } else if (result == RESULT_OK) {
            result = read_one(writers, place, &command, out);
        }
    }
    command_arguments_deinit(&command);
    return result;
}

/* The entry does not name the script or its keys. */
static enum result read_script(const struct ctl_writers *writers, uint64_t index,
                               struct bytes_reader *bytes, struct buf *out)
{
    struct entry_script script;
    const enum result result = entry_payload_get_script(bytes, &script);
    if (result == RESULT_OK && script.ends && script.index <= writers->shown_index) {
        buf_append_format(
            out,
            "# entry %llu stops a script that still runs in entry %llu, and undoes its writes\n",
            (u64)index, (u64)script.index);
    }
    return result;
}

enum result ctl_writers_read(struct ctl_writers *writers, const struct raft_entry *entry,
                             struct buf *out)
{
    struct slice payload = blob_slice(entry->payload);
    if (entry->type == RAFT_ENTRY_CONFIGURATION) {
        return raft_configuration_decode(payload, &writers->configuration);
    }
    if (entry->type != RAFT_ENTRY_COMMAND) {
        return RESULT_OK;
    }
    struct bytes_reader bytes = bytes_reader_of(payload);
    struct entry_header header = {0};
    enum result result = entry_payload_get_header(&bytes, &header);
    if (result == RESULT_OK && header.kind == ENTRY_SCRIPT) {
        return read_script(writers, entry->index, &bytes, out);
    }
    const size_t size = buf_size(out);
    struct place place = {
        .index = entry->index, .stamp_ms = header.stamp_ms + header.lead_ms, .what = ""};
    for (uint32_t i = 0; i < header.batches_count && result == RESULT_OK; i++) {
        result = read_batch(writers, &place, &bytes, out);
    }
    writers->shown_index = buf_size(out) > size ? entry->index : writers->shown_index;
    return result;
}

/* ---- All of them ---- */

struct printing {
    struct ctl_writers writers;
    struct log_epochs epochs;
    const struct offline_summary *summary;
    const struct ctl_options *options;
    uint64_t last_index; /* read; 0: none */
    struct buf out;
};

static void put_remarks(struct printing *printing, const struct offline_past_entry *past)
{
    uint64_t index = past->entry.index;
    if (printing->last_index == 0) {
        buf_append_format(&printing->out, "# node %s, entries from %llu on\n",
                          printing->summary->node_name, (u64)index);
    } else if (index > printing->last_index + 1) {
        buf_append_format(&printing->out, "# entries %llu to %llu are missing\n",
                          (u64)printing->last_index + 1, (u64)index - 1);
    }
    if (index == printing->summary->commit_index + 1) {
        buf_append_format(&printing->out, "# not known to be committed from here on\n");
    }
}

static enum result on_entry(const struct offline_past_entry *past, void *context)
{
    struct printing *printing = context;
    const struct ctl_options *options = printing->options;
    if (ctl_options_has(options, CTL_OPTION_TO) && past->entry.index > options->to) {
        return RESULT_CLOSED;
    }
    if (printing->last_index == 0 && printing->writers.configuration.members_count == 0) {
        printing->writers.configuration = printing->summary->bootstrap;
    }
    put_remarks(printing, past);
    log_epochs_follow(&printing->epochs, &past->entry, &printing->out);
    printing->writers.offset_ms = printing->epochs.time.offset_ms;
    enum result result = ctl_writers_read(&printing->writers, &past->entry, &printing->out);
    if (result != RESULT_OK) {
        (void)fprintf(stderr, "quorumctl: entry %llu cannot be read: %s\n", (u64)past->entry.index,
                      result_text(result));
    }
    printing->last_index = past->entry.index;
    if (buf_size(&printing->out) >= FLUSH_BYTES) {
        ctl_text_flush(&printing->out);
    }
    return result;
}

enum ctl_exit ctl_writers_run(const struct ctl_options *options, size_t shown_max)
{
    struct offline_summary summary;
    struct printing printing = {
        .writers = {.key = slice_of_string(options->key), .shown_max = shown_max},
        .summary = &summary,
        .options = options,
    };
    uint64_t from_index = ctl_options_has(options, CTL_OPTION_FROM) ? options->from : 1;
    log_epochs_read(&printing.epochs, options->arguments[0], from_index);
    enum result result =
        offline_read_past(options->arguments[0], from_index, &summary, on_entry, &printing);
    ctl_text_flush(&printing.out);
    buf_deinit(&printing.out);
    mem_free(printing.epochs.stretches);
    return result == RESULT_CLOSED ? CTL_OK : ctl_data_exit(result);
}
