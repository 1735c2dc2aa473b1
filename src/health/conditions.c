/* conditions.c -- see conditions.h. The order is that of rule_table.h. */
#include "health/conditions.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/min_max.h"
#include "base/number.h"
#include "health/info_text.h"

enum { OLD_LOCK_MS = 10 * 1000 };

#define FAIL_OVER "fail over (quorumctl init fail-over; see docs/standby.md)"

/* Appends to {1} or {2}. */
#define PUT(number, ...) buf_append_format(&check->values[(number)-1], __VA_ARGS__)

static uint64_t number_of(const struct health_check *check, const char *field)
{
    return info_text_number(check->info, field, 0);
}

/* Appends a field to {1}. False: it is empty or missing. */
static bool put_field(struct health_check *check, const char *field)
{
    char value[HEALTH_FIELD_BYTES];
    (void)info_text_value(check->info, field, value, sizeof(value));
    PUT(1, "%s", value);
    return value[0] != '\0';
}

static void add_to_list(struct buf *list, struct slice name)
{
    buf_append_format(list, "%s", buf_size(list) == 0 ? "" : ", ");
    buf_append_slice(list, name);
}

/* ---- Availability ---- */

static bool responds_as(const struct health_member *member, const char *role)
{
    return member->responds && strcmp(member->role, role) == 0;
}

static bool lacks_state(const char *info)
{
    return info_text_is(info, "raft_has_state", "no");
}

static bool cannot_apply(const char *info)
{
    return info_text_number(info, "raft_quarantined_index", 0) != 0 || lacks_state(info);
}

/* False if no voter responds. */
static bool all_responding_voters(const struct health_view *view, bool (*matches)(const char *info))
{
    bool has_voter = false;
    for (int i = 0; i < view->members_count; i++) {
        if (responds_as(&view->members[i], "voter")) {
            if (!matches(view->members[i].info)) {
                return false;
            }
            has_voter = true;
        }
    }
    return has_voter;
}

bool health_can_serve(const struct health_view *view)
{
    return view->has_majority && !all_responding_voters(view, cannot_apply);
}

bool health_if_state_lost(struct health_check *check)
{
    return all_responding_voters(check->view, lacks_state);
}

bool health_if_all_quarantined(struct health_check *check)
{
    return all_responding_voters(check->view, cannot_apply) && !health_if_state_lost(check);
}

/* A voter that lost its data need not be empty. A leader without a majority can copy the log to it
 * before stepping down, but cannot restore its right to vote. */
static bool has_lost_data(const struct health_member *member)
{
    return member->responds && (member->next_index == 1 ||
                                (member->lacks_vote && strcmp(member->role, "learner") != 0));
}

/* If starting the voters that are down would give a majority, nobody should risk a recovery. */
bool health_if_majority_empty(struct health_check *check)
{
    const struct health_view *view = check->view;
    const struct health_member *end = view->members + view->members_count;
    int empty = 0;
    int survivors = 0;
    uint64_t intact_next_index = 1;
    for (const struct health_member *member = view->members; member < end; member++) {
        if (member->responds && !has_lost_data(member)) {
            intact_next_index = max_u64(intact_next_index, member->next_index);
        }
    }
    for (const struct health_member *member = view->members; member < end; member++) {
        if (!has_lost_data(member) || member->next_index > intact_next_index) {
            add_to_list(&check->values[1], slice_of_string(member->id));
            survivors++;
        }
        if (has_lost_data(member) &&
            (responds_as(member, "voter") || responds_as(member, "joining"))) {
            add_to_list(&check->values[0], slice_of_string(member->id));
            empty += responds_as(member, "voter");
        }
    }
    if (survivors > 1) {
        PUT(2, " (only the one whose log ends latest; see quorumctl recover --help)");
    }
    return !view->has_majority && intact_next_index > 1 && empty > 0 && 2 * empty >= view->voters;
}

