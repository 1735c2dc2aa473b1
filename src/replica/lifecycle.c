/* lifecycle.c -- creates a replica from its snapshot and log, and destroys it. */
#include "base/hash.h"
#include "base/logger.h"
#include "base/mem.h"
#include "command/acl/acl_users.h"
#include "command/search/search_node.h"
#include "replica/apply/apply.h"
#include "replica/apply/entry_values.h"
#include "replica/apply/metering.h"
#include "replica/apply/retries.h"
#include "replica/apply/script_permit.h"
#include "replica/apply/work.h"
#include "replica/call/calls_turn.h"
#include "replica/members/copies.h"
#include "replica/members/lag.h"
#include "replica/members/leader_priority.h"
#include "replica/members/membership.h"
#include "replica/quarantine/divergence.h"
#include "replica/quarantine/quarantine.h"
#include "replica/quarantine/skip_request.h"
#include "replica/quarantine/skip_survey.h"
#include "replica/quarantine/skips.h"
#include "replica/read/currency.h"
#include "replica/read/due_reads.h"
#include "replica/replica_internal.h"
#include "replica/resources/cold_limit.h"
#include "replica/resources/disk_stall.h"
#include "replica/resources/eviction.h"
#include "replica/resources/indexes.h"
#include "replica/resources/loads.h"
#include "replica/resources/log_debt.h"
#include "replica/resources/recency.h"
#include "replica/settings/access.h"
#include "replica/settings/first_users.h"
#include "replica/settings/options.h"
#include "replica/settings/settings.h"
#include "replica/settings/shared_options.h"
#include "replica/shard/shards_turn.h"
#include "replica/snapshot/snapshot.h"
#include "replica/step.h"
#include "replica/time/expiry_pace.h"
#include "replica/time/patience.h"
#include "replica/time/round_trips.h"
#include "replica/time/wall_clocks.h"
#include "replica/turn.h"
#include "replica/write/commit_time.h"
#include "replica/write/fair_share.h"
#include "replica/write/forward.h"
#include "replica/write/give_up.h"
#include "replica/write/pace.h"
#include "replica/write/throttle.h"
#include "replica/write/write_times.h"
#include "script/script.h"
#include "search/words/fingerprint.h"

/* The replica and its parts, in one allocation. */
struct whole_replica {
    struct replica replica;
    struct first_users first_users;
    struct access access;
    struct currency currency;
    struct lag lag;
    struct snapshot_save save;
    struct snapshot_send send;
    struct snapshot_receive receive;
    struct work work;
    struct script_permit permit;
    struct metering metering;
    struct fair_share share;
    struct quarantine quarantine;
    struct copies copies;
    struct skips skips;
    struct skip_request skip_request;
    struct skip_survey skip_survey;
    struct patience patience;
    struct round_trips round_trips;
    struct expiry_pace expiry;
    struct due_reads due_reads;
    struct recency recency;
    struct pace pace;
    struct write_times write_times;
    struct commit_time commit_time;
    struct throttle throttle;
    struct log_debt debt;
    struct loads loads;
    struct cold_limit cold;
    struct entry_values entry_values;
    struct disk_stall stall;
    struct membership membership;
    struct leader_priority priority;
    struct divergence divergence;
    struct settings settings;
    struct shared_options shared;
    struct wall_clocks wall_clocks;
    struct eviction eviction;
    struct retries retries;
};

