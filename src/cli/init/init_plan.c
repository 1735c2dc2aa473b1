/* init_plan.c -- see init_plan.h. */
#include "cli/init/init_plan.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/number.h"
#include "cli/ctl_settings.h"
#include "kv/keyspace/keyspace_limits.h"

#define MB (UINT64_C(1) << 20)

enum { NODE_MB_MIN = 128 };

void init_machine_put_address(const struct init_machine *machine, uint32_t port, struct buf *out)
{
    buf_append_format(out, strchr(machine->host, ':') != NULL ? "[%s]:%u" : "%s:%u", machine->host,
                      port);
}

/* Host names ignore case, and an IPv6 address may have brackets and several spellings. */
static bool normalize(struct slice text, char out[INIT_HOST_BYTES])
{
    if (text.size > 2 && text.bytes[0] == '[' && text.bytes[text.size - 1] == ']') {
        text = slice_of(text.bytes + 1, text.size - 2);
    }
    size_t size = 0;
    for (; size < text.size && size < INIT_HOST_BYTES - 1; size++) {
        out[size] = (char)tolower(text.bytes[size]);
    }
    out[size] = '\0';
    const bool is_whole = strlen(out) == text.size;
    struct in6_addr address;
    if (inet_pton(AF_INET6, out, &address) == 1) {
        (void)inet_ntop(AF_INET6, &address, out, INIT_HOST_BYTES);
    }
    return is_whole;
}

struct init_machine *init_plan_find(struct init_plan *plan, struct slice host)
{
    char name[INIT_HOST_BYTES];
    for (uint32_t i = 0; i < plan->machines_count && normalize(host, name); i++) {
        if (strcmp(plan->machines[i].host, name) == 0) {
            return &plan->machines[i];
        }
    }
    return NULL;
}

static const char *check_host(const char *host)
{
    struct in6_addr address;
    const size_t size = strlen(host);
    if (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0) {
        return "give an address at which the other machines reach this one";
    }
    if (inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1) {
        return NULL;
    }
    if (strpbrk(host, ":@/=") != NULL) {
        return "give only a host name or an IP address, without a user, an ID or a port";
    }
    return strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789.-_") == size &&
                   strspn(host, "0123456789.") < size && isalnum((unsigned char)host[0]) &&
                   isalnum((unsigned char)host[size - 1]) && strstr(host, "..") == NULL
               ? NULL
               : "it is neither a host name nor an IP address";
}

const char *init_plan_add(struct init_plan *plan, struct slice host, struct slice zone,
                          struct init_machine **out)
{
    struct init_machine *machine = init_plan_find(plan, host);
    if (!placement_is_zone(zone)) {
        return "its zone may have up to 63 letters, digits, '-', '_', '.' and '/'";
    }
    if (machine == NULL) {
        if (plan->machines_count == INIT_MACHINES_MAX) {
            return "a deployment may have 256 machines at most";
        }
        machine = &plan->machines[plan->machines_count];
        *machine = (struct init_machine){.shards = 0};
        const char *problem = normalize(host, machine->host) ? check_host(machine->host)
                                                             : "a host name has 253 bytes at most";
        if (problem != NULL) {
            return problem;
        }
        for (size_t i = 0; i < sizeof(machine->id) - 1 && machine->host[i] != '\0'; i++) {
            machine->id[i] = (char)(machine->host[i] == ':' ? '_' : machine->host[i]);
        }
        plan->machines_count++;
    }
    if (zone.size > 0) {
        (void)snprintf(machine->zone, sizeof(machine->zone), "%.*s", (int)zone.size,
                       (const char *)zone.bytes);
    }
    *out = machine;
    return NULL;
}

void init_plan_remove(struct init_plan *plan, struct init_machine *machine)
{
    const struct init_machine *last = &plan->machines[--plan->machines_count];
    memmove(machine, machine + 1, (size_t)(last - machine) * sizeof(*machine));
}

