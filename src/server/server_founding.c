/* server_founding.c -- whether a blank node founds a cluster with those whom its options name, or
 * joins the one that some of them belong to already.
 *
 * People start all nodes with the same line, also when a single node with data is to become three.
 * So a node without any data first hears the others out. It founds a cluster when all of them have
 * none; where one does not answer, after a while without it. If one of them belongs to a cluster,
 * it joins that, and never founds one from then on, as the mark in its directory says: the next
 * time that member may be away.
 *
 * One that does not answer in time may still have data of its own. Nothing can tell that from here:
 * it stays apart, and says so when it comes. The option bootstrap-needs-all therefore waits for it.
 *
 * With that option, empty peers also ask their standbys, which are the expected members that have
 * an address. No timeout replaces a standby's answer, because it may have the only copy of the
 * data.
 */
#include <stdio.h>
#include <string.h>

#include "base/logger.h"
#include "base/node_id.h"
#include "server/server_internal.h"

enum {
    /* Who does not answer within this is not waited for, ... */
    FOUNDING_MS = 3000,
    /* ... but one that took the connection, and is silent, as while it reads its data. */
    FOUNDING_SILENT_MS = 60000,
    /* One that runs answers within this, and one that is silent is dialled again within that. */
    FOUNDING_ANSWER_MS = 1000,
    FOUNDING_REDIAL_MS = 5000,
    /* A missing standby is logged once in this many checks. */
    STANDBY_LOG_CHECKS = 60,
};

/* What the others say, taken together. */
struct survey {
    const struct raft_member *missing; /* one that has not answered; NULL: all have */
    bool is_silent;                    /* some took the connection and say nothing yet */
    const struct raft_member
        *knowing;                     /* one that knows of a cluster, so none is founded; or NULL */
    const struct raft_member *member; /* of one that does not list this node, or NULL */
    const struct raft_member *other;  /* of yet another one, or NULL */
    uint8_t cluster_id[RAFT_CLUSTER_ID_BYTES]; /* of member */
};

static void add_answer(struct survey *survey, const struct raft_member *member,
                       const struct peer_answer *answer)
{
    switch (answer->standing) {
    case PEER_SILENT:
        survey->is_silent = true;
        survey->missing = member;
        break;
    case PEER_UNHEARD:
        survey->missing = member;
        break;
    case PEER_BLANK:
        break;
    case PEER_SEEKS:
    case PEER_OWNS_US: /* It is about to call. */
        survey->knowing = member;
        break;
    case PEER_DISOWNS:
        survey->knowing = member;
        if (survey->member == NULL) {
            survey->member = member;
            memcpy(survey->cluster_id, answer->cluster_id, sizeof(survey->cluster_id));
        } else if (memcmp(survey->cluster_id, answer->cluster_id, sizeof(survey->cluster_id)) !=
                   0) {
            survey->other = member;
        }
        break;
    }
}

static struct survey take_survey(const struct server *server)
{
    struct survey survey = {.missing = NULL};
    const struct raft_configuration *founders = replica_configuration(server->loop.replica);
    for (uint32_t i = 0; i < founders->members_count; i++) {
        const struct raft_member *member = &founders->members[i];
        if (member->id != server->self_id) {
            struct peer_answer answer = peer_net_get_answer(server->peers, member->id);
            add_answer(&survey, member, &answer);
        }
    }
    return survey;
}

uint32_t server_founding_list_standbys(const struct server *server,
                                       struct server_standby out[LIMIT_MEMBERS])
{
    const struct config *config = server->config;
    uint32_t count = 0;
    struct slice list =
        slice_of_string(config->bootstrap_needs_all ? config->expected_members : "");
    while (list.size > 0) {
        const struct slice item = slice_take_item(&list);
        struct server_standby *standby = &out[count];
        (void)snprintf(standby->name, sizeof(standby->name), "%.*s", (int)item.size,
                       (const char *)item.bytes);
        char *equals = strchr(standby->name, '=');
        if (equals != NULL) {
            *equals = '\0';
            standby->peer = (struct peer_net_peer){node_id_of_name(standby->name), equals + 1};
            count += raft_configuration_find(&server->bootstrap, standby->peer.id) == NULL;
        }
    }
    return count;
}

