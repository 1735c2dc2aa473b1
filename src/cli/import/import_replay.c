/* import_replay.c -- see import_replay.h. */
#include "cli/import/import_replay.h"

#include <stdio.h>
#include <string.h>

#include "base/level.h"
#include "base/mem.h"
#include "cli/import/import_keys.h"
#include "cli/import/import_load.h"
#include "cli/import/import_search.h"
#include "cli/import/import_split.h"
#include "cli/import/import_target_internal.h"
#include "command/command_handlers.h"
#include "command/json/json_path.h"
#include "kv/keyspace/keyspace_change.h"
#include "kv/keyspace/recorder.h"
#include "kv/types/container_types.h"
#include "wire/reply_reader.h"

#define WRONG_TYPE "Existing key has wrong Redis type"

enum role { ROLE_NONE, ROLE_NEEDED, ROLE_REPLAYED };
enum { SECTIONS_MAX = 8, SMALL_EFFECTS_BYTES = 256 };
enum { NAMES_NEEDED, NAMES_WRITTEN }; /* the databases of replay.names */

/* The effects at the start of an undo section. */
struct section {
    size_t bytes;
    bool needs_whole;
};

struct replay {
    struct import_target *shard;
    struct import_target old; /* holds only the original batch */
    uint8_t *roles;           /* of its commands */
    struct resp_parser *parser;
    struct keyspace *scratch;
    struct keyspace *names;
    char unread[CTL_ERROR_BYTES]; /* why the cluster did not give a document */
    struct buf reply;
    struct buf effects; /* of the current command, as RESP */
    bool is_described;  /* the current change of a document */
    bool needs_whole;   /* the effects lack a change */
    struct section sections[SECTIONS_MAX];
    uint32_t depth;
    enum ctl_exit answer;
};

/* ---- Effects ---- */

static bool put_effect(void *context, const struct slice *words, uint32_t count)
{
    struct replay *replay = context;
    struct reply writer = {.out = &replay->effects, .protocol = REPLY_RESP2};
    reply_array(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        reply_bulk(&writer, words[i]);
        replay->needs_whole |= words[i].size > replay->shard->bulk_max;
    }
    return true;
}

static void on_element(void *context, const struct element_change *change)
{
    if (change->kind == CONTAINER_COMMAND) {
        const uint32_t count = 2 + (uint32_t)change->index;
        struct bytes_reader reader = bytes_reader_of(change->value);
        struct slice *words = mem_alloc(count * sizeof(*words));
        for (uint32_t i = 0; i < count; i++) {
            words[i] = i == 0 ? change->element : i == 1 ? change->key : bytes_get_slice(&reader);
        }
        ((struct replay *)context)->is_described = put_effect(context, words, count);
        mem_free(words);
    }
}

static void on_mutation(void *context, const struct mutation *mutation)
{
    struct replay *replay = context;
    replay->needs_whole |= !mutation->is_undo && !replay->is_described;
    replay->is_described = false;
}

/* A command with doubts tries each of them, and takes that back. */
static void on_section(void *context, enum journal_event event)
{
    struct replay *replay = context;
    if (event == JOURNAL_BEGUN) {
        ASSERT(replay->depth < SECTIONS_MAX);
        replay->sections[replay->depth++] =
            (struct section){buf_size(&replay->effects), replay->needs_whole};
    } else if (event == JOURNAL_UNDONE) {
        buf_truncate(&replay->effects, replay->sections[--replay->depth].bytes);
        replay->needs_whole = replay->sections[replay->depth].needs_whole;
    } else {
        replay->depth--;
    }
}

/* ---- The scratch keyspace ---- */

