/* postings.c -- adds and removes records. See postings.h. */
#include "search/terms/postings.h"

#include "base/mem.h"
#include "search/terms/posting_block.h"

enum {
    ADDITION_STEPS = 10,
    TAIL_VALUE_BYTES = 1 + sizeof(void *),
    SLOTS_A_TAIL = 4,
    SLOTS_MAX = 32768,
};

/* ---- Tails ---- */

/* The slots are only a cache of the tree, so a collision costs a search there and no more. */
static inline struct tail **slot_of(const struct postings *postings, const union short_term *term)
{
    const uint64_t odd = 0x9e3779b97f4a7c15u;
    const uint64_t hash = (term->words[0] ^ (term->words[1] + term->words[2] * odd) * odd) * odd;
    return &postings->slots[(hash >> 32) * postings->slots_count >> 32];
}

static inline struct tail *find_tail(const struct postings *postings, const union short_term *term)
{
    struct tail *tail = postings->tails_count == 0 ? NULL : *slot_of(postings, term);
    return tail != NULL && memcmp(tail->term.bytes, term->bytes, sizeof(term->bytes)) == 0 ? tail
                                                                                           : NULL;
}

static void reset_slots(struct postings *postings, uint32_t count)
{
    search_free(postings->tree.memory, (void *)postings->slots,
                postings->slots_count * sizeof(void *));
    postings->slots = (struct tail **)search_alloc(postings->tree.memory, count * sizeof(void *));
    postings->slots_count = count;
    for (uint32_t i = 0; i < count; i++) {
        postings->slots[i] = NULL;
    }
}

/* Makes a tail of a block, and returns the value of its entry. */
static struct slice open_tail(struct postings *postings, const union short_term *term,
                              const struct block_writer *writer, uint8_t value[TAIL_VALUE_BYTES])
{
    if (++postings->tails_count > postings->slots_count / SLOTS_A_TAIL &&
        postings->slots_count < SLOTS_MAX) {
        reset_slots(postings, max_u32(SLOTS_A_TAIL, 2 * postings->slots_count));
    }
    struct tail *tail = search_alloc(postings->tree.memory, sizeof(*tail));
    tail->last_offset = 0;
    tail->term = *term;
    tail->block = *writer;
    *slot_of(postings, term) = tail;
    value[0] = TAIL_MARK;
    memcpy(value + 1, (const void *)&tail, sizeof(void *));
    return slice_of(value, TAIL_VALUE_BYTES);
}

/* Frees the block if it is a tail, and returns whether it was. The caller replaces its entry. */
static bool close_tail(struct postings *postings, const struct term_cursor *block)
{
    struct tail *tail = tail_of(block);
    if (tail == NULL) {
        return false;
    }
    struct tail **slot = slot_of(postings, &tail->term);
    *slot = *slot == tail ? NULL : *slot;
    search_free(postings->tree.memory, tail, sizeof(*tail));
    if (--postings->tails_count == 0) {
        reset_slots(postings, 0);
    }
    return true;
}

/* ---- Adding ---- */

/* The stored occurrences of the record that is being changed. */
struct record {
    uint32_t size;
    uint8_t stored[INLINE_OCCURRENCES_BYTES_MAX + VARINT_BYTES_MAX];
};

static void load_record(struct record *record, const struct record_reader *reader)
{
    record->size = reader->size;
    memcpy(record->stored, stored_bytes(reader), stored_size(reader->size));
}

static size_t write_occurrence(uint8_t *at, const struct posting *posting, uint64_t previous)
{
    return varint_write(at, (posting->position - previous) << posting->format->field_bits |
                                posting->field);
}

static uint64_t add_long_occurrence(struct search_memory *memory, struct record *record,
                                    const struct posting *posting)
{
    struct long_occurrences *all = long_occurrences_at(record->stored);
    if (all->capacity - all->size < VARINT_BYTES_MAX) {
        const size_t capacity = all->capacity + all->capacity / 4 + VARINT_BYTES_MAX;
        all = search_resize(memory, all, sizeof(*all) + all->capacity, sizeof(*all) + capacity);
        all->capacity = capacity;
        memcpy(record->stored, (const void *)&all, sizeof(void *));
    }
    all->size += write_occurrence(all->bytes + all->size, posting, all->position);
    all->position = posting->position;
    all->frequency += posting->format->frequencies[posting->field];
    return all->frequency;
}

/* Returns the frequency of all occurrences. */
static uint64_t add_occurrence(struct search_memory *memory, struct record *record,
                               const struct posting *posting)
{
    const struct occurrence_format *format = posting->format;
    if (format == NULL) {
        return 0;
    }
    if (record->size == RECORD_LONG) {
        return add_long_occurrence(memory, record, posting);
    }
    struct occurrence_reader reader =
        occurrence_reader_of(slice_of(record->stored, record->size), format->field_bits);
    uint64_t frequency = format->frequencies[posting->field];
    while (occurrence_next(&reader)) {
        frequency += format->frequencies[reader.field];
    }
    record->size +=
        (uint32_t)write_occurrence(record->stored + record->size, posting, reader.position);
    if (record->size > INLINE_OCCURRENCES_BYTES_MAX) {
        struct long_occurrences *all = search_alloc(memory, sizeof(*all) + record->size);
        *all = (struct long_occurrences){record->size, record->size, posting->position, frequency};
        memcpy(all->bytes, record->stored, record->size);
        memcpy(record->stored, (const void *)&all, sizeof(void *));
        record->size = RECORD_LONG;
    }
    return frequency;
}