/* ---- Before the replica is created ---- */

bool server_founding_choose(struct server *server, struct server_data *data)
{
    struct log_recovery *log = &data->log;
    struct server_founding *founding = &server->founding;
    bool is_blank = log->base_index == 0 && log->entries_count == 0 && data->state.index == 0 &&
                    !raft_configuration_is_named(&log->bootstrap);
    if (!is_blank) {
        return true;
    }
    founding->is_marked = data_dir_has_mark(server->config->data, DATA_DIR_JOINS);
    founding->is_settled = founding->is_marked || server->config->join[0] != '\0';
    if (!founding->is_settled && server->config->replica.joins_as_learner &&
        server->config->members_count == 1) {
        logger_log(LOGGER_ERROR,
                   "learner needs join on a node without data, which would otherwise bootstrap a "
                   "cluster of its own; set join to the Raft address of a member");
        return false;
    }
    if (founding->is_settled) {
        log->bootstrap = (struct raft_configuration){.members_count = 0};
    } else if (server->bootstrap.members_count == server->config->members_count) {
        log->bootstrap = server->bootstrap; /* A list that was put right since counts. */
    }
    struct server_standby standbys[LIMIT_MEMBERS];
    founding->is_open =
        log->bootstrap.members_count > 1 || founding->is_marked ||
        (!founding->is_settled && server_founding_list_standbys(server, standbys) > 0);
    founding->is_held = founding->is_open && !founding->is_settled;
    return true;
}

void server_founding_begin(struct server *server)
{
    server->founding.begun_ms = loop_monotonic_us() / 1000;
}

/* ---- From then on ---- */

/* There is a cluster, so this node founds none: not at its next start either. */
static void set_mark(struct server *server)
{
    if (!server->founding.is_marked &&
        data_dir_set_mark(server->config->data, DATA_DIR_JOINS) != RESULT_OK) {
        logger_log(LOGGER_WARNING, "cannot record that this node is joining a cluster: do not "
                                   "restart it until it is a member");
    }
    server->founding.is_marked = true;
}

static void join(struct server *server, const struct raft_member *member)
{
    logger_log(LOGGER_NOTICE, "%s at %s already belongs to a cluster: joining that cluster",
               member->name, member->raft_address);
    server->founding.is_settled = true;
    server->founding.standby_checks = 0;
    replica_forget_founders(server->loop.replica);
    server_join_begin(server);
}

static void say_torn(struct server *server, const struct survey *survey)
{
    if (!server->founding.is_torn) {
        server->founding.is_torn = true;
        logger_log(LOGGER_ERROR,
                   "%s at %s and %s at %s belong to different clusters, so this node joins "
                   "neither. Start it with --join and the address of a node in the right cluster",
                   survey->member->name, survey->member->raft_address, survey->other->name,
                   survey->other->raft_address);
    }
}

static void log_waiting(struct server *server, const struct raft_member *missing)
{
    if (!server->founding.is_waiting) {
        server->founding.is_waiting = true;
        logger_log(LOGGER_NOTICE,
                   "%s at %s is not responding and may have data, so this node waits for it "
                   "(bootstrap-needs-all)",
                   missing->name, missing->raft_address);
    }
}

static bool is_standby_empty(struct server *server, const struct server_standby *standby)
{
    struct server_founding *founding = &server->founding;
    switch (peer_net_get_answer(server->peers, standby->peer.id).standing) {
    case PEER_BLANK:
    case PEER_SEEKS:
        return true;
    case PEER_OWNS_US:
    case PEER_DISOWNS:
        if (!founding->is_marked) {
            logger_log(LOGGER_WARNING,
                       "the standby %s has data, so this node will not bootstrap an empty cluster. "
                       "To fail over or to discard that data, see docs/standby.md",
                       standby->name);
            set_mark(server);
        }
        break;
    case PEER_UNHEARD:
    case PEER_SILENT:
        if (founding->standby_checks % STANDBY_LOG_CHECKS == 2 && !founding->is_marked) {
            logger_log(
                LOGGER_WARNING,
                "the standby %s is not responding at %s and may have data, so this node waits "
                "for it. Start it, or remove it from expected-members (see docs/standby.md)",
                standby->name, standby->peer.address);
        }
        break;
    }
    return false;
}