const char *init_plan_set_memory(struct init_plan *plan, struct slice size)
{
    static const struct number_unit units[] = {
        {"", 1},           {"m", MB},          {"mb", MB},      {"mib", MB}, {"g", 1024 * MB},
        {"gb", 1024 * MB}, {"gib", 1024 * MB}, {"tb", MB * MB}, {NULL, 0}};
    return number_parse_with_unit(size, units, &plan->memory_bytes) &&
                   (plan->memory_bytes == 0 || plan->memory_bytes >= MB)
               ? NULL
               : "write the memory as an integer with a unit, such as 16gb or 1500mb";
}

/* The location is written into files of the shell and of systemd. */
const char *init_plan_set_archive(struct init_plan *plan, struct slice location)
{
    char *text = plan->archive;
    (void)snprintf(text, INIT_ARCHIVE_BYTES, "%.*s", (int)location.size,
                   (const char *)location.bytes);
    const bool is_s3 = strncmp(text, "s3://", 5) == 0 && isalnum((unsigned char)text[5]);
    if (!is_s3 && (text[0] != '/' || text[strspn(text, "/")] == '\0')) {
        return "the archive is s3://BUCKET/PREFIX, or the absolute path of a directory on the "
               "machines";
    }
    static const char *const hidden[] = {"/home/", "/root/", "/tmp/", "/var/tmp/",
                                         "/var/lib/quorum/"};
    for (size_t i = 0; i < sizeof(hidden) / sizeof(hidden[0]); i++) {
        if (strncmp(text, hidden[i], strlen(hidden[i])) == 0) {
            return "the archiver's service cannot use home, temporary or data directories; choose "
                   "one such as /srv/quorum";
        }
    }
    return strlen(text) == location.size && config_word_is_bare(location) &&
                   strpbrk(text, "%$`") == NULL
               ? NULL
               : "the archive's location may have up to 1023 ASCII characters, without blanks, "
                 "quotes, backslashes, '%' and '$'";
}

void init_plan_sort(struct init_plan *plan)
{
    for (uint32_t i = 0, voters = 0; i < plan->machines_count; i++) {
        const struct init_machine machine = plan->machines[i];
        if (!machine.is_standby) {
            struct init_machine *first = &plan->machines[voters];
            memmove(first + 1, first, (i - voters++) * sizeof(machine));
            *first = machine;
        }
    }
}

uint32_t init_plan_count_voters(const struct init_plan *plan, uint32_t shard)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < plan->machines_count; i++) {
        count += init_machine_has(&plan->machines[i], shard) && !plan->machines[i].is_standby;
    }
    return count;
}

const char *init_plan_set_balancer(struct init_plan *plan, struct slice names)
{
    size_t size = 0;
    plan->balancer[0] = '\0';
    if (slice_is_word(names, "none")) {
        return NULL;
    }
    do {
        char name[INIT_HOST_BYTES];
        if (!normalize(slice_take_item(&names), name) || check_host(name) != NULL) {
            return "give the load balancer's host names or IP addresses, separated by commas and "
                   "without a port, or none";
        }
        size += (size_t)snprintf(plan->balancer + size, INIT_BALANCER_BYTES - size, "%s%s",
                                 size == 0 ? "" : ",", name);
    } while (names.size > 0 && size < INIT_BALANCER_BYTES);
    return size < INIT_BALANCER_BYTES ? NULL
                                      : "the load balancer's names may have 1023 bytes in total";
}

const char *init_plan_set_redis_compat(struct init_plan *plan, struct slice version)
{
    for (uint32_t i = 0; redis_compat_names[i] != NULL; i++) {
        if (slice_is_word(version, redis_compat_names[i])) {
            plan->redis_compat = i;
            return NULL;
        }
    }
    return "redis-compat is 7.0, 7.4 or 8";
}

const char *init_plan_set_clients(struct init_plan *plan, struct slice kinds)
{
    plan->has_sentinel_clients = plan->has_cluster_clients = false;
    do {
        const struct slice kind = slice_take_item(&kinds);
        if (slice_is_word(kind, "sentinel")) {
            plan->has_sentinel_clients = true;
        } else if (slice_is_word(kind, "cluster")) {
            plan->has_cluster_clients = true;
        } else if (!slice_is_word(kind, "none")) {
            return "the clients are sentinel, cluster, both with a comma, or none";
        }
    } while (kinds.size > 0);
    return NULL;
}

