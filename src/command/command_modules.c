/* command_modules.c -- see command_modules.h. */
#include "command/command_modules.h"

#include "command/command_docs.h"
#include "kv/keyspace/keyspace_limits.h"

const struct module *module_at(uint32_t position)
{
    for (enum value_type type = VALUE_TYPE_FIRST_OF_MODULES; type < VALUE_TYPE_COUNT; type++) {
        if (module_type_of(type)->module->position == position) {
            return module_type_of(type)->module;
        }
    }
    return NULL;
}

static enum json_choice choice_of(const struct keyspace *keyspace)
{
    return keyspace_level(keyspace) < LEVEL_MODULE_TYPES ? JSON_CHOICE_UNSET
                                                         : keyspace_json_choice(keyspace);
}

bool modules_are_all_on(const struct keyspace *keyspace)
{
    return choice_of(keyspace) == JSON_CHOICE_YES;
}

bool module_is_listed(const struct keyspace *keyspace, const struct module *module)
{
    if (module->needs_redis_compat_8) {
        return keyspace_redis_compat(keyspace) >= REDIS_COMPAT_8;
    }
    return module->is_optional ? modules_are_all_on(keyspace)
                               : choice_of(keyspace) != JSON_CHOICE_UNSET;
}

void modules_reply(struct reply *reply, const struct keyspace *keyspace)
{
    size_t begin = reply_deferred_begin(reply);
    uint64_t count = 0;
    const struct module *module;
    for (uint32_t i = 0; (module = module_at(i)) != NULL; i++) {
        if (module_is_listed(keyspace, module)) {
            reply_map(reply, 4);
            reply_bulk_string(reply, "name");
            reply_bulk_string(reply, module->name);
            reply_bulk_string(reply, "ver");
            reply_integer(reply, module->version);
            reply_bulk_string(reply, "path");
            reply_bulk_string(reply, "");
            reply_bulk_string(reply, "args");
            reply_array(reply, 0);
            count++;
        }
    }
    reply_deferred_array(reply, begin, count);
}

const struct module *command_find_module(const struct command *command)
{
    const uint32_t bits = command_categories(command) >> COMMAND_CATEGORIES_OF_REDIS;
    if (bits == 0) {
        return NULL;
    }
    const int type = VALUE_TYPE_FIRST_OF_MODULES + __builtin_ctz(bits);
    return module_type_of((enum value_type)type)->module;
}