/* Zeroed. mem_free of the result frees the parts too. */
static struct replica *allocate(void)
{
    struct whole_replica *whole = mem_alloc_zeroed(1, sizeof(*whole));
    struct replica *replica = &whole->replica;
    replica->first_users = &whole->first_users;
    replica->access = &whole->access;
    replica->currency = &whole->currency;
    replica->lag = &whole->lag;
    replica->save = &whole->save;
    replica->send = &whole->send;
    replica->receive = &whole->receive;
    replica->work = &whole->work;
    replica->permit = &whole->permit;
    replica->metering = &whole->metering;
    replica->share = &whole->share;
    replica->quarantine = &whole->quarantine;
    replica->copies = &whole->copies;
    replica->skips = &whole->skips;
    replica->skip_request = &whole->skip_request;
    replica->skip_survey = &whole->skip_survey;
    replica->patience = &whole->patience;
    replica->round_trips = &whole->round_trips;
    replica->expiry = &whole->expiry;
    replica->due_reads = &whole->due_reads;
    replica->recency = &whole->recency;
    replica->pace = &whole->pace;
    replica->write_times = &whole->write_times;
    replica->commit_time = &whole->commit_time;
    replica->throttle = &whole->throttle;
    replica->debt = &whole->debt;
    replica->loads = &whole->loads;
    replica->cold = &whole->cold;
    replica->entry_values = &whole->entry_values;
    replica->stall = &whole->stall;
    replica->membership = &whole->membership;
    replica->priority = &whole->priority;
    replica->divergence = &whole->divergence;
    replica->settings = &whole->settings;
    replica->shared = &whole->shared;
    replica->wall_clocks = &whole->wall_clocks;
    replica->eviction = &whole->eviction;
    replica->retries = &whole->retries;
    return replica;
}

static void init_parts(struct replica *replica, const struct replica_start *start)
{
    uint64_t seed = start->raft.seed;
    replica->host = *start->host;
    replica->audience = start->audience == NULL ? audience_of_none : *start->audience;
    replica->nowhere = (struct reply){.out = &replica->unread, .protocol = REPLY_RESP2};
    options_keep(replica, &start->options);
    replica->self = start->raft.id;
    replica->disk_id = start->raft.disk_id;
    replica->incarnation = start->incarnation;
    replica->self_info = start->self;
    replica->self_info.candidacy.start_id = start->incarnation;
    replica->self_info.words_fingerprint = words_fingerprint();
    memcpy(replica->new_cluster_id, start->new_cluster_id, RAFT_CLUSTER_ID_BYTES);
    batches_init(&replica->batches);
    loads_init(replica);
    forward_applied(replica);
    /* The contexts of rounds stay below RAFT_READ_PROBE, so that no probe confirms a round. */
    read_rounds_init(&replica->rounds, (hash_mix(seed, 1) << 20) & INT64_MAX);
    list_init(&replica->inbox.batches);
    prng_init(&replica->prng, hash_mix(seed, 2));
    indexes_create(replica, hash_mix(seed, start->incarnation));
    replica->is_state_missing = start->is_state_missing;
    quarantine_init(replica, start->applying);
    skips_note_entries(replica->skips, start->raft.entries, start->raft.entries_count);
    snapshot_save_init(replica);
    log_clock_saw_entries(&replica->clock, start->raft.entries, start->raft.entries_count);
    if (start->restore != NULL) {
        restore_take(replica, start->restore);
    } else {
        replica->hash_seed = replica_hash_seed(start->raft.configuration.cluster_id);
        replica->keyspace = keyspace_create(replica->hash_seed);
        search_node_attach(replica->search, replica->keyspace);
        loads_attach(replica);
        replica->applied_configuration = start->raft.configuration;
        sequences_set_members(&replica->sequences, &start->raft.configuration);
    }
    prng_init(&replica->eviction->prng, hash_mix(seed, 4));
    shared_options_changed(replica);
}

/* Whether this version can apply what is known to be committed behind an index. */
static enum result check_known(const struct raft_start *start, uint64_t applied_index)
{
    for (uint64_t i = 0; i < start->entries_count; i++) {
        const struct raft_entry *entry = &start->entries[i];
        bool is_next = entry->index > applied_index && entry->index <= start->commit_index;
        if (is_next && !settings_know(entry)) {
            return RESULT_VERSION;
        }
    }
    return RESULT_OK;
}

