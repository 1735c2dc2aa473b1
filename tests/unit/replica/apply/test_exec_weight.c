/* test_exec_weight.c -- the least size of a transaction's reply, to the byte. */
#include "lib/unit.h"
#include "replica/apply/exec_weight.h"
#include "replica/service.h"
#include "unit/replica/three_nodes.h"
#include "wire/entry_payload.h"

/* Encodes commands that are separated by the word ";". */
static void encode(const char *text, uint32_t database, struct buf *out)
{
    struct slice rest = slice_of_string(text);
    while (rest.size > 0) {
        struct slice words[8];
        uint32_t count = 0;
        for (struct slice word;
             (word = slice_take_word(&rest)).size > 0 && !slice_is_word(word, ";");) {
            words[count++] = word;
        }
        batch_put_command(out, database, words, count);
    }
}

UNIT_TEST(replica_exec_weight, counts_the_strings_that_are_read_before_the_first_write)
{
    static const struct {
        const char *commands;
        uint32_t database;
        uint64_t bytes;
    } cases[] = {
        {"GET ten", 0, 10},
        {"GET ten", 1, 0},
        {"GET missing", 0, 0},
        {"GET list", 0, 0},
        {"GET number", 0, 0},  /* a lower bound may leave out what is stored as an integer */
        {"GET ten ten", 0, 0}, /* an error */
        {"STRLEN ten", 0, 0},
        {"MGET ten missing list two ten", 0, 22},
        {"GET ten ; PING ; GET two", 0, 12},
        {"GET ten ; DEL two ; GET two", 0, 10},
        {"GET two ; NOSUCH ; GET ten", 0, 2},
    };
    (void)open_three(1);
    expect(&clients[0], "MSET ten abcdefghij two ab number 12345", "+OK\r\n");
    expect(&clients[0], "RPUSH list abc", ":1\r\n");
    struct keyspace *keyspace = replica_keyspace(lab.nodes[0].replica);
    struct command_arguments arguments = {0};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buf commands = {0};
        encode(cases[i].commands, cases[i].database, &commands);
        for (uint64_t limit = 0; limit <= cases[i].bytes + 1; limit++) {
            CU_ASSERT_EQUAL(exec_weight_exceeds(keyspace, buf_slice(&commands), &arguments, limit),
                            cases[i].bytes > limit);
        }
        buf_deinit(&commands);
    }
    command_arguments_deinit(&arguments);
    close_three();
}
