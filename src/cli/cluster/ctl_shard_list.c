/* ctl_shard_list.c -- quorumctl shards: the shards and their moves, as one node knows them. */
#include "cli/cluster/ctl_shard_list.h"

#include <stdio.h>

#include "cli/ctl_commands.h"
#include "cli/ctl_table.h"
#include "cli/ctl_text.h"

typedef unsigned long long u64;

enum { SHARD, SLOTS, KEYS, MEMORY, LIMIT, LOAD, NODES, LEADER, REDIS, HEALTH, RANGES, COLUMNS };

static const struct ctl_column columns[COLUMNS] = {
    [SHARD] = {"SHARD", true},    [SLOTS] = {"SLOTS", true},    [KEYS] = {"KEYS", true},
    [MEMORY] = {"MEMORY", true},  [LIMIT] = {"LIMIT", true},    [LOAD] = {"OPS/S", true},
    [NODES] = {"NODES", true},    [LEADER] = {"LEADER", false}, [REDIS] = {"REDIS", false},
    [HEALTH] = {"HEALTH", false}, [RANGES] = {"RANGES", false},
};

static uint32_t count_serving(const struct ctl_shard *shard)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < shard->nodes_count; i++) {
        count += shard->nodes[i].is_serving;
    }
    return count;
}

static const char *find_health(const struct ctl_shard *shard)
{
    if (!shard->is_online) {
        return "offline";
    }
    if (shard->has_conflict) {
        return "conflict";
    }
    return count_serving(shard) < shard->nodes_count ? "degraded" : "ok";
}

/* The last report of an offline shard names a leader that is probably gone. */
static const struct ctl_shard_node *find_leader(const struct ctl_shard *shard)
{
    return shard->is_online ? ctl_shard_leader(shard) : NULL;
}

/* ---- For people ---- */

static void add_shard(const struct ctl_shard *shard, struct ctl_table *table)
{
    const struct ctl_shard_node *leader = find_leader(shard);
    char texts[COLUMNS][CTL_SLOTS_BYTES];
    const char *cells[COLUMNS];
    for (int i = 0; i < COLUMNS; i++) {
        cells[i] = texts[i];
    }
    (void)snprintf(texts[SHARD], CTL_SLOTS_BYTES, "%u", shard->number);
    (void)snprintf(texts[SLOTS], CTL_SLOTS_BYTES, "%u", slot_set_count(&shard->slots));
    (void)snprintf(texts[KEYS], CTL_SLOTS_BYTES, "%llu", (u64)shard->keys);
    (void)snprintf(texts[LOAD], CTL_SLOTS_BYTES, "%llu", (u64)shard->operations);
    (void)snprintf(texts[NODES], CTL_SLOTS_BYTES, "%u/%u", count_serving(shard),
                   shard->nodes_count);
    ctl_text_size(texts[MEMORY], shard->memory_bytes);
    ctl_text_size(texts[LIMIT], shard->memory_limit_bytes);
    (void)ctl_text_slots(texts[RANGES], &shard->slots);
    cells[LIMIT] = shard->memory_limit_bytes == 0 ? "-" : cells[LIMIT];
    cells[LEADER] = leader == NULL ? "-" : leader->id;
    cells[REDIS] = leader == NULL || leader->redis[0] == '\0' ? "-" : leader->redis;
    cells[HEALTH] = find_health(shard);
    for (int i = KEYS; i <= NODES && !shard->is_online; i++) {
        cells[i] = "-";
    }
    ctl_table_add(table, cells);
}

static void write_move(const struct ctl_move *move, struct buf *out)
{
    char slots[CTL_SLOTS_BYTES];
    buf_append_format(out, "move %llu: slots %s from shard %u to shard %u: %s", (u64)move->number,
                      ctl_text_slots(slots, &move->slots), move->from, move->to, move->phase);
    if (move->keys > 0) {
        buf_append_format(out, ", %llu of %llu keys", (u64)move->keys_sent, (u64)move->keys);
    }
    buf_append_byte(out, '\n');
}

void ctl_shard_list_write(const struct ctl_shards *shards, size_t width, struct buf *out)
{
    static const int leaving[] = {REDIS, LIMIT, LEADER, NODES, RANGES};
    struct ctl_table *table = ctl_table_create(columns, COLUMNS);
    for (uint32_t i = 0; i < shards->count; i++) {
        add_shard(&shards->shards[i], table);
    }
    if (width > 0) {
        ctl_table_fit(table, width, leaving, sizeof(leaving) / sizeof(leaving[0]));
    }
    ctl_table_write(table, out);
    ctl_table_destroy(table);
    for (uint32_t i = 0; i < shards->moves_count; i++) {
        if (ctl_move_is_running(&shards->moves[i])) {
            write_move(&shards->moves[i], out);
        }
    }
    for (uint32_t i = 0; i < shards->count; i++) {
        if (shards->shards[i].is_online && shards->shards[i].is_purging) {
            buf_append_format(out, "shard %u is deleting keys of slots that it does not own\n",
                              shards->shards[i].number);
        }
    }
}

void ctl_shard_list_name(const struct ctl_shard *shard, struct buf *out)
{
    uint32_t count = slot_set_count(&shard->slots);
    buf_append_format(out, "shard %u (%u slot%s)", shard->number, count, count == 1 ? "" : "s");
}

/* ---- For programs ---- */

