/* term_index.c -- see term_index.h. */
#include "search/terms/term_index.h"

#include "base/ascii.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "search/language.h"
#include "search/terms/stems.h"
#include "search/terms/term_store.h"
#include "search/words/tokenizer.h"

enum {
    VALUE_GAP = 100, /* between the positions of two values of one field */
    SWEPT_BLOCKS = 64,

    STRETCH_BYTES = 4096, /* of a huge tag, between two reports of steps */
};

_Static_assert(LANGUAGES <= 32, "a set of languages is 32 bits");

static size_t postings_bytes(const struct schema *schema)
{
    return (schema->fields_count + 1) * sizeof(struct postings);
}

static bool is_own_stop_word(const struct term_index *index, struct slice word,
                             struct search_work *work)
{
    struct term_cursor cursor = term_cursor_of(&index->stop_words, work);
    term_cursor_seek(&cursor, word);
    return term_cursor_has_text(&cursor, word);
}

static void add_stop_words(struct term_index *index)
{
    const struct text_list words = index->schema->stop_words;
    struct search_work work = {0};
    struct term_cursor cursor = term_cursor_of(&index->stop_words, &work);
    struct buf word = {0};
    for (uint32_t i = 0; index->schema->has_own_stop_words && i < words.count; i++) {
        buf_clear(&word);
        word_fold(words.items[i], &word);
        if (!is_own_stop_word(index, buf_slice(&word), &work)) {
            term_tree_insert(&index->stop_words, &cursor, (struct term_key){buf_slice(&word), 0},
                             slice_of(NULL, 0));
        }
    }
    buf_deinit(&word);
}

/* Prepares the schema's fields from this one on. */
static void add_fields(struct term_index *index, uint32_t first)
{
    const struct schema *schema = index->schema;
    for (uint32_t i = first; i < schema->fields_count; i++) {
        const struct schema_field *field = &schema->fields[i];
        index->postings[i] = (struct postings){.tree.memory = index->memory};
        if (field->type == FIELD_TEXT) {
            /* RediSearch cuts the fraction off a weight, and counts at least 1. */
            index->frequencies[field->text_id] = field->weight > DOC_FREQUENCY_MAX
                                                     ? DOC_FREQUENCY_MAX
                                                 : field->weight > 1 ? (uint32_t)field->weight
                                                                     : 1;
            index->stemmed_fields |= (text_mask)!field->has_no_stems << field->text_id;
        }
    }
    index->format.frequencies = index->frequencies;
    while (1u << index->format.field_bits < schema->text_fields_count) {
        index->format.field_bits++;
    }
}

struct term_index *term_index_create(const struct schema *schema, struct search_memory *memory)
{
    struct term_index *index = search_alloc(memory, sizeof(*index));
    const struct term_tree empty = {.memory = memory};
    *index = (struct term_index){
        .schema = schema,
        .memory = memory,
        .postings = search_alloc(memory, postings_bytes(schema)),
        .stems.tree = empty,
        .stop_words = empty,
        .frequencies = search_alloc(memory, schema->text_fields_count * sizeof(uint32_t)),
        .languages = 1u << schema->language,
        .docs = record_array_of(memory, sizeof(struct doc_terms)),
    };
    *term_index_words(index) = (struct postings){.tree = empty};
    add_fields(index, 0);
    add_stop_words(index);
    return index;
}

/* A sweep that is under way may skip some of a new field, which has none of its documents. */
void term_index_extend(struct term_index *index, const struct schema *schema)
{
    const struct term_index former = *index;
    const struct postings words = *term_index_words(index);
    index->schema = schema;
    index->postings = search_resize(index->memory, index->postings, postings_bytes(former.schema),
                                    postings_bytes(schema));
    index->frequencies = search_resize(index->memory, index->frequencies,
                                       former.schema->text_fields_count * sizeof(uint32_t),
                                       schema->text_fields_count * sizeof(uint32_t));
    *term_index_words(index) = words;
    add_fields(index, former.schema->fields_count);
    if (words.tree.pages_count > 0) {
        index->has_former_formats |= index->format.field_bits != former.format.field_bits;
        index->lacks_stems |= former.stemmed_fields == 0;
    }
}