/* Copies the records below a document, and returns a reader that is before the others. */
static struct record_reader copy_lower_records(struct block_writer *writer,
                                               const struct term_cursor *block,
                                               struct block_summary summary, uint32_t doc)
{
    struct record_reader reader = records_of(block);
    const uint8_t *bytes = reader.at;
    if (summary.last < doc) {
        reader.at = reader.end;
        writer->summary = summary;
    } else {
        struct record_reader ahead = reader;
        for (take_record(&ahead); ahead.doc < doc; take_record(&ahead)) {
            reader = ahead;
            writer->summary = (struct block_summary){reader.doc, writer->summary.count + 1};
        }
    }
    writer->first = block->key.number;
    put_bytes(writer, bytes, (size_t)(reader.at - bytes));
    return reader;
}

/* Writes the block with the posting. Returns the offset at which it should be split if it is too
 * large: lists that grow at their end get full blocks. */
static size_t rewrite_block(struct block_writer *writer, const struct term_cursor *block,
                            const struct posting *posting, struct posting_effect *effect)
{
    const struct block_summary old = summary_of(block);
    struct record_reader reader = copy_lower_records(writer, block, old, posting->doc);
    const size_t lower_size = writer->size;
    struct record record;
    record.size = 0;
    if (reader.at < reader.end) {
        struct record_reader ahead = reader;
        take_record(&ahead);
        if (ahead.doc == posting->doc) {
            reader = ahead;
            load_record(&record, &reader);
            effect->is_new_record = false;
        }
    }
    effect->frequency = add_occurrence(block->tree->memory, &record, posting);
    put_record(writer, posting->doc, record.stored, record.size);
    if (reader.at == reader.end) {
        return lower_size;
    }
    take_record(&reader);
    copy_record(writer, &reader);
    put_bytes(writer, reader.at, (size_t)(reader.end - reader.at));
    writer->summary = (struct block_summary){old.last, old.count + effect->is_new_record};
    return writer->size / 2;
}

/* Moves the records that begin at or after an offset to another block. */
static void split_block(struct block_writer *left, size_t offset, struct block_writer *right)
{
    struct record_reader reader = {left->bytes, left->bytes + left->size, left->first, 0};
    left->summary.count = 0;
    while (reader.at < left->bytes + offset) {
        take_record(&reader);
        left->summary = (struct block_summary){reader.doc, left->summary.count + 1};
    }
    left->size = (uint32_t)(reader.at - left->bytes);
    begin_block(right);
    while (reader.at < reader.end) {
        take_record(&reader);
        copy_record(right, &reader);
    }
}

static bool has_next_block(const struct term_cursor *block, struct term_cursor *next)
{
    *next = *block;
    term_cursor_next(next);
    return term_cursor_has_text(next, block->key.text);
}

static void add_to_block(struct postings *postings, struct term_cursor *block,
                         const struct posting *posting, struct posting_effect *effect)
{
    struct term_tree *tree = &postings->tree;
    struct block_writer writer;
    uint8_t pointer[TAIL_VALUE_BYTES];
    begin_block(&writer);
    const size_t middle = rewrite_block(&writer, block, posting, effect);
    const bool had_tail = close_tail(postings, block);
    if (writer.size <= RECORDS_BYTES) {
        term_tree_replace(tree, block, writer.first,
                          had_tail ? open_tail(postings, &posting->copy, &writer, pointer)
                                   : end_block(&writer));
        return;
    }
    struct term_cursor next;
    const bool gets_tail =
        posting->term.size <= SHORT_TERM_BYTES_MAX && !has_next_block(block, &next);
    struct block_writer right;
    split_block(&writer, middle, &right);
    term_tree_replace(tree, block, writer.first, end_block(&writer));
    term_tree_insert(tree, block, (struct term_key){posting->term, right.first},
                     gets_tail ? open_tail(postings, &posting->copy, &right, pointer)
                               : end_block(&right));
}

/* False: the posting does not belong at the end of the tail, or that is full or shared. */
static bool add_to_tail(struct search_memory *memory, struct tail *tail,
                        const struct posting *posting, struct posting_effect *effect)
{
    struct block_writer *writer = &tail->block;
    const bool is_last = posting->doc == writer->summary.last;
    if (posting->doc < writer->summary.last || writer->size > RECORDS_BYTES ||
        (is_last && tail->last_offset == 0) || search_is_shared(memory, tail, sizeof(*tail))) {
        return false;
    }
    struct record record;
    record.size = 0;
    if (is_last) {
        struct record_reader reader = {.at = writer->bytes + tail->last_offset};
        take_record(&reader);
        load_record(&record, &reader);
        writer->size = tail->last_offset;
        writer->summary = (struct block_summary){tail->previous_doc, writer->summary.count - 1};
    }
    tail->last_offset = writer->size;
    tail->previous_doc = writer->summary.last;
    effect->is_new_record = !is_last;
    effect->frequency = add_occurrence(memory, &record, posting);
    put_record(writer, posting->doc, record.stored, record.size);
    return true;
}

