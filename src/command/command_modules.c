/* command_modules.c -- see command_modules.h. */
#include "command/command_modules.h"

#include "command/command_docs.h"
#include "kv/keyspace/keyspace_limits.h"

static const struct module modules[] = {
    {"ReJSON", 20808, "json", true},
    {"search", 21015, "search", true},
    {"bf", 20820, "bloom,cuckoo,cms,topk,tdigest", false},
};

const struct module *module_at(uint32_t position)
{
    return position < sizeof(modules) / sizeof(modules[0]) ? &modules[position] : NULL;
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
    static uint32_t masks[sizeof(modules) / sizeof(modules[0])];
    const uint32_t categories = command_categories(command);
    for (uint32_t i = 0; module_at(i) != NULL; i++) {
        if (masks[i] == 0) {
            masks[i] = command_category_bits(modules[i].categories);
        }
        if ((categories & masks[i]) != 0) {
            return &modules[i];
        }
    }
    return NULL;
}
