/* sentinel.c -- the commands of the Sentinel port: see sentinel.h. */
#include "client/discovery/sentinel.h"

#include <stdio.h>

#include "base/glob.h"
#include "client/auth/login.h"
#include "client/node_commands.h"
#include "command/acl/acl_user.h"
#include "replica/members/roster.h"
#include "replica/shard/shards.h"

void sentinel_init(struct sentinel *sentinel, uint64_t seed)
{
    pubsub_init(&sentinel->plain.pubsub, seed);
    pubsub_init(&sentinel->tls.pubsub, seed);
}

void sentinel_deinit(struct sentinel *sentinel)
{
    pubsub_deinit(&sentinel->plain.pubsub);
    pubsub_deinit(&sentinel->tls.pubsub);
}

void executor_set_sentinel_name(struct executor *executor, const char *name)
{
    (void)snprintf(executor->sentinel->name, sizeof(executor->sentinel->name), "%s", name);
}

/* A slot that is being moved away still counts as this shard's. */
bool sentinel_is_partial(const struct executor *executor)
{
    const struct replica *replica = executor->replica;
    return shards_need_routing(replica) &&
           (shards_route(replica, 0) == SLOT_UNREGISTERED ||
            slot_set_count(&shards_state(replica)->owned) < HASH_SLOTS);
}

/* ---- SENTINEL and its subcommands ---- */

struct question {
    struct session *session;
    const struct slice *arguments;
    uint32_t arguments_count;
    struct roster roster;
};

static bool is_master(const struct question *question, struct slice name)
{
    return slice_equals(name, slice_of_string(question->session->executor->sentinel->name));
}

static void get_master_addr_by_name(struct question *question)
{
    struct reply *reply = &question->session->reply;
    const struct roster_node *leader = question->roster.leader;
    if (leader == NULL || !is_master(question, question->arguments[2])) {
        reply_null_array(reply);
        return;
    }
    reply_array(reply, 2);
    reply_bulk_string(reply, leader->redis.host);
    reply_bulk_integer(reply, leader->redis.port);
}

static void masters(struct question *question)
{
    sentinel_tell_masters(question->session, &question->roster);
}

static void master(struct question *question)
{
    if (question->roster.leader == NULL) {
        reply_error(
            &question->session->reply,
            "ERR This node does not currently know a leader. Try again, or ask another node");
        return;
    }
    sentinel_tell_master(question->session, &question->roster);
}

static void replicas(struct question *question)
{
    sentinel_tell_replicas(question->session, &question->roster);
}

static void sentinels(struct question *question)
{
    sentinel_tell_sentinels(question->session, &question->roster);
}

static void ckquorum(struct question *question)
{
    const struct roster *roster = &question->roster;
    uint32_t voters = 0;
    uint32_t usable = 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        bool is_voter = roster->nodes[i].member->role == RAFT_VOTER;
        voters += is_voter;
        usable += is_voter && roster->nodes[i].serves;
    }
    if (roster->leader != NULL && usable > voters / 2) {
        char text[128];
        (void)snprintf(text, sizeof(text),
                       "OK %u usable Sentinels. Quorum and failover authorization can be reached",
                       usable);
        reply_status(&question->session->reply, text);
    } else {
        reply_error_format(&question->session->reply,
                           "NOQUORUM %u usable Sentinels. Not enough available Sentinels to reach "
                           "the majority and authorize a failover",
                           usable);
    }
}

static void myid(struct question *question)
{
    roster_reply_own_id(&question->roster, &question->session->reply);
}

/* Nothing is kept that could be forgotten: the answer is how many masters the pattern fits. */
static void reset(struct question *question)
{
    const char *name = question->session->executor->sentinel->name;
    reply_integer(&question->session->reply,
                  glob_matches(question->arguments[2], slice_of_string(name), false));
}

