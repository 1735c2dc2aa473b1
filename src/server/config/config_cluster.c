/* config_cluster.c -- see config_cluster.h. */
#include "server/config/config_cluster.h"

#include "server/config/config_internal.h"

#define SAFE_EVICTION_OFFSET offsetof(struct config, replica.memory.evicts_at_safe_limit)

bool config_sets_safe_eviction(const struct config *config)
{
    const struct config_directive *directive =
        config_table_find_for_client(SLICE_LITERAL(OPTION_SAFE_EVICTION));
    return config->origins[config_table_index(directive)].source != CONFIG_FROM_DEFAULT;
}

static bool is_of_cluster(uint32_t i)
{
    return (config_table[i].flags & CONFIG_CLUSTER) != 0;
}

void config_show(const struct config *config, const struct cluster_options *cluster,
                 struct config *out)
{
    const uint32_t json_choice = cluster == NULL ? JSON_CHOICE_UNSET : cluster->json_choice;
    *out = *config;
    out->replica.json_choice = json_choice == JSON_CHOICE_YES ? JSON_CHOICE_YES : JSON_CHOICE_NO;
    out->replica.redis_compat = cluster == NULL ? REDIS_COMPAT_7_0 : cluster->redis_compat;
    out->replica.memory.evicts_at_safe_limit =
        cluster != NULL && cluster_options_evict_at_safe_limit(
                               cluster, config_sets_safe_eviction(config) &&
                                            !config->replica.memory.evicts_at_safe_limit);
    if (cluster == NULL) {
        return;
    }
    out->replica.search_dialect = (uint32_t)cluster->search_dialect;
    out->replica.search_scorer = cluster->search_scorer;
    out->replica.limits = cluster->limits;
    out->replica.budgets = cluster->budgets;
    if (cluster->has_memory) {
        out->replica.memory.bytes_max = (uint64_t)cluster->memory_bytes_max;
        out->replica.memory.policy = cluster->memory_policy;
    }
    for (uint32_t i = 0; i < config_table_count; i++) {
        /* CONFIG REWRITE must not add a line that an earlier version would refuse. */
        const size_t offset = config_table[i].offset;
        bool is_unset = offset == offsetof(struct config, replica.json_choice)
                            ? json_choice == JSON_CHOICE_UNSET
                            : offset == SAFE_EVICTION_OFFSET && !cluster->has_safe_eviction;
        is_unset |= offset == offsetof(struct config, replica.search_dialect) &&
                    !cluster->offers_search_defaults;
        bool is_unused = is_unset && config->origins[i].source == CONFIG_FROM_DEFAULT;
        if (is_of_cluster(i) && !is_unused &&
            !config_value_is_same(&config_table[i], config, out)) {
            out->origins[i] = (struct config_origin){CONFIG_FROM_CLUSTER, 0};
        }
    }
}

uint32_t config_own_pairs(const struct slice *pairs, uint32_t pairs_count, struct slice *out)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < pairs_count; i++) {
        const struct config_directive *directive = config_table_find_for_client(pairs[2 * i]);
        if (directive == NULL || !is_of_cluster(config_table_index(directive))) {
            if (out != NULL) {
                out[2 * count] = pairs[2 * i];
                out[2 * count + 1] = pairs[2 * i + 1];
            }
            count++;
        }
    }
    return count;
}

void config_describe_change(const struct config *next, const struct cluster_options *cluster,
                            const struct slice *pairs, uint32_t pairs_count,
                            struct cluster_options_change *change)
{
    struct buf value = {0};
    bool adds_memory = false;
    cluster_options_change_begin(change, false);
    for (uint32_t i = 0; i < pairs_count; i++) {
        const struct config_directive *directive = config_table_find_for_client(pairs[2 * i]);
        if (!is_of_cluster(config_table_index(directive))) {
            continue;
        }
        size_t offset = directive->offset;
        if (!cluster->has_memory && (offset == offsetof(struct config, replica.memory.bytes_max) ||
                                     offset == offsetof(struct config, replica.memory.policy))) {
            adds_memory = true; /* Both or none: this client has seen the other one here. */
            continue;
        }
        buf_clear(&value);
        config_value_format(directive, next, &value);
        cluster_options_change_add(change, slice_of_string(directive->name), buf_slice(&value));
    }
    if (adds_memory) {
        cluster_options_change_add_memory(change, next->replica.memory.bytes_max,
                                          (enum eviction_policy)next->replica.memory.policy);
    }
    buf_deinit(&value);
}

void config_list_cluster_changes(const struct cluster_options *before,
                                 const struct cluster_options *after, struct buf *out)
{
    static const struct config nothing;
    struct config was;
    struct config is;
    config_show(&nothing, before, &was);
    config_show(&nothing, after, &is);
    for (uint32_t i = 0; i < config_table_count; i++) {
        if (is_of_cluster(i) && !config_value_is_same(&config_table[i], &was, &is)) {
            buf_append_format(out, "%s", buf_size(out) == 0 ? "" : ", ");
            config_append_line(&config_table[i], &is, out);
        }
    }
}

void config_list_ignored(const struct config *config, const struct cluster_options *cluster,
                         struct buf *out)
{
    struct config shown;
    config_show(config, cluster, &shown);
    for (uint32_t i = 0; i < config_table_count; i++) {
        bool is_told = config->origins[i].source != CONFIG_FROM_DEFAULT;
        if (is_of_cluster(i) && is_told && shown.origins[i].source == CONFIG_FROM_CLUSTER) {
            buf_append_format(out, "%s", buf_size(out) == 0 ? "" : ", ");
            config_append_sourced(config, i, out);
            buf_append_format(out, " is ");
            struct buf value = {0};
            config_value_format(&config_table[i], &shown, &value);
            buf_append_slice(out, buf_slice(&value));
            buf_deinit(&value);
        }
    }
}
