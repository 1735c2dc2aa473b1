/* stems.c -- see stems.h. */
#include "search/terms/stems.h"

enum { STEMMING_STEPS = 100 };

void stems_deinit(struct stems *stems, struct search_work *work)
{
    term_tree_deinit(&stems->tree, work);
    stemmer_deinit(&stems->stemmer);
    buf_deinit(&stems->key);
}

/* Writes the text of a word's key. False: the word is its own stem. */
static bool write_key(struct stems *stems, struct slice word, uint8_t language,
                      struct search_work *work)
{
    struct buf *out = &stems->key;
    buf_clear(out);
    if (word.size > STEMMED_BYTES_MAX) {
        return false;
    }
    search_charge(work, STEMMING_STEPS);
    buf_append_byte(out, 0);
    stemmer_run(&stems->stemmer, language, word, out);
    const struct slice stem = slice_of(out->bytes + 1, buf_size(out) - 1);
    size_t shared = 0;
    while (shared < stem.size && shared < word.size && stem.bytes[shared] == word.bytes[shared]) {
        shared++;
    }
    if (shared == stem.size && shared == word.size) {
        return false;
    }
    out->bytes[0] = (uint8_t)stem.size;
    buf_append_byte(out, (uint8_t)shared);
    buf_append(out, word.bytes + shared, word.size - shared);
    return true;
}

static bool find(struct term_cursor *cursor, struct term_key key)
{
    return term_cursor_floor(cursor, key) && cursor->key.number == key.number &&
           term_cursor_has_text(cursor, key.text);
}

void stems_add(struct stems *stems, struct slice word, uint8_t language, struct search_work *work)
{
    if (write_key(stems, word, language, work)) {
        const struct term_key key = {buf_slice(&stems->key), language};
        struct term_cursor cursor = term_cursor_of(&stems->tree, work);
        if (!find(&cursor, key)) {
            term_tree_insert(&stems->tree, &cursor, key, slice_of(NULL, 0));
        }
    }
}

void stems_remove(struct stems *stems, struct slice word, uint8_t language,
                  struct search_work *work)
{
    struct term_cursor cursor = term_cursor_of(&stems->tree, work);
    if (write_key(stems, word, language, work) &&
        find(&cursor, (struct term_key){buf_slice(&stems->key), language})) {
        term_tree_remove(&stems->tree, &cursor);
    }
}

void stems_visit(struct term_cursor cursor, struct slice stem, stem_visitor *visit, void *context)
{
    if (stem.size == 0 || stem.size > STEMMED_BYTES_MAX) {
        return;
    }
    uint8_t start[1 + STEMMED_BYTES_MAX];
    const size_t start_size = 1 + stem.size;
    start[0] = (uint8_t)stem.size;
    memcpy(start + 1, stem.bytes, stem.size);
    term_cursor_seek(&cursor, slice_of(start, start_size));
    while (term_cursor_has_entry(&cursor) && !cursor.work->is_stopped &&
           cursor.key.text.size > start_size &&
           memcmp(cursor.key.text.bytes, start, start_size) == 0) {
        const struct slice text = cursor.key.text;
        uint32_t languages = 0;
        for (; term_cursor_has_text(&cursor, text); term_cursor_next(&cursor)) {
            languages |= 1u << cursor.key.number;
        }
        uint8_t word[STEMMED_BYTES_MAX];
        const size_t shared = text.bytes[start_size];
        const size_t rest = text.size - start_size - 1;
        memcpy(word, stem.bytes, shared);
        memcpy(word + shared, text.bytes + start_size + 1, rest);
        visit(context, slice_of(word, shared + rest), languages);
    }
}