struct term_index *term_index_copy_top(const struct term_index *index)
{
    struct term_index *copy = mem_alloc(sizeof(*copy) + postings_bytes(index->schema));
    *copy = *index;
    copy->postings = memcpy(copy + 1, index->postings, postings_bytes(index->schema));
    return copy;
}

void term_index_destroy(struct term_index *index, struct search_work *work)
{
    const struct schema *schema = index->schema;
    for (uint32_t i = 0; i <= schema->fields_count; i++) {
        postings_deinit(&index->postings[i], work);
    }
    stems_deinit(&index->stems, work);
    term_tree_deinit(&index->stop_words, work);
    search_free(index->memory, index->postings, postings_bytes(schema));
    search_free(index->memory, index->frequencies, schema->text_fields_count * sizeof(uint32_t));
    record_array_truncate(&index->docs, 0, work);
    search_free(index->memory, index, sizeof(*index));
}

/* ---- Adding ---- */

/* Short words that wait to be added together. */
struct word_batch {
    size_t count;
    struct posting postings[POSTINGS_BATCH_MAX];
};

struct addition {
    struct term_index *index;
    uint32_t doc;
    uint8_t language;
    struct tokenizer tokenizer; /* its scratch also holds folded tags */
    struct search_work *work;
    uint64_t position;
    uint64_t length;
    uint64_t highest_frequency;
    struct word_batch *batch;
};

static struct posting_effect add_posting(struct addition *addition, struct postings *postings,
                                         const struct posting *posting)
{
    const struct posting_effect effect = postings_add(postings, posting, addition->work);
    addition->index->terms_count += effect.is_new_term;
    addition->index->records_count += effect.is_new_record;
    return effect;
}

static void post_word(struct addition *addition, const struct posting *posting)
{
    struct term_index *index = addition->index;
    const struct schema *schema = index->schema;
    const struct slice word = posting->term;
    const struct posting_effect effect = add_posting(addition, term_index_words(index), posting);
    addition->length += index->frequencies[posting->field];
    addition->highest_frequency = max_u64(addition->highest_frequency, effect.frequency);
    /* The word may have appeared in another field first, so each occurrence adds its sound. */
    if (schema->phonetic_fields != 0 && (schema->phonetic_fields >> posting->field & 1) != 0) {
        stems_add(&index->stems, word, STEMMER_SOUNDS, addition->work);
    }
    if (index->stemmed_fields == 0) {
        return;
    }
    /* Every word gets its stem in the index's language at once, so it is stemmed only once. */
    if (effect.is_new_term || (effect.is_new_record && index->lacks_stems)) {
        stems_add(&index->stems, word, schema->language, addition->work);
    }
    if (effect.is_new_record && addition->language != schema->language) {
        index->languages |= 1u << addition->language;
        stems_add(&index->stems, word, addition->language, addition->work);
    }
}

static void post_batch(struct addition *addition)
{
    struct word_batch *batch = addition->batch;
    postings_prefetch(term_index_words(addition->index), batch->postings, batch->count,
                      addition->work);
    for (size_t i = 0; i < batch->count; i++) {
        post_word(addition, &batch->postings[i]);
    }
    batch->count = 0;
}

static void add_word(struct addition *addition, const struct schema_field *field, struct slice word)
{
    struct word_batch *batch = addition->batch;
    struct posting *posting = &batch->postings[batch->count++];
    addition->position++;
    *posting = (struct posting){
        .doc = addition->doc,
        .format = &addition->index->format,
        .position = addition->index->schema->has_no_offsets ? 0 : addition->position,
        .field = field->text_id,
    };
    if (!posting_set_term(posting, word) || batch->count == POSTINGS_BATCH_MAX) {
        post_batch(addition);
    }
}

static bool is_stop_word(const struct addition *addition, struct slice word)
{
    const struct schema *schema = addition->index->schema;
    if (!schema->has_own_stop_words) {
        return word_is_stop_word(schema, word);
    }
    return schema->stop_words.count > 0 && is_own_stop_word(addition->index, word, addition->work);
}