bool health_if_no_leader(struct health_check *check)
{
    const struct health_view *view = check->view;
    if (view->has_majority || health_if_majority_empty(check)) {
        return false;
    }
    buf_clear(&check->values[0]);
    if (2 * view->voters_in_other_cluster > view->voters) {
        check->remedy = "the voters have formed another cluster; if it has the right data, move "
                        "the remaining nodes to it; if only a standby has the data, " FAIL_OVER;
    }
    if (view->leader == NULL) {
        PUT(1, "no leader: reads and writes are refused");
    } else {
        PUT(1, "no majority: %d of %d voters follow %s", view->voters_following, view->voters,
            view->leader);
    }
    return true;
}

static int count_spare_voters(const struct health_view *view)
{
    return view->voters_following - view->voters_behind - (view->voters / 2 + 1);
}

bool health_if_tolerance(struct health_check *check)
{
    const int spare = count_spare_voters(check->view);
    if (spare == 1) {
        PUT(1, "one failure");
    } else {
        PUT(1, "%d failures", spare);
    }
    return spare > 0 && health_can_serve(check->view);
}

/* Sets {1} to a responding member with this role. False: there is none. */
static bool put_member(struct health_check *check, const char *role)
{
    for (int i = 0; i < check->view->members_count; i++) {
        if (responds_as(&check->view->members[i], role)) {
            PUT(1, "%s", check->view->members[i].id);
            return true;
        }
    }
    return false;
}

static const char PROMOTE[] = "three voters tolerate one failure: promote learners (quorumctl "
                              "promote {1}) or add nodes (quorum --join)";

bool health_if_one_voter(struct health_check *check)
{
    if (put_member(check, "learner")) {
        check->remedy = PROMOTE;
    }
    return check->view->voters == 1 && health_can_serve(check->view);
}

bool health_if_no_tolerance(struct health_check *check)
{
    const struct health_view *view = check->view;
    const int spare = count_spare_voters(view);
    if (view->voters == 2) {
        check->remedy = put_member(check, "joining")
                            ? "stop no node until {1} has caught up and become a voter"
                        : put_member(check, "learner")
                            ? PROMOTE
                            : "add a third voter to tolerate one failure (quorum --join)";
    } else if (spare + view->voters_behind > 0) {
        check->remedy = "stop no node until the voters that are behind have caught up";
    }
    return spare <= 0 && view->voters != 1 && health_can_serve(view);
}

bool health_if_member_down(struct health_check *check)
{
    const struct health_member *member = check->member;
    if (member->responds) {
        return false;
    }
    PUT(1, "%s", member->silence == NULL ? "is not responding" : member->silence);
    if (member->remedy != NULL) {
        PUT(2, "%s", member->remedy);
        check->remedy = "{2}";
    } else if (check->view->has_majority && !health_if_state_lost(check)) {
        check->remedy = "check its log for why it stopped, and restart it; if it is permanently "
                        "lost, run quorumctl remove {node}";
    }
    return true;
}

bool health_if_quarantined(struct health_check *check)
{
    const uint64_t own = number_of(check, "shard_number");
    if (info_text_number(check->info, "shard_oldest_lock_waits_for", own) != own) {
        check->remedy = "the command may be part of a committed transaction across shards. QUORUM "
                        "RETRY {1} on that node runs it again, and keeps such a transaction whole. "
                        "If it is not part of one, quorumctl skip {1} makes it fail on every node";
    }
    return number_of(check, "raft_quarantined_index") != 0 &&
           put_field(check, "raft_quarantined_index");
}

bool health_if_not_ready(struct health_check *check)
{
    const struct health_member *member = check->member;
    if (!check->view->has_majority || !member->responds || member->is_disk_low ||
        number_of(check, "raft_quarantined_index") != 0) {
        return false; /* Another rule names the cause. */
    }
    if (check->info[0] == '\0') {
        PUT(1, "it is behind");
        check->remedy = "to see its progress, run: quorumctl status";
        return member->is_behind;
    }
    if (info_text_is(check->info, "raft_catch_up_seconds_left", "-1")) {
        check->remedy = "if this lasts, check its network link, disk and CPU, or reduce the writes";
    }
    (void)put_field(check, "raft_not_ready_reason");
    return info_text_is(check->info, "raft_is_ready", "no");
}

/* ---- What the deployment should have ---- */

static const char *find_role(const struct health_view *view, struct slice id)
{
    for (int i = 0; i < view->members_count; i++) {
        if (slice_equals(id, slice_of_string(view->members[i].id))) {
            return view->members[i].role;
        }
    }
    return "none";
}