void init_plan_remove_shard(struct init_plan *plan, uint32_t shard)
{
    for (uint32_t i = plan->machines_count; i-- > 0;) {
        plan->machines[i].shards &= ~(UINT64_C(1) << shard);
        if (plan->machines[i].shards == 0) {
            init_plan_remove(plan, &plan->machines[i]);
        }
    }
}

uint32_t init_plan_count_members(const struct init_plan *plan, uint32_t shard)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < plan->machines_count; i++) {
        count += init_machine_has(&plan->machines[i], shard);
    }
    return count;
}

uint64_t init_plan_removed_shards(const struct init_plan *plan)
{
    uint64_t removed = 0;
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        removed |= (uint64_t)(init_plan_count_members(plan, shard) == 0) << shard;
    }
    return removed;
}

const struct init_machine *init_plan_member(const struct init_plan *plan, uint32_t shard,
                                            uint32_t position)
{
    for (uint32_t i = 0;; i++) {
        ASSERT(i < plan->machines_count);
        if (init_machine_has(&plan->machines[i], shard) && position-- == 0) {
            return &plan->machines[i];
        }
    }
}

static const char *check_machine(const struct init_plan *plan, const struct init_machine *machine)
{
    const uint64_t nodes = (uint64_t)__builtin_popcountll(machine->shards);
    const char *host = machine->host;
    for (const struct init_machine *other = plan->machines; other < machine; other++) {
        if (strcmp(other->id, machine->id) == 0) {
            return "two hosts begin with the same 63 characters, which are a node's ID; use "
                   "shorter names, or addresses";
        }
    }
    if (plan->machines_count > 1 && (strcmp(host, "localhost") == 0 ||
                                     strcmp(host, "127.0.0.1") == 0 || strcmp(host, "::1") == 0)) {
        return "other machines cannot reach localhost; give each machine's own address, or use "
               "'make cluster' for a cluster on one machine";
    }
    for (struct slice names = slice_of_string(plan->balancer); names.size > 0;) {
        if (slice_is_word(slice_take_item(&names), host)) {
            return "the load balancer uses the nodes' ports, so give it a machine of its own";
        }
    }
    if (plan->memory_bytes != 0 && plan->memory_bytes < nodes * NODE_MB_MIN * MB) {
        return "the memory must leave 128mb or more for each node of a machine; raise it with "
               "--memory";
    }
    return nodes > 0 ? NULL
                     : "the file 'plan' has a machine that no line 'shard' lists; add it to one, "
                       "or remove it";
}

const char *init_plan_check(const struct init_plan *plan)
{
    const char *problem = plan->shards_count == 0 ? "the plan has no shard" : NULL;
    if (plan->has_sentinel_clients && init_plan_count_shards(plan) > 1) {
        return "Sentinel clients work only with one shard; use --clients cluster, or --clients "
               "none with --load-balancer";
    }
    for (uint32_t i = 0; i < plan->shards_count && problem == NULL; i++) {
        const uint32_t count = init_plan_count_members(plan, i);
        if (i > 0 && count == 0) {
            continue;
        }
        problem = count == 0 ? "shard 0 cannot be removed; list its machines in the file 'plan'"
                  : init_plan_count_voters(plan, i) == 0
                      ? "a shard would have only standby machines; use switch-over or fail-over to "
                        "make them voters"
                  : count > LIMIT_MEMBERS ? "a shard may have 16 machines at most; use add-shard "
                                            "for the others"
                                          : NULL;
    }
    for (uint32_t i = 0; i < plan->machines_count && problem == NULL; i++) {
        problem = check_machine(plan, &plan->machines[i]);
    }
    return problem;
}

