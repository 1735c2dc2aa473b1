/* routing.c -- see routing.h. */
#include "client/shard/routing.h"

#include <stdio.h>

#include "base/address.h"
#include "base/hash.h"
#include "base/min_max.h"
#include "client/executor_internal.h"
#include "client/forward/forward.h"
#include "client/node_commands.h"
#include "client/pubsub/held_news.h"
#include "client/scripting/script_debug.h"
#include "client/shard/met_locks.h"
#include "client/transaction.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "kv/keyspace/keyspace_slots.h"
#include "replica/call/calls.h"
#include "replica/shard/shard_identity.h"
#include "replica/shard/shards.h"

#define ERROR_NEW_SHARD                                                                            \
    "TRYAGAIN this command was taken just before the cluster got another shard, and was not run"

static bool speaks_cluster(const struct session *session)
{
    return session != NULL && session->kind == SESSION_RESP && node_is_in_cluster_mode(session);
}

void routing_describe(const struct executor *executor, const struct session *session, uint32_t slot,
                      char error[ROUTING_ERROR_BYTES])
{
    const char *rejection = shard_rejection_text(shard_identity_rejection(executor->replica));
    if (rejection != NULL) {
        (void)snprintf(error, ROUTING_ERROR_BYTES, "CLUSTERDOWN %s", rejection);
        return;
    }
    if (session != NULL && forward_is_on(session)) {
        (void)snprintf(error, ROUTING_ERROR_BYTES, "%s", ERROR_NEW_SHARD);
        return;
    }
    if (slot == HASH_SLOTS || shards_route(executor->replica, slot) == SLOT_SERVED) {
        (void)snprintf(error, ROUTING_ERROR_BYTES,
                       "TRYAGAIN a transaction over several shards has locked a key of this "
                       "command, which was not run");
        return;
    }
    const struct shard_state *state = shards_state(executor->replica);
    uint32_t shard = shards_owner(executor->replica, slot);
    if (shard == state->number && state->standing == SHARD_MEMBER) {
        shard = SHARD_NONE; /* the catalog is wrong, as after a forced recovery */
    }
    const struct shard_node *node =
        shard == SHARD_NONE ? NULL : shards_master(executor->replica, shard);
    struct address address = {.port = 0};
    if (node != NULL) {
        (void)address_split(node->redis_address, &address);
        bool has_tls = session != NULL && session->has_tls && node->tls_port != 0;
        address.port = has_tls ? node->tls_port : address.port;
    }
    if (speaks_cluster(session) && address.port != 0) {
        bool hides_host = replica_options(executor->replica)->endpoint_type == ENDPOINT_UNKNOWN;
        (void)snprintf(error, ROUTING_ERROR_BYTES, "MOVED %u %s:%u", slot,
                       hides_host ? "" : address.host, address.port);
    } else if (shard == SHARD_NONE || speaks_cluster(session)) {
        (void)snprintf(error, ROUTING_ERROR_BYTES, "CLUSTERDOWN Hash slot not served");
    } else if (session != NULL && session->kind == SESSION_HTTP) {
        bool has_http = node != NULL && node->http_address[0] != '\0';
        (void)snprintf(error, ROUTING_ERROR_BYTES,
                       "WRONGSHARD slot %u belongs to shard %u%s%s. Send the request there", slot,
                       shard, has_http ? " at " : "", has_http ? node->http_address : "");
    } else {
        char text[LIMIT_ADDRESS_BYTES + 8];
        address_write(&address, text);
        (void)snprintf(
            error, ROUTING_ERROR_BYTES, "WRONGSHARD slot %u belongs to shard %u%s%s. %s", slot,
            shard, node != NULL ? " at " : "", node != NULL ? text : "",
            state->standing == SHARD_REMOVED
                ? "This node's shard was removed, so connect to a node of another shard"
                : "Send the command there, or set cluster-enabled and use a cluster client");
    }
}

bool routing_lacks_documents(const struct session *session, const struct command *command)
{
    return command_queries_all_shards(command) && session->routing != FORWARD_NEVER &&
           !keyspace_serves_all(replica_keyspace(session->executor->replica));
}

