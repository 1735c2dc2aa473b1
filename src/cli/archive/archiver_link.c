/* archiver_link.c -- see archiver_link.h. */
#include "cli/archive/archiver_link.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "base/hash.h"
#include "cli/archive/archive.h"
#include "cli/ctl_info.h"
#include "cli/ctl_reply.h"

enum { NUMBERS_MAX = 5, INFO_SECONDS = 2, KEPT_BUFFER_BYTES = 32 << 10 };

void link_close(struct archiver_link *link)
{
    redisFree(link->context);
    link->context = NULL;
}

bool link_fail(struct archiver_link *link, const char *error)
{
    if (error != link->error) {
        (void)snprintf(link->error, sizeof(link->error), "%.255s", error);
    }
    link_close(link);
    return false;
}

bool link_error_is(const struct archiver_link *link, const char *code)
{
    return ctl_error_is(link->error, code);
}

bool link_is_refused(const struct archiver_link *link)
{
    return ctl_error_classify(link->error) == LINK_REFUSED;
}

void link_explain(const struct archiver_link *link, char *out, size_t size)
{
    const char *remedy =
        link_error_is(link, "NOPERM") ? "the user needs +info +quorum|shards +quorum|backup"
        : link_error_is(link, "ERR syntax") || link_error_is(link, "ERR unknown")
            ? "the node is too old for a continuous archive. Upgrade all nodes to version 0.4.0"
            : ctl_remedy(link->error);
    (void)snprintf(out, size, "%.200s:%d: %s%s%s", link->target.host, link->target.port,
                   link->error, remedy[0] == '\0' ? "" : "; ", remedy);
}

static bool read_info(struct archiver_link *link)
{
    static const char *words[] = {"INFO", "raft"};
    char value[64];
    redisReply *info = ctl_call(link->context, INFO_SECONDS, 2, words, link->error);
    if (info == NULL) {
        return link_fail(link, link->error);
    }
    const char *text = info->type == REDIS_REPLY_STRING ? info->str : "";
    link->applied = ctl_info_number(text, "raft_applied_index", 0);
    link->level = ctl_info_number(text, "raft_level", 0);
    link->leads =
        ctl_info_value(text, "raft_role", value, sizeof(value)) && strcmp(value, "leader") == 0;
    bool has_group = ctl_info_value(text, "raft_cluster_id", value, sizeof(value)) &&
                     archive_id_parse(value, &link->group) && !shard_id_is_zero(&link->group);
    freeReplyObject(info);
    return has_group || link_fail(link, "TRYAGAIN the node belongs to no cluster yet");
}

bool link_open(struct archiver_link *link, const struct ctl_target *target, struct ctl_shards *view)
{
    struct ctl_shards shards;
    const struct ctl_target copy = *target;
    link_close(link);
    *link = (struct archiver_link){.target = copy};
    link->context = ctl_connect(&copy, link->error, sizeof(link->error));
    if (link->context == NULL) {
        return false;
    }
    bool is_open = ctl_shards_ask(link->context, &copy, &shards, link->error)
                       ? shards.standing != CTL_STANDING_UNKNOWN || link_fail(link, shards.problem)
                       : link_fail(link, link->error);
    link->standing = shards.standing;
    link->shard = shards.own;
    is_open = is_open && read_info(link);
    if (is_open && view != NULL) {
        *view = shards;
    } else {
        ctl_shards_release(&shards);
    }
    return is_open;
}

bool link_send(struct archiver_link *link, const char *step, const uint64_t *numbers, int count)
{
    char texts[NUMBERS_MAX][24];
    const char *words[3 + NUMBERS_MAX] = {"QUORUM", "BACKUP", step};
    if (link->context == NULL) {
        return false;
    }
    for (int i = 0; i < count; i++) {
        (void)snprintf(texts[i], sizeof(texts[i]), "%" PRIu64, numbers[i]);
        words[3 + i] = texts[i];
    }
    (void)redisAppendCommandArgv(link->context, 3 + count, words, NULL);
    for (int is_sent = 0; !is_sent;) {
        if (redisBufferWrite(link->context, &is_sent) != REDIS_OK) {
            return link_fail(link, ctl_describe_failure(link->context));
        }
    }
    return true;
}

bool link_await(const struct archiver_link *link, int timeout_ms)
{
    struct pollfd one = {.fd = link->context->fd, .events = POLLIN};
    return poll(&one, 1, timeout_ms) > 0;
}

redisReply *link_receive(struct archiver_link *link, int timeout_ms)
{
    redisReply *reply = ctl_receive(link->context, timeout_ms, link->error);
    if (link->context->err != 0) {
        link_close(link);
    }
    return reply;
}

redisReply *link_call(struct archiver_link *link, const char *step, const uint64_t *numbers,
                      int count)
{
    return link_send(link, step, numbers, count) ? link_receive(link, LINK_ANSWER_MS) : NULL;
}

bool link_is_same_group(const struct archiver_link *link, const redisReply *reply)
{
    char text[64];
    struct shard_id group;
    ctl_reply_text(reply, "group", text, sizeof(text));
    return archive_id_parse(text, &group) && shard_id_equals(&group, &link->group);
}

void log_piece_release(struct log_piece *piece)
{
    freeReplyObject(piece->reply);
    *piece = (struct log_piece){.reply = NULL};
}

bool link_receive_log(struct archiver_link *link, int timeout_ms, struct log_piece *piece)
{
    log_piece_release(piece);
    const redisReply *reply = piece->reply = link_receive(link, timeout_ms);
    if (reply == NULL) {
        return false;
    }
    const redisReply *entries = ctl_reply_field(reply, "entries");
    uint64_t hash;
    if (entries == NULL || entries->type != REDIS_REPLY_STRING ||
        !ctl_reply_number(reply, "applied", &piece->applied) ||
        !ctl_reply_number(reply, "commit", &piece->commit) ||
        !ctl_reply_number(reply, "more", &piece->more) || !ctl_reply_hash(reply, "hash", &hash) ||
        !link_is_same_group(link, reply)) {
        return link_fail(link,
                         "unexpected reply to BACKUP LOG; use a quorumctl of the node's version");
    }
    piece->entries = slice_of(entries->str, entries->len);
    /* hiredis keeps its buffer until the next reply, which adds up with many shards. */
    redisReader *fresh = entries->len > KEPT_BUFFER_BYTES ? redisReaderCreate() : NULL;
    if (fresh != NULL) {
        redisReaderFree(link->context->reader);
        link->context->reader = fresh;
    }
    return hash_bytes(0, piece->entries) == hash ||
           link_fail(link, "log entries were damaged on their way from the node");
}
