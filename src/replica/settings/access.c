/* access.c -- see access.h. */
#include "replica/settings/access.h"

#include <string.h>

#include "base/level.h"
#include "command/acl/acl_users.h"
#include "replica/replica_internal.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"

enum { PROPOSE_AGAIN_MS = 100 };
_Static_assert((int)ACCESS_HASH_DIGITS == ACL_PASSWORD_BYTES, "both are the same kind of hash");

const struct access_survey *access_of_cluster(const struct replica *replica)
{
    return &replica->access->cluster;
}

bool access_is_known(const struct replica *replica)
{
    return replica_knows_users(replica) && replica->access->is_known;
}

bool access_inherits_certificate(const struct replica *replica)
{
    return replica->access->cluster.rules.needs_certificate && !replica->options.needs_certificate;
}

static struct access_rules own_rules(const struct replica *replica)
{
    struct access_rules rules = {.has_password = replica->users->own_password.is_set,
                                 .needs_certificate = replica->options.needs_certificate};
    if (rules.has_password) {
        memcpy(rules.password_hash, replica->users->own_password.hash, ACCESS_HASH_DIGITS);
    }
    return rules;
}

/* ---- Adding up the reports ---- */

/* While nodes have different passwords, as during a rotation, the logged one is kept. */
static void add(const struct replica *replica, struct access_rules *sum,
                const struct access_rules *rules)
{
    const char *logged = replica->cluster_options.access.password_hash;
    sum->has_password |= rules->has_password;
    sum->needs_certificate |= rules->needs_certificate;
    if (rules->password_hash[0] != '\0' &&
        (sum->password_hash[0] == '\0' || strcmp(rules->password_hash, logged) == 0)) {
        memcpy(sum->password_hash, rules->password_hash, sizeof(sum->password_hash));
    }
}

static struct access_survey survey_members(const struct replica *replica)
{
    const struct raft_configuration *configuration = replica_configuration(replica);
    struct access_survey survey = {
        .rules = replica->self_info.access,
        .is_complete = raft_configuration_find(configuration, replica->self) != NULL};
    for (uint32_t i = 0; i < configuration->members_count; i++) {
        uint64_t member = configuration->members[i].id;
        if (member == replica->self) {
            continue;
        }
        const struct peer_node_info *info = replica_peer_info(replica, member);
        if (info != NULL) {
            add(replica, &survey.rules, &info->access);
        }
        survey.is_complete &= info != NULL && info->told_more &&
                              replica_silent_ms(replica, member) <= REPLICA_SILENT_MS_MAX;
    }
    return survey;
}

static void add_other_shards(const struct replica *replica, struct access_survey *survey)
{
    const struct shard_catalog *catalog = shards_catalog(replica);
    if (catalog == NULL) { /* a node that is to be a shard has yet to hear from the others */
        survey->is_complete &= replica->options.shard_of[0] == '\0' && !replica->is_state_missing;
        return;
    }
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        if (!catalog->shards[i].exists || i == shards_state(replica)->number) {
            continue;
        }
        const struct shard_status *status = shards_status(replica, i);
        if (status != NULL) {
            add(replica, &survey->rules, &status->access);
        }
        survey->is_complete &= status != NULL && status->is_access_complete &&
                               shards_silent_ms(replica, i) <= SHARD_SILENT_MS_MAX;
    }
}

/* A node that has just started may have applied less than it had before. */
static bool has_caught_up(const struct replica *replica)
{
    uint64_t heard = replica->health.committed_index;
    return replica->applied_term == replica->status.term &&
           (replica->status.role == RAFT_LEADER || (heard > 0 && replica->applied_index >= heard));
}

void access_review(struct replica *replica)
{
    struct access *access = replica->access;
    const struct access_rules *logged = &replica->cluster_options.access;
    struct access_rules *rules = &access->cluster.rules;
    replica->self_info.access = own_rules(replica);
    access->members = survey_members(replica);
    access->cluster = access->members;
    add_other_shards(replica, &access->cluster);
    if (!access->cluster.is_complete) {
        rules->has_password |= logged->has_password;
        rules->needs_certificate |= logged->needs_certificate;
    }
    if (rules->has_password && rules->password_hash[0] == '\0') {
        memcpy(rules->password_hash, logged->password_hash, sizeof(rules->password_hash));
    }
    acl_users_set_cluster_password(replica->users, rules->has_password,
                                   slice_of_string(rules->password_hash));
    access->reviewed_ms = replica->now_ms;
    access->is_known |= replica->has_started && replica->applied_index > 0 &&
                        (access->cluster.is_complete || has_caught_up(replica));
}

/* ---- Logging the result ---- */

/* A single node needs no record, and keeps the hash of its password off the disk. */
static struct access_rules rules_to_log(const struct replica *replica)
{
    bool is_alone =
        replica_configuration(replica)->members_count == 1 && shards_catalog(replica) == NULL;
    return is_alone ? (struct access_rules){.has_password = false} : replica->access->cluster.rules;
}

static void log_rules(struct replica *replica)
{
    struct access *access = replica->access;
    const struct access_rules *logged = &replica->cluster_options.access;
    const struct access_rules rules = rules_to_log(replica);
    bool is_logged = strcmp(rules.password_hash, logged->password_hash) == 0 &&
                     rules.needs_certificate == logged->needs_certificate;
    if (is_logged || replica->now_ms < access->propose_ms ||
        (access->batch != 0 && batches_outcome(&replica->batches, access->batch) == BATCH_WAITS)) {
        return;
    }
    struct cluster_options_change change;
    cluster_options_change_begin(&change, false);
    cluster_options_change_add_access(&change, &rules);
    access->batch =
        batches_add_watched(&replica->batches, 0, change.arguments, change.arguments_count);
    access->propose_ms = replica->now_ms + PROPOSE_AGAIN_MS;
}

void access_turn(struct replica *replica)
{
    /* Members and shards come and go, above all while a node catches up. */
    if (replica->access->reviewed_ms != replica->now_ms || !access_is_known(replica)) {
        access_review(replica);
    }
    if (replica->status.role == RAFT_LEADER && replica->applied_term == replica->status.term &&
        keyspace_level(replica->keyspace) >= LEVEL_ACCESS_RULES &&
        shards_state(replica)->number == SHARD_FIRST && shard_identity_is_confirmed(replica)) {
        log_rules(replica);
    }
}
