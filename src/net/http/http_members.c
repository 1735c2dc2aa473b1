/* http_members.c -- /cluster/members, and the routes that change the membership. */
#include "base/assert.h"
#include "net/http/http_internal.h"
#include "replica/members/lag.h"
#include "replica/members/member_version.h"
#include "replica/service.h"

static const struct raft_progress *find_progress(const struct raft_progress *rows, uint32_t count,
                                                 uint64_t id)
{
    for (uint32_t i = 0; i < count; i++) {
        if (rows[i].id == id) {
            return &rows[i];
        }
    }
    return NULL;
}

/* The address in the Raft log, or if the log has none, the address that the peer reports. */
static void put_address(struct jsonw *json, const char *name, const char *logged,
                        const char *reported)
{
    jsonw_text(json, name, logged[0] != '\0' ? logged : reported);
}

/* A node knows its own progress, and a leader also that of the others. Otherwise both are null. */
static void put_progress(struct jsonw *json, uint64_t member, const struct raft_status *status,
                         const struct raft_progress *progress)
{
    if (member == status->id) {
        jsonw_uint(json, "matchIndex", status->persisted_index);
        jsonw_bool(json, "reachable", true);
    } else if (progress != NULL) {
        jsonw_uint(json, "matchIndex", progress->match_index);
        jsonw_bool(json, "reachable", progress->recently_active);
    } else {
        jsonw_null(json, "matchIndex");
        jsonw_null(json, "reachable");
    }
}

static void put_details(const struct http_server *server, struct jsonw *json,
                        const struct raft_member *member, const struct raft_status *status,
                        const struct raft_progress *progress)
{
    static const struct peer_node_info NOTHING;
    struct replica *replica = server->loop->replica;
    const struct peer_node_info *info = replica_peer_info(replica, member->id);
    info = info == NULL ? &NOTHING : info;
    char spare[LIMIT_NODE_NAME_BYTES];
    jsonw_begin_object(json, NULL);
    jsonw_text(json, "id", http_member_name(server, member, spare));
    put_address(json, "raftAddr", member->raft_address, info->raft_address);
    jsonw_text(json, "httpAddr", replica_node_http_address(replica, member->id));
    if (info->https_address[0] != '\0') {
        jsonw_text(json, "httpsAddr", info->https_address);
    }
    put_address(json, "redisAddr", member->redis_address, info->redis_address);
    jsonw_text(json, "role", raft_member_role_text(member->role));
    put_progress(json, member->id, status, progress);
    if (lag_is_member_behind(replica, member->id)) {
        jsonw_bool(json, "behind", true);
    }
    if (member->id != status->id) {
        struct host_peer link;
        const struct replica_host *host = replica_host(replica);
        host->get_peer(host->context, member->id, &link);
        jsonw_bool(json, "connected", link.is_connected);
    }
    if (info->is_disk_low) {
        jsonw_text(json, "disk", "low");
    }
    http_member_put_version(server, json, "version", member->id);
    uint32_t level = member_version_level(replica, member->id);
    if (level > 0) {
        jsonw_uint(json, "level", level);
    } else {
        jsonw_null(json, "level");
    }
    http_member_put_placement(server, json, member->id);
    jsonw_end_object(json);
}

void http_members_list(struct http_request *request)
{
    struct http_server *server = request->server;
    struct replica *replica = server->loop->replica;
    const struct raft_member *members[LIMIT_MEMBERS];
    uint32_t members_count = replica_members_by_name(replica, members);
    struct raft_progress rows[LIMIT_MEMBERS];
    uint32_t rows_count = replica_get_progress(replica, rows, LIMIT_MEMBERS);
    struct replica_status status;
    replica_get_status(replica, &status);
    char spare[LIMIT_NODE_NAME_BYTES];
    struct jsonw json = http_reply_begin(request);
    jsonw_begin_array(&json, "members");
    for (uint32_t i = 0; i < members_count; i++) {
        jsonw_text(&json, NULL, http_member_name(server, members[i], spare));
    }
    jsonw_end_array(&json);
    jsonw_begin_array(&json, "details");
    for (uint32_t i = 0; i < members_count; i++) {
        put_details(server, &json, members[i], &status.raft,
                    find_progress(rows, rows_count, members[i]->id));
    }
    jsonw_end_array(&json);
    jsonw_uint(&json, "level", status.level);
    jsonw_text(&json, "levelWaitsFor", member_version_awaited(replica));
    http_reply_end(request, &json, 200);
}

