/* highlight.c -- see highlight.h. */
#include "search/terms/highlight.h"

#include "base/mem.h"
#include "base/min_max.h"
#include "search/terms/term_pattern.h"
#include "search/words/phonetic.h"
#include "search/words/stemmer.h"
#include "search/words/tokenizer.h"

enum {
    /* Matches that are at most this many words apart belong to one fragment. */
    FRAGMENT_GAP = 8,
    WORD_STEPS = 10,
    STEM_STEPS = 100,
    BYTES_A_STEP = 16,
};

/* A word or pattern of the query. Its stem lies in marker.stems, and is empty if it is verbatim. */
struct wanted {
    const struct query_node *node;
    size_t stem_begin;
    size_t stem_size;
    struct sound sound;
    size_t sound_size; /* 0: it is not phonetic here */
    /* A Han character of a phrase is a part of a word, so it matches only with a neighbour. */
    bool needs_neighbour;
    struct slice before; /* the previous word of its phrase, if one of the two is such a part */
};

struct word {
    size_t begin;
    size_t end;
    bool is_match;
};

/* The positions of its first and last match. */
struct fragment {
    uint32_t first;
    uint32_t last;
    uint32_t matches;
};

struct marker {
    const struct highlight *highlight;
    struct slice text;
    struct buf *out;
    struct wanted *wanted;
    uint32_t wanted_count;
    uint32_t wanted_capacity;
    struct buf stems;
    struct buf stem;
    struct buf sound;
    struct buf previous; /* the word before it, in Chinese text */
    struct word *words;
    uint32_t words_count;
    uint32_t words_capacity;
};

struct highlight_options highlight_defaults(void)
{
    return (struct highlight_options){.open = SLICE_LITERAL("<b>"),
                                      .close = SLICE_LITERAL("</b>"),
                                      .fragments = 3,
                                      .words = 20,
                                      .separator = SLICE_LITERAL("... ")};
}

/* ---- Finding the matches ---- */

static bool is_han(const struct marker *marker, const struct query_node *node)
{
    return marker->highlight->query->is_chinese && node != NULL && node->kind == QUERY_WORD &&
           node->text.size > 0 && word_han_size(node->text) == node->text.size;
}

static void gather_wanted(struct marker *marker, const struct query_node *node, bool is_phrase,
                          const struct query_node *before)
{
    const struct highlight *highlight = marker->highlight;
    search_charge(highlight->work, 1);
    if (node->kind == QUERY_NOT || node->kind == QUERY_TAG) {
        return;
    }
    for (const struct query_node *child = node->child, *previous = NULL; child != NULL;
         previous = child, child = child->next) {
        gather_wanted(marker, child, node->kind == QUERY_PHRASE, previous);
    }
    if (node->kind < QUERY_WORD || node->kind > QUERY_FUZZY ||
        (node->fields >> highlight->field->text_id & 1) == 0) {
        return;
    }
    const size_t begin = buf_size(&marker->stems);
    if (node->kind == QUERY_WORD && !node->is_verbatim && !is_phrase &&
        !highlight->field->has_no_stems) {
        stemmer_stem(highlight->query->language, node->text, &marker->stems);
        search_charge(highlight->work, STEM_STEPS);
    }
    marker->wanted = mem_grow(marker->wanted, marker->wanted_count, &marker->wanted_capacity,
                              sizeof(struct wanted));
    struct wanted *wanted = &marker->wanted[marker->wanted_count++];
    *wanted = (struct wanted){.node = node,
                              .stem_begin = begin,
                              .stem_size = buf_size(&marker->stems) - begin,
                              .needs_neighbour = is_phrase && is_han(marker, node)};
    if (is_phrase && before != NULL && (wanted->needs_neighbour || is_han(marker, before))) {
        wanted->before = before->text;
    }
    if (node->is_phonetic && highlight->field->is_phonetic) {
        wanted->sound_size = phonetic_code(node->text, &wanted->sound).size;
        search_charge(highlight->work, STEM_STEPS);
    }
}

