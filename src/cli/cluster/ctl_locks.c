/* ctl_locks.c -- see ctl_locks.h. */
#include "cli/cluster/ctl_locks.h"

#include <inttypes.h>
#include <string.h>

#include "base/quote.h"
#include "cli/cluster/ctl_hash_tag.h"
#include "cli/cluster/ctl_quarantine.h"
#include "cli/ctl_reply.h"
#include "cli/ctl_text.h"

enum {
    ANSWER_SECONDS = 2,
    LISTED_MS = 1000,   /* QUORUM LOCKS leaves out younger locks */
    PROBLEM_MS = 10000, /* a younger lock may belong to a long command, or outlast an election */
    NAMES_BYTES = 500,  /* no further name is added to a line that has this much */
};

/* One row of QUORUM LOCKS. */
struct waiting {
    uint64_t home;
    uint64_t transactions;
    uint64_t keys;
    uint64_t oldest_ms;
    uint64_t has_all_keys;
    const redisReply *slots;
    const redisReply *names;
};

static bool read_row(const redisReply *row, struct waiting *out)
{
    out->slots = ctl_reply_field(row, "slots");
    out->names = ctl_reply_field(row, "keys");
    return ctl_reply_number(row, "waits-for", &out->home) &&
           ctl_reply_number(row, "transactions", &out->transactions) &&
           ctl_reply_number(row, "keys-count", &out->keys) &&
           ctl_reply_number(row, "oldest-ms", &out->oldest_ms) &&
           ctl_reply_number(row, "all-keys", &out->has_all_keys) && out->slots != NULL &&
           out->names != NULL;
}

static struct slice bytes_of(const redisReply *reply)
{
    return reply->type == REDIS_REPLY_STRING ? slice_of(reply->str, reply->len) : SLICE_LITERAL("");
}

/* ---- For people ---- */

static enum ctl_grade grade_of(uint64_t oldest_ms)
{
    return oldest_ms >= PROBLEM_MS ? CTL_PROBLEM : CTL_WARNING;
}

static void describe_keys(const struct waiting *waiting, struct buf *out)
{
    if (waiting->has_all_keys != 0) {
        buf_append_format(out, "all keys");
        return;
    }
    buf_append_format(out, "%" PRIu64 " key%s (", waiting->keys, waiting->keys == 1 ? "" : "s");
    size_t shown = 0;
    for (; shown < waiting->names->elements && buf_size(out) < NAMES_BYTES; shown++) {
        buf_append_format(out, "%s", shown == 0 ? "" : ", ");
        ctl_hash_tag_quote_key(out, bytes_of(waiting->names->element[shown]));
    }
    struct slot_set slots = {0};
    if (shown < waiting->keys && slot_set_parse(bytes_of(waiting->slots), &slots)) {
        char text[CTL_SLOTS_BYTES];
        buf_append_format(out, "%sin slot%s %s", shown == 0 ? "" : " and more, ",
                          slot_set_count(&slots) == 1 ? "" : "s", ctl_text_slots(text, &slots));
    }
    buf_append_byte(out, ')');
}

/* A quarantined node cannot release its locks, whatever the deciding shard has done. */
static void judge_quarantined(const struct ctl_node *node, struct slice keys, uint64_t oldest_ms,
                              struct ctl_findings *out)
{
    ctl_findings_add(out, CTL_PROBLEM,
                     "this shard is quarantined, so it keeps %.*s locked, for %" PRIu64 " s so far",
                     (int)keys.size, (const char *)keys.bytes, oldest_ms / 1000);
    ctl_findings_remedy(out,
                        "end the quarantine. QUORUM RETRY %" PRIu64
                        " on %s keeps a committed transaction whole",
                        ctl_quarantine_index(node), node->member.id);
}

static void judge(const struct waiting *waiting, const struct ctl_node *node,
                  struct ctl_findings *out)
{
    uint64_t own = ctl_info_number(node->info, "shard_number", 0);
    struct buf keys = {0};
    describe_keys(waiting, &keys);
    if (ctl_quarantine_index(node) != 0) {
        judge_quarantined(node, buf_slice(&keys), waiting->oldest_ms, out);
        buf_deinit(&keys);
        return;
    }
    ctl_findings_add(
        out, grade_of(waiting->oldest_ms),
        "%" PRIu64 " %s for shard %" PRIu64 " and %s %.*s locked, for %" PRIu64 " s so far",
        waiting->transactions,
        waiting->transactions == 1 ? "transaction waits" : "transactions wait", waiting->home,
        waiting->transactions == 1 ? "keeps" : "keep", (int)buf_size(&keys),
        (const char *)buf_slice(&keys).bytes, waiting->oldest_ms / 1000);
    buf_deinit(&keys);
    if (waiting->home == own) {
        ctl_findings_remedy(out, "a long command may still be running. If not, check that this "
                                 "shard has a leader that is not quarantined");
    } else {
        ctl_findings_remedy(out,
                            "only shard %" PRIu64 " can decide the outcome. Unless a long command "
                            "is running, check that shards %" PRIu64 " and %" PRIu64 " have "
                            "leaders that are not quarantined and reach each other's Raft ports",
                            waiting->home, waiting->home, own);
    }
}