static void config(struct question *question)
{
    struct reply *reply = &question->session->reply;
    if (!slice_is_word(question->arguments[2], "get")) {
        reply_error(reply, "ERR Only SENTINEL CONFIG GET is supported. Sentinel is configured with "
                           "the node's options sentinel-port, sentinel-master-name and "
                           "announce-sentinel; CONFIG SET is available on the Redis port");
        return;
    }
    const struct roster_node *self = roster_self(&question->roster);
    const char *host = self == NULL ? "" : self->sentinel.host;
    char port[16];
    (void)snprintf(port, sizeof(port), "%u", self == NULL ? 0 : self->sentinel.port);
    const char *const pairs[][2] = {{"announce-hostnames", "yes"},
                                    {"announce-ip", host},
                                    {"announce-port", port},
                                    {"resolve-hostnames", "yes"}};
    size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        bool is_wanted = false;
        for (uint32_t j = 3; j < question->arguments_count && !is_wanted; j++) {
            is_wanted = glob_matches(question->arguments[j], slice_of_string(pairs[i][0]), true);
        }
        if (is_wanted) {
            reply_bulk_string(reply, pairs[i][0]);
            reply_bulk_string(reply, pairs[i][1]);
            count++;
        }
    }
    reply_deferred_map(reply, begin, count);
}

static void help(struct question *question)
{
    static const char *const lines[] = {
        "CKQUORUM <master-name>",
        "    Check whether enough nodes are up to elect a leader.",
        "CONFIG GET <param> [<param> ...]",
        "    Show how this node is announced.",
        "FAILOVER <master-name>",
        "    Transfer leadership to another node, like QUORUM TRANSFER.",
        "GET-MASTER-ADDR-BY-NAME <master-name>",
        "    Return the host and port of the leader.",
        "MASTER <master-name>",
        "    Describe the leader.",
        "MASTERS",
        "    Describe the leader, as a list with one element.",
        "MYID",
        "    Return the ID of this node.",
        "REPLICAS <master-name>",
        "    Describe the other nodes.",
        "RESET <pattern>",
        "    Return the number of masters that match the pattern. Nothing is reset.",
        "SENTINELS <master-name>",
        "    List the Sentinel addresses of the other nodes.",
    };
    node_reply_help(question->session, "SENTINEL", lines, sizeof(lines) / sizeof(lines[0]));
}

static const struct subcommand {
    const char *name;
    void (*answer)(struct question *question);
    uint32_t arguments_count;
    bool names_master;    /* its first argument; another name is an error */
    bool lists_addresses; /* to which clients would send all keys */
} subcommands[] = {
    {"get-master-addr-by-name", get_master_addr_by_name, 3, false, true},
    {"masters", masters, 2, false, true},
    {"master", master, 3, true, true},
    {"replicas", replicas, 3, true, true},
    {"slaves", replicas, 3, true, true},
    {"sentinels", sentinels, 3, true, false},
    {"ckquorum", ckquorum, 3, true, false},
    {"myid", myid, 2, false, false},
    {"reset", reset, 3, false, false},
    {"config", config, 4, false, false},
    {"help", help, 2, false, false},
};

static bool refuses_name(struct question *question)
{
    if (is_master(question, question->arguments[2])) {
        return false;
    }
    reply_error_format(&question->session->reply,
                       "ERR No such master with that name: this cluster is called '%s' "
                       "(sentinel-master-name)",
                       question->session->executor->sentinel->name);
    return true;
}

/* The one that changes something, and so the one that not everybody may give. */
static enum execute_result failover(struct question *question)
{
    struct session *session = question->session;
    const struct command *transfer = command_by_id(COMMAND_QUORUM_TRANSFER);
    const struct slice words[] = {SLICE_LITERAL("QUORUM"), SLICE_LITERAL("TRANSFER")};
    char denial[ACL_REFUSAL_BYTES];
    if (!session_waits(session)) { /* else it is under way */
        if (refuses_name(question)) {
            return EXECUTE_TAKEN;
        }
        if (!session->login->is_done) {
            reply_error(&session->reply, "NOAUTH Authentication required.");
            return EXECUTE_TAKEN;
        }
        if (!login_allows(session, transfer, words, 2, denial)) {
            reply_error(&session->reply, denial);
            return EXECUTE_TAKEN;
        }
    }
    session->last_command = transfer;
    return executor_run_node(session, transfer, words, 2) ? EXECUTE_TAKEN : EXECUTE_STALLED;
}

