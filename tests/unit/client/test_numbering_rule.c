/* test_numbering_rule.c -- which commands take a number in a CLIENT SESSION: the manual's rule,
 * checked for every row of the command table. */
#include <stdio.h>
#include <string.h>

#include "client/numbering.h"
#include "client/session_internal.h"
#include "lib/unit.h"
#include "unit/replica/three_nodes.h"

/* The manual: commands with the flag `write`, and these. */
static bool takes_number(const struct command *command)
{
    static const char *const others[] = {
        "eval",
        "evalsha",
        "fcall",
        "exec",
        "publish",
        "spublish",
        "pfcount",
        "script|load",
        "script|flush",
        "quorum|renew-scripts",
        "acl|setuser",
        "acl|deluser",
        "quorum|set",
        "quorum|users",
        "quorum|pause-expiry",
        "quorum|forget-sessions",
    };
    bool is_named = false;
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        is_named |= strcmp(command->name, others[i]) == 0;
    }
    return is_named || (command->flags & COMMAND_FLAG_WRITE) != 0;
}

/* How many numbers the commands take on a new connection. They are separated by semicolons. */
static uint64_t count_numbers(const char *commands)
{
    struct lab_client *client = &clients[0];
    lab_client_deinit(client);
    *client = (struct lab_client){0};
    lab_client_open(client, &lab.nodes[0], NULL);
    static uint32_t sessions;
    char words[200];
    (void)snprintf(words, sizeof(words), "CLIENT SESSION session-%u", sessions++);
    CU_ASSERT_STRING_EQUAL(lab_client_ask(client, words, 30), ":1\r\n");
    while (*commands != '\0') {
        size_t size = strcspn(commands, ";");
        (void)snprintf(words, sizeof(words), "%.*s", (int)size, commands);
        (void)lab_client_ask(client, words, 30);
        commands += size + (commands[size] == ';');
    }
    bool is_on = client->session != NULL && client->session->numbering->is_on;
    return is_on ? client->session->numbering->next - 1 : 0; /* QUIT and RESET end the session */
}

static void expect_numbers(const char *commands, uint64_t count)
{
    if (count_numbers(commands) != count) {
        printf("%s: expected to take %u numbers\n", commands, (unsigned)count);
        CU_FAIL("wrong count");
    }
}

/* The name of a command, and as many arguments as it needs at least. */
static void write_words(const struct command *command, bool has_arguments, char words[120])
{
    int size = snprintf(words, 120, "%s", command->name);
    int count = command->container == NULL ? 1 : 2;
    for (; has_arguments && (count < command->arity || count < -command->arity); count++) {
        size += snprintf(words + size, 120 - (size_t)size, " x");
    }
    if (command->container != NULL) {
        *strchr(words, '|') = ' ';
    }
}

UNIT_TEST(client_numbering_rule, every_command_follows_it)
{
    (void)open_three(81);
    lab_run_for(&lab, 200);
    for (uint32_t id = 0; id < COMMAND_ID_COUNT; id++) {
        const struct command *command = command_by_id((enum command_id)id);
        char words[120], commands[160];
        if (id == COMMAND_SHUTDOWN || id == COMMAND_QUORUM_TRANSFER || id == COMMAND_SYNC ||
            id == COMMAND_PSYNC) { /* they would disturb the others */
            CU_ASSERT_FALSE(takes_number(command));
            CU_ASSERT_NOT_EQUAL(command->class, COMMAND_CLASS_WRITE);
            continue;
        }
        write_words(command, false, words);
        expect_numbers(words, takes_number(command));
        write_words(command, true, words);
        expect_numbers(words, takes_number(command));
        (void)snprintf(commands, sizeof(commands), "MULTI;%s", words);
        expect_numbers(commands, id == COMMAND_EXEC);
    }
    close_three();
}

UNIT_TEST(client_numbering_rule, the_path_of_a_command_does_not_matter)
{
    static const struct {
        const char *commands;
        uint64_t count;
    } rows[] = {
        {"SORT list;SORT list STORE sorted;SORT_RO list", 2},
        {"GEORADIUS g 0 0 1 km;GEORADIUS g 0 0 1 km STORE s;GEORADIUS_RO g 0 0 1 km", 2},
        {"GEORADIUSBYMEMBER g m 1 km", 1},
        {"BITFIELD b GET u8 0;BITFIELD b SET u8 0 1;BITFIELD_RO b GET u8 0", 2},
        {"EVAL #!lua\tflags=no-writes\nreturn(1) 0;EVAL return(1) 0;EVAL_RO return(1) 0", 2},
        {"FUNCTION LOAD #!lua\tname=l\nredis.register_function{function_name='f',"
         "callback=function()end,flags={'no-writes'}};FCALL f 0;FCALL_RO f 0",
         2},
        {"BLPOP list 0;XREADGROUP GROUP g c BLOCK 1 STREAMS s >;XREAD BLOCK 1 STREAMS s $", 2},
        {"MULTI;BLPOP list 0;INCR n;EXEC", 1},
        {"MULTI;EXEC;MULTI;GET n;EXEC;MULTI;NONSENSE;EXEC", 3},
        {"MULTI;INCR n;DISCARD;NONSENSE", 0},
        {"WATCH absent;SET absent 1;MULTI;EXEC", 2},
        {"CONFIG SET maxmemory 0", 0},
        {"MIGRATE 127.0.0.1 1 nothing 0 10", 1},
        {"CLIENT REPLY OFF;INCR n;INCR n", 2},
        {"SUBSCRIBE news;INCR n", 1},
        {"ACL SETUSER r on nopass +@connection;AUTH r x;INCR n", 2},
    };
    (void)open_three(82);
    lab_run_for(&lab, 200);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        expect_numbers(rows[i].commands, rows[i].count);
    }
    close_three();
}

/* It would move what a later write of the session has put there. */
UNIT_TEST(client_numbering_rule, an_earlier_migrate_is_not_run_again)
{
    (void)open_three(83);
    expect(&clients[0], "CLIENT SESSION writer", ":1\r\n");
    expect(&clients[0], "MIGRATE 127.0.0.1 1 key 0 10", "+NOKEY\r\n");
    expect(&clients[0], "INCR key", ":1\r\n");
    expect(&clients[1], "CLIENT SESSION writer 1", ":1\r\n");
    CU_ASSERT_TRUE(unit_begins(ask(&clients[1], "MIGRATE 127.0.0.1 1 key 0 10"), "-FORGOTTEN "));
    expect(&clients[1], "INCR key", ":1\r\n");
    expect(&clients[1], "MIGRATE 127.0.0.1 1 nothing 0 10", "+NOKEY\r\n");
    close_three();
}
