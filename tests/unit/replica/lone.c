/* lone.c -- see lone.h. */
#include "unit/replica/lone.h"

#include <stdio.h>

#include "replica/apply/apply.h"
#include "replica/members/lag.h"
#include "replica/read/currency.h"
#include "replica/settings/settings.h"
#include "replica/step.h"
#include "wire/entry_skip.h"

enum { BEGIN_MS = 100 * 1000, WORDS_MAX = 8 };

struct replica *lone;
struct lone_host lone_host;

static uint64_t runs;

static uint64_t monotonic_us(void *context)
{
    (void)context;
    return (lone == NULL ? BEGIN_MS : lone->now_ms) * 1000 + lone_host.busy_us;
}

static uint64_t cpu_us(void *context)
{
    (void)context;
    lone_host.cpu_reads++;
    return lone_host.cpu_us;
}

static void get_peer(void *context, uint64_t peer, struct host_peer *out)
{
    (void)context;
    (void)peer;
    *out = lone_host.link;
}

struct replica_start lone_start(void)
{
    static const struct replica_host host = {.monotonic_us = monotonic_us,
                                             .turn_us = monotonic_us,
                                             .cpu_us = cpu_us,
                                             .get_peer = get_peer};
    lone_host = (struct lone_host){
        .link = {.is_connected = true, .to = {.is_up = true}, .from = {.is_up = true}}};
    return (struct replica_start){
        .raft = {.id = SELF,
                 .disk_id = SELF,
                 .seed = 1,
                 .timers = {LONE_ELECTION_MS, LONE_ELECTION_MS, 50, 0, false}},
        .incarnation = 1,
        .new_cluster_id = {2},
        .self = {.name = "node-1"},
        .host = &host,
        .options = {.limits = container_limits_default, .memory = {.policy = EVICT_NOTHING}}};
}

static struct blob *put_members(const struct lone_setup *setup, struct raft_configuration *out)
{
    for (uint32_t id = 1; id <= setup->members; id++) {
        bool is_learner = (setup->learners >> id & 1) != 0;
        struct raft_member member = {
            .id = id, .disk_id = id, .role = is_learner ? RAFT_LEARNER : RAFT_VOTER};
        (void)snprintf(member.name, sizeof(member.name), "node-%u", id);
        (void)snprintf(member.raft_address, sizeof(member.raft_address), "10.0.0.%u:9000", id);
        CU_ASSERT_EQUAL(raft_configuration_put(out, &member), RESULT_OK);
    }
    struct raft_configuration named = *out;
    named.cluster_id[0] = 1;
    struct buf bytes = {0};
    raft_configuration_encode(&named, &bytes);
    struct blob *payload = blob_copy(buf_slice(&bytes));
    buf_deinit(&bytes);
    return payload;
}

void lone_open_with(const struct lone_setup *setup)
{
    struct replica_start start = lone_start();
    struct raft_entry first = {.index = 1, .term = 1, .type = RAFT_ENTRY_CONFIGURATION};
    start.audience = setup->audience;
    if (setup->members > 0) {
        first.payload = put_members(setup, &start.raft.configuration);
        start.raft.hard_state.term = 1;
        start.raft.entries = &first;
        start.raft.entries_count = 1;
        start.raft.commit_index = 1;
    }
    lone = NULL;
    runs = 0;
    CU_ASSERT_EQUAL_FATAL(replica_create(&start, BEGIN_MS, LONE_WALL_MS, &lone), RESULT_OK);
    blob_release(first.payload);
    lone->currency->has_caught_up = lone->currency->has_own_data = setup->members > 0;
    lone->lag->is_measured = true;
    keyspace_set_settings(lone->keyspace, setup->level == 0 ? LEVEL_LATEST : setup->level, 0);
    for (uint64_t id = 2; id <= setup->members; id++) {
        settings_note_peer(lone, id, LEVEL_LATEST);
    }
    lone_forget();
}

void lone_open(uint32_t voters)
{
    lone_open_with(&(struct lone_setup){.members = voters});
}

void lone_close(void)
{
    replica_destroy(lone);
    lone = NULL;
}

void lone_pass(uint64_t ms)
{
    lone->now_ms += ms;
    lone->batches.now_ms = lone->now_ms;
}