/* WATCH shows nothing of a locked key, and notices the change that the lock's owner makes. */
static bool find_unserved(const struct command_context *read, uint32_t *slot)
{
    if (!command_has(read->command, TRAIT_ONLY_NOTES_KEYS)) {
        return command_slots_find_unserved(read, slot);
    }
    for (uint32_t i = 1; i < read->arguments_count; i++) {
        if (!keyspace_serves_slot(read->keyspace, hash_slot(read->arguments[i]))) {
            *slot = hash_slot(read->arguments[i]);
            return true;
        }
    }
    return false;
}

bool routing_refuses_read(const struct executor *executor, struct command_context *read)
{
    const struct session *session = read->client;
    bool forwards = session != NULL && forward_is_on(session);
    uint32_t slot = HASH_SLOTS;
    read->is_forwarded |= forwards;
    if (session != NULL && routing_lacks_documents(session, read->command)) {
        reply_error(read->reply, ERROR_NEW_SHARD);
        return true;
    }
    /* It was taken before this node knew of the other shards, and slots have left since. */
    bool is_partial =
        forwards && !keyspace_serves_all(read->keyspace) &&
        (command_concerns_all_keys(read->command) || read->command->id == COMMAND_CLIENT_SESSION);
    /* A node that was behind has learned only since that its shard was removed. */
    if (session != NULL && command_runs_script(read->command) &&
        shards_state(executor->replica)->standing == SHARD_REMOVED) {
        slot = 0;
    } else if (!is_partial && shard_identity_rejection(executor->replica) == REJECTION_NONE &&
               !find_unserved(read, &slot)) {
        return false;
    }
    char error[ROUTING_ERROR_BYTES];
    routing_describe(executor, session, slot, error);
    reply_error(read->reply, error);
    read->has_escaped = true;
    return true;
}

/* ---- Commands that arrive ---- */

/* Whether the command waits on. */
static bool waits_up_to(struct session *session, uint64_t limit_ms)
{
    uint64_t now_ms = executor_now_ms(session->executor);
    (void)session_wait_begin(session, WAIT_SLOT, now_ms + limit_ms);
    return now_ms < session->wait.until_ms;
}

/* The same for request-timeout. When a command has waited in vain, so have those that are pipelined
 * behind it, and they fail together. */
static bool waits(struct session *session)
{
    const uint64_t now_ms = executor_now_ms(session->executor);
    if (session->slot_timeout_ms != now_ms &&
        waits_up_to(session, replica_options(session->executor->replica)->request_timeout_ms)) {
        return true;
    }
    session->slot_timeout_ms = now_ms;
    return false;
}

/* The source may have sent the client here just before the slot was accepted. It may also have an
 * old map, so it waits only briefly, and only once in a move. */
static bool waits_for_import(struct session *session)
{
    enum { IMPORT_WAIT_MS = 250 };
    uint64_t move = shards_state(session->executor->replica)->move.number;
    if (session->awaited_import != move && speaks_cluster(session) &&
        waits_up_to(session, IMPORT_WAIT_MS)) {
        return true;
    }
    session->awaited_import = move;
    return false;
}

/* The clients of frozen slots need not wait until this shard has released them too. */
static bool has_target_accepted(const struct replica *replica)
{
    const struct shard_state *state = shards_state(replica);
    const struct shard_status *target = shards_status(replica, state->move_partner);
    return target != NULL && target->move.number == state->move.number &&
           target->move.phase == MOVE_ACCEPTED;
}

uint64_t routing_read_state(const struct executor *executor)
{
    const struct replica *replica = executor->replica;
    const struct shard_state *state = shards_state(replica);
    const struct shard_catalog *catalog = shards_catalog(replica);
    const uint64_t facts[] = {state->standing,
                              state->move.number,
                              state->move.phase,
                              state->move.phase == MOVE_FROZEN && has_target_accepted(replica),
                              catalog == NULL ? 0 : catalog->version,
                              calls_are_needed(replica),
                              shards_route(replica, 0) == SLOT_UNREGISTERED,
                              shards_join_problem(replica) != NULL,
                              shard_identity_is_confirmed(replica),
                              shard_identity_rejection(replica)};
    return hash_bytes(0, slice_of(facts, sizeof(facts)));
}