/* Lists the expected members that have a role. Returns whether a voter follows one of them. */
static bool list_expected(struct health_check *check, const char *wanted)
{
    char ids[LIMIT_MEMBERS * (LIMIT_NODE_NAME_BYTES + LIMIT_ADDRESS_BYTES)];
    bool precedes_voter = false;
    (void)info_text_value(check->info, "expected_members", ids, sizeof(ids));
    for (struct slice list = slice_of_string(ids); list.size > 0;) {
        struct slice id = slice_take_item(&list);
        id.size = strcspn((const char *)id.bytes, "=,");
        const char *role = find_role(check->view, id);
        if (strcmp(role, wanted) == 0) {
            add_to_list(&check->values[0], id);
        }
        precedes_voter |= strcmp(role, "voter") == 0 && buf_size(&check->values[0]) > 0;
    }
    return precedes_voter;
}

bool health_if_member_missing(struct health_check *check)
{
    const bool precedes_voter = list_expected(check, "none");
    bool are_all_empty = check->view->voters > 0;
    for (int i = 0; i < check->view->members_count; i++) {
        are_all_empty &= check->view->members[i].next_index == 1;
    }
    if (are_all_empty) {
        check->remedy =
            "the voters have no data; if these nodes are a standby that has it, " FAIL_OVER
            "; to start empty, run install.sh --set-aside SHARD on the voters and the standby, and "
            "then install.sh on each";
    } else if (precedes_voter) { /* A deployment lists its standby last. */
        PUT(2, "%s", check->remedy);
        check->remedy =
            "if this cluster is a recovered standby, run quorumctl init fail-over; otherwise {2}";
    }
    return (check->view->has_majority || are_all_empty) && buf_size(&check->values[0]) > 0;
}

bool health_if_roles_differ(struct health_check *check)
{
    return list_expected(check, "learner");
}

bool health_if_shard_missing(struct health_check *check)
{
    const uint64_t count = info_text_number(check->info, "shard_count", 1);
    PUT(1, "%" PRIu64, count);
    return count < number_of(check, "expected_shards");
}

/* A new leader has no count yet, but the log shows whether any archiver has ever reported. */
bool health_if_archiver_missing(struct health_check *check)
{
    return number_of(check, "expected_archivers") > 0 &&
           info_text_number(check->info, "archivers", number_of(check, "archives")) == 0;
}

bool health_if_standby_archiver_missing(struct health_check *check)
{
    return number_of(check, "expected_archivers") > 1 && number_of(check, "archivers") == 1;
}

uint64_t health_archive_lag_ms(const struct health_view *view)
{
    uint64_t least_ms = UINT64_MAX;
    for (int i = 0; i < view->members_count; i++) {
        const char *info = view->members[i].info;
        if (info_text_number(info, "archives", 0) > 0) {
            least_ms = min_u64(least_ms, info_text_number(info, "archive_lag_ms", UINT64_MAX));
        }
    }
    return least_ms;
}

bool health_if_archive_lags(struct health_check *check)
{
    const uint64_t lag_ms = health_archive_lag_ms(check->view);
    const uint64_t count = number_of(check, "archives");
    if (count > 1) {
        PUT(1, "one of %" PRIu64 " continuous archives", count);
        check->remedy = "if a location was abandoned, run quorumctl backup --forget, and the "
                        "running archivers register again; otherwise check each archiver's output";
    } else {
        PUT(1, "a continuous archive");
    }
    PUT(2, "%" PRIu64, lag_ms / 1000);
    return lag_ms != UINT64_MAX && lag_ms >= HEALTH_ARCHIVE_LAG_MS;
}

/* ---- Memory ---- */

/* Whether over 90 % of a limit is used. Sets {1} to the percentage. */
static bool is_near(struct health_check *check, uint64_t used, uint64_t limit)
{
    if (limit == 0 || used <= limit / 10 * 9) {
        return false;
    }
    PUT(1, "%.0f", 100 * (double)used / (double)limit);
    return true;
}

