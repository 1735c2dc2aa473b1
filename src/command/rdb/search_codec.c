/* search_codec.c -- reads the definitions of indexes: see search_codec.h. */
#include "command/rdb/search_codec.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "command/rdb/search_codec_internal.h"
#include "command/search/catalog.h"
#include "search/language.h"
#include "search/words/synonyms.h"

/* The schema borrows its texts from the copies. */
struct reading {
    struct module_reader *reader;
    struct saved_index *index;
    struct schema schema;
    void **copies;
    uint32_t copies_count;
    uint32_t copies_capacity;
};

static void *keep(struct reading *reading, void *memory)
{
    reading->copies = mem_grow(reading->copies, reading->copies_count, &reading->copies_capacity,
                               sizeof(*reading->copies));
    return reading->copies[reading->copies_count++] = memory;
}

static void refuse_if(struct reading *reading, bool is_used, const char *feature)
{
    if (is_used) {
        search_fail(&reading->index->refusal, "the index uses %s, which Quorum does not support",
                    feature);
    }
}

static struct slice get_string(struct module_reader *reader, bool has_nul)
{
    struct slice text = module_get_string(reader);
    if (has_nul && module_require(reader, text.size > 0 && text.bytes[text.size - 1] == '\0',
                                  "a string lacks its end")) {
        text.size--;
    }
    return text;
}

static struct slice get_text(struct reading *reading, bool has_nul)
{
    const struct slice text = get_string(reading->reader, has_nul);
    return text.size == 0
               ? SLICE_LITERAL("")
               : slice_of(keep(reading, mem_copy_bytes(text.bytes, text.size)), text.size);
}

static struct slice get_optional_text(struct reading *reading, struct slice otherwise)
{
    return module_get_integer(reading->reader) != 0 ? get_text(reading, true) : otherwise;
}

/* Each item has at least two bytes. */
static uint64_t get_count(struct module_reader *reader)
{
    const uint64_t count = module_get_integer(reader);
    return module_require(reader, count <= bytes_left(reader->bytes) / 2, "a count is too large")
               ? count
               : 0;
}

/* It keeps one item more than the limit, so that schema_decode refuses a longer list. */
static struct text_list get_list(struct reading *reading, uint32_t max, bool has_nul)
{
    const uint64_t count = get_count(reading->reader);
    const uint32_t kept = (uint32_t)min_u64(count, max + 1);
    struct slice *items = keep(reading, mem_alloc_zeroed(kept, sizeof(*items)));
    for (uint64_t i = 0; i < count && reading->reader->problem == NULL; i++) {
        if (i < kept) {
            items[i] = get_text(reading, has_nul);
        } else {
            (void)module_get_string(reading->reader);
        }
    }
    return (struct text_list){items, kept};
}

static uint32_t get_small(struct module_reader *reader)
{
    return (uint32_t)min_u64(module_get_integer(reader), UINT32_MAX);
}

static void get_hnsw(struct module_reader *reader, struct vector_options *out)
{
    out->m = get_small(reader);
    out->ef_construction = get_small(reader);
    out->ef_runtime = get_small(reader);
    out->epsilon =
        reader->version >= VERSION_VAMANA ? module_get_double(reader) : SCHEMA_DEFAULT_EPSILON;
    if (reader->version >= VERSION_RERANK) {
        (void)module_get_integer(reader); /* RERANK, which concerns only indexes on disk */
    }
}

/* SVS-VAMANA becomes HNSW, whose lowest layer has twice M links for each vector. */
static void get_vamana(struct module_reader *reader, struct vector_options *out)
{
    (void)module_get_integer(reader); /* COMPRESSION */
    out->m = (uint32_t)min_u64(max_u32(get_small(reader) / 2, 2), SCHEMA_M_MAX);
    out->ef_construction = get_small(reader);
    (void)module_get_integer(reader); /* REDUCE */
    out->ef_runtime = get_small(reader);
    out->epsilon = module_get_double(reader);
}