/* ---- Changes ---- */

/* The leader is named with every refusal: it is the one that knows why. */
static void on_reply(struct http_request *request, const struct reply_element *reply)
{
    if (reply->kind == REPLY_KIND_ERROR) {
        http_reply_error_with_leader(request, http_command_status(reply->text), reply->text);
        return;
    }
    if (reply->kind != REPLY_KIND_INTEGER) {
        http_reply_error(request, 500, "unexpected reply");
        return;
    }
    struct jsonw json = http_reply_begin(request);
    jsonw_bool(&json, "ok", true);
    jsonw_int(&json, "index", reply->integer);
    http_reply_end(request, &json, 200);
}

static void add_word(struct http_request *request, struct slice word)
{
    ASSERT(request->arguments_count < HTTP_ARGUMENTS_MAX);
    request->arguments[request->arguments_count++] = word;
}

static void add_option(struct http_request *request, struct slice option, struct slice value)
{
    if (value.size > 0) {
        add_word(request, option);
        add_word(request, value);
    }
}

static void begin_command(struct http_request *request, struct slice subcommand, struct slice node)
{
    request->on_reply = on_reply;
    request->acts_when_offered = true;
    add_word(request, SLICE_LITERAL("QUORUM"));
    add_word(request, subcommand);
    add_word(request, node);
}

void http_members_add(struct http_request *request)
{
    struct slice node_id;
    struct slice raft_address;
    struct slice http_address;
    struct slice redis_address;
    bool is_learner;
    bool is_forced;
    if (!http_request_member(request, "nodeId", &node_id) ||
        !http_request_member(request, "raftAddr", &raft_address) ||
        !http_request_member(request, "httpAddr", &http_address) ||
        !http_request_member(request, "redisAddr", &redis_address) ||
        !http_request_flag(request, "learner", &is_learner) ||
        !http_request_flag(request, "force", &is_forced)) {
        http_reply_error(request, 400, "invalid JSON");
        return;
    }
    if (node_id.size == 0 || raft_address.size == 0) {
        http_reply_error(request, 400, "nodeId and raftAddr required");
        return;
    }
    begin_command(request, SLICE_LITERAL("ADD"), node_id);
    add_word(request, raft_address);
    add_option(request, SLICE_LITERAL("HTTP"), http_address);
    add_option(request, SLICE_LITERAL("REDIS"), redis_address);
    if (is_learner) {
        add_word(request, SLICE_LITERAL("LEARNER"));
    }
    if (is_forced) {
        add_word(request, SLICE_LITERAL("FORCE"));
    }
    http_command_execute(request);
}

static void change_member(struct http_request *request, struct slice subcommand)
{
    struct slice node_id;
    bool is_forced;
    if (!http_request_member(request, "nodeId", &node_id) ||
        !http_request_flag(request, "force", &is_forced)) {
        http_reply_error(request, 400, "invalid JSON");
        return;
    }
    if (node_id.size == 0) {
        http_reply_error(request, 400, "nodeId required");
        return;
    }
    begin_command(request, subcommand, node_id);
    if (is_forced) {
        add_word(request, SLICE_LITERAL("FORCE"));
    }
    http_command_execute(request);
}

void http_members_remove(struct http_request *request)
{
    change_member(request, SLICE_LITERAL("REMOVE"));
}

void http_members_promote(struct http_request *request)
{
    change_member(request, SLICE_LITERAL("PROMOTE"));
}

void http_members_demote(struct http_request *request)
{
    change_member(request, SLICE_LITERAL("DEMOTE"));
}
