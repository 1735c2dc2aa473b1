/* test_acl_reduce.c -- rules for a lower feature level allow what the original rules allow. */
#include "command/acl/acl_reduce.h"

#include "base/hash.h"
#include "base/level.h"
#include "command/acl/acl_names.h"
#include "command/acl/acl_user.h"
#include "command/command_modules.h"
#include "command/command_support.h"
#include "lib/unit.h"

static struct acl_user *read_user(struct slice rules, uint32_t level, bool lacks_modules)
{
    struct buf error = {0};
    struct acl_user *user = acl_user_create(SLICE_LITERAL("u"));
    user->names_level = level;
    user->dialect = (struct acl_dialect){.lacks_modules = lacks_modules, .drops_rules = level != 0};
    CU_ASSERT(acl_user_apply_line(user, rules, &error));
    buf_deinit(&error);
    return user;
}

static bool allows(const struct acl_user *user, const struct command *command, const char *argument)
{
    const struct slice words[] = {slice_of_string(command->name), slice_of_string(argument)};
    struct acl_denial denial;
    return acl_allows(user, command, words, 2, &denial);
}

static void check(struct slice line, uint32_t level)
{
    struct buf rules = {0};
    struct buf reduced = {0};
    struct acl_user *user = read_user(line, 0, false);
    acl_user_describe(user, &rules);
    if (acl_rules_exceed(buf_slice(&rules), level)) {
        acl_rules_reduce(buf_slice(&rules), level, &reduced);
    } else {
        buf_append_slice(&reduced, buf_slice(&rules));
    }
    acl_user_destroy(read_user(buf_slice(&reduced), level, true));
    /* After its level has risen, the shard still has these rules for a moment. */
    struct acl_user *copy = read_user(buf_slice(&reduced), level, false);
    /* It reads them again when it reaches the level of the latest commands. */
    struct acl_user *later = read_user(buf_slice(&reduced), 0, false);
    CU_ASSERT(acl_user_accepts(copy, SLICE_LITERAL("pw")));
    for (uint32_t i = 0; i < 2 * COMMAND_ID_COUNT; i++) {
        const struct command *command = command_by_id(i / 2);
        const char *argument = i % 2 == 0 ? "0" : "1";
        bool may_be_lost = acl_names_level(slice_of_string(command->name)) > level ||
                           command_subcommands_count(command) > 0 ||
                           command_module(command) != NULL;
        bool is_allowed =
            allows(command->level < LEVEL_LASTING_DENIALS ? copy : later, command, argument);
        if (is_allowed != allows(user, command, argument) && (is_allowed || !may_be_lost)) {
            (void)fprintf(stderr, "%s differs at level %u for: %.*s\n", command->name, level,
                          (int)line.size, (const char *)line.bytes);
            CU_FAIL("the reduced rules differ");
        }
    }
    acl_user_destroy(copy);
    acl_user_destroy(later);
    acl_user_destroy(user);
    buf_deinit(&reduced);
    buf_deinit(&rules);
}

UNIT_TEST(acl_reduce, no_command_is_gained_and_none_of_that_level_is_lost)
{
    static const char *const lines[] = {
        "on >pw ~* &* +@all -quorum|locks",
        "on >pw +@all -psync -sync -failover -quorum|locks",
        "on >pw +quorum -quorum|locks +@admin -slowlog",
        "on >pw +get (~0 +@all -quorum|replace-shard)",
        "on >pw +quorum|backup (+@admin -acl +quorum|locks)",
        "on >pw +select|0 +get|1 ~* -delifeq",
        "on >pw ~* +@all -json.debug|memory -@bloom",
        "on >pw ~* +@all -ft.cursor|del -ft.drop (+@search -ft.cursor|read)",
    };
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        check(slice_of_string(lines[i]), LEVEL_SHARDS);
        check(slice_of_string(lines[i]), LEVEL_USERS);
    }
}

/* Level 3 lacks whole commands and categories too, as level 4 will lack those of later versions. */
UNIT_TEST(acl_reduce, random_rules_keep_their_meaning)
{
    static const char *const names[] = {"@all",          "@admin",       "@dangerous",
                                        "@read",         "@json",        "json.get",
                                        "quorum",        "quorum|locks", "quorum|admit-shard",
                                        "quorum|backup", "quorum|skip",  "quorum|transfer",
                                        "failover",      "psync",        "acl",
                                        "slowlog",       "cluster",      "select",
                                        "delifeq",       "module|list",  "memory|purge",
                                        "command",       "command|docs"};
    enum { NAMES = sizeof(names) / sizeof(names[0]) };
    struct buf line = {0};
    uint64_t random = 1;
    for (uint32_t round = 0; round < 400; round++) {
        buf_clear(&line);
        buf_append_format(&line, "on >pw");
        for (uint32_t selector = 0; selector <= round % 3; selector++) {
            buf_append_format(&line, selector == 0 ? " ~*" : " (~0");
            for (uint32_t i = 0; i < 8; i++) {
                random = hash_bytes(random, buf_slice(&line));
                buf_append_format(&line, "%s %c%s", random % 7 == 0 ? " +select|0" : "",
                                  "+-"[random >> 8 & 1], names[(random >> 16) % NAMES]);
            }
            buf_append(&line, ")", selector > 0);
        }
        check(buf_slice(&line), round % 2 == 0 ? LEVEL_SHARDS : LEVEL_USERS);
    }
    buf_deinit(&line);
}