/* error: why QUORUM LOCKS has failed. */
static void judge_unlisted(const struct ctl_node *node, const char *info, const char *error,
                           struct ctl_findings *out)
{
    uint64_t oldest_ms = ctl_info_number(info, "shard_oldest_lock_ms", 0);
    if (ctl_quarantine_index(node) != 0) {
        judge_quarantined(node, SLICE_LITERAL("keys"), oldest_ms, out);
        return;
    }
    char home[16];
    (void)ctl_info_value(info, "shard_oldest_lock_waits_for", home, sizeof(home));
    ctl_findings_add(out, grade_of(oldest_ms),
                     "a transaction waits for %s%s and keeps keys locked, for %" PRIu64 " s so far",
                     home[0] == '\0' ? "a shard" : "shard ", home, oldest_ms / 1000);
    ctl_findings_remedy(
        out, "check that all shards have leaders that reach each other%s",
        strstr(error, "NOPERM") != NULL ? ". To see the keys, this user needs +quorum|locks" : "");
}

/* ---- For programs ---- */

static json_t *json_escaped(const redisReply *reply)
{
    struct buf text = {0};
    quote_append_line(&text, bytes_of(reply));
    buf_append_byte(&text, '\0');
    json_t *string = json_string((const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
    return string;
}

static json_t *json_waiting(const struct waiting *waiting)
{
    json_t *names = json_array();
    for (size_t i = 0; i < waiting->names->elements; i++) {
        (void)json_array_append_new(names, json_escaped(waiting->names->element[i]));
    }
    return json_pack("{s:I, s:I, s:I, s:I, s:b, s:o, s:o}", "waits_for", (json_int_t)waiting->home,
                     "transactions", (json_int_t)waiting->transactions, "oldest_ms",
                     (json_int_t)waiting->oldest_ms, "keys_count", (json_int_t)waiting->keys,
                     "all_keys", waiting->has_all_keys != 0, "slots", json_escaped(waiting->slots),
                     "keys", names);
}

/* ---- Asking ---- */

/* A node that lags may still have locks that are gone. NULL: no node responds. */
static const struct ctl_node *find_newest(const struct ctl_survey *survey)
{
    const struct ctl_node *newest = NULL;
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        if (node->is_reachable && (newest == NULL || node->applied_index > newest->applied_index)) {
            newest = node;
        }
    }
    return newest;
}

static json_t *list_locks(redisContext *context, const struct ctl_node *node, const char *info,
                          struct ctl_findings *out)
{
    static const char *words[] = {"QUORUM", "LOCKS"};
    char error[CTL_ERROR_BYTES];
    /* Otherwise every call by a user without the permission would add to the ACL log. */
    if (ctl_info_number(info, "shard_oldest_lock_ms", 0) < LISTED_MS) {
        return json_array();
    }
    redisReply *rows = ctl_call(context, ANSWER_SECONDS, 2, words, error);
    if (rows == NULL) {
        judge_unlisted(node, info, error, out);
        return json_null();
    }
    json_t *list = json_array();
    for (size_t i = 0; i < rows->elements; i++) {
        struct waiting waiting;
        if (read_row(rows->element[i], &waiting)) {
            judge(&waiting, node, out);
            (void)json_array_append_new(list, json_waiting(&waiting));
        }
    }
    freeReplyObject(rows);
    return list;
}

json_t *ctl_locks_examine(const struct ctl_survey *survey, struct ctl_findings *out)
{
    static const char *words[] = {"INFO", "cluster"};
    char error[CTL_ERROR_BYTES];
    const struct ctl_node *node = find_newest(survey);
    redisContext *context = node == NULL ? NULL : ctl_connect(&node->at, error, sizeof(error));
    if (context == NULL) {
        return json_null();
    }
    redisReply *info = ctl_call(context, ANSWER_SECONDS, 2, words, error);
    json_t *list = info != NULL && info->type == REDIS_REPLY_STRING
                       ? list_locks(context, node, info->str, out)
                       : json_null();
    freeReplyObject(info);
    redisFree(context);
    return list;
}