static void add_text(struct addition *addition, const struct schema_field *field, struct slice text)
{
    if (text.size == 0 && field->indexes_empty) {
        add_word(addition, field, text);
    }
    addition->tokenizer.text = text;
    addition->tokenizer.offset = 0;
    addition->tokenizer.is_chinese = addition->language == LANGUAGE_CHINESE;
    addition->tokenizer.folds_width = schema_folds_width(addition->index->schema);
    struct token token;
    while (tokenizer_next(&addition->tokenizer, &token)) {
        if (!is_stop_word(addition, token.word)) {
            add_word(addition, field, token.word);
        }
    }
}

static void add_tag(struct addition *addition, const struct schema_field *field, struct slice tag)
{
    struct term_index *index = addition->index;
    if (tag.size == 0 && !field->indexes_empty) {
        return;
    }
    if (!field->is_case_sensitive) {
        buf_clear(&addition->tokenizer.scratch);
        word_fold_long(tag, &addition->tokenizer.scratch, addition->work);
        tag = buf_slice(&addition->tokenizer.scratch);
    }
    struct posting posting = {.doc = addition->doc};
    (void)posting_set_term(&posting, tag);
    (void)add_posting(addition, &index->postings[field - index->schema->fields], &posting);
}

static void add_tags(struct addition *addition, const struct schema_field *field, struct slice text)
{
    if (field->separator == 0 || text.size == 0) {
        add_tag(addition, field, text);
        return;
    }
    size_t begin = 0; /* of the tag so far, without the spaces around it */
    size_t end = 0;
    for (size_t i = 0; i <= text.size; i++) {
        if (i == text.size || text.bytes[i] == field->separator) {
            add_tag(addition, field, slice_of(text.bytes + begin, end - begin));
            begin = end = i;
        } else if (!ascii_is_space(text.bytes[i])) {
            begin = begin == end ? i : begin;
            end = i + 1;
        }
        if (i % STRETCH_BYTES == STRETCH_BYTES - 1) {
            search_charge(addition->work, STRETCH_BYTES);
        }
    }
}

static void add_field(struct addition *addition, const struct schema_field *field,
                      const struct field_values *values)
{
    for (uint32_t i = 0; i < values->count; i++) {
        if (field->type == FIELD_TAG) {
            add_tags(addition, field, values->items[i].text);
        } else {
            addition->position += i > 0 ? VALUE_GAP - 1 : 0;
            add_text(addition, field, values->items[i].text);
        }
        search_charge(addition->work, 4);
    }
}

void term_index_add(struct term_index *index, uint32_t doc, const struct document *document,
                    struct search_work *work)
{
    const struct schema *schema = index->schema;
    struct word_batch batch;
    batch.count = 0;
    struct addition addition = {.index = index,
                                .batch = &batch,
                                .doc = doc,
                                .language = document->language,
                                .tokenizer.work = work,
                                .work = work};
    for (uint32_t i = 0; i < schema->fields_count; i++) {
        const struct schema_field *field = &schema->fields[i];
        if ((field->type == FIELD_TEXT || field->type == FIELD_TAG) && !field->is_unindexed) {
            add_field(&addition, field, &document->fields[i]);
        }
    }
    post_batch(&addition);
    tokenizer_deinit(&addition.tokenizer);
    while (index->docs.count <= doc) {
        *(struct doc_terms *)record_array_push(&index->docs) = (struct doc_terms){0};
        search_charge(work, 2);
    }
    struct doc_terms *terms = record_array_change(&index->docs, doc);
    index->held_count += !terms->is_held;
    *terms = (struct doc_terms){
        .length = min_u64(addition.length, DOC_LENGTH_MAX) & DOC_LENGTH_MAX,
        .is_held = true,
        .highest_frequency =
            min_u64(addition.highest_frequency, DOC_FREQUENCY_MAX) & DOC_FREQUENCY_MAX,
        .language = document->language & 0x1fu,
        .field_bits = index->format.field_bits & 7,
    };
    index->docs_count++;
    index->total_length += terms->length;
}

/* ---- Removing ---- */

