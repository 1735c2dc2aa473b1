/* differences.c -- see differences.h. */
#include "replica/settings/differences.h"

#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/logger.h"
#include "replica/members/membership.h"
#include "replica/replica_internal.h"
#include "replica/shard/shards.h"

enum { TEXT_BYTES = 512, VALUE_BYTES = 32 };

/* The value of an option as a node has it; false: that is not known. */
typedef bool read_value(const struct peer_node_info *info, char value[VALUE_BYTES]);

struct option {
    const char *name;
    const char *remark; /* what follows from a difference */
    read_value *read;
};

static bool read_password(const struct peer_node_info *info, char value[VALUE_BYTES])
{
    (void)snprintf(value, VALUE_BYTES, "%s", info->access.has_password ? "set" : "not set");
    return info->told_more;
}

static bool read_certificate(const struct peer_node_info *info, char value[VALUE_BYTES])
{
    (void)snprintf(value, VALUE_BYTES, "%s",
                   info->access.needs_certificate ? "enforced" : "not enforced");
    return info->told_more;
}

static bool read_memory(const struct peer_node_info *info, char value[VALUE_BYTES])
{
    (void)snprintf(value, VALUE_BYTES, "%llu", (unsigned long long)info->memory_bytes_max);
    return info->name[0] != '\0';
}

static bool read_eviction(const struct peer_node_info *info, char value[VALUE_BYTES])
{
    static const char *const words[] = {[PEER_EVICTS_NOTHING] = "noeviction",
                                        [PEER_EVICTS_VOLATILE] = "a volatile-* policy",
                                        [PEER_EVICTS_ALL] = "an allkeys-* policy"};
    (void)snprintf(value, VALUE_BYTES, "%s", words[info->eviction]);
    return info->name[0] != '\0';
}

static bool read_words(const struct peer_node_info *info, char value[VALUE_BYTES])
{
    (void)snprintf(value, VALUE_BYTES, "%08x", info->words_fingerprint);
    return info->words_fingerprint != 0;
}

#define WORDS_NAME "the fingerprint of the stemmer and tokenizer"
#define WORDS_REMEDY                                                                               \
    "a search can find different documents on these nodes; install the same version of "           \
    "libstemmer on all nodes, and restart them"
#define CERTIFICATE_REMEDY "give all nodes the same value, and close the same plain ports on all"
#define LEADERS_COUNTS                                                                             \
    "the leader's value applies to all nodes; run CONFIG SET on any node to set one value for all"

static const struct option options[] = {
    {"requirepass", "a node without it demands the others' password; set it on all nodes or none",
     read_password},
    {"tls-auth-clients", CERTIFICATE_REMEDY, read_certificate},
    {WORDS_NAME, WORDS_REMEDY, read_words},
    /* As long as they are not the cluster's: shared_options.h. */
    {"maxmemory", LEADERS_COUNTS, read_memory},
    {"maxmemory-policy", LEADERS_COUNTS, read_eviction},
};

/* Writes "OPTION is VALUE here, and VALUE on NAME, VALUE on NAME"; false: all have the same. */
static bool describe(const struct replica *replica, const struct option *option,
                     char text[TEXT_BYTES])
{
    char own[VALUE_BYTES];
    struct peer_node_info self = replica->self_info;
    self.told_more = true;
    (void)option->read(&self, own);
    size_t used = (size_t)snprintf(text, TEXT_BYTES, "%s is %s here", option->name, own);
    const struct raft_member *members[LIMIT_MEMBERS];
    uint32_t count = replica_members_by_name(replica, members);
    bool is_different = false;
    for (uint32_t i = 0; i < count && used < TEXT_BYTES; i++) {
        char value[VALUE_BYTES];
        const struct peer_node_info *info = replica_peer_info(replica, members[i]->id);
        if (members[i]->id == replica->self || info == NULL || !option->read(info, value) ||
            strcmp(value, own) == 0) {
            continue;
        }
        bool is_leader = members[i]->id == replica->status.leader;
        used += (size_t)snprintf(text + used, TEXT_BYTES - used, "%s %s on %s%s",
                                 is_different ? "," : ", and", value, members[i]->name,
                                 is_leader ? " (the leader)" : "");
        is_different = true;
    }
    if (is_different && used < TEXT_BYTES) {
        (void)snprintf(text + used, TEXT_BYTES - used, ": %s", option->remark);
    }
    return is_different;
}

