/* peer_hello.c -- making and judging hellos.
 *
 * The order of the checks is the order of what to mend first: another version cannot be understood,
 * another cluster makes node ids meaningless.
 *
 * An answer's "to" is the caller's id when it is accepted and 0 when it is refused, so the caller
 * knows that it is refused even where it cannot see the reason; that it is not a member there is
 * said by a bit.
 */
#include <string.h>

#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "net/peer/peer_internal.h"

static void make(const struct peer_net *net, uint64_t to, uint32_t capabilities, uint8_t *at)
{
    /* Other shards have no part in this shard's level. They need to know only what it can read. */
    bool is_shard = (capabilities & PEER_CAPABILITY_SHARD) != 0;
    uint32_t level = is_shard ? LEVEL_LATEST : peer_cluster_agreed_level(net);
    struct peer_hello hello = {.version = PEER_PROTOCOL_VERSION,
                               .capabilities = capabilities | peer_hello_agreed_level_bits(level),
                               .from = net->self_id,
                               .to = to,
                               .incarnation = net->incarnation};
    memcpy(hello.cluster_id, peer_cluster_own(net), sizeof(hello.cluster_id));
    memcpy(hello.name, net->self.name, sizeof(hello.name));
    peer_hello_encode(&hello, at);
}

size_t peer_greeting_room(const struct peer_greeting *greeting)
{
    return sizeof(greeting->bytes) - greeting->count;
}

size_t peer_greeting_take(struct peer_greeting *greeting, struct slice bytes)
{
    ASSERT(bytes.size <= peer_greeting_room(greeting));
    memcpy(greeting->bytes + greeting->count, bytes.bytes, bytes.size);
    greeting->count += (uint32_t)bytes.size;
    return bytes.size;
}

void peer_hello_make(const struct peer_net *net, uint64_t to, uint8_t *at)
{
    uint32_t capabilities = net->is_joining ? PEER_CAPABILITY_JOINING : 0;
    capabilities |= net->secrets.count > 0 ? PEER_CAPABILITY_SECRET : 0;
    capabilities |= net->has_log && !net->is_listed ? PEER_CAPABILITY_UNLISTED : 0;
    make(net, to, capabilities, at);
}

void peer_hello_make_shard(const struct peer_net *net, const char *address, uint8_t *at)
{
    uint32_t capabilities = PEER_CAPABILITY_SHARD | peer_hello_level_bits(LEVEL_LATEST);
    capabilities |= net->secrets.count > 0 ? PEER_CAPABILITY_SECRET : 0;
    /* Nodes of different shards may share an ID and an incarnation, but not an address. */
    uint64_t caller = hash_bytes(hash_mix(net->self_id, net->incarnation),
                                 slice_of_string(net->self.raft_address));
    struct peer_hello hello = {.version = PEER_PROTOCOL_VERSION,
                               .capabilities = capabilities,
                               .from = PEER_SHARD_CALLER,
                               .to = PEER_SHARD_ACCEPTOR,
                               .incarnation = hash_bytes(caller, slice_of_string(address))};
    memcpy(hello.name, net->self.name, sizeof(hello.name));
    peer_hello_encode(&hello, at);
}

bool peer_hello_is_shard(const struct peer_hello *hello)
{
    return (hello->capabilities & PEER_CAPABILITY_SHARD) != 0 && hello->from == PEER_SHARD_CALLER;
}

void peer_hello_make_answer(const struct peer_net *net, enum peer_verdict verdict, uint64_t caller,
                            uint8_t *at)
{
    uint32_t capabilities = net->is_joining ? PEER_CAPABILITY_JOINING : 0;
    bool wants_secret = verdict == PEER_NO_SECRET || verdict == PEER_OTHER_SECRET;
    capabilities |= verdict == PEER_STRANGER ? PEER_CAPABILITY_DISOWNS : 0;
    capabilities |= wants_secret ? PEER_CAPABILITY_SECRET : 0;
    capabilities |= caller == PEER_SHARD_CALLER ? PEER_CAPABILITY_SHARD : 0;
    make(net, verdict == PEER_ACCEPTED ? caller : RAFT_ID_NONE, capabilities, at);
}

bool peer_hello_is_own(const struct peer_net *net, const struct peer_hello *hello)
{
    return hello->from == net->self_id && hello->incarnation == net->incarnation &&
           strncmp(hello->name, net->self.name, sizeof(hello->name)) == 0;
}

static enum peer_verdict decode(const uint8_t *at, struct peer_hello *hello)
{
    memset(hello, 0, sizeof(*hello));
    enum result result = peer_hello_decode(at, hello);
    if (result == RESULT_VERSION) {
        return PEER_OTHER_VERSION;
    }
    return result != RESULT_OK || hello->from == RAFT_ID_NONE ? PEER_NOT_A_PEER : PEER_ACCEPTED;
}

