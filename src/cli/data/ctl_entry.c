/* ctl_entry.c -- decodes entries of the log, and lays them out as text. */
#include "cli/data/ctl_entry.h"

#include "cli/ctl_text.h"
#include "kv/keyspace/keyspace_limits.h"
#include "wire/entry_skip.h"
#include "wire/shard/call_entry.h"
#include "wire/shard/shard_step.h"

typedef unsigned long long u64;

static void put_address(struct buf *out, const char *what, const char *address)
{
    if (address[0] != '\0') {
        buf_append_format(out, " %s %s", what, address);
    }
}

void ctl_entry_put_member(struct buf *out, const struct raft_member *member)
{
    buf_append_format(out, "%s %s disk ", member->name[0] == '\0' ? "(no name)" : member->name,
                      raft_member_role_text(member->role));
    if (member->disk_id == 0) {
        buf_append_format(out, "not known,");
    } else {
        buf_append_format(out, "%016llx,", (u64)member->disk_id);
    }
    put_address(out, "raft", member->raft_address);
    put_address(out, "http", member->http_address);
    put_address(out, "redis", member->redis_address);
}

static enum result read_configuration(struct ctl_entry_reader *reader,
                                      const struct raft_entry *entry, struct buf *out)
{
    struct raft_configuration *configuration = &reader->configuration;
    enum result result = raft_configuration_decode(blob_slice(entry->payload), configuration);
    if (result != RESULT_OK) {
        return result;
    }
    reader->configurations++;
    reader->configuration_index = entry->index;
    if (out != NULL) {
        buf_append_format(out, ", cluster ");
        ctl_text_hex(out, slice_of(configuration->cluster_id, RAFT_CLUSTER_ID_BYTES));
        buf_append_format(out, " of %u members", configuration->members_count);
        for (uint32_t i = 0; i < configuration->members_count; i++) {
            buf_append_format(out, "\n    ");
            ctl_entry_put_member(out, &configuration->members[i]);
        }
    }
    return RESULT_OK;
}

void ctl_entry_put_node(struct buf *out, const struct raft_configuration *configuration,
                        uint64_t id)
{
    const struct raft_member *member = raft_configuration_find(configuration, id);
    if (member != NULL && member->name[0] != '\0') {
        buf_append_format(out, "%s", member->name);
    } else {
        buf_append_format(out, "node %016llx", (u64)id);
    }
}

void ctl_entry_put_command(struct buf *out, const struct command_arguments *command,
                           size_t shown_max)
{
    bool is_cut = shown_max != 0 && command->count > shown_max;
    uint32_t shown = is_cut ? (uint32_t)shown_max : command->count;
    buf_append_format(out, "db%u", command->database);
    for (uint32_t i = 0; i < shown; i++) {
        buf_append_byte(out, ' ');
        ctl_text_quote(out, command->slices[i], shown_max);
    }
    if (is_cut) {
        buf_append_format(out, " ... (%u arguments)", command->count);
    }
}

bool ctl_entry_is_transaction(const struct command_arguments *command)
{
    enum { EXEC_ARGUMENTS = 3 };
    return command->count == EXEC_ARGUMENTS && slice_is_word(command->slices[0], "exec");
}

/* Like a node, it ignores a rest that cannot be decoded. */
static void put_transaction(struct buf *out, struct slice commands, size_t shown_max)
{
    struct bytes_reader bytes = bytes_reader_of(commands);
    struct command_arguments command = {0};
    while (bytes_left(&bytes) > 0 && batch_get_command(&bytes, &command) == RESULT_OK) {
        buf_append_format(out, "\n            ");
        ctl_entry_put_command(out, &command, shown_max);
    }
    command_arguments_deinit(&command);
}

static void put_call(struct buf *out, const struct call_entry *entry, size_t shown_max)
{
    const struct call *call = &entry->call;
    buf_append_format(out, "\n        call %llu of origin %016llx: %s%s", (u64)call->number,
                      (u64)entry->header.origin.node, call_kind_name(call->kind),
                      entry->refusal.size > 0 ? ", refused" : "");
    if (call->effects.size > 0) {
        buf_append_format(out, ", with effects of ");
        ctl_text_bytes(out, call->effects.size);
    }
    struct bytes_reader bytes = bytes_reader_of(call->commands);
    struct command_arguments command = {0};
    while (bytes_left(&bytes) > 0 && batch_get_command(&bytes, &command) == RESULT_OK) {
        buf_append_format(out, "\n          ");
        ctl_entry_put_command(out, &command, shown_max);
        if (ctl_entry_is_transaction(&command)) {
            put_transaction(out, command.slices[2], shown_max);
        }
    }
    command_arguments_deinit(&command);
}

