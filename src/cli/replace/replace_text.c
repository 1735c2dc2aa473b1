/* replace_text.c -- see replace_text.h. */
#include "cli/replace/replace_text.h"

#include "cli/archive/archive.h"
#include "cli/ctl_text.h"

typedef unsigned long long u64;

enum { KEYS_SHOWN = 20, KEY_BYTES_SHOWN = 60 };

static void put_slots(const struct slot_set *slots, struct buf *out)
{
    const uint32_t count = slot_set_count(slots);
    buf_append_format(out, "%u slot%s (", count, count == 1 ? "" : "s");
    slot_set_format(slots, ',', out);
    buf_append_format(out, ")");
}

static void put_data(const struct replace *replace, const struct replace_source *source,
                     struct buf *out)
{
    const struct replace_plan *plan = &replace->plan;
    for (uint32_t i = 0; i < replace->saved_count; i++) {
        struct slot_set slots;
        replace_slots_from(replace, &replace->saved[i], &slots);
        if (slot_set_count(&slots) == 0) {
            continue;
        }
        buf_append_format(out, "  ");
        put_slots(&slots, out);
        buf_append_format(out, ": the data of ");
        ctl_text_time(out, source->times_ms[i]);
        if (replace->saved[i].state.number != replace->shard) {
            buf_append_format(out, ", when shard %u had them", replace->saved[i].state.number);
        }
        buf_append_format(out, ". Later writes are lost.\n");
    }
    if (slot_set_count(&plan->empty_slots) > 0) {
        buf_append_format(out, "  ");
        put_slots(&plan->empty_slots, out);
        buf_append_format(out, ": empty. All their keys are lost.\n");
    }
    if (slot_set_count(&plan->slots) == 0) {
        buf_append_format(out, "  None, so no key is lost.\n");
    } else if (replace->saved_count > 0) {
        buf_append_format(out, "  The data has %llu keys, and takes about ", (u64)plan->keys);
        ctl_text_bytes(out, plan->memory_bytes);
        buf_append_format(out, " of memory%s.\n",
                          plan->has_maxdata ? ", without its cold values" : "");
    }
}

static void put_move(const struct replace_plan *plan, struct buf *out)
{
    buf_append_format(out, "Move %llu of ", (u64)plan->move.number);
    put_slots(&plan->move.slots, out);
    buf_append_format(out, " from shard %u to shard %u %s.\n", plan->move.from, plan->move.to,
                      plan->completes_move ? "is completed" : "is rolled back");
}

static void put_locked_keys(const struct replace *replace, struct buf *out)
{
    uint32_t shown = 0;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (replace->survivors[i] == NULL) {
            continue;
        }
        struct bytes_reader keys = bytes_reader_of(buf_slice(&replace->survivors[i]->locked));
        for (; shown < KEYS_SHOWN && bytes_left(&keys) > 0 && !keys.bad; shown++) {
            buf_append_format(out, "%s", shown == 0 ? "  Locked keys include " : ", ");
            ctl_text_quote(out, bytes_get_slice(&keys), KEY_BYTES_SHOWN);
        }
    }
    buf_append_format(out, "%s", shown == 0 ? "" : ".\n");
}

static void put_transactions(const struct replace *replace, struct buf *out)
{
    const struct replace_transactions *counts = &replace->plan.transactions;
    const struct {
        uint64_t count;
        const char *text;
    } rows[] = {{counts->finished, "committed, and are completed."},
                {counts->undecided,
                 "were to be decided by the lost shard, and are unlocked. Another shard "
                 "may have run its part."},
                {counts->unrecorded,
                 "had locked keys of the saved data, and are unlocked. The other shards "
                 "may have run their parts."},
                {counts->lost_shares, "committed, and lack the lost shard's part."}};
    bool has_any = false;
    buf_append_format(out, "Transactions across shards that are in doubt:\n");
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].count > 0) {
            buf_append_format(out, "  %llu %s\n", (u64)rows[i].count, rows[i].text);
            has_any = true;
        }
    }
    put_locked_keys(replace, out);
    buf_append_format(out,
                      "%s  A completed transaction stays half done if its part in shard %u is "
                      "lost.\n",
                      has_any ? "" : "  None is known.\n", replace->shard);
}

void replace_text_put_plan(const struct replace *replace, const struct replace_source *source,
                           struct buf *out)
{
    buf_append_format(out, "The new nodes of shard %u:\n", replace->shard);
    for (uint32_t i = 0; i < replace->group->roster.count; i++) {
        const struct shard_node *node = &replace->group->roster.nodes[i];
        buf_append_format(out, "  %s (%s)\n", node->name, node->raft_address);
    }
    buf_append_format(out, "Its slots:\n");
    put_data(replace, source, out);
    if (source->earlier_ms != 0) {
        buf_append_format(out,
                          "  The archive also has the data of earlier nodes of shard %u. To load "
                          "that instead, add --until %s\n",
                          replace->shard, archive_time_text(source->earlier_ms).text);
    }
    if (replace->plan.move.number != 0) {
        put_move(&replace->plan, out);
    }
    put_transactions(replace, out);
    if (replace->shard == SHARD_FIRST) {
        buf_append_format(out, "Users, functions, scripts and options are the newest that another "
                               "shard has.\n");
    }
}