static void get_vector(struct reading *reading, struct vector_options *out)
{
    struct module_reader *reader = reading->reader;
    (void)module_get_integer(reader); /* the size of a vector */
    uint64_t algorithm = module_get_integer(reader);
    if (algorithm == ALGORITHM_TIERED && reader->version >= VERSION_TIERED) {
        algorithm = module_get_integer(reader);
        (void)module_get_integer(reader); /* when the buffer is merged */
    }
    const uint64_t element = module_get_integer(reader);
    out->dimension = get_small(reader);
    const uint64_t metric = module_get_integer(reader);
    (void)module_get_integer(reader); /* whether the path gives several vectors */
    const bool has_sizes = reader->version < VERSION_VAMANA;
    if (has_sizes) {
        (void)module_get_integer(reader); /* INITIAL_CAP */
    }
    if (algorithm == VECTOR_HNSW) {
        get_hnsw(reader, out);
    } else if (has_sizes) {
        (void)module_get_integer(reader); /* BLOCK_SIZE */
    } else if (algorithm == ALGORITHM_VAMANA) {
        get_vamana(reader, out);
        algorithm = VECTOR_HNSW;
    }
    if (module_require(
            reader, algorithm <= VECTOR_HNSW && element <= VECTOR_UINT8 && metric <= VECTOR_COSINE,
            "a vector field has an unknown algorithm, type or metric")) {
        out->algorithm = (enum vector_algorithm)algorithm;
        out->element = (enum vector_element)element;
        out->metric = (enum vector_metric)metric;
    }
}

static void get_details(struct reading *reading, uint64_t type, struct schema_field *field)
{
    struct module_reader *reader = reading->reader;
    while (field->type < FIELD_VECTOR && type != 1U << field->type) {
        field->type++;
    }
    if (type == TYPE_GEOSHAPE) {
        (void)module_get_integer(reader); /* its coordinate system */
        refuse_if(reading, true, "GEOSHAPE");
    } else if (!module_require(reader, type == 1U << field->type, "a field has an unknown type")) {
        return;
    } else if (field->type == FIELD_TEXT) {
        (void)module_get_integer(reader); /* its text_id */
        field->weight = module_get_double(reader);
    } else if (field->type == FIELD_TAG) {
        field->is_case_sensitive = (module_get_integer(reader) & TAG_CASE_SENSITIVE) != 0;
        const struct slice separator = module_get_string(reader);
        if (module_require(reader, separator.size == 1, "a separator is not one byte")) {
            field->separator = separator.bytes[0];
        }
    } else if (field->type == FIELD_VECTOR) {
        get_vector(reading, &field->vector);
    }
}

static struct schema_field get_field(struct reading *reading)
{
    const struct slice name = get_text(reading, true);
    const struct slice path = get_optional_text(reading, name);
    const uint64_t type = module_get_integer(reading->reader);
    const uint64_t options = module_get_integer(reading->reader);
    (void)module_get_integer(reading->reader); /* its position among the sortable fields */
    struct schema_field field = {
        .path = path,
        .name = name,
        .is_sortable = (options & OPTION_SORTABLE) != 0,
        .is_unnormalized = (options & OPTION_UNNORMALIZED) != 0,
        .is_unindexed = (options & OPTION_UNINDEXED) != 0,
        .indexes_empty = (options & OPTION_EMPTY) != 0,
        .indexes_missing = (options & OPTION_MISSING) != 0,
        .has_suffix_trie = (options & OPTION_SUFFIX_TRIE) != 0,
        .has_no_stems = (options & OPTION_NO_STEMS) != 0,
        .is_phonetic = (options & OPTION_PHONETIC) != 0 && type == 1U << FIELD_TEXT,
    };
    get_details(reading, type, &field);
    return field;
}

static void get_rule(struct reading *reading)
{
    struct module_reader *reader = reading->reader;
    struct schema *schema = &reading->schema;
    const struct slice key_type = get_string(reader, true);
    schema->is_json = slice_is_word(key_type, "json");
    (void)module_require(reader, schema->is_json || slice_is_word(key_type, "hash"),
                         "an index covers neither hashes nor JSON");
    schema->prefixes = get_list(reading, SCHEMA_PREFIXES_MAX, true);
    schema->filter = get_optional_text(reading, SLICE_LITERAL(""));
    schema->language_field = get_optional_text(reading, SLICE_LITERAL(""));
    schema->score_field = get_optional_text(reading, SLICE_LITERAL(""));
    schema->payload_field = get_optional_text(reading, SLICE_LITERAL(""));
    schema->score = module_get_double(reader);
    const uint32_t language = get_small(reader);
    refuse_if(reading, language_name(language) == NULL, "an unknown LANGUAGE");
    schema->language = (uint8_t)language;
    if (reader->version >= VERSION_INDEX_ALL) {
        (void)module_get_integer(reader); /* INDEXALL, which changes no result */
    }
}

static int compare_groups(const void *a, const void *b)
{
    return slice_compare(((const struct synonym *)a)->group, ((const struct synonym *)b)->group);
}