static enum routing_verdict judge(struct session *session, enum slot_route route, uint32_t slot,
                                  char error[ROUTING_ERROR_BYTES])
{
    const struct replica *replica = session->executor->replica;
    const struct replica_options *options = replica_options(replica);
    route = route == SLOT_FROZEN && has_target_accepted(replica) ? SLOT_FOREIGN : route;
    if (route == SLOT_FROZEN && session_waits_for(session, WAIT_SLOT)) {
        const uint64_t progress_ms =
            shards_handover_progress_ms(replica, shards_state(replica)->number);
        session->wait.until_ms =
            max_u64(session->wait.until_ms, progress_ms + options->request_timeout_ms);
    }
    if (route == SLOT_FROZEN || route == SLOT_UNREGISTERED) {
        if (shards_join_problem(replica) == NULL && waits(session)) {
            return ROUTING_HOLD;
        }
    } else if (route == SLOT_IMPORTING && waits_for_import(session)) {
        return ROUTING_HOLD;
    }
    if (route == SLOT_FROZEN) {
        (void)snprintf(error, ROUTING_ERROR_BYTES,
                       "CLUSTERDOWN slot %u is being handed over to shard %u, and that cannot be "
                       "completed until both shards have a leader. The command was not run",
                       slot, shards_owner(replica, slot));
    } else if (route == SLOT_UNREGISTERED && shards_catalog(replica) != NULL) {
        (void)snprintf(error, ROUTING_ERROR_BYTES,
                       "CLUSTERDOWN this shard was restored, and takes no keys until shard 0 has "
                       "admitted all restored shards. Start them, or run quorumctl doctor");
    } else if (route == SLOT_UNREGISTERED) {
        (void)snprintf(error, ROUTING_ERROR_BYTES,
                       "CLUSTERDOWN this cluster has not become a shard of %s yet (shard-of), and "
                       "takes no keys. The node's log says why",
                       options->shard_of);
    } else {
        routing_describe(session->executor, session, slot, error);
    }
    return ROUTING_REFUSE;
}

/* Whether a command with a foreign slot also has a key of another shard than that slot's. */
static bool spans_shards(const struct replica *replica, struct command_slots *walk, uint32_t slot)
{
    for (struct slice key; command_slots_next(walk, &key);) {
        uint32_t other = hash_slot(key);
        if (shards_route(replica, other) == SLOT_SERVED ||
            shards_owner(replica, other) != shards_owner(replica, slot)) {
            return true;
        }
    }
    return false;
}

static bool is_outside(const struct replica *replica)
{
    return shards_route(replica, 0) == SLOT_UNREGISTERED ||
           shards_state(replica)->standing == SHARD_REMOVED;
}

/* Outside the cluster, these would seem to succeed for all shards, but concern none. */
static bool needs_membership(const struct session *session, const struct command *command)
{
    bool is_removed = shards_state(session->executor->replica)->standing == SHARD_REMOVED;
    /* Messages and scripts reach all shards, whichever kind of client sends them. */
    bool is_always = command_has(command, TRAIT_BROADCAST) ||
                     (command_has(command, TRAIT_ON_ANY_SHARD) && is_removed);
    bool is_if_plain =
        command_concerns_all_keys(command) || command_has(command, TRAIT_SPANS_SHARDS);
    /* A script without keys can still write one, and a shard with keys never joins. */
    return command_runs_script(command) ||
           (command_queries_all_shards(command) && session->routing != FORWARD_NEVER) ||
           (is_always && session->kind != SESSION_SENTINEL) ||
           (is_if_plain && forward_is_wanted(session));
}

static bool uses_data(const struct command *command)
{
    return command_has(command, TRAIT_USES_DATA) || command->class != COMMAND_CLASS_NODE ||
           command->first_key > 0;
}