/* Returns the command's error, or an empty text. */
static struct slice run(struct replay *replay, uint64_t database, const struct slice *words,
                        uint32_t count)
{
    struct reply reply = {.out = &replay->reply, .protocol = REPLY_RESP2};
    buf_clear(reply.out);
    struct command_context context = {replay->scratch,
                                      command_resolve(words, count, &reply),
                                      words,
                                      count,
                                      (uint32_t)database,
                                      &reply,
                                      .now_ms = 1,
                                      .bulk_bytes_max = LIMIT_BULK_BYTES};
    if (context.command != NULL) {
        context.command->handler(&context);
    }
    struct slice bytes = buf_slice(reply.out);
    return reply_is_error(bytes, "") ? reply_take(&bytes).text : SLICE_LITERAL("");
}

/* False: it was there already. */
static bool add_name(struct keyspace *keyspace, uint32_t database, struct slice key)
{
    const struct value empty = value_of_text(SLICE_LITERAL(""));
    const bool is_new = keyspace_lookup_write(keyspace, database, key) == NULL;
    keyspace_set(keyspace, database, key, &empty, KEYSPACE_NEVER);
    return is_new;
}

/* Copies the documents of some keys. A string stands for any other value, and for a document that
 * cannot be read, so that JSON commands fail there. */
static void fetch(struct replay *replay, uint32_t database, struct slice keys)
{
    struct import_pipeline query = {.count = 0};
    import_pipeline_select(&query, database);
    for (struct bytes_reader reader = bytes_reader_of(keys); bytes_left(&reader) > 0;) {
        (void)import_pipeline_ask(&query, "JSON.GET", bytes_get_slice(&reader));
    }
    replay->answer = import_target_query(replay->shard, &query);
    struct bytes_reader reader = bytes_reader_of(keys);
    for (uint32_t i = 1; i < query.count && replay->answer == CTL_OK; i++) {
        const redisReply *reply =
            query.replies[query.replies[0]->type == REDIS_REPLY_ERROR ? 0 : i];
        const struct slice words[] = {SLICE_LITERAL("JSON.SET"), bytes_get_slice(&reader),
                                      SLICE_LITERAL("$"), import_reply_text(reply)};
        if (reply->type == REDIS_REPLY_ERROR && strcmp(reply->str, WRONG_TYPE) != 0) {
            (void)snprintf(replay->unread, sizeof(replay->unread), "%s", reply->str);
        }
        if (reply->type != REDIS_REPLY_NIL &&
            (reply->type == REDIS_REPLY_ERROR || run(replay, database, words, 4).size > 0)) {
            (void)add_name(replay->scratch, database, words[1]);
        }
    }
    import_pipeline_clear(&query);
}

/* ---- The batch ---- */

static struct resp_command read_command(struct replay *replay, uint32_t number)
{
    static const struct resp_limits limits = {LIMIT_COMMAND_ARGUMENTS, LIMIT_BULK_BYTES,
                                              LIMIT_INLINE_BYTES, false};
    struct resp_command command;
    const char *unused = NULL;
    const enum parse parse = resp_parse(replay->parser, import_one_command(&replay->old, number),
                                        &limits, &command, &unused);
    ASSERT(parse == PARSE_DONE);
    return command;
}

/* Only a static path without quirks means the same at all levels. */
static bool needs_replay(const struct command *row, const struct resp_command *command)
{
    const uint32_t step = row->id == COMMAND_JSON_MSET     ? 3
                          : row->id == COMMAND_JSON_ARRPOP ? 2 /* past FORMAT */
                                                           : command->arguments_count;
    const bool is_json_write = row->class == COMMAND_CLASS_WRITE && strcmp(row->group, "json") == 0;
    bool is_plain = true;
    for (uint32_t i = 2; is_json_write && i < command->arguments_count; i += step) {
        struct json_path path;
        is_plain &= json_path_compile(&path, command->arguments[i], LEVEL_EXACT_JSON) &&
                    path.is_static && !path.is_replayed;
        json_path_deinit(&path);
    }
    return !is_plain;
}

/* Finds the replayed commands from first on, and returns the end of those that can be prepared
 * together. Only the cluster can tell what a script or the removal of an index does to documents.
 */