static bool is_alike(const struct marker *marker, const struct wanted *wanted, struct slice word)
{
    for (const struct query_synonyms *group = wanted->node->synonyms; group != NULL;
         group = group->next) {
        search_charge(marker->highlight->work, group->words.count);
        for (uint32_t i = 0; i < group->words.count; i++) {
            if (slice_equals(group->words.items[i], word)) {
                return true;
            }
        }
    }
    return wanted->sound_size > 0 && slice_equals(slice_of(wanted->sound.bytes, wanted->sound_size),
                                                  buf_slice(&marker->sound));
}

static bool matches(const struct marker *marker, const struct wanted *wanted, struct slice word)
{
    if (wanted->node->kind == QUERY_WORD) {
        return slice_equals(wanted->node->text, word) || is_alike(marker, wanted, word) ||
               (wanted->stem_size > 0 &&
                slice_equals(slice_of(marker->stems.bytes + wanted->stem_begin, wanted->stem_size),
                             buf_slice(&marker->stem)));
    }
    const struct slice start = term_pattern_start(wanted->node);
    return word.size >= start.size && slice_equals(slice_of(word.bytes, start.size), start) &&
           term_pattern_matches(wanted->node, word, marker->highlight->work);
}

/* It may also mark the previous word. */
static bool is_wanted(struct marker *marker, struct slice word)
{
    const struct highlight *highlight = marker->highlight;
    if (word_is_stop_word(highlight->schema, word)) {
        return false;
    }
    if (buf_size(&marker->stems) > 0) {
        buf_clear(&marker->stem);
        stemmer_stem(highlight->query->language, word, &marker->stem);
        search_charge(highlight->work, STEM_STEPS);
    }
    if (highlight->field->is_phonetic) {
        buf_clear(&marker->sound);
        stemmer_stem(STEMMER_SOUNDS, word, &marker->sound);
        search_charge(highlight->work, STEM_STEPS);
    }
    bool is_match = false;
    for (uint32_t i = 0; i < marker->wanted_count && (!is_match || highlight->query->is_chinese) &&
                         search_spend(highlight->work, 2);
         i++) {
        const struct wanted *wanted = &marker->wanted[i];
        if (!matches(marker, wanted, word)) {
            continue;
        }
        const bool follows =
            wanted->before.size > 0 && slice_equals(wanted->before, buf_slice(&marker->previous));
        if (follows) {
            marker->words[marker->words_count - 1].is_match = true;
        }
        is_match |= follows || !wanted->needs_neighbour;
    }
    return is_match;
}

static bool split(struct marker *marker)
{
    struct search_work *work = marker->highlight->work;
    struct tokenizer tokenizer = {.text = marker->text,
                                  .is_chinese = marker->highlight->query->is_chinese,
                                  .folds_width = schema_folds_width(marker->highlight->schema)};
    for (struct token token; tokenizer_next(&tokenizer, &token) &&
                             search_spend(work, WORD_STEPS + token.word.size / BYTES_A_STEP) &&
                             search_reserve(work, sizeof(struct word));) {
        marker->words = mem_grow(marker->words, marker->words_count, &marker->words_capacity,
                                 sizeof(struct word));
        const bool is_match = is_wanted(marker, token.word);
        marker->words[marker->words_count++] = (struct word){token.begin, token.end, is_match};
        if (tokenizer.is_chinese) {
            buf_clear(&marker->previous);
            buf_append_slice(&marker->previous, token.word);
        }
    }
    tokenizer_deinit(&tokenizer);
    return !work->is_stopped;
}

/* ---- Writing ---- */

static void put(const struct marker *marker, struct slice bytes)
{
    struct search_work *work = marker->highlight->work;
    if (search_reserve(work, bytes.size) && search_spend(work, 1 + bytes.size / BYTES_A_STEP)) {
        buf_append_slice(marker->out, bytes);
    }
}

static void put_text(const struct marker *marker, size_t begin, size_t end)
{
    if (begin < end) {
        put(marker, slice_of(marker->text.bytes + begin, end - begin));
    }
}

