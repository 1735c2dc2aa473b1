/* test_acl_levels.c -- stored rules allow, after an upgrade, what they would if set again. */
#include <stdio.h>

#include "base/hash.h"
#include "base/level.h"
#include "command/acl/acl_anchors.h"
#include "command/acl/acl_names.h"
#include "command/acl/acl_users.h"
#include "command/command_docs.h"
#include "command/command_support.h"
#include "lib/unit.h"
#include "lib/unit_text.h"

enum { ROUNDS = 150, RULES = 6, FIRST_RULE = 3, NAME_BYTES = 64 };

static struct acl_user *read_user(struct slice rules, struct acl_dialect dialect)
{
    struct buf error = {0};
    struct acl_user *user = acl_user_create(SLICE_LITERAL("u"));
    user->dialect = dialect;
    CU_ASSERT(acl_user_apply_line(user, rules, &error));
    buf_deinit(&error);
    return user;
}

/* Replaces a user by the one that a node loads from its description. */
static void reload(struct acl_user **user, struct acl_dialect dialect)
{
    struct buf text = {0};
    acl_user_describe(*user, &text);
    acl_user_destroy(*user);
    *user = read_user(buf_slice(&text), dialect);
    buf_deinit(&text);
}

static void expect_rights_of(const struct acl_user *user, struct slice rules)
{
    struct acl_user *meant = read_user(rules, acl_dialect_of(LEVEL_LATEST));
    bool is_same = user->selectors_count == meant->selectors_count;
    for (uint32_t i = 0; i < user->selectors_count * COMMAND_ID_COUNT && is_same; i++) {
        const uint32_t at = i / COMMAND_ID_COUNT;
        const enum command_id id = i % COMMAND_ID_COUNT;
        const struct slice *first = &SLICE_LITERAL("0");
        is_same = acl_commands_allow(&user->selectors[at].commands, id, first) ==
                  acl_commands_allow(&meant->selectors[at].commands, id, first);
    }
    if (!is_same) {
        (void)fprintf(stderr, "other rights for %.*s\n", (int)rules.size, rules.bytes);
    }
    CU_ASSERT(is_same);
    acl_user_destroy(meant);
}

/* A rule about any category, or about a command that the level can name. */
static void draw_rule(uint64_t *random, uint32_t level, char out[NAME_BYTES])
{
    static const char *const others[] = {
        "@all",     "@json",     "@search", "@write", "@dangerous", "@read",      "@bloom",
        "json.set", "ft.cursor", "get",     "@array", "select|0",   "json.get|0", "ft.cursor|read"};
    enum { OTHERS = sizeof(others) / sizeof(others[0]), FIRSTS = 3 };
    do {
        *random = hash_bytes(*random, SLICE_LITERAL("next"));
        /* Earlier levels cannot store a first argument of a command that they lack. */
        const uint32_t other =
            (uint32_t)(*random >> 16) % (level < LEVEL_LASTING_DENIALS ? OTHERS - 2U : OTHERS);
        const char sign = "+-"[*random >> 8 & 1];
        if (*random % 4 == 0) {
            (void)snprintf(out, NAME_BYTES, "%c@%s", sign,
                           command_category_name((uint32_t)(*random >> 16) % COMMAND_CATEGORIES));
        } else {
            (void)snprintf(out, NAME_BYTES, "%c%s", other >= OTHERS - FIRSTS ? '+' : sign,
                           others[other]);
        }
    } while (acl_names_level(slice_of_string(out + 1)) > level);
}

/* As ACL SETUSER does, from its proposal to its entry. */
static void set_user(struct acl_users *users, uint32_t level, struct slice word)
{
    const struct slice given[] = {SLICE_LITERAL("ACL"), SLICE_LITERAL("SETUSER"),
                                  SLICE_LITERAL("u"), word};
    struct acl_anchors anchors = {0};
    struct buf error = {0};
    uint32_t count = FIRST_RULE + 1;
    const struct slice *words =
        acl_anchors_add_to_rules(&anchors, level, users->rows[1], given, &count);
    struct acl_user **stored = &users->rows[1];
    struct acl_user *user = acl_user_copy(*stored);
    user->names_level = level;
    CU_ASSERT(acl_user_apply(user, words + FIRST_RULE, count - FIRST_RULE, &error));
    acl_user_destroy(*stored);
    *stored = user;
    acl_anchors_deinit(&anchors);
    buf_deinit(&error);
}

/* Sets the rules one by one, and then as a selector. */
static void check_random_user(uint32_t level, struct acl_dialect dialect, uint64_t *random)
{
    struct acl_users users;
    struct buf all = {0};
    struct buf selector = {0};
    acl_users_init(&users);
    CU_ASSERT(acl_users_read_all(&users, SLICE_LITERAL("user u"), &all));
    users.rows[1]->dialect = dialect;
    for (uint32_t i = 0; i < RULES; i++) {
        char rule[NAME_BYTES];
        draw_rule(random, level, rule);
        set_user(&users, level, slice_of_string(rule));
        reload(&users.rows[1], dialect);
        buf_append_format(&all, "%s ", rule);
    }
    buf_append_format(&selector, "(%.*s)", (int)buf_size(&all) - 1, buf_slice(&all).bytes);
    set_user(&users, level, buf_slice(&selector));
    buf_append_slice(&all, buf_slice(&selector));
    reload(&users.rows[1], acl_dialect_of(LEVEL_LATEST));
    expect_rights_of(users.rows[1], buf_slice(&all));
    acl_users_deinit(&users);
    buf_deinit(&selector);
    buf_deinit(&all);
}

