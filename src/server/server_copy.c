/* server_copy.c -- see server_copy.h. */
#include "server/server_copy.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/hash.h"
#include "base/logger.h"
#include "replica/shard/shard_identity.h"
#include "server/server_internal.h"

/* A copy of the files has another inode, a volume snapshot another device, and a cloned machine
 * another boot ID. Returns 0 if the system does not report them. */
static uint64_t identify_directory(const char *directory)
{
    char boot_id[64];
    struct statx status;
    FILE *file = fopen("/proc/sys/kernel/random/boot_id", "re");
    if (file == NULL) {
        return 0;
    }
    size_t size = fread(boot_id, 1, sizeof(boot_id), file);
    (void)fclose(file);
    if (size == 0 || statx(AT_FDCWD, directory, 0, STATX_INO | STATX_BTIME, &status) != 0) {
        return 0;
    }
    const uint64_t facts[] = {status.stx_dev_major, status.stx_dev_minor, status.stx_ino,
                              (uint64_t)status.stx_btime.tv_sec, status.stx_btime.tv_nsec};
    return hash_bytes(hash_bytes(0, slice_of(boot_id, size)), slice_of(facts, sizeof(facts))) | 1;
}

static bool is_listed(const struct config *config, const struct raft_member *member)
{
    for (uint32_t i = 0; i < config->members_count; i++) {
        if (i != config->self_index &&
            strcmp(config->members[i].raft_address, member->raft_address) == 0) {
            return true;
        }
    }
    return false;
}

static bool lists_any(const struct config *config, const struct raft_configuration *members)
{
    for (uint32_t i = 0; i < members->members_count; i++) {
        if (is_listed(config, &members->members[i])) {
            return true;
        }
    }
    return false;
}

static uint64_t hash_of(const struct raft_member *member)
{
    return hash_bytes(member->id, slice_of_string(member->raft_address));
}

/* The marks outlast a restart, by which the log may have this node's new address but not all. */
static bool avoid_members(struct server *server, bool is_new)
{
    const struct raft_configuration *members = replica_configuration(server->loop.replica);
    const char *directory = server->config->data;
    for (uint32_t i = 0; i < members->members_count; i++) {
        const struct raft_member *member = &members->members[i];
        char mark[32];
        (void)snprintf(mark, sizeof(mark), "avoids-%016llx", (unsigned long long)hash_of(member));
        if (member->id == server->self_id || is_listed(server->config, member)) {
            continue;
        }
        if (is_new && data_dir_set_mark(directory, mark) != RESULT_OK) {
            return false;
        }
        if (data_dir_has_mark(directory, mark)) {
            server->copy.avoided[server->copy.avoided_count++] = hash_of(member);
            logger_log(LOGGER_NOTICE,
                       "not dialling %s at its former address %s, because all members have new "
                       "addresses in peers. If it has not moved, list it there with that address",
                       member->name, member->raft_address);
        }
    }
    return true;
}

static bool has_other_voter(const struct server *server, const struct raft_configuration *members)
{
    for (uint32_t i = 0; i < members->members_count; i++) {
        if (members->members[i].id != server->self_id && members->members[i].role == RAFT_VOTER) {
            return true;
        }
    }
    return false;
}

bool server_copy_open(struct server *server, const struct raft_configuration *bootstrap)
{
    const struct config *config = server->config;
    const struct raft_configuration *members = replica_configuration(server->loop.replica);
    const struct raft_member *self = raft_configuration_find(members, server->self_id);
    struct config_move move;
    server_moved_find(server, &move);
    bool has_moved = self != NULL && move.addresses.raft_address[0] != '\0';
    /* A move to loopback is never recorded, but a copy on a laptop looks just like that. */
    bool differs = self != NULL && !server->founding.is_open && config_lists_self(config) &&
                   strcmp(config->announce_raft, self->raft_address) != 0;
    /* A list with the addresses of the bootstrap is merely older than the log. */
    bool have_all_moved = differs && config->members_count > 1 && !lists_any(config, members) &&
                          !lists_any(config, bootstrap);
    shard_identity_locate(server->loop.replica, identify_directory(config->data),
                          have_all_moved || (has_moved && !has_other_voter(server, members)));
    if (has_moved && !have_all_moved && members->members_count > 1) {
        (void)snprintf(server->copy.former, sizeof(server->copy.former), "%s", self->raft_address);
    }
    return avoid_members(server, have_all_moved);
}

void server_copy_turn(struct server *server)
{
    struct server_copy *copy = &server->copy;
    if (copy->former[0] == '\0' || copy->has_twin) {
        return;
    }
    enum peer_twin twin = peer_net_find_twin(
        server->peers, copy->former, replica_configuration(server->loop.replica)->cluster_id);
    if (twin == PEER_TWIN_FOUND) {
        copy->has_twin = true;
        logger_log(LOGGER_ERROR,
                   "this node runs on a copy of the disk of the node at %s, which is still "
                   "running, so it stays away from that cluster. To move the node, stop it there "
                   "and restart it here. For a separate cluster, use quorumctl backup and restore",
                   copy->former);
    } else if (twin == PEER_TWIN_NONE) {
        copy->former[0] = '\0';
        server_sync_peers(server);
    }
}

const char *server_copy_address(const struct server *server, const struct raft_member *member)
{
    const struct config *config = server->config;
    bool is_avoided = false;
    for (uint32_t i = 0; i < server->copy.avoided_count; i++) {
        is_avoided = is_avoided || server->copy.avoided[i] == hash_of(member);
    }
    for (uint32_t i = 0; is_avoided && i < config->members_count; i++) {
        if (strcmp(config->members[i].name, member->name) == 0) {
            return config->members[i].raft_address;
        }
    }
    return is_avoided || server->copy.former[0] != '\0' ? "" : member->raft_address;
}