static enum result read_commands(struct ctl_entry_reader *reader, const struct batch_header *batch,
                                 struct slice commands, struct buf *out)
{
    struct bytes_reader bytes = bytes_reader_of(commands);
    struct command_arguments command = {0};
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < batch->commands_count && result == RESULT_OK; i++) {
        result = batch_get_command(&bytes, &command);
        if (result == RESULT_OK) {
            reader->commands++;
        }
        struct call_entry call;
        if (result == RESULT_OK && out != NULL && call_entry_get(&command, &call)) {
            put_call(out, &call, reader->shown_max);
        } else if (result == RESULT_OK && out != NULL) {
            buf_append_format(out, "\n        ");
            ctl_entry_put_command(out, &command, reader->shown_max);
            if (command.follows) {
                buf_append_format(out, " (not run if the command before it blocks or is not run)");
            }
            if (ctl_entry_is_transaction(&command)) {
                put_transaction(out, command.slices[2], reader->shown_max);
            }
        }
    }
    command_arguments_deinit(&command);
    return result == RESULT_OK && bytes_left(&bytes) > 0 ? RESULT_CORRUPT : result;
}

static enum result read_batch(struct ctl_entry_reader *reader, struct bytes_reader *bytes,
                              struct buf *out)
{
    struct batch_header batch;
    struct slice commands;
    enum result result = batch_get_header(bytes, &batch, &commands);
    if (result != RESULT_OK) {
        return result;
    }
    reader->batches++;
    if (out != NULL && batch.origin == RAFT_ID_NONE) {
        buf_append_format(out, "\n    evicted, if not changed after %llu: %u key%s",
                          (u64)batch.sequence, batch.commands_count,
                          batch.commands_count == 1 ? "" : "s");
    } else if (out != NULL) {
        buf_append_format(out, "\n    from ");
        ctl_entry_put_node(out, &reader->configuration, batch.origin);
        buf_append_format(out, ", incarnation %llu, batch %llu: %u command%s",
                          (u64)batch.incarnation, (u64)batch.sequence, batch.commands_count,
                          batch.commands_count == 1 ? "" : "s");
    }
    return read_commands(reader, &batch, commands, out);
}

static enum result read_check(struct ctl_entry_reader *reader, struct bytes_reader *bytes,
                              struct buf *out)
{
    struct entry_check check;
    enum result result = entry_payload_get_check(bytes, &check);
    if (result != RESULT_OK) {
        return result;
    }
    reader->checks++;
    if (out != NULL) {
        buf_append_format(out, ", state hashes at %llu:%s", (u64)check.index,
                          check.rows_count == 0 ? " none" : "");
        for (uint32_t i = 0; i < check.rows_count; i++) {
            buf_append_format(out, "\n    ");
            ctl_entry_put_node(out, &reader->configuration, check.rows[i].member);
            buf_append_format(out, " %016llx", (u64)check.rows[i].hash);
        }
    }
    return RESULT_OK;
}

static enum result read_settings(struct bytes_reader *bytes, struct buf *out)
{
    struct entry_settings settings;
    enum result result = entry_payload_get_settings(bytes, &settings);
    if (result == RESULT_OK && out != NULL) {
        buf_append_format(out, ", feature level %u, clock epoch %lld ms%s", settings.level,
                          (long long)settings.epoch_ms,
                          settings.json == ENTRY_JSON_NONE  ? ""
                          : settings.json == ENTRY_JSON_YES ? ", json-and-search yes"
                                                            : ", json-and-search no");
        if (settings.redis_compat != REDIS_COMPAT_7_0 && settings.redis_compat <= REDIS_COMPAT_8) {
            buf_append_format(out, ", redis-compat %s", redis_compat_names[settings.redis_compat]);
        }
    }
    return result;
}