static void put_updates(struct reading *reading, struct synonym *synonyms, uint32_t count)
{
    struct buf update = {0};
    sort_stable(synonyms, count, sizeof(*synonyms), compare_groups);
    for (uint32_t i = 0; i < count; i++) {
        if (buf_size(&update) == 0) {
            const struct slice head[] = {reading->schema.name, synonyms[i].group};
            bytes_put_slices(&update, head, 2);
        }
        bytes_put_slice(&update, synonyms[i].word);
        if (i + 1 == count || compare_groups(&synonyms[i], &synonyms[i + 1]) != 0) {
            bytes_put_slice(&reading->index->synonyms, buf_slice(&update));
            buf_clear(&update);
        }
    }
    buf_deinit(&update);
}

/* Each word has a list of groups. It keeps at most twice what an index may have, which is enough
 * for the cluster to report that limit. */
static void get_synonyms(struct reading *reading)
{
    struct module_reader *reader = reading->reader;
    struct synonym *synonyms = NULL;
    uint32_t count = 0;
    uint32_t capacity = 0;
    uint64_t bytes = 0;
    for (uint64_t words = get_count(reader); words > 0 && reader->problem == NULL; words--) {
        const struct slice word = get_text(reading, true);
        for (uint64_t groups = get_count(reader); groups > 0 && reader->problem == NULL; groups--) {
            const struct slice group = get_text(reading, true);
            if (bytes <= 2 * CATALOG_SYNONYMS_BYTES_MAX) {
                synonyms = mem_grow(synonyms, count, &capacity, sizeof(*synonyms));
                synonyms[count++] = (struct synonym){word, group};
                bytes += SYNONYM_OVERHEAD_BYTES + word.size + group.size;
            }
        }
    }
    if (count > 0) {
        put_updates(reading, synonyms, count);
    }
    mem_free(synonyms);
}

static void get_index(struct reading *reading)
{
    struct module_reader *reader = reading->reader;
    struct schema *schema = &reading->schema;
    const struct slice name = get_text(reading, true);
    const uint64_t flags = module_get_integer(reader);
    *schema = (struct schema){
        .name = name,
        .has_max_text_fields = (flags & INDEX_WIDE) != 0,
        .has_no_offsets = (flags & INDEX_OFFSETS) == 0,
        .has_no_highlights = (flags & INDEX_HIGHLIGHTS) == 0,
        .has_no_field_flags = (flags & INDEX_FIELD_FLAGS) == 0,
        .has_no_frequencies = (flags & INDEX_FREQUENCIES) == 0,
        .skips_initial_scan = (flags & INDEX_SKIPS_SCAN) != 0,
        .has_own_stop_words = (flags & INDEX_STOP_WORDS) != 0,
    };
    refuse_if(reading, (flags & INDEX_TEMPORARY) != 0, "TEMPORARY");
    const uint64_t count = get_count(reader);
    if (module_require(reader, count <= SCHEMA_FIELDS_MAX, "an index has too many fields")) {
        schema->fields = keep(reading, mem_alloc_zeroed(count, sizeof(*schema->fields)));
        while (schema->fields_count < count) {
            schema->fields[schema->fields_count++] = get_field(reading);
        }
    }
    get_rule(reading);
    if (schema->has_own_stop_words) {
        schema->stop_words = get_list(reading, SCHEMA_STOP_WORDS_MAX, false);
    }
    if ((flags & INDEX_SYNONYMS) != 0) {
        get_synonyms(reading);
    }
    (void)module_get_integer(reader); /* the timeout of TEMPORARY */
    for (uint64_t left = get_count(reader); left > 0 && reader->problem == NULL; left--) {
        bytes_put_slice(&reading->index->aliases, get_string(reader, true));
    }
}

bool search_codec_read(struct module_reader *reader, struct saved_index *out)
{
    struct reading reading = {.reader = reader, .index = out};
    saved_index_deinit(out);
    get_index(&reading);
    buf_append_slice(&out->name, reading.schema.name);
    if (reader->problem == NULL && out->refusal.text[0] == '\0') {
        schema_encode(&reading.schema, &out->arguments);
        schema_destroy(schema_decode(buf_slice(&out->arguments), &out->refusal));
    }
    for (uint32_t i = 0; i < reading.copies_count; i++) {
        mem_free(reading.copies[i]);
    }
    mem_free(reading.copies);
    return reader->problem == NULL;
}

void saved_index_deinit(struct saved_index *index)
{
    buf_deinit(&index->name);
    buf_deinit(&index->arguments);
    buf_deinit(&index->aliases);
    buf_deinit(&index->synonyms);
    *index = (struct saved_index){0};
}