static enum execute_result answer(struct session *session, const struct slice *arguments,
                                  uint32_t arguments_count)
{
    struct question question = {
        .session = session, .arguments = arguments, .arguments_count = arguments_count};
    if (arguments_count == 3 && slice_is_word(arguments[1], "failover")) {
        return failover(&question);
    }
    for (size_t i = 0; i < sizeof(subcommands) / sizeof(subcommands[0]); i++) {
        const struct subcommand *subcommand = &subcommands[i];
        bool has_more =
            subcommand->answer == config && arguments_count > subcommand->arguments_count;
        if ((arguments_count == subcommand->arguments_count || has_more) &&
            slice_is_word(arguments[1], subcommand->name)) {
            if (subcommand->lists_addresses && sentinel_is_partial(session->executor)) {
                reply_error(
                    &session->reply,
                    "ERR This cluster is sharded, so it has no single master. Connect to any "
                    "node without Sentinel (to its plain-port if it has cluster-enabled), or use a "
                    "Redis Cluster client");
            } else if (!subcommand->names_master || !refuses_name(&question)) {
                roster_look(session->executor->replica, session->has_tls, &question.roster);
                subcommand->answer(&question);
            }
            return EXECUTE_TAKEN;
        }
    }
    node_refuse_subcommand(session, "SENTINEL",
                           arguments_count > 1 ? arguments[1] : slice_of(NULL, 0));
    return EXECUTE_TAKEN;
}

/* ---- The port ---- */

static void role(struct session *session)
{
    reply_array(&session->reply, 2);
    reply_bulk_string(&session->reply, "sentinel");
    reply_array(&session->reply, 1);
    reply_bulk_string(&session->reply, session->executor->sentinel->name);
}

static void info(struct session *session)
{
    const struct slice sections[] = {SLICE_LITERAL("server"), SLICE_LITERAL("clients"),
                                     SLICE_LITERAL("cpu"), SLICE_LITERAL("stats")};
    struct buf text = {0};
    struct roster roster;
    info_write(session, sections, sizeof(sections) / sizeof(sections[0]), &text);
    roster_look(session->executor->replica, session->has_tls, &roster);
    sentinel_write_info(session, &roster, &text);
    reply_verbatim(&session->reply, "txt", buf_slice(&text));
    buf_deinit(&text);
}

static void refuse_unknown(struct session *session, struct slice name)
{
    reply_error_format(&session->reply,
                       "ERR unknown command '%.*s' on the Sentinel port: SENTINEL "
                       "GET-MASTER-ADDR-BY-NAME %s returns the address for data commands",
                       (int)(name.size < 128 ? name.size : 128), (const char *)name.bytes,
                       session->executor->sentinel->name);
}

enum execute_result sentinel_execute(struct session *session, const struct slice *arguments,
                                     uint32_t arguments_count)
{
    static const struct command itself = {.id = COMMAND_ID_COUNT, .name = "sentinel"};
    bool is_question = slice_is_word(arguments[0], "sentinel");
    const struct command *command =
        is_question ? &itself : command_lookup_words(arguments, arguments_count);
    enum execute_result result = EXECUTE_TAKEN;
    char refusal[PUBSUB_REFUSAL_BYTES];
    session->last_used_ms = executor_now_ms(session->executor);
    if (command == NULL) {
        refuse_unknown(session, arguments[0]);
    } else if (pubsub_refuses(session, command, refusal)) {
        reply_error(&session->reply, refusal);
    } else if (is_question) {
        result = answer(session, arguments, arguments_count);
    } else if (command->id == COMMAND_ROLE) {
        role(session);
    } else if (command->id == COMMAND_INFO) {
        info(session);
    } else if (!command_has(command, TRAIT_ON_SENTINEL)) {
        refuse_unknown(session,
                       command->container != NULL ? slice_of_string(command->name) : arguments[0]);
    } else if (command_resolve(arguments, arguments_count, &session->reply) != NULL) {
        session->last_command = command;
        result = executor_run_node(session, command, arguments, arguments_count)
                     ? EXECUTE_TAKEN
                     : EXECUTE_STALLED; /* a login may wait */
    }
    if (result == EXECUTE_TAKEN) {
        session_touch(session);
    }
    return result;
}
