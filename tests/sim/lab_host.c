/* lab_host.c -- what a replica in the lab asks of the program around it. */
#include "sim/lab_host.h"

#include "base/assert.h"
#include "base/buf.h"
#include "command/admin/cluster_options.h"
#include "sim/lab_shards.h"

int64_t lab_host_wall_ms(const struct lab_node *node)
{
    return LAB_EPOCH_WALL_MS + (int64_t)node->lab->now_ms + node->wall_offset_ms;
}

static uint64_t monotonic_us(void *context)
{
    const struct lab_node *node = context;
    return (lab_node_ms(node) + lab_heavy_ms(node)) * 1000;
}

static int64_t wall_us(void *context)
{
    return lab_host_wall_ms(context) * 1000;
}

static void get_facts(void *context, struct host_facts *facts)
{
    const struct lab_node *node = context;
    *facts = (struct host_facts){
        .version = "0.0.1",
        .os = "Lab 1.0 x86_64",
        .executable = "/lab/quorum",
        .config_file = "/lab/quorum.conf",
        .data_directory = "/lab/data",
        .malloc_name = "libc",
        .run_id = "0123456789012345678901234567890123456789",
        .process_id = 4242,
        .redis_port = 6379,
        .http_port = 8000,
        .raft_port = 9000,
        .uptime_ms = node->lab->now_ms,
        .memory_resident_bytes = 6 * 1024 * 1024,
        .memory_startup_bytes = 1024 * 1024,
        .connections_received = 7,
        .connections_rejected = 3,
        .net_input_bytes = node->lab->now_ms * 1024,
        .net_output_bytes = node->lab->now_ms * 2048,
        .clients_max = 10000,
    };
}

static void get_peer(void *context, uint64_t peer, struct host_peer *out)
{
    const struct lab_node *node = context;
    uint32_t number = lab_number_of(node->lab, peer);
    bool is_cut =
        number < node->lab->nodes_count && node->lab->network.is_cut[node->number][number];
    *out = (struct host_peer){.is_connected = !is_cut,
                              .to = {.is_up = !is_cut, .unsent_bytes = 7},
                              .from = {.is_up = !is_cut},
                              .sent_bytes = 5000,
                              .frames_dropped = 2};
}

static void count_descriptors(void *context, uint64_t *open, uint64_t *max)
{
    (void)context;
    *open = 12;
    *max = 1024;
}

static void config_get(void *context, const struct slice *patterns, uint32_t count,
                       struct reply *reply)
{
    (void)context;
    reply_map(reply, count);
    for (uint32_t i = 0; i < count; i++) {
        reply_bulk(reply, patterns[i]);
        reply_bulk_string(reply, "value");
    }
}

static void config_set_rest(void *context, const struct slice *pairs, uint32_t pairs_count,
                            struct reply *reply)
{
    struct lab_node *node = context;
    for (uint32_t i = 0; i < pairs_count; i++) {
        if (slice_is_word(pairs[2 * i], "requirepass")) {
            SET_OPTION(node->replica, password, pairs[2 * i + 1]);
        }
    }
    reply_ok(reply);
}

static bool config_set(void *context, const struct slice *pairs, uint32_t pairs_count,
                       struct cluster_options_change *change, struct reply *reply)
{
    const struct lab_node *node = context;
    bool has_cluster = replica_cluster_options(node->replica) != NULL;
    uint32_t shared = 0;
    cluster_options_change_begin(change, false);
    for (uint32_t i = 0; i < pairs_count && has_cluster; i++) {
        if (cluster_options_level(pairs[2 * i], pairs[2 * i + 1]) != 0) {
            cluster_options_change_add(change, pairs[2 * i], pairs[2 * i + 1]);
            shared++;
        }
    }
    if (shared == 0) {
        config_set_rest(context, pairs, pairs_count, reply);
    }
    return shared == 0;
}

static void config_resetstat(void *context)
{
    (void)context;
}

/* A simulated run is the same every time. */
static void get_secret(void *context, void *out, size_t size)
{
    (void)context;
    memset(out, 0x5a, size);
}

static bool read_users(void *context, struct buf *out, struct reply *reply)
{
    (void)context;
    (void)out;
    reply_error(reply, "ERR a simulated node has no ACL file");
    return false;
}

static bool write_users_begin(void *context, struct slice lines, struct reply *reply)
{
    (void)lines;
    return read_users(context, NULL, reply);
}

static bool config_rewrite_begin(void *context, struct reply *reply)
{
    (void)context;
    reply_error(reply, "ERR The server is running without a config file");
    return false;
}

static void note_sleep(void *context, uint64_t microseconds)
{
    struct lab_node *node = context;
    node->slept_us += microseconds;
}

static struct replica_restore *read_state(void *context)
{
    return lab_state_restore(context, true);
}

/* There is no process to copy. */
static const char *debug(void *context, int descriptor, host_debugged *run, void *run_context)
{
    struct lab_node *node = context;
    ASSERT(!replica_is_paused(node->replica)); /* the copy would have half of a script */
    node->debugged++;
    (void)descriptor;
    (void)run;
    (void)run_context;
    return "ERR this node is simulated";
}

static void audit(void *context, struct slice members)
{
    struct lab_node *node = context;
    buf_append_slice(&node->audit, members);
    buf_append_byte(&node->audit, '\n');
}

static uint64_t note_purge(void *context)
{
    struct lab_node *node = context;
    return ++node->purges;
}

static bool is_purged(void *context, uint64_t ticket)
{
    const struct lab_node *node = context;
    return ticket + node->purges_unfinished <= node->purges;
}

static void note_shutdown(void *context)
{
    struct lab_node *node = context;
    node->shutdowns++;
}

static void send_to_shard(void *context, const char *address, struct slice message)
{
    lab_shards_send(context, address, message);
}

/* The second replica of lab_check_replay must not be heard. */
static void send_nowhere(void *context, const char *address, struct slice message)
{
    (void)context;
    (void)address;
    (void)message;
}

void lab_host_init(struct replica_host *host, struct lab_node *node)
{
    *host = (struct replica_host){.context = node,
                                  .monotonic_us = monotonic_us,
                                  .turn_us = monotonic_us,
                                  .wall_us = wall_us,
                                  .get_facts = get_facts,
                                  .get_peer = get_peer,
                                  .audit = audit,
                                  .count_descriptors = count_descriptors,
                                  .config_get = config_get,
                                  .config_set = config_set,
                                  .config_set_rest = config_set_rest,
                                  .config_resetstat = config_resetstat,
                                  .config_rewrite_begin = config_rewrite_begin,
                                  .get_secret = get_secret,
                                  .read_users = read_users,
                                  .write_users_begin = write_users_begin,
                                  .purge_memory = note_purge,
                                  .is_purged = is_purged,
                                  .sleep = note_sleep,
                                  .read_state = read_state,
                                  .debug = debug,
                                  .shutdown = note_shutdown};
    host->send_to_shard = node->replica == NULL ? send_to_shard : send_nowhere;
    host->order_row = node->replica == NULL ? lab_rows_order : NULL;
    host->read_row = node->replica == NULL ? lab_rows_read : NULL;
}