/* Writes the words from a position to before another one, with the text between them. */
static void put_words(const struct marker *marker, uint32_t first, uint32_t end)
{
    const struct highlight_options *options = &marker->highlight->options;
    size_t done = first == 0 ? 0 : marker->words[first].begin;
    for (uint32_t i = first; i < end && options->marks; i++) {
        const struct word *word = &marker->words[i];
        search_charge(marker->highlight->work, 1);
        if (word->is_match) {
            /* Only Chinese words touch each other. They share one pair of tags. */
            while (i + 1 < end && marker->words[i + 1].is_match &&
                   marker->words[i + 1].begin == marker->words[i].end) {
                i++;
            }
            put_text(marker, done, word->begin);
            done = marker->words[i].end;
            put(marker, options->open);
            put_text(marker, word->begin, done);
            put(marker, options->close);
        }
    }
    put_text(marker, done,
             end == marker->words_count ? marker->text.size : marker->words[end - 1].end);
}

/* The fragment that begins with the first match from a position on. It has no matches at the end.
 */
static struct fragment next_fragment(const struct marker *marker, uint32_t from)
{
    const uint64_t length = max_u64(marker->highlight->options.words, FRAGMENT_GAP);
    struct fragment fragment = {0};
    for (uint32_t i = from; i < marker->words_count; i++) {
        search_charge(marker->highlight->work, 1);
        if (fragment.matches > 0 &&
            (i - fragment.last > FRAGMENT_GAP || i - fragment.first >= length)) {
            break;
        }
        if (marker->words[i].is_match) {
            fragment.first = fragment.matches++ == 0 ? i : fragment.first;
            fragment.last = i;
        }
    }
    return fragment;
}

/* Puts the best fragments into chosen, in the order of the text, and returns their number. */
static uint32_t choose_fragments(const struct marker *marker, struct fragment *chosen, uint32_t max)
{
    uint32_t count = 0;
    for (struct fragment next = next_fragment(marker, 0);
         next.matches > 0 && search_spend(marker->highlight->work, count);
         next = next_fragment(marker, next.last + 1)) {
        uint32_t worst = 0;
        for (uint32_t i = 1; i < count; i++) {
            worst = chosen[i].matches <= chosen[worst].matches ? i : worst;
        }
        if (count == max && next.matches > chosen[worst].matches) {
            memmove(&chosen[worst], &chosen[worst + 1], (--count - worst) * sizeof(*chosen));
        }
        if (count < max) {
            chosen[count++] = next;
        }
    }
    return count;
}

static void put_summary(const struct marker *marker)
{
    const struct highlight_options *options = &marker->highlight->options;
    const uint32_t max = (uint32_t)min_u64(options->fragments, marker->words_count);
    struct fragment *chosen = mem_alloc_zeroed(max, sizeof(*chosen));
    const uint32_t count = choose_fragments(marker, chosen, max);
    if (count == 0) {
        put_words(marker, 0,
                  (uint32_t)min_u64(max_u64(options->words, 1) * max, marker->words_count));
    }
    const uint32_t context = (uint32_t)min_u64(options->words / 2, marker->words_count);
    for (uint32_t i = 0, end = 0; i < count; i++) {
        const uint32_t first = chosen[i].first - min_u32(context, chosen[i].first - end);
        end = min_u32(chosen[i].last + 1 + context,
                      i + 1 < count ? chosen[i + 1].first : marker->words_count);
        put_words(marker, first, end);
        put(marker, options->separator);
    }
    mem_free(chosen);
}

bool highlight_text(const struct highlight *highlight, struct slice text, struct buf *out)
{
    struct marker marker = {.highlight = highlight, .text = text, .out = out};
    const uint64_t reserved = highlight->work->bytes;
    gather_wanted(&marker, highlight->query->root, false, NULL);
    if (split(&marker)) {
        if (highlight->options.summarizes && marker.words_count > 0) {
            put_summary(&marker);
        } else {
            put_words(&marker, 0, marker.words_count);
        }
    }
    search_release(highlight->work, highlight->work->bytes - reserved);
    mem_free(marker.wanted);
    mem_free(marker.words);
    buf_deinit(&marker.stems);
    buf_deinit(&marker.stem);
    buf_deinit(&marker.sound);
    buf_deinit(&marker.previous);
    return !highlight->work->is_stopped;
}