void term_index_remove(struct term_index *index, uint32_t doc)
{
    index->docs_count--;
    index->total_length -= term_index_doc(index, doc)->length;
}

static void forget_tag(void *context, struct slice tag, struct search_work *work)
{
    (void)tag;
    (void)work;
    struct term_index *index = context;
    index->terms_count--;
}

static void forget_word(void *context, struct slice word, struct search_work *work)
{
    struct term_index *index = context;
    index->terms_count--;
    for (uint32_t rest = index->languages; rest != 0; rest &= rest - 1) {
        stems_remove(&index->stems, word, (uint8_t)__builtin_ctz(rest), work);
    }
    if (index->schema->phonetic_fields != 0) {
        stems_remove(&index->stems, word, STEMMER_SOUNDS, work);
    }
}

static void release_documents(struct term_index *index, const struct doc_set *dead,
                              struct search_work *work)
{
    for (uint32_t i = 0; i < dead->words_count; i++) {
        for (uint64_t rest = dead->words[i]; rest != 0; rest &= rest - 1) {
            const uint32_t doc = i * 64 + (uint32_t)__builtin_ctzll(rest);
            if (doc < index->docs.count && term_index_doc(index, doc)->is_held) {
                ((struct doc_terms *)record_array_change(&index->docs, doc))->is_held = false;
                index->held_count--;
            }
        }
        search_charge(work, dead->words[i] == 0 ? 1 : 64);
    }
    uint32_t used = index->docs.count;
    for (; used > 0 && !term_index_doc(index, used - 1)->is_held; used--) {
        search_charge(work, 1);
    }
    record_array_truncate(&index->docs, used, work);
}

/* A cursor consists of a position in .postings in 16 bits, a page in 32 and a leaf in 16. */
uint64_t term_index_sweep(struct term_index *index, const struct doc_set *dead, uint64_t cursor,
                          struct search_work *work)
{
    struct postings_sweep sweep = {.dead = dead, .context = index};
    struct term_position position = {.page = (uint32_t)(cursor >> 16), .leaf = (uint16_t)cursor};
    uint32_t blocks = 0;
    for (uint64_t i = cursor >> 48; i <= index->schema->fields_count; i++) {
        struct postings *postings = &index->postings[i];
        struct term_cursor block = term_cursor_of(&postings->tree, work);
        sweep.forget_term = postings == term_index_words(index) ? forget_word : forget_tag;
        for (term_cursor_resume(&block, position); term_cursor_has_entry(&block); blocks++) {
            /* The next call repeats the beginning of the leaf, so this one has to get further. */
            const bool is_due =
                blocks >= SWEPT_BLOCKS + (block.position.offset == 0 ? 0 : TERM_LEAF_ENTRIES_MAX);
            cursor = i << 48 | (uint64_t)block.position.page << 16 | block.position.leaf;
            if (is_due && cursor != 0) {
                index->records_count -= sweep.records;
                return cursor;
            }
            postings_sweep_block(postings, &block, &sweep);
        }
        position = (struct term_position){0};
    }
    index->records_count -= sweep.records;
    release_documents(index, dead, work);
    return 0;
}

struct term_figures term_index_figures(const struct term_index *index)
{
    return (struct term_figures){index->terms_count, index->records_count};
}

void term_index_visit_tags(const struct term_index *index, uint32_t field,
                           const struct tag_visitor *visitor, struct search_work *work)
{
    struct term_cursor cursor = term_cursor_of(&index->postings[field].tree, work);
    term_cursor_seek(&cursor, SLICE_LITERAL(""));
    while (term_cursor_has_entry(&cursor) && !work->is_stopped) {
        const struct slice tag = cursor.key.text;
        struct posting_reader reader;
        posting_reader_open(&reader, &cursor);
        uint32_t doc = reader.records.doc;
        while (doc != DOC_NONE && !visitor->counts(visitor->context, doc)) {
            doc = posting_reader_seek(&reader, doc + 1);
        }
        if (doc != DOC_NONE) {
            visitor->visit(visitor->context, tag);
        }
        do {
            term_cursor_next(&cursor);
        } while (term_cursor_has_text(&cursor, tag));
    }
}