static bool refuses_soon(struct health_check *check, const char *used, const char *limit)
{
    return info_text_is(check->info, "maxmemory_policy", "noeviction") &&
           is_near(check, number_of(check, used), number_of(check, limit));
}

bool health_if_memory_nearly_full(struct health_check *check)
{
    return number_of(check, "maxdata") == 0 && refuses_soon(check, "used_memory", "maxmemory");
}

bool health_if_data_nearly_full(struct health_check *check)
{
    return refuses_soon(check, "data_bytes", "maxdata");
}

bool health_if_pinned_nearly_full(struct health_check *check)
{
    return refuses_soon(check, "pinned_memory", "pinned_memory_limit");
}

static bool exceeds_safe_limit(const struct health_check *check)
{
    const uint64_t safe = number_of(check, "memory_safe_limit");
    return safe != 0 && number_of(check, "memory_safe_limit_used") >= safe;
}

bool health_if_safe_limit_evicts(struct health_check *check)
{
    return exceeds_safe_limit(check) && info_text_is(check->info, "memory_safe_limit_reached", "0");
}

bool health_if_safe_limit_reached(struct health_check *check)
{
    return exceeds_safe_limit(check) && !health_if_safe_limit_evicts(check);
}

bool health_if_safe_limit_near(struct health_check *check)
{
    return !exceeds_safe_limit(check) && number_of(check, "maxmemory") == 0 &&
           is_near(check, number_of(check, "memory_safe_limit_used"),
                   number_of(check, "memory_safe_limit"));
}

bool health_if_maxmemory_too_high(struct health_check *check)
{
    const uint64_t safe = number_of(check, "memory_safe_limit");
    return safe != 0 && !exceeds_safe_limit(check) && number_of(check, "maxmemory") > safe;
}

/* ---- One node ---- */

bool health_if_disk_full(struct health_check *check)
{
    return check->member->responds && check->member->is_disk_low;
}

static bool lacks_snapshot_space(const char *info)
{
    const uint64_t left = info_text_number(info, "disk_free_bytes", UINT64_MAX);
    const uint64_t data =
        info_text_number(info, "used_memory_dataset", 0) + info_text_number(info, "cold_bytes", 0);
    return left != UINT64_MAX && (left < data || info_text_is(info, "raft_disk_state", "low"));
}

bool health_lacks_space(const char *info)
{
    return lacks_snapshot_space(info) || info_text_number(info, "disk_shortfall_bytes", 0) > 0;
}

bool health_if_disk_short(struct health_check *check)
{
    if (!health_lacks_space(check->info)) {
        return false;
    }
    info_text_put_size(&check->values[0], number_of(check, "disk_free_bytes"));
    PUT(1, " left: %s",
        lacks_snapshot_space(check->info) ? "the next snapshot may not fit"
                                          : "the space for merges is running out");
    const uint64_t wanted =
        max_u64(number_of(check, "disk_shortfall_bytes"), number_of(check, "disk_missing_bytes"));
    if (wanted > 0) {
        PUT(2, " by at least ");
        info_text_put_size(&check->values[1], wanted);
    }
    return true;
}

bool health_if_snapshot_failed(struct health_check *check)
{
    return info_text_is(check->info, "rdb_last_bgsave_status", "err");
}

bool health_if_clients_near_limit(struct health_check *check)
{
    return is_near(check, number_of(check, "connected_clients"), number_of(check, "maxclients"));
}

bool health_if_address_limit_low(struct health_check *check)
{
    return number_of(check, "address_limit_is_low") != 0;
}

bool health_if_options_differ(struct health_check *check)
{
    char field[32];
    (void)snprintf(field, sizeof(field), "raft_difference%d", check->repeat);
    return put_field(check, field);
}

bool health_if_certificate_early(struct health_check *check)
{
    return number_of(check, "tls_certificate_valid_in_seconds") > 0;
}

bool health_if_certificate_rejected(struct health_check *check)
{
    return number_of(check, "tls_files_rejected") != 0;
}

bool health_if_certificate_expiring(struct health_check *check)
{
    return info_text_number(check->info, "tls_certificate_days_left", UINT64_MAX) <
           HEALTH_CERTIFICATE_DAYS;
}