static void set_slots(json_t *object, const struct slot_set *slots)
{
    struct buf text = {0};
    slot_set_format(slots, ',', &text);
    buf_append_byte(&text, '\0');
    (void)json_object_set_new(object, "slots", json_string((const char *)buf_slice(&text).bytes));
    (void)json_object_set_new(object, "slots_count", json_integer(slot_set_count(slots)));
    buf_deinit(&text);
}

void ctl_shard_list_json_name(const struct ctl_shard *shard, json_t *object)
{
    (void)json_object_set_new(object, "shard", json_integer(shard->number));
    set_slots(object, &shard->slots);
}

static const char *text_or_null(const char *text)
{
    return text[0] == '\0' ? NULL : text;
}

json_t *ctl_shard_list_json_moves(const struct ctl_shards *shards)
{
    json_t *moves = json_array();
    for (uint32_t i = 0; i < shards->moves_count; i++) {
        const struct ctl_move *move = &shards->moves[i];
        json_t *object = json_pack(
            "{s:I, s:i, s:i, s:s, s:I, s:I, s:s?, s:s?}", "move", (json_int_t)move->number, "from",
            (int)move->from, "to", (int)move->to, "phase", move->phase, "keys",
            (json_int_t)move->keys, "keys_sent", (json_int_t)move->keys_sent, "outcome",
            text_or_null(move->outcome), "detail", text_or_null(move->detail));
        set_slots(object, &move->slots);
        (void)json_array_append_new(moves, object);
    }
    return moves;
}

static json_t *json_shard(const struct ctl_shard *shard)
{
    const struct ctl_shard_node *leader = find_leader(shard);
    json_t *nodes = json_array();
    for (uint32_t i = 0; i < shard->nodes_count; i++) {
        const struct ctl_shard_node *node = &shard->nodes[i];
        (void)json_array_append_new(nodes,
                                    json_pack("{s:s, s:s, s:b, s:s, s:s}", "id", node->id, "role",
                                              node->role, "serving", node->is_serving, "raft",
                                              node->raft, "redis", node->redis));
    }
    json_t *object = json_object();
    ctl_shard_list_json_name(shard, object);
    (void)json_object_update_new(
        object,
        json_pack("{s:s, s:s?, s:I, s:I, s:I, s:I, s:b, s:o}", "health", find_health(shard),
                  "leader", leader == NULL ? NULL : leader->id, "keys", (json_int_t)shard->keys,
                  "memory_bytes", (json_int_t)shard->memory_bytes, "memory_limit_bytes",
                  (json_int_t)shard->memory_limit_bytes, "operations_per_second",
                  (json_int_t)shard->operations, "purging", shard->is_purging, "nodes", nodes));
    return object;
}

static void print_json(const struct ctl_shards *shards, bool is_well)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < shards->count; i++) {
        (void)json_array_append_new(list, json_shard(&shards->shards[i]));
    }
    json_t *all = json_pack("{s:b, s:b, s:o, s:o}", "well", is_well, "sharded",
                            shards->standing == CTL_STANDING_MEMBER, "shards", list, "moves",
                            ctl_shard_list_json_moves(shards));
    (void)json_dumpf(all, stdout, JSON_INDENT(2));
    (void)putchar('\n');
    json_decref(all);
}

/* ---- The command ---- */

static enum ctl_exit print(const struct ctl_shards *shards, bool as_json)
{
    bool is_well = true;
    for (uint32_t i = 0; i < shards->count; i++) {
        is_well = is_well && shards->shards[i].is_online && !shards->shards[i].has_conflict;
    }
    if (as_json) {
        print_json(shards, is_well);
    } else {
        struct buf out = {0};
        ctl_shard_list_write(shards, 0, &out);
        ctl_text_flush(&out);
        buf_deinit(&out);
    }
    return is_well ? CTL_OK : CTL_NO;
}

static enum ctl_exit run(const struct ctl_options *options)
{
    char error[CTL_SHARD_COMPLAINT_BYTES];
    struct ctl_shards shards;
    enum ctl_exit status =
        ctl_shards_read(&options->target, &shards, error) && ctl_shards_are_current(&shards, error)
            ? print(&shards, ctl_options_has(options, CTL_OPTION_JSON))
            : ctl_complain(&options->target, error);
    ctl_shards_release(&shards);
    return status;
}

const struct ctl_command ctl_command_shards = {
    .name = "shards",
    .summary = "list the shards with their slots, keys, memory, load and moves",
    .usage = "[-h HOST] [-p PORT] [-a PASSWORD] [--json]",
    .help = "Lists the shards as one node knows them. Figures of other shards may be a few\n"
            "seconds old. A cluster that is not sharded is shard 0. See docs/sharding.md.\n\n"
            "  KEYS    keys in all databases. During and shortly after a move, both shards\n"
            "          count the moving keys\n"
            "  MEMORY  memory that the keys and values take on each node\n"
            "  LIMIT   memory that they may take, or - if no limit is known\n"
            "  OPS/S   lookups and changes of keys per second, on the leader\n"
            "  NODES   nodes that serve clients, and all nodes\n"
            "  REDIS   address of the leader\n"
            "  HEALTH  ok; degraded (a node does not serve); offline (no leader has reported\n"
            "          for several seconds); conflict (its slots differ from the catalog)\n\n"
            "  --json  print the shards, and the running and recent moves, as JSON\n",
    .exits = "0 every shard is online; 1 a shard is offline or in conflict, or\n"
             "the node does not list the shards; 2 invalid command line.",
    .options = CTL_OPTIONS_NODE | CTL_BIT(CTL_OPTION_JSON),
    .run = run,
};
