/* test_command_secret.c -- which arguments are hidden from logs and monitors. */
#include "command/command_secret.h"

#include "command/command.h"
#include "lib/unit_text.h"

/* The command with "*" for each secret argument. */
static const char *shown(const char *text)
{
    struct slice words[16];
    struct buf out = {0};
    const uint32_t count = unit_text_split(text, words, sizeof(words) / sizeof(words[0]));
    for (uint32_t i = 0; i < count; i++) {
        bool is_secret = command_argument_is_secret(command_lookup_words(words, count), words, i);
        buf_append(&out, " ", i > 0);
        buf_append_slice(&out, is_secret ? SLICE_LITERAL("*") : words[i]);
    }
    return unit_text_take(&out);
}

UNIT_TEST(command_secret, hides_passwords_and_nothing_else)
{
    static const char *const cases[][2] = {
        {"AUTH u p", "AUTH * *"},
        {"HELLO 3 AUTH u p SETNAME n", "HELLO 3 AUTH * * SETNAME n"},
        {"CONFIG SET requirepass p maxmemory 1", "CONFIG SET requirepass * maxmemory 1"},
        {"CONFIG SET dir requirepass maxmemory 1", "CONFIG SET dir requirepass maxmemory 1"},
        {"MIGRATE h 1 k 0 5 AUTH p COPY", "MIGRATE h 1 k 0 5 AUTH * COPY"},
        {"MIGRATE h 1 k 0 5 AUTH2 u p COPY", "MIGRATE h 1 k 0 5 AUTH2 * * COPY"},
        {"MIGRATE h 1 auth2 0 auth2 COPY REPLACE", "MIGRATE h 1 auth2 0 auth2 COPY REPLACE"},
        {"ACL SETUSER >u on >p <p #h !h typo", "ACL SETUSER >u on * * * * *"},
        {"ACL SETUSER u +nothing (~a", "ACL SETUSER u +nothing (~a"},
        {"SET auth p", "SET auth p"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        EXPECT_TEXT(shown(cases[i][0]), cases[i][1]);
    }
}
