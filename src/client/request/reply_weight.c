/* reply_weight.c -- see reply_weight.h. */
#include "client/request/reply_weight.h"

#include <string.h>

#include "base/min_max.h"
#include "base/number.h"
#include "client/executor_internal.h"
#include "client/transaction.h"
#include "command/command_keys.h"
#include "command/list_move.h"
#include "kv/keyspace/keyspace_peek.h"

static uint64_t weigh_key(const struct session *session, uint32_t database, struct slice key,
                          bool is_for_all)
{
    const struct item *item =
        keyspace_peek(replica_keyspace(session->executor->replica), database, key);
    if (item == NULL) {
        return 0;
    }
    const struct item_facts facts = keyspace_item_facts(item);
    return facts.type == VALUE_TYPE_STRING || is_for_all ? facts.bytes : 0;
}

/* Whether a read asks for all elements: it has no arguments after its keys, or the whole range. */
static bool asks_for_all(const struct command *command, const struct slice *rest,
                         uint32_t rest_count)
{
    if ((command->flags & COMMAND_FLAG_FAST) != 0 || rest_count == 1) {
        return false;
    }
    return rest_count == 0 || (slice_is_word(rest[0], "0") && slice_is_word(rest[1], "-1")) ||
           (slice_is_word(rest[0], "-") && slice_is_word(rest[1], "+"));
}

/* Estimates for node commands. That of a report such as INFO is high, because it also limits how
 * many of them are made in one turn. */
static uint64_t weigh_node(const struct session *session, const struct command *command,
                           uint32_t arguments_count)
{
    enum { LINE_BYTES = 512, REPORT_BYTES = 64 * 1024, TABLE_BYTES = 512 * 1024 };
    if (command->id == COMMAND_CLIENT_LIST) {
        return (uint64_t)LINE_BYTES * session->executor->clients_count;
    }
    if (command_has(command, TRAIT_SHOWS_TABLE)) {
        return arguments_count <= 2 ? TABLE_BYTES : (uint64_t)LINE_BYTES * 8 * arguments_count;
    }
    if (command_has(command, TRAIT_SHORT_REPLY)) {
        return LINE_BYTES;
    }
    if ((command->flags & COMMAND_FLAG_FAST) != 0) {
        return 0;
    }
    bool is_client = command->container != NULL && strcmp(command->container, "client") == 0;
    return is_client ? LINE_BYTES : REPORT_BYTES;
}

/* Whether a write answers with the string that was there. */
static bool tells_old_string(const struct command *command, const struct slice *arguments,
                             uint32_t arguments_count)
{
    if (command->id != COMMAND_SET) {
        return command_has(command, TRAIT_RETURNS_OLD_VALUE);
    }
    for (uint32_t i = 3; i < arguments_count; i++) {
        if (slice_is_word(arguments[i], "get")) {
            return true;
        }
    }
    return false;
}

/* The share of a collection that a pop takes, if its elements have the average size. */
static uint64_t weigh_elements(const struct session *session, uint32_t database, struct slice key,
                               const struct slice *count_text)
{
    const struct item *item =
        keyspace_peek(replica_keyspace(session->executor->replica), database, key);
    uint64_t wanted = 1;
    if (item == NULL || (count_text != NULL && !number_parse_uint64(*count_text, &wanted))) {
        return 0;
    }
    const struct item_facts facts = keyspace_item_facts(item);
    return facts.count == 0 ? 0 : facts.bytes / facts.count * min_u64(wanted, facts.count);
}

/* A pop with several keys takes from the first that has elements. */
static uint64_t weigh_first_elements(const struct session *session, const struct command *command,
                                     uint32_t database, const struct slice *arguments,
                                     uint32_t count)
{
    const struct slice *count_text =
        slice_is_word(arguments[count - 2], "count") ? &arguments[count - 1] : NULL;
    struct command_keys keys;
    struct command_key key;
    uint64_t weight = 0;
    command_keys_begin(&keys, command, arguments, count);
    while (weight == 0 && command_keys_next(&keys, &key)) {
        weight = weigh_elements(session, database, arguments[key.argument], count_text);
    }
    return weight;
}

static uint64_t weigh_write(const struct session *session, const struct command *command,
                            uint32_t database, const struct slice *arguments, uint32_t count)
{
    if (command->extent == EXTENT_NUMBER) {
        return weigh_elements(session, database, arguments[1], count > 2 ? &arguments[2] : NULL);
    }
    if (command->across == ACROSS_LIST_MOVE) {
        struct list_move move;
        (void)list_move_parse(command, arguments, count, &move);
        return weigh_elements(session, database, arguments[1],
                              move.count > 1 ? &arguments[count - 2] : NULL);
    }
    if (command->across == ACROSS_POP) {
        return weigh_first_elements(session, command, database, arguments, count);
    }
    return tells_old_string(command, arguments, count)
               ? weigh_key(session, database, arguments[1], false)
               : 0;
}

uint64_t reply_weight_of(const struct session *session, const struct command *command,
                         uint32_t database, const struct slice *arguments, uint32_t arguments_count)
{
    if (command->class == COMMAND_CLASS_WRITE) {
        return weigh_write(session, command, database, arguments, arguments_count);
    }
    if (command->class == COMMAND_CLASS_NODE) {
        return weigh_node(session, command, arguments_count);
    }
    if (command->first_key <= 0 || command_has(command, TRAIT_ONLY_NOTES_KEYS)) {
        return 0;
    }
    uint32_t keys_end =
        (uint32_t)(command->last_key < 0 ? (int64_t)arguments_count + command->last_key
                                         : command->last_key) +
        1;
    bool is_for_all = asks_for_all(command, arguments + keys_end, arguments_count - keys_end);
    uint64_t weight = 0;
    for (uint32_t i = (uint32_t)command->first_key; i < keys_end;
         i += (uint32_t)command->key_step) {
        weight += weigh_key(session, database, arguments[i], is_for_all);
    }
    return weight;
}

/* Those that have come since the last time. */
static void weigh_new_reads(struct session *session)
{
    struct slice queue = buf_slice(&session->requests);
    uint64_t popped = session->requests_pushed - queue.size;
    size_t offset = session->weighed_to > popped ? (size_t)(session->weighed_to - popped) : 0;
    while (offset < queue.size) {
        struct request request;
        memcpy(&request, queue.bytes + offset, sizeof(request));
        if (!request_has_reply(&request)) {
            session->reply_weight += reply_weight_of(session, request.command, request.database,
                                                     session_arguments(session, &request, offset),
                                                     request.arguments_count);
        }
        offset += sizeof(request) + request.bytes;
    }
    session->weighed_to = session->requests_pushed;
}

bool reply_weight_holds(struct session *session, const struct command *command,
                        const struct slice *arguments, uint32_t arguments_count)
{
    uint64_t own =
        command->id == COMMAND_EXEC
            ? session->transaction->reply_weight
            : reply_weight_of(session, command, session->database, arguments, arguments_count);
    if (session->requests_count == 0) {
        session->reply_weight = own;
        return false;
    }
    if (session->requests_count > session->writes_count) {
        weigh_new_reads(session);
    }
    uint64_t weight = session->reply_weight + own;
    if (weight > 0 && weight + buf_size(&session->output) > session->output_hold_bytes) {
        return true;
    }
    session->reply_weight = weight;
    return false;
}