/* Sets the rules one by one at a level, and returns the user that the latest level loads. */
static struct acl_user *upgrade_user(uint32_t level, const char *rules)
{
    struct acl_users users;
    struct buf text = {0};
    acl_users_init(&users);
    CU_ASSERT(acl_users_read_all(&users, SLICE_LITERAL("user u"), &text));
    users.rows[1]->dialect = acl_dialect_of(level);
    for (struct slice rest = slice_of_string(rules); rest.size > 0;) {
        set_user(&users, level, slice_take_word(&rest));
    }
    struct acl_user *user = acl_user_copy(users.rows[1]);
    reload(&user, acl_dialect_of(LEVEL_LATEST));
    acl_users_deinit(&users);
    return user;
}

UNIT_TEST(acl_levels, a_denial_outlasts_the_rule_that_made_level_4_store_it)
{
    static const char rules[] = "+get +@json -@read -get on";
    struct acl_user *user = upgrade_user(LEVEL_ACL_NAMES, rules);
    expect_rights_of(user, slice_of_string(rules));
    acl_user_destroy(user);
}

UNIT_TEST(acl_levels, a_denial_of_future_commands_outlasts_the_rule_that_made_a_level_store_it)
{
    static const char *const cases[] = {
        "+set +@timeseries -@write -set on",
        "+@timeseries -@write -zunionstore on",
        "+set +@timeseries -@write -set -zunionstore +del on",
    };
    for (uint32_t level = LEVEL_ACL_NAMES; level < LEVEL_LASTING_DENIALS; level++) {
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
            struct buf text = {0};
            struct acl_user *user = upgrade_user(level, cases[i]);
            acl_commands_describe(&user->selectors[0].commands, &text);
            CU_ASSERT(unit_text_matches(unit_text_take(&text), "...+@timeseries ...-@write..."));
            expect_rights_of(user, slice_of_string(cases[i]));
            acl_user_destroy(user);
        }
    }
}

UNIT_TEST(acl_levels, rules_of_every_level_keep_their_meaning_at_the_latest)
{
    uint64_t random = 1;
    for (uint32_t level = LEVEL_USERS; level <= LEVEL_LATEST; level++) {
        for (uint32_t round = 0; round < ROUNDS; round++) {
            check_random_user(level, acl_dialect_of(level), &random);
        }
    }
}

/* The modules' commands stand for those of a future level. */
UNIT_TEST(acl_levels, rules_cover_commands_that_their_level_lacks)
{
    uint64_t random = 2;
    struct acl_dialect dialect = acl_dialect_of(LEVEL_LATEST);
    dialect.lacks_modules = true;
    for (uint32_t round = 0; round < ROUNDS; round++) {
        check_random_user(LEVEL_LATEST, dialect, &random);
    }
}

/* Level 6 stores these texts. A version that adds such commands must still load them unchanged. */
UNIT_TEST(acl_levels, descriptions_of_level_6_stay_valid)
{
    static const char *const cases[][2] = {
        {"+@timeseries -@write", "-@all +@timeseries -@write"},
        {"+@read -@write +get -set", "-@all +@read -@write +get -set"},
        {"+@all +get +select|0", "+@all"},
        {"+@all -get +@read +get", "+@all"},
        {"-@write -failover +@array", "-@all -failover +@array"},
        {"+ts.get|x +TS.GET|x -@read", "-@all +ts.get|x -@read"},
        {"+ft.config|x +commandlog|x +hotkeys|x", "-@all +ft.config|x +commandlog|x +hotkeys|x"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf text = {0};
        struct acl_user *user =
            read_user(slice_of_string(cases[i][0]), acl_dialect_of(LEVEL_LASTING_DENIALS));
        reload(&user, acl_dialect_of(LEVEL_LATEST));
        acl_commands_describe(&user->selectors[0].commands, &text);
        EXPECT_TEXT(unit_text_take(&text), cases[i][1]);
        acl_user_destroy(user);
    }
}

UNIT_TEST(acl_levels, only_rules_that_would_be_lost_get_an_anchor)
{
    static const struct {
        uint32_t level;
        const char *given, *logged;
    } cases[] = {
        {4, "user (a +@json -@write\nuser b -@write (+@cms -@write) on",
         "user (a +@json -@write +zunionstore -@write\nuser b -@write (+@cms -@write +zunionstore "
         "-@write) on\n"},
        {5, "user a +@timeseries -@write", "user a +@timeseries -@write +zunionstore -@write\n"},
        {5, "user a +@json -@write", NULL},
        {4, "user a +@read -@write -@admin +@read", NULL},
        {4, "user a +@all -@write +@write (+@slow -@slow)", NULL},
        {4, "user a +@json reset -@write", NULL},
        {4, "user a ( +@nothing - -@ +", NULL},
        {6, "user a +@timeseries -@write", NULL},
    };
    struct acl_anchors anchors = {0};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct slice given = slice_of_string(cases[i].given);
        const struct slice *logged = acl_anchors_add_to_lines(&anchors, cases[i].level, &given, 1);
        struct buf text = {0};
        buf_append_slice(&text, logged[0]);
        EXPECT_TEXT(unit_text_take(&text),
                    cases[i].logged == NULL ? cases[i].given : cases[i].logged);
    }
    acl_anchors_deinit(&anchors);
}