static uint32_t find_replayed(struct replay *replay, uint32_t first)
{
    for (uint32_t i = first, end = first; i < replay->old.commands_count; i++) {
        const struct resp_command command = read_command(replay, i);
        const struct command *row = command_lookup(command.arguments[0]);
        if (row != NULL && needs_replay(row, &command)) {
            if (end > first) {
                return end;
            }
            replay->roles[i] = ROLE_REPLAYED;
        } else if (row != NULL &&
                   (command_runs_script(row) || (import_search_is_command(command.arguments[0]) &&
                                                 import_search_deletes_keys(&command)))) {
            end = i + 1;
        }
    }
    return replay->old.commands_count;
}

/* The scratch keyspace has no values of other types, so it cannot tell what their commands do. */
static bool can_follow(const struct command *row)
{
    return row->handler != NULL && row->id != COMMAND_SORT &&
           strstr("json generic server", row->group) != NULL;
}

/* Finds the earlier commands that the replayed ones depend on, and fetches the keys of both.
 * Returns an earlier end if the cluster has to run one of them first. */
static uint32_t prepare(struct replay *replay, uint32_t first, uint32_t end)
{
    struct buf needed = {0};
    uint32_t databases = 0;
    for (uint32_t i = end; i-- > first;) {
        const struct resp_command command = read_command(replay, i);
        const struct command *row = command_lookup(command.arguments[0]);
        if (row == NULL || (row->flags & COMMAND_FLAG_WRITE) == 0 ||
            import_search_is_command(command.arguments[0])) {
            continue;
        }
        const bool has_keys = import_keys_count(&command) > 0;
        struct command_keys keys = import_keys_begin(&command);
        bool is_needed = replay->roles[i] == ROLE_REPLAYED || !has_keys;
        for (struct slice key; !is_needed && import_keys_next(&keys, &key);) {
            is_needed = keyspace_lookup_write(replay->names, NAMES_NEEDED, key) != NULL;
        }
        if (is_needed && has_keys && !can_follow(row)) {
            end = i + 1;
            databases = 0;
            buf_clear(&needed);
            keyspace_flush(replay->names, NAMES_NEEDED);
        }
        if (!is_needed || !can_follow(row)) {
            continue;
        }
        replay->roles[i] = replay->roles[i] == ROLE_NONE ? ROLE_NEEDED : ROLE_REPLAYED;
        const bool crosses = row->id == COMMAND_MOVE || row->id == COMMAND_SWAPDB ||
                             (row->id == COMMAND_COPY && command.arguments_count > 4);
        databases |= crosses ? UINT32_MAX : 1U << replay->old.commands[i].database;
        keys = import_keys_begin(&command);
        for (struct slice key; row->handler != handle_del && import_keys_next(&keys, &key);) {
            if (add_name(replay->names, NAMES_NEEDED, key)) {
                bytes_put_slice(&needed, key);
            }
        }
    }
    for (uint32_t i = 0; i < LIMIT_DATABASES && replay->answer == CTL_OK; i++) {
        if ((databases >> i & 1) != 0 && buf_size(&needed) > 0) {
            fetch(replay, i, buf_slice(&needed));
        }
    }
    buf_deinit(&needed);
    return end;
}

/* Replaces the effects with whole documents if they are incomplete, or longer than that. */
static void complete(struct replay *replay, uint32_t database, const struct resp_command *command)
{
    struct command_keys keys = import_keys_begin(command);
    const struct item *item =
        keyspace_lookup_write(replay->scratch, database, command->arguments[1]);
    if (!replay->needs_whole &&
        (import_keys_count(command) > 1 ||
         buf_size(&replay->effects) <=
             SMALL_EFFECTS_BYTES +
                 container_text_bytes(keyspace_item_container(replay->scratch, item)))) {
        return;
    }
    buf_clear(&replay->effects);
    for (struct slice key; import_keys_next(&keys, &key);) {
        const struct import_splitter splitter = {key, replay->shard->limits.whole_max / 2,
                                                 put_effect, replay};
        item = keyspace_lookup_write(replay->scratch, database, key);
        if (item == NULL) {
            (void)put_effect(replay, (struct slice[]){SLICE_LITERAL("DEL"), key}, 2);
        } else if (add_name(replay->names, NAMES_WRITTEN, key)) {
            (void)import_split(&splitter,
                               &(struct import_rdb_item){
                                   .module = keyspace_item_container(replay->scratch, item)});
        }
    }
    keyspace_flush(replay->names, NAMES_WRITTEN);
}