static enum result read_script(struct bytes_reader *bytes, struct buf *out)
{
    struct entry_script script;
    enum result result = entry_payload_get_script(bytes, &script);
    if (result == RESULT_OK && out != NULL) {
        buf_append_format(out, ", the script in entry %llu %s after part %u", (u64)script.index,
                          script.ends ? "ends" : "continues", script.part);
    }
    return result;
}

static enum result read_shard_step(struct bytes_reader *bytes, struct buf *out)
{
    struct shard_step step;
    enum result result = shard_step_decode(bytes, &step);
    if (result == RESULT_OK && out != NULL) {
        buf_append_format(out, ", shard step %s", shard_step_name(step.type));
        if (step.type == STEP_MARK) {
            buf_append_format(out, " %llu", (u64)step.token);
        }
        if (step.move != 0) {
            buf_append_format(out, " of move %llu", (u64)step.move);
        }
    }
    return result;
}

static enum result read_skip(struct bytes_reader *bytes, struct buf *out)
{
    struct command_position position;
    enum result result = entry_skip_get(bytes, &position);
    if (result == RESULT_OK && out != NULL) {
        buf_append_format(out, ", skips the command at byte %u of entry %llu", position.offset,
                          (u64)position.index);
    }
    return result;
}

static enum result read_command(struct ctl_entry_reader *reader, const struct raft_entry *entry,
                                struct buf *out)
{
    struct bytes_reader bytes = bytes_reader_of(blob_slice(entry->payload));
    struct entry_header header = {0};
    enum result result = entry_payload_get_header(&bytes, &header);
    if (result == RESULT_OK && out != NULL) {
        buf_append_format(out, ", ");
        ctl_text_time(out, header.stamp_ms + header.lead_ms - reader->offset_ms);
    }
    if (result == RESULT_OK && header.kind == ENTRY_CHECK) {
        return read_check(reader, &bytes, out);
    }
    if (result == RESULT_OK && header.kind == ENTRY_SETTINGS) {
        return read_settings(&bytes, out);
    }
    if (result == RESULT_OK && header.kind == ENTRY_SCRIPT) {
        return read_script(&bytes, out);
    }
    if (result == RESULT_OK && header.kind == ENTRY_SKIP) {
        return read_skip(&bytes, out);
    }
    if (result == RESULT_OK && header.kind == ENTRY_SHARD) {
        return read_shard_step(&bytes, out);
    }
    for (uint32_t i = 0; i < header.batches_count && result == RESULT_OK; i++) {
        result = read_batch(reader, &bytes, out);
    }
    return result == RESULT_OK ? entry_payload_judge(blob_slice(entry->payload)) : result;
}

/* As far as it can be read; then it is judged as a node does. */
static enum result read_payload(struct ctl_entry_reader *reader, const struct raft_entry *entry,
                                struct buf *out)
{
    enum result result = RESULT_OK;
    if (entry->type == RAFT_ENTRY_COMMAND) {
        result = read_command(reader, entry, out);
    } else if (entry->type == RAFT_ENTRY_CONFIGURATION) {
        result = read_configuration(reader, entry, out);
    }
    return result == RESULT_OK ? raft_entry_judge(entry) : result;
}

enum result ctl_entry_read(struct ctl_entry_reader *reader, const struct raft_entry *entry,
                           struct buf *out)
{
    size_t size = blob_slice(entry->payload).size;
    const char *type = raft_entry_type_text(entry->type);
    reader->entries++;
    reader->bytes += size;
    reader->last_term = entry->term;
    if (out != NULL) {
        buf_append_format(out, "%llu term %llu %s", (u64)entry->index, (u64)entry->term,
                          type == NULL ? "of unknown type" : type);
    }
    if (out != NULL && size > 0) {
        buf_append_format(out, ", ");
        ctl_text_bytes(out, size);
    }
    enum result result = read_payload(reader, entry, out);
    if (out != NULL && result != RESULT_OK) {
        buf_append_format(out,
                          "\n"
                          "    the rest of the payload cannot be read: %s",
                          result_text(result));
    }
    if (out != NULL) {
        buf_append_byte(out, '\n');
    }
    return result;
}
