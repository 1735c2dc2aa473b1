/* node_memory.c -- MEMORY: what takes this node's memory, and whether something is odd about it. */
#include "client/executor_internal.h"
#include "client/node_commands.h"
#include "client/stats/client_stats.h"
#include "command/command_doubles.h"
#include "command/scripting/script_store.h"
#include "script/script.h"

/* After this time MEMORY PURGE replies, and the purge goes on without the client. */
enum { PURGE_WAIT_MS_MAX = 30 * 1000 };

/* The program and its buffers take up to this much, which no purge returns. */
enum { FIXED_BYTES = 40 * 1024 * 1024 };

struct memory_facts {
    struct host_facts host;
    struct keyspace_stats keyspace;
    uint64_t used_bytes; /* as INFO's used_memory */
    uint64_t peak_bytes;
    uint64_t dataset_bytes;
    uint64_t keys;
};

static void gather(const struct session *session, struct memory_facts *facts)
{
    struct executor *executor = session->executor;
    const struct replica_host *host = node_host(session);
    const struct keyspace *keyspace = replica_keyspace(executor->replica);
    host->get_facts(host->context, &facts->host);
    keyspace_get_stats(keyspace, &facts->keyspace);
    facts->dataset_bytes = facts->keyspace.memory_bytes;
    facts->used_bytes = executor_note_memory(executor, &facts->host, &facts->keyspace);
    facts->peak_bytes = executor->stats->memory_peak_bytes;
    facts->keys = 0;
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        facts->keys += keyspace_keys_count(keyspace, i);
    }
}

static double share(uint64_t part, uint64_t whole)
{
    return whole == 0 ? 0 : (double)part / (double)whole;
}

enum execute_result node_memory_stats(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    struct memory_facts facts;
    gather(session, &facts);
    const struct executor *executor = session->executor;
    const struct script_counts scripts = script_store_count(replica_keyspace(executor->replica));
    const struct {
        const char *name;
        uint64_t value;
    } rows[] = {
        {"peak.allocated", facts.peak_bytes},
        {"total.allocated", facts.used_bytes},
        {"startup.allocated", facts.host.memory_startup_bytes},
        {"replication.backlog", 0},
        {"clients.slaves", 0},
        {"clients.normal", executor->clients_bytes},
        {"cluster.links", 0},
        {"aof.buffer", 0},
        {"lua.caches", script_engine_memory(replica_scripts(executor->replica)) + scripts.bytes},
        {"functions.caches", 0},
        {"overhead.total", facts.host.memory_startup_bytes + executor->clients_bytes},
        {"keys.count", facts.keys},
        {"keys.bytes-per-key", facts.keys == 0 ? 0 : facts.dataset_bytes / facts.keys},
        {"dataset.bytes", facts.dataset_bytes},
        {"allocator.resident", facts.host.memory_resident_bytes},
    };
    const struct {
        const char *name;
        double value;
    } shares[] = {
        {"dataset.percentage", 100 * share(facts.dataset_bytes, facts.used_bytes)},
        {"peak.percentage", 100 * share(facts.used_bytes, facts.peak_bytes)},
        {"fragmentation", share(facts.host.memory_resident_bytes, facts.used_bytes)},
    };
    enum { ROWS = sizeof(rows) / sizeof(rows[0]), SHARES = sizeof(shares) / sizeof(shares[0]) };
    reply_map(&session->reply, ROWS + SHARES);
    for (uint32_t i = 0; i < ROWS; i++) {
        reply_bulk_string(&session->reply, rows[i].name);
        reply_integer(&session->reply, (int64_t)rows[i].value);
    }
    for (uint32_t i = 0; i < SHARES; i++) {
        reply_bulk_string(&session->reply, shares[i].name);
        command_reply_double(replica_keyspace(session->executor->replica), &session->reply,
                             shares[i].value);
    }
    return EXECUTE_TAKEN;
}

enum execute_result node_memory_doctor(struct session *session, const struct slice *arguments,
                                       uint32_t arguments_count)
{
    enum { LITTLE_BYTES = 5 * 1024 * 1024 };
    (void)arguments;
    (void)arguments_count;
    struct memory_facts facts;
    struct buf text = {0};
    gather(session, &facts);
    if (facts.dataset_bytes < LITTLE_BYTES) {
        buf_append_format(&text, "This node holds too little data for a memory diagnosis.\n");
    } else {
        if (share(facts.peak_bytes, facts.used_bytes) > 1.5) {
            buf_append_format(&text, "Memory use is far below its peak. Memory that the process "
                                     "has not returned to the system is reused for new data.\n");
        }
        if (share(facts.host.memory_resident_bytes, facts.used_bytes) > 1.4 &&
            facts.host.memory_resident_bytes > facts.used_bytes + FIXED_BYTES) {
            buf_append_format(
                &text, "The process uses much more memory than its data, because deleted "
                       "values have fragmented it. MEMORY PURGE removes the fragmentation.\n");
        }
        if (session->executor->clients_bytes > facts.dataset_bytes / 2) {
            buf_append_format(&text, "Client buffers use more than half as much memory as the "
                                     "data. See CLIENT LIST (omem, qbuf) and maxmemory-clients.\n");
        }
        if (buf_size(&text) == 0) {
            buf_append_format(&text, "No memory problems were found on this node.\n");
        }
    }
    reply_verbatim(&session->reply, "txt", buf_slice(&text));
    buf_deinit(&text);
    return EXECUTE_TAKEN;
}

enum execute_result node_memory_purge(struct session *session, const struct slice *arguments,
                                      uint32_t arguments_count)
{
    (void)arguments;
    (void)arguments_count;
    const struct replica_host *host = node_host(session);
    uint64_t now_ms = executor_now_ms(session->executor);
    if (session_wait_begin(session, WAIT_PURGE, now_ms + PURGE_WAIT_MS_MAX)) {
        session->wait.purge = host->purge_memory(host->context);
    }
    bool is_in_exec = session->requests_count > 0; /* which cannot wait */
    if (!host->is_purged(host->context, session->wait.purge) && now_ms < session->wait.until_ms &&
        !is_in_exec) {
        return EXECUTE_STALLED;
    }
    session_wait_end(session);
    reply_ok(&session->reply);
    return EXECUTE_TAKEN;
}
