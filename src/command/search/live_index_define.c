/* live_index_define.c -- the first definition of an index, and FT.ALTER; see live_index.h. */
#include "command/search/live_index.h"

#include "base/mem.h"
#include "command/search/document_reader.h"

enum {
    /* In a database of up to this many keys, all queries wait for FT.ALTER. That takes a moment,
     * and spares them the documents that a new field makes unsuitable. */
    SMALL_DATABASE_KEYS = 1000,
};

static struct schema *decode_schema(const struct search_site *site, struct slice bytes,
                                    struct search_error *error)
{
    struct schema *schema = schema_decode(bytes, error);
    if (schema != NULL) {
        schema->level = keyspace_level(site->keyspace);
    }
    return schema;
}

static void begin_build(struct live_index *index)
{
    key_walk_join(index);
    index->maintenance.is_cold = true;
    index->maintenance.cold_rounds = 0;
    live_index_touch(index);
}

void live_index_define(struct live_index *index, const struct catalog_entry *entry)
{
    struct search_site *site = index->site;
    buf_append_slice(&index->definition, entry->schema);
    index->first_index = entry->first_index;
    struct schema *schema = decode_schema(site, entry->schema, &index->error);
    index->reader = schema == NULL ? NULL : document_reader_create(schema, &index->error);
    if (index->reader == NULL) {
        schema_destroy(schema);
        return;
    }
    index->schema = schema;
    index->latest = search_index_create(schema, site->seed);
    index->route = key_routes_add(&site->routes, schema->prefixes, index);
    index->build.is_first = true;
    begin_build(index);
}

static bool only_adds_fields(const struct live_index *index, const struct schema *schema)
{
    if (schema->fields_count <= index->schema->fields_count) {
        return false;
    }
    struct schema head = *schema;
    struct buf bytes = {0};
    head.fields_count = index->schema->fields_count;
    schema_encode(&head, &bytes);
    const bool is_equal = slice_equals(buf_slice(&bytes), buf_slice(&index->definition));
    buf_deinit(&bytes);
    return is_equal;
}

bool live_index_is_continued(const struct live_index *index, const struct live_index *successor)
{
    return slice_equals(buf_slice(&index->definition), buf_slice(&successor->definition)) ||
           (index->schema != NULL && successor->schema != NULL &&
            only_adds_fields(index, successor->schema));
}

/* A name in the filter may mean a new field from now on, so that other keys are covered. */
static bool may_change_filter(const struct schema *schema, uint32_t first_new)
{
    for (uint32_t i = first_new; i < schema->fields_count && schema->filter.size > 0; i++) {
        const struct schema_field *field = &schema->fields[i];
        if (!slice_equals(field->name, field->path) &&
            memmem(schema->filter.bytes, schema->filter.size, field->name.bytes,
                   field->name.size) != NULL) {
            return true;
        }
    }
    return false;
}

bool live_index_alter(struct live_index *index, const struct catalog_entry *entry)
{
    if (index->schema == NULL || entry->first_index > index->first_index) {
        return false;
    }
    struct search_error error = {""};
    struct schema *schema = decode_schema(index->site, entry->schema, &error);
    struct document_reader *reader = schema != NULL && only_adds_fields(index, schema) &&
                                             !may_change_filter(schema, index->schema->fields_count)
                                         ? document_reader_create(schema, &error)
                                         : NULL;
    if (reader == NULL) {
        schema_destroy(schema);
        return false;
    }
    struct former_definition *former = mem_alloc(sizeof(*former));
    *former =
        (struct former_definition){index->former, index->definition, index->schema, index->reader};
    index->former = former;
    index->definition = (struct buf){0};
    buf_append_slice(&index->definition, entry->schema);
    index->first_index = entry->first_index;
    index->schema = schema;
    index->reader = reader;
    index->must_extend = true;
    index->build.is_first = false;
    if (keyspace_keys_count(index->site->keyspace, 0) <= SMALL_DATABASE_KEYS) {
        index->whole_fields = 0;
        live_index_end_sync(index);
    }
    begin_build(index);
    return true;
}

void live_index_free_former_definitions(struct live_index *index)
{
    while (index->former != NULL) {
        struct former_definition *former = index->former;
        index->former = former->older;
        document_reader_destroy(former->reader);
        schema_destroy(former->schema);
        buf_deinit(&former->bytes);
        mem_free(former);
    }
}