void lone_wake(uint64_t ms)
{
    lone_pass(ms);
    CU_ASSERT_EQUAL(replica_step(lone, &(struct raft_event){.type = RAFT_EVENT_DEADLINE}),
                    RESULT_OK);
}

static uint64_t newest_persist_id(void)
{
    const struct outbox *outbox = &lone->outbox;
    return outbox->persists_count == 0 ? 0 : outbox->persists[outbox->persists_count - 1].id;
}

static void persist(void)
{
    for (uint64_t done = 0; done < newest_persist_id();) {
        done = newest_persist_id();
        replica_on_persisted(lone, done);
    }
}

struct replica_ready lone_turn(void)
{
    struct replica_ready ready;
    CU_ASSERT_EQUAL(replica_end_turn(lone, &ready), RESULT_OK);
    uint64_t persist_id = newest_persist_id();
    replica_begin_turn(lone, lone->now_ms, lone->wall_ms);
    if (persist_id != 0) {
        replica_on_persisted(lone, persist_id);
    }
    return ready;
}

/* ---- Peers ---- */

void lone_receive(uint64_t from, struct peer_message message)
{
    message.from = from;
    message.to = SELF;
    CU_ASSERT_EQUAL(replica_on_message(lone, &message), RESULT_OK);
}

void lone_receive_raft(uint64_t from, struct raft_message message)
{
    message.from = from;
    message.to = SELF;
    message.term = message.term == 0 ? lone->status.term : message.term;
    lone_receive(from, (struct peer_message){.type = PEER_MESSAGE_RAFT, .raft = message});
}

void lone_receive_info(uint64_t from, struct peer_node_info info)
{
    lone_receive(from, (struct peer_message){.type = PEER_MESSAGE_NODE_INFO, .node_info = info});
}

void lone_follow(uint64_t leader)
{
    lone_receive_raft(leader, (struct raft_message){.type = RAFT_MESSAGE_HEARTBEAT,
                                                    .term = lone->status.term + 1});
    CU_ASSERT_EQUAL(lone->status.leader, leader);
    lone_forget();
}

void lone_lose_leader(void)
{
    lone_receive_raft(2, (struct raft_message){.type = RAFT_MESSAGE_VOTE,
                                               .term = lone->status.term + 1,
                                               .vote = {.leadership_transfer = true}});
    CU_ASSERT_EQUAL(lone->status.leader, RAFT_ID_NONE);
    lone_forget();
}

void lone_lead(void)
{
    lone_follow(2);
    lone_receive_raft(2, (struct raft_message){.type = RAFT_MESSAGE_TIMEOUT_NOW});
    persist();
    for (uint64_t id = 2; id <= replica_configuration(lone)->members_count; id++) {
        lone_receive_raft(
            id, (struct raft_message){.type = RAFT_MESSAGE_VOTE_REPLY, .vote_reply = {true, id}});
    }
    CU_ASSERT_EQUAL_FATAL(lone->status.role, RAFT_LEADER);
    lone_apply();
    lone_forget();
}

void lone_acknowledge(uint64_t peer, uint64_t index)
{
    lone_receive_raft(
        peer, (struct raft_message){.type = RAFT_MESSAGE_APPEND_REPLY,
                                    .append_reply = {.disk_id = peer, .match_index = index}});
}

uint64_t lone_append_entry(enum raft_entry_type type, struct slice payload)
{
    uint64_t last = lone->status.last_index;
    struct raft_entry entry = {.index = last + 1,
                               .term = lone->status.term,
                               .type = type,
                               .payload = payload.size == 0 ? NULL : blob_copy(payload)};
    if (lone->status.role == RAFT_LEADER) {
        struct raft_event event = {.type = RAFT_EVENT_PROPOSE, .proposal = entry.payload};
        CU_ASSERT_EQUAL(replica_step(lone, &event), RESULT_OK);
    } else {
        struct raft_append append = {.previous_index = last,
                                     .previous_term = raft_entry_at(lone->raft, last)->term,
                                     .entries_count = 1,
                                     .entries = &entry};
        lone_receive_raft(lone->status.leader,
                          (struct raft_message){.type = RAFT_MESSAGE_APPEND, .append = append});
        blob_release(entry.payload);
    }
    CU_ASSERT_EQUAL(lone->status.last_index, entry.index);
    return entry.index;
}

