/* test_import_keys.c -- the keys of the commands that an import routes. */
#include "cli/import/import_keys.h"
#include "lib/unit.h"

UNIT_TEST(import_keys, come_from_the_command_table_or_else_are_the_first_argument)
{
    static const struct row {
        const char *command;
        const char *keys;
    } rows[] = {
        {"MSET a 1 b 2", "ab"},        {"ZUNIONSTORE d 2 a b WEIGHTS 1 2", "dab"},
        {"BLMPOP 0 2 a b LEFT", "ab"}, {"XREADGROUP GROUP streams c STREAMS a b 0 0", "ab"},
        {"XGROUP DESTROY a g", "a"},   {"SPUBLISH c m", "c"},
        {"PUBLISH c m", ""},           {"EVAL x 0 a", ""},
        {"LMPOP 9 a LEFT", ""},        {"OTHER.SET a b", "a"},
        {"OTHER.FLUSH", ""},
    };
    for (const struct row *row = rows; row < rows + sizeof(rows) / sizeof(rows[0]); row++) {
        struct slice words[16];
        struct resp_command command = {.arguments = words};
        for (const char *rest = row->command;
             command_next_word(&rest, ' ', &words[command.arguments_count]);) {
            command.arguments_count++;
        }
        struct buf found = {0};
        struct command_keys keys = import_keys_begin(&command);
        for (struct slice key; import_keys_next(&keys, &key);) {
            buf_append_slice(&found, key);
        }
        CU_ASSERT(slice_equals(buf_slice(&found), slice_of_string(row->keys)));
        CU_ASSERT_EQUAL(import_keys_count(&command), strlen(row->keys));
        buf_deinit(&found);
    }
}