static bool is_compared(const struct replica *replica, const struct option *option)
{
    if (option->read == read_certificate) { /* earlier versions do not report it */
        return keyspace_level(replica->keyspace) >= LEVEL_ACCESS_RULES;
    }
    return option->read == read_password || option->read == read_words ||
           !replica->cluster_options.has_memory;
}

/* A program that speaks TLS to this node may be unable to ask the nodes of such a shard itself. */
static void visit_shards(const struct replica *replica, replica_difference_visitor *visit,
                         void *context)
{
    for (uint32_t i = 0; i < LIMIT_SHARDS && replica->options.needs_certificate; i++) {
        const struct shard_status *status = shards_status(replica, i);
        if (status != NULL && status->has_access && status->is_access_complete &&
            !status->access.needs_certificate && status->roster.count > 0) {
            char text[TEXT_BYTES];
            (void)snprintf(text, sizeof(text),
                           "tls-auth-clients is enforced here, and not enforced on %s of shard "
                           "%u: " CERTIFICATE_REMEDY,
                           status->roster.nodes[0].name, i);
            visit(text, context);
            return;
        }
    }
}

/* Each shard compares its own members, so its leader can stand for them. */
static void visit_words_of_shards(const struct replica *replica, replica_difference_visitor *visit,
                                  void *context)
{
    const uint32_t own = replica->self_info.words_fingerprint;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        const struct shard_status *status = shards_status(replica, i);
        if (status != NULL && status->words_fingerprint != 0 && status->words_fingerprint != own) {
            char text[TEXT_BYTES];
            (void)snprintf(text, sizeof(text),
                           WORDS_NAME
                           " is %08x here, and %08x on the leader of shard %u: " WORDS_REMEDY,
                           own, status->words_fingerprint, i);
            visit(text, context);
            return;
        }
    }
}

void replica_visit_differences(const struct replica *replica, replica_difference_visitor *visit,
                               void *context)
{
    char text[TEXT_BYTES];
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (is_compared(replica, &options[i]) && describe(replica, &options[i], text)) {
            visit(text, context);
        }
    }
    visit_shards(replica, visit, context);
    visit_words_of_shards(replica, visit, context);
    if (replica->membership->strangers[0] != '\0') {
        (void)snprintf(text, sizeof(text),
                       "peers lists %s, which is not in this node's cluster: a node without data "
                       "joins automatically, but a node with data stays in its own cluster",
                       replica->membership->strangers);
        visit(text, context);
    }
}

/* Logs it unless it was said before; the oldest is forgotten for a new one. */
static void say(const char *text, void *context)
{
    struct membership *membership = context;
    uint64_t hash = hash_bytes(0, slice_of_string(text));
    for (uint32_t i = 0; i < MEMBERSHIP_SAID_MAX; i++) {
        if (membership->said[i] == hash) {
            return;
        }
    }
    membership->said[membership->said_next] = hash;
    membership->said_next = (membership->said_next + 1) % MEMBERSHIP_SAID_MAX;
    logger_log(LOGGER_WARNING, "the nodes differ: %s", text);
}

void differences_review(struct replica *replica)
{
    replica_visit_differences(replica, say, replica->membership);
}

void replica_set_strangers(struct replica *replica, const char *names)
{
    struct membership *membership = replica->membership;
    (void)snprintf(membership->strangers, sizeof(membership->strangers), "%s", names);
}