bool health_if_certificate_expired(struct health_check *check)
{
    char days[NUMBER_INT64_BYTES + 1];
    (void)info_text_value(check->info, "tls_certificate_days_left", days, sizeof(days));
    if (days[0] != '-') {
        return false;
    }
    PUT(1, "%s", days + 1);
    return true;
}

/* ---- Advice on a node's machine ---- */

double health_flush_ms(const char *info)
{
    const uint64_t flushes = info_text_number(info, "raft_db_commits", 0);
    const uint64_t us = info_text_number(info, "raft_db_fsync_usec", UINT64_MAX);
    return flushes == 0 || us == UINT64_MAX ? -1 : (double)us / (double)flushes / 1000;
}

bool health_if_disk_slow(struct health_check *check)
{
    const double flush_ms = health_flush_ms(check->info);
    PUT(1, "%.0f", flush_ms);
    return flush_ms > HEALTH_FLUSH_SLOW_MS;
}

/* Besides the data, the disk holds old row versions, merge output, and a copy for a backup or
 * another node. */
bool health_if_disk_small(struct health_check *check)
{
    enum { DISK_FACTOR = 5, DISK_BASE_BYTES = 400 * 1024 * 1024 };
    const uint64_t disk = info_text_number(check->info, "disk_size_bytes", UINT64_MAX);
    const uint64_t fitting = minus_u64(disk, DISK_BASE_BYTES) / DISK_FACTOR;
    info_text_put_size(&check->values[0], disk);
    if (fitting > 0) {
        PUT(2, ", or lower maxdata to ");
        info_text_put_size(&check->values[1], fitting);
    }
    return fitting < number_of(check, "maxdata");
}

bool health_if_memory_small(struct health_check *check)
{
    /* Below this limit, the data and a script that uses all of its 256 MB do not fit together. */
    enum { SCRIPT_LIMIT_BYTES_MIN = 512 * 1024 * 1024 };
    const uint64_t limit = number_of(check, "memory_limit");
    info_text_put_size(&check->values[0], limit);
    return limit != 0 && limit < SCRIPT_LIMIT_BYTES_MIN;
}

/* ---- What a node knows about other nodes and shards ---- */

bool health_if_shard_unreachable(struct health_check *check)
{
    const uint64_t count = number_of(check, "shard_unreachable_count");
    PUT(1, "%s", count == 1 ? "shard " : "shards ");
    (void)put_field(check, "shard_unreachable");
    PUT(1, "%s", count == 1 ? " is unreachable: its" : " are unreachable: their");
    return count > 0;
}

bool health_if_lock_old(struct health_check *check)
{
    const uint64_t age_ms = number_of(check, "shard_oldest_lock_ms");
    PUT(1, "%" PRIu64, age_ms / 1000);
    return age_ms >= OLD_LOCK_MS;
}

bool health_if_shard_not_joined(struct health_check *check)
{
    if (put_field(check, "shard_join_problem")) {
        check->remedy = "{1}";
        return true;
    }
    return info_text_is(check->info, "shard_standing", "joining");
}

bool health_if_shard_removed(struct health_check *check)
{
    return info_text_is(check->info, "shard_standing", "removed");
}

/* A full cache is normal, and all shards have the same maxmemory and policy. */
bool health_if_shard_nearly_full(struct health_check *check)
{
    const struct health_memory *memory = &check->view->other_shards[check->repeat];
    PUT(2, "%d", check->repeat);
    return is_near(check, memory->used, memory->limit) &&
           (number_of(check, "maxmemory") == 0 ||
            info_text_is(check->info, "maxmemory_policy", "noeviction"));
}

bool health_if_versions_differ(struct health_check *check)
{
    const struct health_member *first = NULL;
    for (int i = 0; i < check->view->members_count; i++) {
        const struct health_member *member = &check->view->members[i];
        if (!member->responds || member->version[0] == '\0') {
            continue;
        }
        first = first == NULL ? member : first;
        if (strcmp(member->version, first->version) != 0) {
            PUT(1, "%s runs %s", first->id, first->version);
            PUT(2, "%s runs %s", member->id, member->version);
            return true;
        }
    }
    return false;
}

bool health_if_level_held_back(struct health_check *check)
{
    return put_field(check, "raft_level_waits_for");
}
