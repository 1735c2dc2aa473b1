/* postings.c -- see postings.h.
 *
 * A record begins with a varint: the distance from the previous document, and in two low bits the
 * size of the occurrences. From 3 bytes on, the size follows as a byte. Many occurrences are stored
 * apart; their size is RECORD_LONG, and a pointer stands in for them.
 * A block of TRAILED_BYTES or more ends with its last document and its number of records.
 */
#include "search/terms/postings.h"

#include "base/min_max.h"

enum {
    RECORDS_BYTES = 160, /* a larger block is split */
    TRAILED_BYTES = 32,
    TRAILER_BYTES = 5,
    SIZE_FOLLOWS = 3,
    INLINE_OCCURRENCES_BYTES_MAX = 48,
    RECORD_LONG = 255,
};

struct long_occurrences {
    size_t size;
    size_t capacity;
    uint64_t position; /* the last one */
    uint64_t frequency;
    uint8_t bytes[];
};

/* ---- Reading a block ---- */

static inline size_t stored_size(uint32_t size)
{
    return size == RECORD_LONG ? sizeof(void *) : size;
}

/* The reader must not be at its end. */
static inline void take_record(struct record_reader *reader)
{
    const uint64_t head = varint_take(&reader->at);
    reader->doc += (uint32_t)(head >> 2);
    reader->size = head & SIZE_FOLLOWS;
    if (reader->size == SIZE_FOLLOWS) {
        reader->size = *reader->at++;
        reader->at += stored_size(reader->size);
    } else {
        reader->at += reader->size;
    }
}

static inline const uint8_t *stored_bytes(const struct record_reader *reader)
{
    return reader->at - stored_size(reader->size);
}

static struct long_occurrences *long_occurrences_at(const uint8_t *stored)
{
    struct long_occurrences *occurrences;
    memcpy((void *)&occurrences, stored, sizeof(void *));
    return occurrences;
}

static inline bool has_trailer(const struct term_cursor *block)
{
    return block->value.size >= TRAILED_BYTES;
}

/* It is before the first record. */
static inline struct record_reader records_of(const struct term_cursor *block)
{
    const uint8_t *end = block->value.bytes + block->value.size;
    return (struct record_reader){.at = block->value.bytes,
                                  .end = has_trailer(block) ? end - TRAILER_BYTES : end,
                                  .doc = block->key.number};
}

struct block_summary {
    uint32_t last;
    uint32_t count;
};

static inline struct block_summary summary_of(const struct term_cursor *block)
{
    struct record_reader reader = records_of(block);
    struct block_summary summary = {0};
    if (has_trailer(block)) {
        memcpy(&summary.last, reader.end, sizeof(summary.last));
        summary.count = reader.end[sizeof(summary.last)];
        return summary;
    }
    for (; reader.at < reader.end; summary.count++) {
        take_record(&reader);
    }
    summary.last = reader.doc;
    return summary;
}

/* ---- Writing a block ---- */

struct block_writer {
    uint32_t first;
    struct block_summary summary;
    size_t size;
    uint8_t bytes[2 * RECORDS_BYTES];
};

static void begin_block(struct block_writer *writer)
{
    writer->first = 0;
    writer->summary = (struct block_summary){0};
    writer->size = 0;
}

static void put_bytes(struct block_writer *writer, const uint8_t *bytes, size_t size)
{
    memcpy(writer->bytes + writer->size, bytes, size);
    writer->size += size;
}

static void put_record(struct block_writer *writer, uint32_t doc, const uint8_t *stored,
                       uint32_t size)
{
    if (writer->summary.count++ == 0) {
        writer->first = writer->summary.last = doc;
    }
    const uint64_t head = (uint64_t)(doc - writer->summary.last) << 2 | min_u32(size, SIZE_FOLLOWS);
    writer->size += varint_write(writer->bytes + writer->size, head);
    if (size >= SIZE_FOLLOWS) {
        writer->bytes[writer->size++] = (uint8_t)size;
    }
    put_bytes(writer, stored, stored_size(size));
    writer->summary.last = doc;
}

static void copy_record(struct block_writer *writer, const struct record_reader *reader)
{
    put_record(writer, reader->doc, stored_bytes(reader), reader->size);
}

static struct slice end_block(struct block_writer *writer)
{
    if (writer->size < TRAILED_BYTES) {
        return slice_of(writer->bytes, writer->size);
    }
    memcpy(writer->bytes + writer->size, &writer->summary.last, sizeof(writer->summary.last));
    writer->bytes[writer->size + sizeof(writer->summary.last)] = (uint8_t)writer->summary.count;
    return slice_of(writer->bytes, writer->size + TRAILER_BYTES);
}

/* ---- Adding ---- */

/* The stored occurrences of the record that is being changed. */
struct record {
    uint32_t size;
    uint8_t stored[INLINE_OCCURRENCES_BYTES_MAX + VARINT_BYTES_MAX];
};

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
    struct occurrence_reader reader = occurrence_reader_of(slice_of(record->stored, record->size));
    uint64_t frequency = format->frequencies[posting->field];
    while (occurrence_next(&reader, format->field_bits)) {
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
    put_bytes(writer, block->value.bytes, (size_t)(reader.at - block->value.bytes));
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
            record.size = reader.size;
            memcpy(record.stored, stored_bytes(&reader), stored_size(reader.size));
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
    left->size = (size_t)(reader.at - left->bytes);
    begin_block(right);
    while (reader.at < reader.end) {
        take_record(&reader);
        copy_record(right, &reader);
    }
}