/* For a node that is not confirmed (shard_identity.h). A forwarded command waits in its call. */
static enum routing_verdict check_identity(struct session *session, const struct command *command,
                                           char error[ROUTING_ERROR_BYTES])
{
    const struct replica *replica = session->executor->replica;
    if (!uses_data(command) || (command->id == COMMAND_EXEC && session->transaction->is_aborted)) {
        return ROUTING_PASS;
    }
    if (shard_identity_rejection(replica) != REJECTION_NONE) {
        routing_describe(session->executor, session, HASH_SLOTS, error);
        return ROUTING_REFUSE;
    }
    if (forward_is_on(session) ||
        (command->class == COMMAND_CLASS_READ && session->is_local_reader) ||
        (session_waits(session) && !session_waits_for(session, WAIT_SLOT))) {
        return ROUTING_PASS;
    }
    if (waits(session)) {
        return ROUTING_HOLD;
    }
    (void)snprintf(error, ROUTING_ERROR_BYTES,
                   "CLUSTERDOWN this node lacks entries that other shards know of, and needs a "
                   "leader to catch up. The command was not run");
    return ROUTING_REFUSE;
}

enum routing_verdict routing_check(struct session *session, const struct command *command,
                                   const struct slice *arguments, uint32_t arguments_count,
                                   char error[ROUTING_ERROR_BYTES])
{
    const struct replica *replica = session->executor->replica;
    enum routing_verdict verdict = shard_identity_is_confirmed(replica)
                                       ? ROUTING_PASS
                                       : check_identity(session, command, error);
    if (verdict != ROUTING_PASS) {
        return verdict;
    }
    enum slot_route route = SLOT_SERVED;
    uint32_t slot = HASH_SLOTS;
    /* A command that waits for something else has passed already. */
    bool has_passed = session_waits(session) && !session_waits_for(session, WAIT_SLOT);
    bool meets_lock = false;
    /* MIGRATE, the subscriptions and the debugger of a forwarded session reach all shards. */
    has_passed |=
        ((command->class == COMMAND_CLASS_NODE && command->first_key > 0) ||
         (session->debug_mode != SESSION_DEBUG_NO && script_debug_takes(session, command))) &&
        forward_is_on(session);
    if (shards_need_routing(replica) && !has_passed &&
        !forward_takes(session, command, arguments, arguments_count)) {
        meets_lock = met_locks_find(session, command, arguments, arguments_count).has_any;
        struct command_slots walk;
        struct slice key;
        command_slots_begin(&walk, command, arguments, arguments_count);
        while (command_slots_next(&walk, &key)) {
            uint32_t next = hash_slot(key);
            if (slot != HASH_SLOTS && next != slot && speaks_cluster(session)) {
                (void)snprintf(error, ROUTING_ERROR_BYTES,
                               "CROSSSLOT Keys in request don't hash to the same slot");
                return ROUTING_REFUSE;
            }
            if (route == SLOT_SERVED) {
                slot = next;
                route = shards_route(replica, slot);
            }
        }
        /* Each owner would redirect such a request to the other one. */
        command_slots_begin(&walk, command, arguments, arguments_count);
        if ((route == SLOT_FOREIGN || route == SLOT_IMPORTING) && !is_outside(replica) &&
            spans_shards(replica, &walk, slot)) {
            (void)snprintf(error, ROUTING_ERROR_BYTES,
                           "CROSSSLOT the keys belong to different shards. Send a request to each "
                           "shard, or give the keys the same hash tag");
            return ROUTING_REFUSE;
        }
    }
    if (route != SLOT_SERVED) {
        return judge(session, route, slot, error);
    }
    if (shards_need_routing(replica) && !has_passed && is_outside(replica) &&
        needs_membership(session, command)) {
        return judge(session, shards_route(replica, 0), 0, error);
    }
    /* Once the wait is over, the command meets the lock where it runs, and gets TRYAGAIN. */
    if (meets_lock && waits(session)) {
        session_park(session, QUEUE_LOCKS);
        return ROUTING_HOLD;
    }
    if (session_waits_for(session, WAIT_SLOT)) {
        session_wait_end(session);
    }
    return ROUTING_PASS;
}

/* ---- Messages ---- */

void routing_note_message(struct executor *executor, const struct command_context *run)
{
    if (command_has(run->command, TRAIT_BROADCAST) && executor->applies_own_command &&
        run->denial.reason == ACL_ALLOWED) {
        const struct news news = {
            .kind = NEWS_MESSAGE, .key = run->arguments[1], .message = run->arguments[2]};
        if (!held_news_hold(executor->held_news, &news)) {
            shards_publish(executor->replica, news.key, news.message);
        }
    }
}