/* Checks the snapshot against the log, which is known to be committed as far as that goes. */
static enum result check_start(const struct replica_start *start, struct raft_start *raft)
{
    *raft = start->raft;
    quarantine_read_page(start->applying, raft);
    if (start->restore == NULL) {
        bool has_state = raft->snapshot_index == 0 || start->is_state_missing;
        if (!has_state) {
            logger_log(LOGGER_ERROR,
                       "the Raft log begins after a snapshot, but that snapshot is missing");
        }
        return has_state ? check_known(raft, raft->snapshot_index) : RESULT_CORRUPT;
    }
    uint64_t index = start->restore->meta.index;
    raft->commit_index = index > raft->commit_index ? index : raft->commit_index;
    enum result result = restore_check(start->restore, raft);
    return result == RESULT_OK ? check_known(raft, index) : result;
}

enum result replica_create(const struct replica_start *start, uint64_t now_ms, int64_t wall_ms,
                           struct replica **out)
{
    struct raft_start raft;
    enum result result = check_start(start, &raft);
    if (result != RESULT_OK) {
        return result;
    }
    struct replica *replica = allocate();
    result = raft_create(&raft, now_ms, &replica->raft);
    if (result != RESULT_OK) {
        mem_free(replica);
        return result;
    }
    replica->scripts = script_engine_create();
    replica->users = mem_alloc_zeroed(1, sizeof(*replica->users));
    acl_users_init(replica->users);
    replica->wall_ms = wall_ms;
    work_init(replica);
    shards_create(replica, now_ms);
    calls_create(replica, start->incarnation, now_ms);
    *out = replica; /* now, for the audience hears of what is applied below */
    init_parts(replica, start);
    raft_get_status(replica->raft, &replica->status);
    snapshot_save_count_log(replica);
    raft_bootstrap_cluster_id(replica->raft, replica->new_cluster_id);
    replica_begin_turn(replica, now_ms, wall_ms);
    struct raft_event event = {.type = RAFT_EVENT_DEADLINE};
    (void)replica_step(replica, &event);
    (void)cold_limit_turn(replica);
    while (turn_work_on_log(replica, apply_committed)) {
        /* What the log deletes or overwrites is freed now, or the replay could exhaust memory. */
        while (!replica_is_paused(replica) &&
               (keyspace_do_housekeeping(replica->keyspace) || cold_limit_turn(replica))) {
        }
        if (start->on_replayed != NULL) {
            start->on_replayed(start->host->context);
        }
    }
    snapshot_send_start_from(replica, &start->transfers);
    snapshot_receive_start_from(replica, &start->transfers);
    replica->first_users->are_known = replica->applied_index > 0;
    currency_start(replica);
    replica->has_started = true;
    return RESULT_OK;
}

void replica_destroy(struct replica *replica)
{
    work_give_up(replica);
    calls_destroy(replica);
    shards_destroy(replica);
    outbox_deinit(&replica->outbox);
    orders_deinit(&replica->orders);
    snapshot_save_deinit(replica);
    snapshot_send_deinit(replica);
    snapshot_receive_deinit(replica);
    give_up_all(replica);
    batches_deinit(&replica->batches);
    read_rounds_deinit(&replica->rounds);
    inbox_deinit(&replica->inbox);
    eviction_deinit(replica->eviction);
    loads_deinit(replica->loads);
    recency_deinit(replica->recency);
    skips_deinit(replica->skips);
    work_deinit(replica);
    script_engine_destroy(replica->scripts);
    acl_users_deinit(replica->users);
    buf_deinit(&replica->first_users->lines);
    mem_free(replica->users);
    search_node_destroy(replica->search);
    keyspace_destroy(replica->keyspace);
    change_log_deinit(&replica->changes);
    raft_destroy(replica->raft);
    buf_deinit(&replica->assembly);
    buf_deinit(&replica->unread);
    buf_deinit(&replica->retries->text);
    command_arguments_deinit(&replica->arguments);
    command_arguments_deinit(&replica->inner_arguments);
    buf_deinit(&replica->password);
    mem_free(replica);
}
