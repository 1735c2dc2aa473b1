/* ctl_spanning.c -- see ctl_spanning.h. */
#include "cli/cluster/ctl_spanning.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/quote.h"
#include "cli/cluster/ctl_hash_tag.h"
#include "cli/ctl_reply.h"

enum { ANSWER_SECONDS = 2, SHOWN_MAX = 20, KEYS_MAX = 3, WORD_BYTES = 16 };

/* The counts are sums over the nodes. The texts are made from the first node's example. */
struct ctl_spanning_script {
    struct buf name; /* with its kind */
    struct buf text;
    struct buf keys;
    struct buf remedy;
    uint64_t calls;
    uint64_t examined;
    uint64_t spanning;
};

/* For "%.*s". */
#define TEXT_OF(buf) (int)buf_size(buf), (const char *)buf_slice(buf).bytes

/* ---- Asking ---- */

static struct slice bytes_of(const redisReply *reply)
{
    bool is_string = reply != NULL && reply->type == REDIS_REPLY_STRING;
    return is_string ? slice_of(reply->str, reply->len) : SLICE_LITERAL("");
}

static void describe_keys(const redisReply *row, struct ctl_spanning_script *script)
{
    const redisReply *examples = ctl_reply_field(row, "keys");
    struct slice keys[KEYS_MAX];
    size_t count = 0;
    char command[WORD_BYTES];
    ctl_reply_text(row, "all-keys-command", command, sizeof(command));
    for (char *letter = command; *letter != '\0'; letter++) {
        *letter = isalpha((uint8_t)*letter) ? (char)toupper((uint8_t)*letter) : '?';
    }
    if (command[0] != '\0') {
        buf_append_format(&script->keys, ", with %s on all slots", command);
    }
    for (; examples != NULL && count < examples->elements && count < KEYS_MAX; count++) {
        keys[count] = bytes_of(examples->element[count]);
        buf_append_format(&script->keys, count == 0 ? ", with keys such as " : ", ");
        ctl_hash_tag_quote_key(&script->keys, keys[count]);
    }
    if (strcmp(command, "KEYS") == 0 || strcmp(command, "SCAN") == 0) {
        buf_append_format(&script->remedy,
                          "%s locks every shard unless its pattern has a hash tag before the "
                          "first wildcard%s",
                          command, count > 0 ? ": " : "");
    } else if (command[0] != '\0') {
        buf_append_format(&script->remedy, "%s locks every shard, so send it outside the script",
                          command);
        return;
    }
    if (count > 0) {
        ctl_hash_tag_advise(keys, count, &script->remedy);
    }
}

static struct ctl_spanning_script *find_or_add(struct ctl_spanning *spanning, const redisReply *row)
{
    struct buf name = {0};
    quote_append_line(&name, bytes_of(ctl_reply_field(row, "kind")));
    buf_append_byte(&name, ' ');
    quote_append_line(&name, bytes_of(ctl_reply_field(row, "name")));
    for (size_t i = 0; i < spanning->count; i++) {
        if (slice_equals(buf_slice(&spanning->scripts[i].name), buf_slice(&name))) {
            buf_deinit(&name);
            return &spanning->scripts[i];
        }
    }
    spanning->scripts =
        mem_realloc(spanning->scripts, (spanning->count + 1) * sizeof(*spanning->scripts));
    struct ctl_spanning_script *script = &spanning->scripts[spanning->count++];
    *script = (struct ctl_spanning_script){.name = name};
    quote_append(&script->text, bytes_of(ctl_reply_field(row, "text")));
    describe_keys(row, script);
    return script;
}

static void add_row(struct ctl_spanning *spanning, const redisReply *row)
{
    uint64_t calls = 0;
    uint64_t examined = 0;
    uint64_t wide = 0;
    if (ctl_reply_number(row, "calls", &calls) && ctl_reply_number(row, "examined", &examined) &&
        ctl_reply_number(row, "spanning", &wide)) {
        struct ctl_spanning_script *script = find_or_add(spanning, row);
        script->calls += calls;
        script->examined += examined;
        script->spanning += wide;
    }
}

void ctl_spanning_ask(struct ctl_spanning *spanning, const struct ctl_survey *survey)
{
    static const char *words[] = {"QUORUM", "SPANNING-SCRIPTS"};
    for (int i = 0; i < survey->nodes_count; i++) {
        const struct ctl_node *node = &survey->nodes[i];
        char error[CTL_ERROR_BYTES];
        redisContext *context =
            node->is_reachable ? ctl_connect(&node->at, error, sizeof(error)) : NULL;
        if (context == NULL) {
            continue;
        }
        redisReply *reply = ctl_call(context, ANSWER_SECONDS, 2, words, error);
        spanning->is_denied |= reply == NULL && strstr(error, "NOPERM") != NULL;
        for (size_t row = 0; reply != NULL && row < reply->elements; row++) {
            add_row(spanning, reply->element[row]);
        }
        freeReplyObject(reply);
        redisFree(context);
    }
}

/* ---- Reporting ---- */

static int compare(const void *left, const void *right)
{
    const struct ctl_spanning_script *a = left;
    const struct ctl_spanning_script *b = right;
    if (a->calls != b->calls) {
        return a->calls > b->calls ? -1 : 1;
    }
    return slice_compare(buf_slice(&a->name), buf_slice(&b->name));
}

static void report_script(const struct ctl_spanning_script *script, struct ctl_findings *out)
{
    ctl_findings_add(out, CTL_HINT,
                     "%.*s (%.*s) spans slots in %llu of %llu examined calls (%llu in all)%.*s",
                     TEXT_OF(&script->name), TEXT_OF(&script->text),
                     (unsigned long long)script->spanning, (unsigned long long)script->examined,
                     (unsigned long long)script->calls, TEXT_OF(&script->keys));
    ctl_findings_remedy(out, "%.*s", TEXT_OF(&script->remedy));
}

void ctl_spanning_finish(struct ctl_spanning *spanning, struct ctl_findings *out)
{
    if (spanning->is_denied) {
        ctl_findings_add(out, CTL_HINT, "this user may not list the scripts whose keys span slots");
        ctl_findings_remedy(out, "allow it with the ACL rule +quorum|spanning-scripts");
    }
    if (spanning->count > 0) {
        qsort(spanning->scripts, spanning->count, sizeof(*spanning->scripts), compare);
        ctl_findings_add(out, CTL_HINT,
                         "%zu %s keys of several hash slots. Once those keys are in different "
                         "shards, such a script keeps working for plain clients, but each call "
                         "locks its keys and takes several network round trips",
                         spanning->count, spanning->count == 1 ? "script uses" : "scripts use");
        ctl_findings_remedy(out, "keys with the same hash tag stay in one shard");
    }
    for (size_t i = 0; i < spanning->count; i++) {
        struct ctl_spanning_script *script = &spanning->scripts[i];
        if (i < SHOWN_MAX) {
            report_script(script, out);
        }
        buf_deinit(&script->name);
        buf_deinit(&script->text);
        buf_deinit(&script->keys);
        buf_deinit(&script->remedy);
    }
    if (spanning->count > SHOWN_MAX) {
        ctl_findings_add(out, CTL_HINT, "only the %d most called of those scripts are shown",
                         SHOWN_MAX);
        ctl_findings_remedy(out, "QUORUM SPANNING-SCRIPTS lists those of one node");
    }
    mem_free(spanning->scripts);
    *spanning = (struct ctl_spanning){0};
}
