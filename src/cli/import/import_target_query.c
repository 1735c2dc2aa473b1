/* import_target_query.c -- reads from the cluster, and acts on its errors: see import_target.h. */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "cli/import/import_keys.h"
#include "cli/import/import_shards.h"

enum outcome import_target_judge(struct slice text, char *error)
{
    static const char *const lasting[] = {"OOM",     "NOPERM",   "NOAUTH", "READONLY",
                                          "MISCONF", "DISKFULL", NULL};
    static const char *const foreign[] = {"WRONGSHARD ", "CROSSSLOT ", NULL};
    (void)snprintf(error, CTL_ERROR_BYTES, "%.*s", (int)text.size, (const char *)text.bytes);
    if (import_error_is_temporary(error) || strncmp(error, "MOVED ", 6) == 0) {
        return OUTCOME_AGAIN;
    }
    if (import_error_is_one_of(error, foreign)) {
        size_t used = strcspn(error, " ");
        (void)snprintf(error + used, CTL_ERROR_BYTES - used, ": %s", import_slots_moved);
        return OUTCOME_END;
    }
    return import_error_is_one_of(error, lasting) ? OUTCOME_END : OUTCOME_DONE;
}

/* Reads "MOVED slot host:port". The host can be an IPv6 address without brackets. */
static bool read_redirect(const char *error, struct ctl_target *node)
{
    const char *space = strrchr(error, ' ');
    const char *colon = space == NULL ? NULL : strrchr(space, ':');
    uint64_t port = 0;
    if (strncmp(error, "MOVED ", 6) != 0 || colon == NULL ||
        !number_parse_uint64(slice_of_string(colon + 1), &port) || port > UINT16_MAX) {
        return false;
    }
    if (colon > space + 1) {
        (void)snprintf(node->host, sizeof(node->host), "%.*s", (int)(colon - space - 1), space + 1);
    }
    node->port = (int)port;
    return true;
}

void import_target_choose_node(struct import_target *target, const char *error)
{
    if (target->shard != NULL) { /* MOVED may name another shard: see import_shard_connect */
        return;
    }
    struct ctl_target node = *import_target_node(target);
    if (read_redirect(error, &node)) {
        target->leader = node;
        target->is_redirected = true;
    } else { /* Either node may be the one that has failed. */
        target->is_redirected = !target->is_redirected && target->leader.port != 0;
    }
}

static enum outcome try_query(struct import_target *target, bool is_first, char *error)
{
    (void)is_first;
    struct import_pipeline *query = target->query;
    enum outcome outcome =
        import_pipeline_run(query, target->context, error) ? OUTCOME_DONE : OUTCOME_AGAIN;
    for (uint32_t i = 0; i < query->count && outcome == OUTCOME_DONE; i++) {
        if (query->replies[i]->type == REDIS_REPLY_ERROR) {
            outcome = import_target_judge(import_reply_text(query->replies[i]), error);
        }
    }
    return outcome;
}

static enum ctl_exit query_one(struct import_target *target, struct import_pipeline *query)
{
    target->query = query;
    enum ctl_exit answer = import_target_persist(target, try_query);
    target->query = NULL;
    return answer;
}

/* Where the reply to a command of a split query is. */
struct place {
    uint32_t shard;
    uint32_t reply;
};

static uint32_t append(struct import_pipeline *part, struct slice command)
{
    buf_append_slice(&part->request, command);
    return part->count++;
}

/* The first shard gets each SELECT, and another one only those that it needs. */
static void split(struct import_target *target, const struct import_pipeline *query,
                  struct import_pipeline *parts, struct place *places)
{
    static const struct resp_limits limits = {LIMIT_COMMAND_ARGUMENTS, LIMIT_BULK_BYTES,
                                              LIMIT_INLINE_BYTES, false};
    struct resp_parser *parser = resp_parser_create();
    struct slice rest = buf_slice(&query->request);
    struct slice select = SLICE_LITERAL("");
    struct slice selected[LIMIT_SHARDS] = {{NULL, 0}};
    struct resp_command command;
    const char *unused = NULL;
    for (uint32_t i = 0;
         i < query->count && resp_parse(parser, rest, &limits, &command, &unused) == PARSE_DONE;
         i++) {
        struct slice bytes = slice_of(rest.bytes, command.consumed);
        struct command_keys keys = import_keys_begin(&command);
        struct slice key;
        uint32_t shard = 0;
        if (slice_is_word(command.arguments[0], "select")) {
            select = bytes;
        } else if (import_keys_next(&keys, &key)) {
            shard = import_target_index(target, key);
        }
        if (shard != 0 && !slice_equals(selected[shard], select)) {
            selected[shard] = select;
            (void)append(&parts[shard], select);
        }
        places[i] = (struct place){shard, append(&parts[shard], bytes)};
        rest = slice_of(rest.bytes + bytes.size, rest.size - bytes.size);
    }
    resp_parser_destroy(parser);
}

enum ctl_exit import_target_query(struct import_target *target, struct import_pipeline *query)
{
    if (target->shards == NULL) {
        return query_one(target, query);
    }
    uint32_t count = import_target_count(target);
    struct import_pipeline *parts = mem_alloc_zeroed(count, sizeof(*parts));
    struct place *places = mem_alloc_zeroed(query->count, sizeof(*places));
    enum ctl_exit answer = CTL_OK;
    split(target, query, parts, places);
    for (uint32_t i = 0; i < count && answer == CTL_OK; i++) {
        answer = parts[i].count > 0 ? query_one(import_target_at(target, i), &parts[i]) : CTL_OK;
    }
    import_pipeline_expect_replies(query);
    for (uint32_t i = 0; i < query->count && answer == CTL_OK; i++) {
        redisReply **reply = &parts[places[i].shard].replies[places[i].reply];
        query->replies[i] = *reply;
        *reply = NULL;
    }
    for (uint32_t i = 0; i < count; i++) {
        import_pipeline_clear(&parts[i]);
    }
    mem_free(parts);
    mem_free(places);
    return answer;
}
