/* search_access.c -- see search_access.h. */
#include "command/search/search_access.h"

#include "command/acl/acl_user.h"
#include "command/meter.h"

static bool selector_allows(const struct acl_selector *selector,
                            const struct command_context *context, const struct schema *schema,
                            bool writes)
{
    bool allows =
        acl_commands_allow(&selector->commands, context->command->id, &context->arguments[1]);
    for (uint32_t i = 0; i < schema->prefixes.count && allows; i++) {
        const struct slice prefix = schema->prefixes.items[i];
        allows = acl_patterns_cover(&selector->keys, prefix, ACL_READS) &&
                 (!writes || acl_patterns_cover(&selector->keys, prefix, ACL_WRITES));
    }
    return allows;
}

/* As for a command with several keys, one selector has to allow the command and all prefixes. */
bool search_user_has_access(const struct command_context *context, const struct schema *schema,
                            bool writes)
{
    const struct acl_user *user = context->user;
    bool allows = user == NULL || user->is_free;
    for (uint32_t i = 0; !allows && i < user->selectors_count; i++) {
        command_charge(context, (uint64_t)schema->prefixes.count * METER_LOOKUP_STEPS);
        allows = selector_allows(&user->selectors[i], context, schema, writes);
    }
    return allows;
}

bool search_access_allows(struct command_context *context, const struct schema *schema, bool writes)
{
    if (search_user_has_access(context, schema, writes)) {
        return true;
    }
    /* The denial outlives the schema, so it names the index and not a prefix. */
    context->denial = (struct acl_denial){ACL_NO_KEY, context->arguments[1]};
    reply_error_format(context->reply,
                       "NOPERM this user has no permissions to %s all keys that the index may "
                       "cover. It needs a key pattern such as ~PREFIX* for each of its prefixes",
                       writes ? "read and delete" : "read");
    return false;
}
