/* keyspace_limits.c -- see keyspace_limits.h. */
#include "kv/keyspace/keyspace_limits.h"

#include "kv/keyspace/keyspace_internal.h"

const struct container_limits *keyspace_limits(const struct keyspace *keyspace)
{
    return keyspace->has_limits ? &keyspace->limits : &container_limits_default;
}

void keyspace_set_limits(struct keyspace *keyspace, const struct container_limits *limits)
{
    keyspace->limits = *limits;
    keyspace->has_limits = true;
}

const struct budgets *keyspace_budgets(const struct keyspace *keyspace)
{
    return keyspace->has_budgets ? &keyspace->budgets : &budgets_default;
}

void keyspace_set_budgets(struct keyspace *keyspace, const struct budgets *budgets)
{
    keyspace->budgets = *budgets;
    keyspace->has_budgets = true;
    cold_choose_parts(keyspace);
}

const char *const redis_compat_names[] = {"7.0", "7.4", "8", NULL};

enum redis_compat keyspace_redis_compat(const struct keyspace *keyspace)
{
    return keyspace->redis_compat;
}

void keyspace_set_redis_compat(struct keyspace *keyspace, enum redis_compat compat)
{
    keyspace->redis_compat = (uint8_t)compat;
}

enum json_choice keyspace_json_choice(const struct keyspace *keyspace)
{
    return keyspace->json_choice;
}

void keyspace_set_json_choice(struct keyspace *keyspace, enum json_choice choice)
{
    keyspace->json_choice = (uint8_t)choice;
}

void keyspace_set_option(struct keyspace *keyspace, struct slice key, const struct value *value)
{
    uint64_t mutations = keyspace->stats.mutations;
    keyspace_set(keyspace, KEYSPACE_LIBRARY, key, value, KEYSPACE_NEVER);
    keyspace->stats.mutations = mutations;
}