static void replace(struct replay *replay, uint32_t number, const struct resp_command *command)
{
    struct import_target *shard = replay->shard;
    struct import_command entry = replay->old.commands[number];
    const struct recorder recorder = {replay, on_element, on_mutation, on_section};
    buf_clear(&replay->effects);
    replay->needs_whole = replay->is_described = false;
    keyspace_set_recorder(replay->scratch, &recorder);
    const struct slice error =
        run(replay, entry.database, command->arguments, command->arguments_count);
    keyspace_set_recorder(replay->scratch, NULL);
    if (error.size > 0) {
        char text[CTL_ERROR_BYTES];
        (void)import_target_judge(error, text);
        const bool is_unread = replay->unread[0] != '\0' && strcmp(text, WRONG_TYPE) == 0;
        import_one_note_refusal(&replay->old, number, is_unread ? replay->unread : text);
        entry.taken = NULL;
    }
    if (replay->needs_whole || buf_size(&replay->effects) > 0) {
        complete(replay, (uint32_t)entry.database, command);
    } else if (entry.taken != NULL) {
        ++*entry.taken;
    }
    for (struct slice rest = buf_slice(&replay->effects); rest.size > 0 && replay->answer == CTL_OK;
         entry.taken = NULL) {
        if (buf_size(&shard->batch) > buf_size(&replay->old.batch) + shard->limits.write_max / 4) {
            replay->answer = import_one_send(shard);
        }
        buf_append_slice(import_target_add(shard, entry.database, entry.taken),
                         reply_take_whole(&rest));
    }
}

/* Returns the end of the commands that it has added to the batch. */
static uint32_t rewrite(struct replay *replay, uint32_t first, uint32_t end)
{
    replay->scratch = keyspace_create(0); /* its clock stays at 0, so nothing expires */
    replay->names = keyspace_create(0);
    keyspace_set_settings(replay->scratch, LEVEL_LATEST, 0);
    end = prepare(replay, first, end);
    for (uint32_t i = first; i < end && replay->answer == CTL_OK; i++) {
        const struct import_command *entry = &replay->old.commands[i];
        const struct resp_command command = read_command(replay, i);
        if (replay->roles[i] == ROLE_REPLAYED) {
            replace(replay, i, &command);
        } else if (!slice_is_word(command.arguments[0], "select")) {
            buf_append_slice(import_target_add(replay->shard, entry->database, entry->taken),
                             import_one_command(&replay->old, i));
        }
        if (replay->roles[i] == ROLE_NEEDED) {
            (void)run(replay, entry->database, command.arguments, command.arguments_count);
        }
    }
    keyspace_destroy(replay->scratch);
    keyspace_destroy(replay->names);
    return end;
}

enum ctl_exit import_replay(struct import_target *shard)
{
    const struct import_target old = import_one_take_batch(shard);
    struct replay replay = {shard, old, mem_alloc_zeroed(old.commands_count, 1),
                            resp_parser_create(), .answer = CTL_OK};
    shard->is_once = true;
    for (uint32_t first = 0, end = 0; end < replay.old.commands_count && replay.answer == CTL_OK;
         first = end) {
        replay.answer = import_one_send(shard);
        end = rewrite(&replay, first, find_replayed(&replay, first));
    }
    buf_deinit(&replay.old.batch);
    buf_deinit(&replay.reply);
    buf_deinit(&replay.effects);
    mem_free(replay.old.commands);
    mem_free(replay.roles);
    resp_parser_destroy(replay.parser);
    return replay.answer;
}