struct posting_effect postings_add(struct term_tree *tree, const struct posting *posting,
                                   struct search_work *work)
{
    struct posting_effect effect = {.is_new_record = true};
    struct term_key key = {posting->term, posting->doc};
    struct term_cursor block = term_cursor_of(tree, work);
    const bool has_floor = term_cursor_floor(&block, key);
    bool has_block = term_cursor_has_text(&block, key.text);
    if (has_floor && !has_block) {
        term_cursor_next(&block);
        has_block = term_cursor_has_text(&block, key.text);
    }
    struct block_writer writer;
    begin_block(&writer);
    if (!has_block) {
        struct record record = {0};
        effect.is_new_term = true;
        effect.frequency = add_occurrence(tree->memory, &record, posting);
        put_record(&writer, posting->doc, record.stored, record.size);
        term_tree_insert(tree, key, end_block(&writer), work);
        return effect;
    }
    const size_t middle = rewrite_block(&writer, &block, posting, &effect);
    if (writer.size <= RECORDS_BYTES) {
        term_tree_replace(tree, &block, writer.first, end_block(&writer));
        return effect;
    }
    struct block_writer right;
    split_block(&writer, middle, &right);
    term_tree_replace(tree, &block, writer.first, end_block(&writer));
    key.number = right.first;
    term_tree_insert(tree, key, end_block(&right), work);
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
    search_charge(block->work, block->value.size);
}

static bool is_first_block(const struct term_cursor *block)
{
    struct term_cursor first = *block;
    term_cursor_seek(&first, block->key.text);
    return first.key.number == block->key.number;
}

void postings_sweep_block(struct term_tree *tree, struct term_cursor *cursor,
                          struct postings_sweep *sweep)
{
    const uint64_t removed_before = sweep->records;
    struct block_writer writer;
    begin_block(&writer);
    copy_survivors(&writer, cursor, sweep);
    if (sweep->records == removed_before) {
        term_cursor_next(cursor);
        return;
    }
    struct term_cursor next = *cursor;
    term_cursor_next(&next);
    const bool has_next = term_cursor_has_text(&next, cursor->key.text);
    if (writer.size == 0) {
        if (!has_next && is_first_block(cursor)) {
            sweep->forget_term(sweep->context, cursor->key.text, cursor->work);
        }
        term_tree_remove(tree, cursor);
        return;
    }
    /* Small neighbours are joined. The joined block has no dead documents, so it ends the call. */
    if (has_next && writer.size + next.value.size + VARINT_BYTES_MAX <= RECORDS_BYTES) {
        term_tree_remove(tree, cursor);
        copy_survivors(&writer, cursor, sweep);
    }
    term_tree_replace(tree, cursor, writer.first, end_block(&writer));
    term_tree_compact(tree, cursor);
    term_cursor_next(cursor);
}

void postings_deinit(struct term_tree *tree, struct search_work *work)
{
    struct term_cursor block = term_cursor_of(tree, work);
    for (term_cursor_resume(&block, block.position); term_cursor_has_entry(&block);
         term_cursor_next(&block)) {
        for (struct record_reader reader = records_of(&block); reader.at < reader.end;) {
            take_record(&reader);
            free_occurrences(tree->memory, &reader);
        }
        search_charge(work, block.value.size);
    }
    term_tree_deinit(tree, work);
}

/* ---- Reading a list ---- */

static void enter_block(struct posting_reader *reader)
{
    reader->records = records_of(&reader->block);
    reader->block_last = summary_of(&reader->block).last;
    take_record(&reader->records);
}

void posting_reader_open(struct posting_reader *reader, const struct term_cursor *first)
{
    reader->block = *first;
    enter_block(reader);
}

/* Goes to the first block that ends at or after a document. False: there is none. */
static bool skip_blocks(struct posting_reader *reader, uint32_t doc)
{
    const struct term_key key = {reader->block.key.text, doc};
    for (uint32_t skipped = 0; reader->block_last < doc; skipped++) {
        if (skipped == 2) {
            (void)term_cursor_floor(&reader->block, key);
        } else {
            term_cursor_next(&reader->block);
        }
        if (!term_cursor_has_text(&reader->block, key.text)) {
            return false;
        }
        enter_block(reader);
        search_charge(reader->block.work, reader->block.value.size / 2);
    }
    return true;
}

uint32_t posting_reader_seek(struct posting_reader *reader, uint32_t doc)
{
    if (doc > reader->block_last && !skip_blocks(reader, doc)) {
        reader->block_last = reader->records.doc = DOC_NONE;
    }
    struct record_reader records = reader->records;
    while (records.doc < doc) {
        take_record(&records);
    }
    reader->records = records;
    return records.doc;
}

struct slice posting_reader_occurrences(const struct posting_reader *reader)
{
    const uint8_t *stored = stored_bytes(&reader->records);
    if (reader->records.size != RECORD_LONG) {
        return slice_of(stored, reader->records.size);
    }
    const struct long_occurrences *all = long_occurrences_at(stored);
    return slice_of(all->bytes, all->size);
}

uint32_t postings_count(const struct term_cursor *first, const struct doc_set *docs)
{
    uint32_t count = 0;
    struct term_cursor block = *first;
    do {
        if (docs == NULL) {
            count += summary_of(&block).count;
        } else {
            for (struct record_reader reader = records_of(&block); reader.at < reader.end;) {
                take_record(&reader);
                count += doc_set_has(docs, reader.doc);
            }
        }
        term_cursor_next(&block);
    } while (search_spend(block.work, docs == NULL ? 4 : block.value.size / 2) &&
             term_cursor_has_text(&block, first->key.text));
    return count;
}
