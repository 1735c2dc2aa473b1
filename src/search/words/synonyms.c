/* synonyms.c -- see synonyms.h. */
#include "search/words/synonyms.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "base/sort.h"
#include "search/words/tokenizer.h"

enum { OFFSET_BYTES = sizeof(uint32_t) };

struct synonyms synonyms_of(struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct synonyms synonyms = {.count = bytes_get_u32(&reader)};
    for (int order = 0; order < SYNONYM_ORDERS; order++) {
        synonyms.offsets[order] =
            bytes_get_bytes(&reader, (uint64_t)synonyms.count * OFFSET_BYTES).bytes;
    }
    synonyms.added = bytes_get_bytes(&reader, bytes_left(&reader));
    return reader.bad ? (struct synonyms){0} : synonyms;
}

struct synonym synonyms_take(struct bytes_reader *added)
{
    const struct slice word = bytes_get_slice(added);
    return (struct synonym){word, bytes_get_slice(added)};
}

struct synonym synonyms_at(const struct synonyms *synonyms, enum synonym_order order, uint32_t rank)
{
    struct bytes_reader reader = bytes_reader_of(synonyms->added);
    (void)bytes_get_bytes(&reader,
                          bytes_read_u32(synonyms->offsets[order] + (size_t)rank * OFFSET_BYTES));
    return synonyms_take(&reader);
}

/* Counts the synonyms whose first text is below this one. Of those that have it, it counts those
 * whose other text is below the given one, or all for NULL. */
static uint32_t count_below(const struct synonyms *synonyms, enum synonym_order order,
                            struct slice text, const struct slice *other)
{
    const bool is_by_word = order == SYNONYMS_BY_WORD;
    uint32_t below = 0;
    for (uint32_t end = synonyms->count; below < end;) {
        const uint32_t middle = below + (end - below) / 2;
        const struct synonym there = synonyms_at(synonyms, order, middle);
        const int first = slice_compare(is_by_word ? there.word : there.group, text);
        if (first < 0 ||
            (first == 0 &&
             (other == NULL || slice_compare(is_by_word ? there.group : there.word, *other) < 0))) {
            below = middle + 1;
        } else {
            end = middle;
        }
    }
    return below;
}

struct synonym_range synonyms_find(const struct synonyms *synonyms, enum synonym_order order,
                                   struct slice text)
{
    return (struct synonym_range){count_below(synonyms, order, text, &SLICE_LITERAL("")),
                                  count_below(synonyms, order, text, NULL)};
}

/* ---- Adding ---- */

struct addition {
    struct slice word;
    uint32_t ranks[SYNONYM_ORDERS]; /* among the former synonyms */
    uint32_t offset;
};

static int compare_additions(const void *a, const void *b)
{
    return slice_compare(((const struct addition *)a)->word, ((const struct addition *)b)->word);
}

/* Returns the words in order. They borrow from folded. */
static struct addition *fold_and_sort(struct text_list words, struct buf *folded)
{
    struct addition *additions = mem_alloc_zeroed(words.count, sizeof(*additions));
    (void)buf_reserve(folded, 1);
    for (uint32_t i = 0; i < words.count; i++) {
        additions[i].offset = (uint32_t)buf_size(folded);
        word_fold_portably(words.items[i], folded);
        additions[i].word.size = buf_size(folded) - additions[i].offset;
    }
    for (uint32_t i = 0; i < words.count; i++) {
        additions[i].word.bytes = folded->bytes + additions[i].offset;
    }
    sort_stable(additions, words.count, sizeof(*additions), compare_additions);
    return additions;
}

/* Also sets the ranks. */
static bool is_new(const struct synonyms *synonyms, struct slice group, struct addition *addition)
{
    const uint32_t rank = count_below(synonyms, SYNONYMS_BY_WORD, addition->word, &group);
    addition->ranks[SYNONYMS_BY_WORD] = rank;
    addition->ranks[SYNONYMS_BY_GROUP] =
        count_below(synonyms, SYNONYMS_BY_GROUP, group, &addition->word);
    if (rank == synonyms->count) {
        return true;
    }
    const struct synonym next = synonyms_at(synonyms, SYNONYMS_BY_WORD, rank);
    return !slice_equals(next.word, addition->word) || !slice_equals(next.group, group);
}

static void merge_offsets(const struct synonyms *synonyms, enum synonym_order order,
                          const struct addition *additions, uint32_t count, struct buf *out)
{
    for (uint32_t i = 0, done = 0; i <= count; i++) {
        const uint32_t end = i < count ? additions[i].ranks[order] : synonyms->count;
        if (end > done) {
            buf_append(out, synonyms->offsets[order] + (size_t)done * OFFSET_BYTES,
                       (size_t)(end - done) * OFFSET_BYTES);
        }
        done = max_u32(done, end);
        if (i < count) {
            bytes_put_u32(out, additions[i].offset);
        }
    }
}

void synonyms_add(const struct synonyms *synonyms, struct slice group, struct text_list words,
                  struct buf *out)
{
    struct buf folded = {0};
    struct buf added = {0};
    struct addition *additions = fold_and_sort(words, &folded);
    uint32_t count = 0;
    for (uint32_t i = 0; i < words.count; i++) {
        struct addition addition = additions[i];
        if ((count == 0 || !slice_equals(additions[count - 1].word, addition.word)) &&
            is_new(synonyms, group, &addition)) {
            addition.offset = (uint32_t)(synonyms->added.size + buf_size(&added));
            additions[count++] = addition;
            bytes_put_slice(&added, addition.word);
            bytes_put_slice(&added, group);
        }
    }
    bytes_put_u32(out, synonyms->count + count);
    merge_offsets(synonyms, SYNONYMS_BY_WORD, additions, count, out);
    merge_offsets(synonyms, SYNONYMS_BY_GROUP, additions, count, out);
    buf_append_slice(out, synonyms->added);
    buf_append_slice(out, buf_slice(&added));
    mem_free(additions);
    buf_deinit(&added);
    buf_deinit(&folded);
}