/* Standbys become peers only after all voters have proved empty. Otherwise a standby of the old
 * cluster could claim this node before a restored voter does. */
static bool are_standbys_empty(struct server *server)
{
    struct server_founding *founding = &server->founding;
    if (server->loop.now_ms < founding->standby_check_ms) {
        return false;
    }
    founding->standby_check_ms = server->loop.now_ms + FOUNDING_ANSWER_MS;
    struct server_standby standbys[LIMIT_MEMBERS];
    const uint32_t count = server_founding_list_standbys(server, standbys);
    bool are_empty = !founding->is_marked;
    for (uint32_t i = 0; i < count; i++) {
        are_empty &= is_standby_empty(server, &standbys[i]);
    }
    if (!are_empty || founding->standby_checks > 0) {
        founding->standby_checks = are_empty ? 0 : founding->standby_checks + 1;
        server_sync_peers(server); /* The option may have changed since the last check. */
    }
    return are_empty;
}

static void found(struct server *server, const struct survey *survey)
{
    if (survey->missing != NULL && server->config->bootstrap_needs_all) {
        log_waiting(server, survey->missing);
        return;
    }
    if (!are_standbys_empty(server)) {
        return;
    }
    server->founding.is_held = false;
    replica_hold_founding(server->loop.replica, false);
    if (survey->missing != NULL) {
        logger_log(
            LOGGER_NOTICE,
            "%s at %s is not responding; if enough other peers respond, a new cluster is "
            "bootstrapped without it. If it holds data from an older cluster, it will not join",
            survey->missing->name, survey->missing->raft_address);
    }
}

/* Whether there is nobody left to wait for. */
static bool is_heard(struct server *server, const struct survey *survey)
{
    struct server_founding *founding = &server->founding;
    uint64_t now_ms = server->loop.now_ms;
    if (survey->is_silent && now_ms >= founding->begun_ms + FOUNDING_ANSWER_MS) {
        founding->silent_ms = now_ms;
    }
    bool is_patient = survey->knowing == NULL && founding->silent_ms != 0 &&
                      now_ms < founding->silent_ms + FOUNDING_REDIAL_MS;
    uint64_t patience_ms = is_patient ? FOUNDING_SILENT_MS : FOUNDING_MS;
    return survey->missing == NULL || now_ms >= founding->begun_ms + patience_ms;
}

static void settle(struct server *server)
{
    struct survey survey = take_survey(server);
    if (survey.knowing != NULL && !server->founding.is_marked) {
        logger_log(
            LOGGER_NOTICE,
            "%s at %s reports an existing cluster, so this node will not bootstrap a new one",
            survey.knowing->name, survey.knowing->raft_address);
        set_mark(server);
    }
    if (!is_heard(server, &survey)) {
        return;
    }
    if (survey.other != NULL) {
        say_torn(server, &survey);
    } else if (survey.member != NULL) {
        join(server, survey.member);
    } else if (survey.knowing == NULL && server->founding.is_held) {
        found(server, &survey);
    }
}

void server_founding_turn(struct server *server)
{
    struct server_founding *founding = &server->founding;
    if (!founding->is_open) {
        return;
    }
    struct replica_status status;
    replica_get_status(server->loop.replica, &status);
    if (status.raft.persisted_index > 0) {
        founding->is_open = false; /* What is in the log says whose member this node is. */
        founding->is_marked =
            founding->is_marked &&
            data_dir_clear_mark(server->config->data, DATA_DIR_JOINS) != RESULT_OK;
    } else if (!founding->is_settled && status.raft.last_index == 0) {
        founding->is_settled = peer_net_has_cluster(server->peers);
        if (founding->is_settled) {
            set_mark(server); /* A member has called, and the log follows. */
        } else {
            settle(server);
        }
    }
}