uint64_t lone_append(struct slice payload)
{
    return lone_append_entry(payload.size == 0 ? RAFT_ENTRY_NOOP : RAFT_ENTRY_COMMAND, payload);
}

uint64_t lone_append_batch(struct batch_header batch, struct slice commands)
{
    struct buf payload = {0};
    struct entry_header header = {.batches_count = 1, .stamp_ms = LONE_WALL_MS};
    entry_payload_set_header(buf_reserve(&payload, ENTRY_PAYLOAD_HEADER_BYTES), &header);
    buf_commit(&payload, ENTRY_PAYLOAD_HEADER_BYTES);
    batch.commands_bytes = (uint32_t)commands.size;
    batch_put_header(&payload, &batch);
    buf_append_slice(&payload, commands);
    uint64_t index = lone_append(buf_slice(&payload));
    buf_deinit(&payload);
    return index;
}

uint64_t lone_append_skip(uint64_t index, uint32_t offset)
{
    struct buf payload = {0};
    entry_skip_put(&payload, &(struct entry_header){.kind = ENTRY_SKIP, .stamp_ms = LONE_WALL_MS},
                   &(struct command_position){index, offset});
    uint64_t skip_index = lone_append(buf_slice(&payload));
    buf_deinit(&payload);
    return skip_index;
}

void lone_commit(uint64_t index)
{
    persist();
    if (lone->status.role != RAFT_LEADER) {
        lone_receive_raft(lone->status.leader,
                          (struct raft_message){.type = RAFT_MESSAGE_HEARTBEAT,
                                                .heartbeat = {.commit_index = index}});
    } else {
        for (uint64_t id = 2; id <= replica_configuration(lone)->members_count; id++) {
            lone_acknowledge(id, index);
        }
    }
    CU_ASSERT_EQUAL(lone->commit_index, index);
}

void lone_apply(void)
{
    lone_commit(lone->status.last_index);
    while (apply_committed(lone)) {
    }
}

void lone_put_command(struct buf *commands, const char *words, const struct command_tail *tail)
{
    static const struct command_tail none;
    struct slice arguments[WORDS_MAX];
    uint32_t count = 0;
    while (*words != '\0' && count < WORDS_MAX) {
        size_t size = strcspn(words, " ");
        arguments[count++] = slice_of(words, size);
        words += size + (words[size] == ' ');
    }
    batch_put_command_with(commands, 0, arguments, count, tail == NULL ? &none : tail);
}

uint64_t lone_append_command(struct slice command)
{
    return lone_append_batch((struct batch_header){2, 1, ++runs, 1, 0}, command);
}

uint64_t lone_append_words(const char *words)
{
    struct buf commands = {0};
    lone_put_command(&commands, words, NULL);
    uint64_t index = lone_append_command(buf_slice(&commands));
    buf_deinit(&commands);
    return index;
}

void lone_run(const char *words)
{
    (void)lone_append_words(words);
    lone_apply();
}

uint64_t lone_write(void *client, struct slice value)
{
    const struct slice words[] = {SLICE_LITERAL("SET"), SLICE_LITERAL("key"), value};
    return replica_write(lone, &(struct waiter){.client = client, .command_id = COMMAND_SET},
                         &(struct given_command){.arguments = words, .arguments_count = 3});
}

/* ---- What the replica wants done ---- */

static void forget_messages(void)
{
    persist();
    outbox_clear(&lone->outbox);
}

uint32_t lone_take_sent(enum peer_message_type type)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < lone->outbox.messages_count; i++) {
        count += lone->outbox.messages[i].type == type;
    }
    forget_messages();
    return count;
}

uint32_t lone_take_orders(enum replica_order_type type)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < lone->orders.count; i++) {
        count += lone->orders.rows[i].type == type;
    }
    orders_clear(&lone->orders);
    return count;
}

const struct peer_message *lone_find_sent(enum peer_message_type type)
{
    for (uint32_t i = lone->outbox.messages_count; i > 0; i--) {
        if (lone->outbox.messages[i - 1].type == type) {
            return &lone->outbox.messages[i - 1];
        }
    }
    return NULL;
}

void lone_forget(void)
{
    forget_messages();
    orders_clear(&lone->orders);
}
