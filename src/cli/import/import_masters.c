/* import_masters.c -- see import_masters.h. Source: Redis documentation, "CLUSTER NODES". */
#include "cli/import/import_masters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "cli/ctl_info.h"

enum { ANSWER_SECONDS = 2 };

/* The columns of a line, before the slots. */
enum { COLUMN_ID, COLUMN_ADDRESS, COLUMN_FLAGS, COLUMNS = 8 };

/* One node's reply. */
struct map {
    struct import_masters masters;
    char own_id[IMPORT_HISTORY_BYTES];
    bool is_migrating; /* the node imports or exports a slot */
};

void import_masters_free(struct import_masters *masters)
{
    mem_free(masters->all);
    *masters = (struct import_masters){.count = 0};
}

/* Reads "ip:port@bus-port[,hostname[,...]]". A node that knows no other one leaves out its IP. A
 * certificate is more likely to name the hostname. */
static bool read_address(char *text, struct ctl_target *node)
{
    char *address = strsep(&text, ",");
    const char *hostname = strsep(&text, ",");
    address[strcspn(address, "@")] = '\0';
    char *colon = strrchr(address, ':');
    uint64_t port = 0;
    if (colon == NULL || !number_parse_uint64(slice_of_string(colon + 1), &port) ||
        port > UINT16_MAX) {
        return false;
    }
    *colon = '\0';
    bool uses_name = node->tls != NULL && hostname != NULL && hostname[0] != '\0';
    if (uses_name || address[0] != '\0') {
        (void)snprintf(node->host, sizeof(node->host), "%s", uses_name ? hostname : address);
    }
    node->port = (int)port;
    return true;
}

static bool read_line(char *line, const struct ctl_target *asked, struct map *map)
{
    char *columns[COLUMNS];
    for (int i = 0; i < COLUMNS; i++) {
        columns[i] = strsep(&line, " ");
    }
    if (columns[COLUMNS - 1] == NULL) {
        return false;
    }
    if (strstr(columns[COLUMN_FLAGS], "myself") != NULL) {
        (void)snprintf(map->own_id, sizeof(map->own_id), "%s", columns[COLUMN_ID]);
    }
    struct import_master master = {.node = *asked};
    for (const char *word; (word = strsep(&line, " ")) != NULL;) {
        map->is_migrating = map->is_migrating || word[0] == '[';
        if (word[0] != '[' && word[0] != '\0' &&
            !slot_set_parse(slice_of_string(word), &master.slots)) {
            return false;
        }
    }
    if (slot_set_count(&master.slots) == 0) {
        return true;
    }
    struct import_masters *masters = &map->masters;
    (void)snprintf(master.id, sizeof(master.id), "%s", columns[COLUMN_ID]);
    bool has_address = read_address(columns[COLUMN_ADDRESS], &master.node);
    masters->all = mem_grow(masters->all, masters->count, &masters->capacity, sizeof(master));
    masters->all[masters->count++] = master;
    return has_address;
}

static int compare_first_slots(const void *one, const void *other)
{
    struct slot_range a = {0, 0};
    struct slot_range b = {0, 0};
    (void)slot_set_next_range(&((const struct import_master *)one)->slots, 0, &a);
    (void)slot_set_next_range(&((const struct import_master *)other)->slots, 0, &b);
    return (int)a.first - (int)b.first;
}

/* Overwrites the reply's text. Returns what is wrong with the cluster, or NULL. */
static const char *read_map(redisReply *reply, const struct ctl_target *asked, struct map *map)
{
    static const char unreadable[] = "its slot map is not available through CLUSTER NODES";
    char *rest = reply->str;
    if (reply->type != REDIS_REPLY_STRING) {
        return unreadable;
    }
    for (char *line; (line = strsep(&rest, "\r\n")) != NULL;) {
        if (line[0] != '\0' && !read_line(line, asked, map)) {
            return unreadable;
        }
    }
    if (map->masters.count > 1) {
        qsort(map->masters.all, map->masters.count, sizeof(*map->masters.all), compare_first_slots);
    }
    return map->is_migrating ? import_resharded : NULL;
}

