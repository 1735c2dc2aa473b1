/* postings_read.c -- reads and counts the records of a term. See postings.h. */
#include "search/terms/postings.h"

#include "search/terms/posting_block.h"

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
        search_charge(reader->block.work, (uint64_t)(reader->records.end - reader->records.at) / 2);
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
    } while (search_spend(block.work, docs == NULL ? 4 : RECORDS_BYTES / 2) &&
             term_cursor_has_text(&block, first->key.text));
    return count;
}
