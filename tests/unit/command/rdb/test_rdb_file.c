/* test_rdb_file.c -- the keys of a keyspace in a Redis database file. */
#include "command/rdb/rdb_file.h"

#include "kv/keyspace/keyspace.h"
#include "kv/value.h"
#include "lib/unit.h"

UNIT_TEST(rdb_file, selects_each_database_once_and_writes_only_times_that_are_set)
{
    static const char wanted[] = "\xfe\x00"
                                 "\x00\x01k\x01v"
                                 "\xfe\x0f"
                                 "\xfc\x07\0\0\0\0\0\0\0"
                                 "\x00\x01t\x01v";
    struct keyspace *keyspace = keyspace_create(1);
    struct value value = value_of_bytes(SLICE_LITERAL("v"));
    struct rdb_file file;
    keyspace_set(keyspace, 0, SLICE_LITERAL("k"), &value, KEYSPACE_NEVER);
    keyspace_set(keyspace, LIMIT_DATABASES - 1, SLICE_LITERAL("t"), &value, 7);
    keyspace_set(keyspace, KEYSPACE_LIBRARY, SLICE_LITERAL("system"), &value, KEYSPACE_NEVER);
    rdb_file_begin(&file, RDB_FILE_PLAIN, 0);
    buf_clear(&file.out);
    rdb_file_put_keys(&file, keyspace);
    rdb_file_put_functions(&file, keyspace);
    CU_ASSERT(slice_equals(buf_slice(&file.out), slice_of(wanted, sizeof(wanted) - 1)));
    buf_deinit(&file.out);
    keyspace_destroy(keyspace);
}

UNIT_TEST(rdb_file, writes_the_code_of_a_library_without_the_names_of_its_functions)
{
    struct keyspace *keyspace = keyspace_create(1);
    struct value value = value_of_bytes(SLICE_LITERAL("f \ncode"));
    struct rdb_file file;
    keyspace_set(keyspace, KEYSPACE_LIBRARY, SLICE_LITERAL("lname"), &value, KEYSPACE_NEVER);
    rdb_file_begin(&file, RDB_FILE_PLAIN, 0);
    buf_clear(&file.out);
    rdb_file_put_functions(&file, keyspace);
    CU_ASSERT(slice_equals(buf_slice(&file.out), SLICE_LITERAL("\365\004code")));
    buf_deinit(&file.out);
    keyspace_destroy(keyspace);
}