static bool covers_all_slots(const struct import_masters *masters)
{
    struct slot_set slots = {{0}};
    for (uint32_t i = 0; i < masters->count; i++) {
        slot_set_add(&slots, &masters->all[i].slots);
    }
    return slot_set_count(&slots) == HASH_SLOTS;
}

/* Sends a command with one argument. The reply belongs to query. NULL: the failure was printed. */
static redisReply *ask(struct import_control *control, struct import_pipeline *query,
                       const char *name, const char *argument)
{
    import_pipeline_clear(query);
    (void)import_pipeline_ask(query, name, slice_of_string(argument));
    return import_control_query(control, query) ? query->replies[0] : NULL;
}

static bool accept_map(const struct import_control *control, struct map *map, const char *problem)
{
    if (problem != NULL) {
        (void)import_source_complain(control->source, problem);
        import_masters_free(&map->masters);
    }
    return problem == NULL;
}

bool import_masters_find(struct import_control *control, struct import_masters *out)
{
    struct import_pipeline query = {.count = 0};
    struct map map = {.is_migrating = false};
    redisReply *reply = ask(control, &query, "INFO", "cluster");
    /* A Quorum node with cluster-enabled is one source, whatever its CLUSTER NODES lists. */
    bool is_cluster = reply != NULL && reply->type == REDIS_REPLY_STRING && !control->is_quorum &&
                      ctl_info_number(reply->str, "cluster_enabled", 0) == 1;
    reply = is_cluster ? ask(control, &query, "CLUSTER", "NODES") : reply;
    bool is_found = reply != NULL;
    if (is_found && is_cluster) {
        const char *problem = read_map(reply, &control->source->node, &map);
        if (problem == NULL && !covers_all_slots(&map.masters)) {
            problem = "some of its cluster's slots have no master";
        }
        is_found = accept_map(control, &map, problem);
    }
    /* The user's address may be the only one that reaches this node from here. */
    if (map.masters.count == 1 && strcmp(map.masters.all[0].id, map.own_id) == 0) {
        map.masters.all[0].node = control->source->node;
    }
    import_pipeline_clear(&query);
    *out = map.masters;
    return is_found;
}

static const char *find_change(const struct import_masters *before, uint32_t index,
                               const struct map *now)
{
    bool has_same_ids = strcmp(now->own_id, before->all[index].id) == 0;
    if (now->masters.count != before->count) {
        return import_resharded;
    }
    for (uint32_t i = 0; i < before->count; i++) {
        const struct import_master *master = &now->masters.all[i];
        if (memcmp(&master->slots, &before->all[i].slots, sizeof(master->slots)) != 0) {
            return import_resharded;
        }
        has_same_ids = has_same_ids && strcmp(master->id, before->all[i].id) == 0;
    }
    return has_same_ids ? NULL : "another node has replaced a master of its cluster";
}

/* The caller frees the reply. NULL: the node does not answer now. */
static redisReply *ask_once(struct import_control *control)
{
    static const char *words[] = {"CLUSTER", "NODES"};
    char error[CTL_ERROR_BYTES];
    if (control->context == NULL) {
        control->context = ctl_connect(&control->source->node, error, sizeof(error));
    }
    redisReply *reply = control->context == NULL
                            ? NULL
                            : ctl_call(control->context, ANSWER_SECONDS, 2, words, error);
    if (reply == NULL) {
        import_control_close(control);
    }
    return reply;
}

bool import_masters_check(const struct import_masters *masters, uint32_t index,
                          struct import_control *control, bool is_patient)
{
    struct import_pipeline query = {.count = 0};
    struct map map = {.is_migrating = false};
    redisReply *reply = is_patient ? ask(control, &query, "CLUSTER", "NODES") : ask_once(control);
    bool is_same = !is_patient;
    if (reply != NULL) {
        const char *problem = read_map(reply, &control->source->node, &map);
        is_same = accept_map(control, &map,
                             problem != NULL ? problem : find_change(masters, index, &map));
    }
    if (!is_patient) {
        freeReplyObject(reply);
    }
    import_masters_free(&map.masters);
    import_pipeline_clear(&query);
    return is_same;
}