/* What both directions check, in order. */
static enum peer_verdict judge(const struct peer_net *net, const uint8_t *at,
                               struct peer_hello *hello)
{
    enum peer_verdict verdict = decode(at, hello);
    if (verdict != PEER_ACCEPTED) {
        return verdict;
    }
    const uint8_t *own = peer_cluster_own(net);
    if (peer_cluster_is_named(own) && peer_cluster_is_named(hello->cluster_id) &&
        !peer_cluster_equals(own, hello->cluster_id)) {
        return PEER_OTHER_CLUSTER;
    }
    if (peer_hello_level(hello) < net->level) {
        return PEER_OUTDATED;
    }
    return PEER_ACCEPTED;
}

/* What is left to compare once the names do not contradict each other: only one may be there. It
 * comes last, because the other verdicts are faults and this one passes by itself. */
static enum peer_verdict judge_names(const struct peer_net *net, const struct peer_hello *hello)
{
    if (peer_cluster_equals(peer_cluster_own(net), hello->cluster_id)) {
        return PEER_ACCEPTED;
    }
    return peer_cluster_is_named(hello->cluster_id) ? PEER_NAMED : PEER_UNNAMED;
}

enum peer_verdict peer_hello_judge_caller(const struct peer_net *net, const uint8_t *at,
                                          struct peer_hello *hello)
{
    enum peer_verdict verdict = judge(net, at, hello);
    if (peer_hello_is_shard(hello)) {
        return PEER_ACCEPTED; /* This shard's ID, level and members do not apply to the caller. */
    }
    if (verdict != PEER_ACCEPTED) {
        return verdict;
    }
    if (hello->from == net->self_id) {
        return peer_hello_is_own(net, hello) ? judge_names(net, hello) : PEER_SAME_ID;
    }
    if (hello->to != RAFT_ID_NONE && hello->to != net->self_id) {
        return PEER_MISTAKES_US;
    }
    if (peer_join_is_guest(net, hello)) {
        bool has_cluster = net->peers_known && peer_cluster_is_named(peer_cluster_own(net));
        return has_cluster ? PEER_ACCEPTED : PEER_UNNAMED;
    }
    if (peer_join_is_visitor(net, hello)) {
        return PEER_ACCEPTED;
    }
    if (net->peers_known && !peer_net_is_peer(net, hello->from)) {
        return PEER_STRANGER;
    }
    if (net->is_joining && !peer_cluster_is_named(hello->cluster_id)) {
        return PEER_UNNAMED;
    }
    verdict = judge_names(net, hello);
    /* Not a stranger, so it is a peer, whose name is adopted: but for discovery. */
    return verdict == PEER_NAMED && net->peers_known ? PEER_ACCEPTED : verdict;
}

enum peer_verdict peer_hello_judge_answer(const struct peer_net *net, const uint8_t *at,
                                          uint64_t expected_id, struct peer_hello *hello)
{
    enum peer_verdict verdict = judge(net, at, hello);
    if (verdict != PEER_ACCEPTED) {
        return verdict;
    }
    if (expected_id != RAFT_ID_NONE && hello->from != expected_id) {
        return PEER_OTHER_NODE;
    }
    if (hello->from == net->self_id && !peer_hello_is_own(net, hello)) {
        return PEER_SAME_ID;
    }
    if (hello->to == RAFT_ID_NONE && (hello->capabilities & PEER_CAPABILITY_SECRET) != 0) {
        return net->secrets.count > 0 ? PEER_OTHER_SECRET : PEER_WANTS_SECRET;
    }
    verdict = judge_names(net, hello);
    /* Who joins belongs to no cluster yet, and wants into the one that it finds there. */
    bool is_found = verdict == PEER_NAMED && net->is_joining && expected_id == RAFT_ID_NONE;
    if ((verdict != PEER_ACCEPTED && !is_found) || hello->to == net->self_id) {
        return is_found ? PEER_ACCEPTED : verdict;
    }
    bool is_disowned = (hello->capabilities & PEER_CAPABILITY_DISOWNS) != 0;
    return is_disowned ? PEER_DISOWNS_US : PEER_REFUSES_US;
}

enum peer_verdict peer_hello_judge_shard_answer(const struct peer_net *net, const uint8_t *at,
                                                struct peer_hello *hello)
{
    enum peer_verdict verdict = decode(at, hello);
    if (verdict != PEER_ACCEPTED) {
        return verdict;
    }
    if ((hello->capabilities & PEER_CAPABILITY_SHARD) == 0) {
        return PEER_NO_SHARDS;
    }
    if (hello->to == PEER_SHARD_CALLER) {
        return PEER_ACCEPTED;
    }
    if ((hello->capabilities & PEER_CAPABILITY_SECRET) != 0) {
        return net->secrets.count > 0 ? PEER_OTHER_SECRET : PEER_WANTS_SECRET;
    }
    return PEER_REFUSES_US;
}

void peer_hello_plain_name(const struct peer_hello *hello, char *name)
{
    size_t i = 0;
    for (; i + 1 < LIMIT_NODE_NAME_BYTES && hello->name[i] != '\0'; i++) {
        bool is_plain = hello->name[i] > ' ' && hello->name[i] <= '~';
        name[i] = hello->name[i];
        if (!is_plain) {
            name[i] = '?';
        }
    }
    name[i] = '\0';
}
