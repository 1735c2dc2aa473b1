/* test_search_codec.c -- the record of search indexes is read back, also when it is damaged. */
#include "command/rdb/search_codec.h"

#include "base/level.h"
#include "base/rdb.h"
#include "command/search/catalog.h"
#include "lib/unit.h"
#include "unit/command/command_lab.h"

/* Reads the only index of a record. */
static bool read_record(struct slice record, struct saved_index *out)
{
    struct bytes_reader bytes = bytes_reader_of(record);
    struct module_reader reader = {.bytes = &bytes, .version = SEARCH_CODEC_VERSION, .room = 1000};
    (void)rdb_get_length(&bytes);
    (void)module_get_integer(&reader);
    (void)module_get_integer(&reader);
    const bool is_read = search_codec_read(&reader, out);
    CU_ASSERT(is_read == (reader.problem == NULL));
    buf_deinit(&reader.scratch);
    return is_read;
}

/* A damaged index is unreadable, refused, or still a valid definition. */
static void check_damaged(struct slice record, struct saved_index *index)
{
    if (read_record(record, index) && index->refusal.text[0] == '\0') {
        struct schema *schema = schema_decode(buf_slice(&index->arguments), &index->refusal);
        CU_ASSERT_PTR_NOT_NULL(schema);
        schema_destroy(schema);
    }
}

UNIT_TEST(search_codec, only_a_whole_record_gives_the_definition)
{
    struct keyspace *keyspace = command_lab_open(LEVEL_LATEST);
    (void)command_lab_run("FT.CREATE i NOHL STOPWORDS 1 x SCHEMA a AS b TEXT SORTABLE t TAG");
    (void)command_lab_run("FT.ALTER i SCHEMA ADD v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 "
                          "DISTANCE_METRIC IP");
    (void)command_lab_run("FT.ALIASADD other i");
    struct buf record = {0};
    struct saved_index index = {0};
    struct catalog_entry entry = {0};
    CU_ASSERT(search_codec_write(keyspace, &record));
    CU_ASSERT(catalog_find(keyspace, SLICE_LITERAL("i"), &entry));
    CU_ASSERT(read_record(buf_slice(&record), &index));
    CU_ASSERT(slice_equals(buf_slice(&index.arguments), entry.schema));
    CU_ASSERT(slice_equals(buf_slice(&index.aliases), SLICE_LITERAL("\x05other")));
    for (size_t i = 0; i + 1 < buf_size(&record); i++) {
        CU_ASSERT(!read_record(slice_of(record.bytes, i), &index));
        for (uint32_t bit = 0; bit < 8; bit++) {
            record.bytes[i] ^= (uint8_t)(1 << bit);
            check_damaged(buf_slice(&record), &index);
            record.bytes[i] ^= (uint8_t)(1 << bit);
        }
    }
    saved_index_deinit(&index);
    buf_deinit(&record);
    command_lab_close();
}