static const char *take_shard(struct init_plan *plan, const struct config_words *words)
{
    if (plan->shards_count == LIMIT_SHARDS) {
        return "a cluster may have 64 shards at most";
    }
    for (uint32_t i = 1; i < words->count; i++) {
        struct init_machine *machine = init_plan_find(plan, words->items[i]);
        if (machine == NULL) {
            return "each host of a shard needs an earlier line 'machine HOST'";
        }
        machine->shards |= UINT64_C(1) << plan->shards_count;
    }
    plan->shards_count++;
    return NULL;
}

static const char *take_line(const struct config_words *words, void *context)
{
    const struct slice *items = words->items;
    struct init_machine *machine;
    if (slice_is_word(items[0], words->count == 1 ? "removed-shard" : "shard")) {
        return take_shard(context, words);
    }
    const bool is_standby = slice_is_word(items[0], "standby");
    if ((is_standby || slice_is_word(items[0], "machine")) &&
        (words->count == 2 || words->count == 3)) {
        const char *problem = init_plan_add(
            context, items[1], words->count == 3 ? items[2] : SLICE_LITERAL(""), &machine);
        if (problem == NULL) {
            machine->is_standby = is_standby;
        }
        return problem;
    }
    if (slice_is_word(items[0], "revision") && words->count == 2) {
        return number_parse_uint64(items[1], &((struct init_plan *)context)->revision)
                   ? NULL
                   : "the revision is an integer";
    }
    if (slice_is_word(items[0], "memory") && words->count == 2) {
        return init_plan_set_memory(context, items[1]);
    }
    if (slice_is_word(items[0], "load-balancer") && words->count == 2) {
        return init_plan_set_balancer(context, items[1]);
    }
    if (slice_is_word(items[0], "clients") && words->count == 2) {
        return init_plan_set_clients(context, items[1]);
    }
    if (slice_is_word(items[0], "redis-compat") && words->count == 2) {
        return init_plan_set_redis_compat(context, items[1]);
    }
    return slice_is_word(items[0], "archive") && words->count == 2
               ? init_plan_set_archive(context, items[1])
               : "expected memory SIZE, archive LOCATION, load-balancer LIST, clients LIST, "
                 "redis-compat VERSION, machine HOST [ZONE] or shard HOST...";
}

bool init_plan_parse(struct slice text, const char *path, struct init_plan *out)
{
    return ctl_settings_parse(text, path, take_line, out);
}

void init_plan_write(const struct init_plan *plan, struct buf *out)
{
    buf_append_format(out,
                      "# The machines and shards of this deployment; see quorumctl init --help.\n");
    buf_append_format(out, "revision %llu\n", (unsigned long long)plan->revision);
    if (plan->memory_bytes != 0) {
        buf_append_format(out, "memory %llumb\n", (unsigned long long)(plan->memory_bytes / MB));
    }
    if (plan->archive[0] != '\0') {
        buf_append_format(out, "archive %s\n", plan->archive);
    }
    if (plan->balancer[0] != '\0') {
        buf_append_format(out, "load-balancer %s\n", plan->balancer);
    }
    if (plan->redis_compat != REDIS_COMPAT_7_0) {
        buf_append_format(out, "redis-compat %s\n", redis_compat_names[plan->redis_compat]);
    }
    if (plan->has_sentinel_clients || plan->has_cluster_clients) {
        buf_append_format(out, "clients %s\n",
                          !plan->has_cluster_clients   ? "sentinel"
                          : plan->has_sentinel_clients ? "sentinel,cluster"
                                                       : "cluster");
    }
    for (uint32_t i = 0; i < plan->machines_count; i++) {
        const struct init_machine *machine = &plan->machines[i];
        buf_append_format(out, "%s %s%s%s\n", machine->is_standby ? "standby" : "machine",
                          machine->host, machine->zone[0] == '\0' ? "" : " ", machine->zone);
    }
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        buf_append_format(out,
                          init_plan_count_members(plan, shard) == 0 ? "removed-shard" : "shard");
        for (uint32_t i = 0; i < init_plan_count_members(plan, shard); i++) {
            buf_append_format(out, " %s", init_plan_member(plan, shard, i)->host);
        }
        buf_append_byte(out, '\n');
    }
}