void postings_prefetch(const struct postings *postings, struct posting *batch, size_t count,
                       struct search_work *work)
{
    for (size_t i = 0; i < count && postings->tails_count > 0; i++) {
        mem_prefetch(*slot_of(postings, &batch[i].copy));
    }
    for (size_t i = 0; i < count; i++) {
        const struct tail *tail = find_tail(postings, &batch[i].copy);
        if (tail != NULL) {
            mem_prefetch(tail->block.bytes + tail->block.size);
        } else {
            batch[i].hint = term_tree_prefetch(
                &postings->tree, (struct term_key){batch[i].term, batch[i].doc}, work);
        }
    }
}

struct posting_effect postings_add(struct postings *postings, const struct posting *posting,
                                   struct search_work *work)
{
    struct term_tree *tree = &postings->tree;
    struct posting_effect effect = {.is_new_record = true};
    struct tail *tail = find_tail(postings, &posting->copy);
    search_charge(work, ADDITION_STEPS);
    if (tail != NULL && add_to_tail(tree->memory, tail, posting, &effect)) {
        return effect;
    }
    const struct term_key key = {posting->term, posting->doc};
    struct term_cursor block = term_cursor_of(tree, work);
    block.position = posting->hint;
    const bool has_floor = term_cursor_floor(&block, key);
    bool has_block = term_cursor_has_text(&block, key.text);
    if (has_floor && !has_block) {
        term_cursor_next(&block);
        has_block = term_cursor_has_text(&block, key.text);
    }
    if (has_block) {
        add_to_block(postings, &block, posting, &effect);
        return effect;
    }
    struct block_writer writer;
    struct record record = {0};
    begin_block(&writer);
    effect.is_new_term = true;
    effect.frequency = add_occurrence(tree->memory, &record, posting);
    put_record(&writer, posting->doc, record.stored, record.size);
    term_tree_insert(tree, &block, key, end_block(&writer));
    return effect;
}

/* ---- Removing ---- */

static void free_occurrences(struct search_memory *memory, const struct record_reader *reader)
{
    if (reader->size == RECORD_LONG) {
        struct long_occurrences *all = long_occurrences_at(stored_bytes(reader));
        search_free(memory, all, sizeof(*all) + all->capacity);
    }
}

static void copy_survivors(struct block_writer *writer, const struct term_cursor *block,
                           struct postings_sweep *sweep)
{
    for (struct record_reader reader = records_of(block); reader.at < reader.end;) {
        take_record(&reader);
        if (doc_set_has(sweep->dead, reader.doc)) {
            free_occurrences(block->tree->memory, &reader);
            sweep->records++;
        } else {
            copy_record(writer, &reader);
        }
    }
    search_charge(block->work, RECORDS_BYTES / 2);
}

static bool is_first_block(const struct term_cursor *block)
{
    struct term_cursor first = *block;
    term_cursor_seek(&first, block->key.text);
    return first.key.number == block->key.number;
}

void postings_sweep_block(struct postings *postings, struct term_cursor *cursor,
                          struct postings_sweep *sweep)
{
    struct term_tree *tree = &postings->tree;
    const uint64_t removed_before = sweep->records;
    struct block_writer writer;
    begin_block(&writer);
    copy_survivors(&writer, cursor, sweep);
    if (sweep->records == removed_before) {
        term_cursor_next(cursor);
        return;
    }
    (void)close_tail(postings, cursor);
    struct term_cursor next;
    const bool has_next = has_next_block(cursor, &next);
    if (writer.size == 0) {
        if (!has_next && is_first_block(cursor)) {
            sweep->forget_term(sweep->context, cursor->key.text, cursor->work);
        }
        term_tree_remove(tree, cursor);
        return;
    }
    /* Small neighbours are joined. The joined block has no dead documents, so it ends the call. */
    if (has_next && tail_of(&next) == NULL &&
        writer.size + next.value.size + VARINT_BYTES_MAX <= RECORDS_BYTES) {
        term_tree_remove(tree, cursor);
        copy_survivors(&writer, cursor, sweep);
    }
    term_tree_replace(tree, cursor, writer.first, end_block(&writer));
    term_tree_compact(tree, cursor);
    term_cursor_next(cursor);
}

void postings_deinit(struct postings *postings, struct search_work *work)
{
    struct term_tree *tree = &postings->tree;
    struct term_cursor block = term_cursor_of(tree, work);
    for (term_cursor_resume(&block, block.position); term_cursor_has_entry(&block);
         term_cursor_next(&block)) {
        for (struct record_reader reader = records_of(&block); reader.at < reader.end;) {
            take_record(&reader);
            free_occurrences(tree->memory, &reader);
        }
        (void)close_tail(postings, &block);
        search_charge(work, RECORDS_BYTES / 2);
    }
    term_tree_deinit(tree, work);
}
