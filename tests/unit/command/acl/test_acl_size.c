/* test_acl_size.c -- users with very many rules, and very many users. With quadratic work these
 * tests would take minutes. tests/upgrade/acl_rules.py compares the results with version 0.2.0. */
#include <stdio.h>

#include "base/glob.h"
#include "base/level.h"
#include "base/prng.h"
#include "command/acl/acl_users.h"
#include "command/command_support.h"
#include "kv/keyspace/keyspace.h"
#include "lib/unit.h"

enum { MANY = 100000 };

/* Applies "prefix0suffix prefix1suffix ..." for every step-th number. */
static void apply_many(struct acl_user *user, const char *prefix, const char *suffix, uint32_t step)
{
    struct buf line = {0};
    struct buf error = {0};
    for (uint32_t i = 0; i < MANY; i += step) {
        buf_append_format(&line, "%s%u%s ", prefix, i, suffix);
    }
    CU_ASSERT(acl_user_apply_line(user, buf_slice(&line), &error));
    buf_deinit(&line);
    buf_deinit(&error);
}

static struct acl_user *create(const char *rules)
{
    struct buf error = {0};
    struct acl_user *user = acl_user_create(SLICE_LITERAL("user"));
    CU_ASSERT(acl_user_apply_line(user, slice_of_string(rules), &error));
    buf_deinit(&error);
    return user;
}

/* Whether the user may run a command with the one argument "prefixNUMBERsuffix". */
static bool allows(const struct acl_user *user, const char *name, const char *prefix,
                   uint32_t number, const char *suffix)
{
    char text[64];
    (void)snprintf(text, sizeof(text), "%s%u%s", prefix, number, suffix);
    const struct slice arguments[] = {slice_of_string(name), slice_of_string(text)};
    struct acl_denial denial;
    return acl_allows(user, command_lookup(arguments[0]), arguments, 2, &denial);
}

UNIT_TEST(acl_size, many_patterns_and_first_arguments_are_added_copied_and_checked)
{
    struct acl_user *first = create("+get +subscribe");
    apply_many(first, "~key", "", 1);
    apply_many(first, "~key", "", 2);
    apply_many(first, "~tenant:*:", "", 1);
    apply_many(first, "&channel", ":*", 1);
    apply_many(first, "+echo|Word", "", 1);
    struct acl_user *user = acl_user_copy(first);
    acl_user_destroy(first);
    CU_ASSERT_EQUAL(user->selectors[0].keys.count, 2 * MANY);
    uint32_t wrong = 0;
    for (uint32_t i = MANY / 2; i < MANY + MANY / 2; i += 3) {
        wrong += allows(user, "get", "key", i, "") != (i < MANY);
        wrong += allows(user, "get", "tenant:a:", i, "") != (i < MANY);
        wrong += allows(user, "subscribe", "channel", i, ":x") != (i < MANY);
        wrong += allows(user, "echo", "wORD", i, "") != (i < MANY);
    }
    CU_ASSERT_EQUAL(wrong, 0);
    acl_user_destroy(user);
}

UNIT_TEST(acl_size, many_passwords_are_added_and_removed)
{
    struct acl_user *user = create("on");
    apply_many(user, ">secret", "", 1);
    apply_many(user, "<secret", "", 2);
    CU_ASSERT_EQUAL(user->passwords_count, MANY / 2);
    CU_ASSERT_TRUE(acl_user_accepts(user, SLICE_LITERAL("secret99999")));
    CU_ASSERT_FALSE(acl_user_accepts(user, SLICE_LITERAL("secret99998")));
    acl_user_destroy(user);
}

UNIT_TEST_LARGE(acl_size, many_users_are_read_sorted_and_removed)
{
    static char names[MANY][12];
    static struct slice removed[MANY];
    struct keyspace *keyspace = keyspace_create(1);
    struct acl_users read;
    struct acl_users users;
    struct buf error = {0};
    acl_users_init(&read);
    acl_users_init(&users);
    for (uint32_t i = MANY; i-- > 0;) {
        char line[32];
        (void)snprintf(names[i], sizeof(names[i]), "u%05u", i);
        (void)snprintf(line, sizeof(line), "user %s on", names[i]);
        CU_ASSERT_FATAL(acl_users_read(&read, slice_of_string(line), &error));
        removed[i] = slice_of_string(names[i - i % 2]); /* every second name, twice */
    }
    CU_ASSERT_FALSE(acl_users_read(&read, SLICE_LITERAL("user u00007"), &error));
    acl_users_sort(&read);
    keyspace_set_applied_index(keyspace, 1);
    acl_users_replace(&users, keyspace, &read);
    CU_ASSERT_EQUAL(acl_users_remove(&users, keyspace, removed, MANY), MANY / 2);
    acl_users_load(&read, keyspace);
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < MANY; i++) {
        wrong += (acl_users_find(&users, slice_of_string(names[i])) != NULL) != (i % 2 == 1);
        wrong += (acl_users_find(&read, slice_of_string(names[i])) != NULL) != (i % 2 == 1);
    }
    CU_ASSERT_EQUAL(wrong, 0);
    buf_deinit(&error);
    acl_users_deinit(&read);
    acl_users_deinit(&users);
    keyspace_destroy(keyspace);
}

static struct slice draw(struct prng *prng, const char *alphabet, char text[8])
{
    size_t size = prng_below(prng, 7);
    for (size_t i = 0; i < size; i++) {
        text[i] = alphabet[prng_below(prng, strlen(alphabet))];
    }
    return slice_of(text, size);
}

UNIT_TEST(acl_size, the_index_finds_every_pattern_that_matches)
{
    struct prng prng;
    prng_init(&prng, 1);
    uint32_t matches = 0;
    for (uint32_t round = 0; round < 3000; round++) {
        struct acl_patterns patterns = {0};
        char text[8];
        for (uint32_t i = 0; i < 5; i++) {
            acl_patterns_add(&patterns, draw(&prng, "aaabb**?[]\\", text), ACL_READS);
        }
        for (uint32_t i = 0; i < 20; i++) {
            struct slice name = draw(&prng, "aaaabbb*]\\", text);
            bool expected = false;
            for (uint32_t row = 0; row < patterns.count; row++) {
                expected |= glob_matches(acl_patterns_text(&patterns, row), name, false);
            }
            CU_ASSERT_EQUAL_FATAL(acl_patterns_match(&patterns, name, ACL_READS), expected);
            matches += expected;
        }
        acl_patterns_clear(&patterns, false);
    }
    CU_ASSERT(matches > 5000);
}

/* The description is replicated state. These are the results of version 0.2.0. */
UNIT_TEST(acl_size, redundant_command_rules_are_dropped_as_in_the_release)
{
    static const char *const cases[][2] = {
        {"+get +set -get", "-@all +set"},
        {"+@all +get -config|set +config", "+@all"},
        {"+select|0 +select|1 +select", "-@all +select"},
        {"+select|0 -@connection -@connection", "-@all +select|0 -@connection"},
        {"+select +select|0", "-@all +select"},
        {"+select|0 +SELECT|0 -get", "-@all +select|0 -get"},
        {"+select|0 -get", "-@all +select|0"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct acl_user *user = create("");
        struct buf text = {0};
        user->dialect = acl_dialect_of(LEVEL_MODULE_TYPES);
        CU_ASSERT(acl_user_apply_line(user, slice_of_string(cases[i][0]), &text));
        acl_commands_describe(&user->selectors[0].commands, &text);
        CU_ASSERT(slice_equals(buf_slice(&text), slice_of_string(cases[i][1])));
        buf_deinit(&text);
        acl_user_destroy(user);
    }
}
