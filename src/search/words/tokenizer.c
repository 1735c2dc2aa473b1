/* tokenizer.c -- see tokenizer.h. */
#include "search/words/tokenizer.h"

#include "base/bytes.h"
#include "base/min_max.h"
#include "base/utf8.h"
#include "search/words/unicode.h"

/* Steps are reported after this many bytes at the latest. */
enum { STRETCH_BYTES = 1024 };

enum byte_class { PLAIN = 0, SEPARATOR = 1, FOLDED = 2, ESCAPE = 4 };

#define CLASS_OF(c)                                                                                \
    ((c) >= 0x80 || ((c) >= 'A' && (c) <= 'Z')                                ? FOLDED             \
     : ((c) >= 'a' && (c) <= 'z') || ((c) >= '0' && (c) <= '9') || (c) == '_' ? PLAIN              \
     : (c) == '\\'                                                            ? ESCAPE             \
                                                                              : SEPARATOR)
#define CLASSES_4(c) CLASS_OF(c), CLASS_OF((c) + 1), CLASS_OF((c) + 2), CLASS_OF((c) + 3)
#define CLASSES_16(c) CLASSES_4(c), CLASSES_4((c) + 4), CLASSES_4((c) + 8), CLASSES_4((c) + 12)
#define CLASSES_64(c)                                                                              \
    CLASSES_16(c), CLASSES_16((c) + 16), CLASSES_16((c) + 32), CLASSES_16((c) + 48)
static const uint8_t CLASSES[256] = {CLASSES_64(0), CLASSES_64(64), CLASSES_64(128),
                                     CLASSES_64(192)};

static bool is_ascii_separator(uint8_t byte)
{
    return CLASSES[byte] == SEPARATOR;
}

/* The size of the separator beyond ASCII that begins at an offset, or 0. */
static size_t wide_separator_size(struct slice text, size_t offset)
{
    enum { ZERO_WIDTH_SPACE = 0x200b, BYTE_ORDER_MARK = 0xfeff };
    if (text.bytes[offset] < 0xc2) {
        return 0;
    }
    struct slice rest = slice_of(text.bytes + offset, text.size - offset);
    const uint32_t code = utf8_take(&rest);
    const bool separates =
        unicode_is_separator(code) || code == ZERO_WIDTH_SPACE || code == BYTE_ORDER_MARK;
    return separates ? text.size - offset - rest.size : 0;
}

struct slice word_take_piece(struct slice *text)
{
    const struct slice whole = *text;
    for (size_t end = 0; end < whole.size; end++) {
        const size_t size = wide_separator_size(whole, end);
        if (size > 0) {
            *text = slice_of(whole.bytes + end + size, whole.size - end - size);
            return slice_of(whole.bytes, end);
        }
    }
    text->size = 0;
    return whole;
}

size_t word_han_size(struct slice text)
{
    if (text.size == 0 || text.bytes[0] < 0xe3) {
        return 0;
    }
    struct slice rest = text;
    const uint32_t code = utf8_take(&rest);
    const bool is_han = code == 0x3007 || (code >= 0x3400 && code <= 0x9fff) ||
                        (code >= 0xf900 && code <= 0xfaff) || (code >= 0x20000 && code <= 0x3ffff);
    return is_han ? text.size - rest.size : 0;
}

/* The size of the character at an offset if it is a word by itself in Chinese text, or 0. The
 * invisible parts of emojis count, so that they do not become the beginning of the next word. */
static inline size_t single_size_at(struct slice text, size_t offset, bool folds_width)
{
    enum { ZERO_WIDTH_JOINER = 0x200d, FIRST_SELECTOR = 0xfe00, SELECTORS = 16 };
    struct slice rest = slice_of(text.bytes + offset, text.size - offset);
    const size_t size = word_han_size(rest);
    if (size > 0 || !folds_width || rest.size == 0 || rest.bytes[0] < 0xc2) {
        return size;
    }
    const uint32_t code = utf8_take(&rest);
    const bool is_single =
        unicode_is_symbol(code) || code == ZERO_WIDTH_JOINER || code - FIRST_SELECTOR < SELECTORS;
    return is_single ? text.size - offset - rest.size : 0;
}

struct slice word_take_chinese(struct slice *text, bool folds_width)
{
    size_t size = single_size_at(*text, 0, folds_width);
    if (size == 0) {
        while (size < text->size && single_size_at(*text, size, folds_width) == 0) {
            size++;
        }
    }
    *text = slice_of(text->bytes + size, text->size - size);
    return slice_of(text->bytes - size, size);
}

/* ---- Width ---- */

enum { FULL_WIDTH_BYTES = 3 };

/* The ASCII character whose full-width form begins at an offset, or 0. */
static inline uint8_t narrow_at(struct slice text, size_t offset)
{
    enum { FIRST = 0xff01, LAST = 0xff5e };
    if (offset == text.size || text.bytes[offset] != 0xef) {
        return 0;
    }
    struct slice rest = slice_of(text.bytes + offset, text.size - offset);
    const uint32_t code = utf8_take(&rest);
    return code >= FIRST && code <= LAST ? (uint8_t)(code - FIRST + '!') : 0;
}

static inline bool is_full_width_separator(struct slice text, size_t offset)
{
    const uint8_t narrow = narrow_at(text, offset);
    return narrow != 0 && is_ascii_separator(narrow);
}

bool word_is_full_width_separator(struct slice text)
{
    return text.size == FULL_WIDTH_BYTES && is_full_width_separator(text, 0);
}

void word_fold_width(struct buf *word)
{
    const struct slice text = buf_slice(word);
    size_t size = 0;
    for (size_t offset = 0; offset < text.size;) {
        const uint8_t narrow = narrow_at(text, offset);
        const bool is_folded = narrow != 0 && CLASSES[narrow] == PLAIN;
        word->bytes[word->head + size++] = is_folded ? narrow : text.bytes[offset];
        offset += is_folded ? FULL_WIDTH_BYTES : 1;
    }
    buf_truncate(word, size);
}

/* ---- Case ---- */

enum folding { FOLD_PLAINLY, FOLD_UNESCAPING, FOLD_PORTABLY };

/* Stored suggestions and synonyms are folded only in these ranges. */
static bool has_settled_case(uint32_t code)
{
    return code < 0x1c80 || (code >= 0x1c90 && code < 0x2c2f) || (code >= 0xff21 && code <= 0xff3a);
}

/* Whether a text may begin with a combining accent, a Hangul vowel or final, or a kana voicing
 * mark. */
static inline bool may_combine(const uint8_t *bytes, size_t size)
{
    return size >= 2 && bytes[0] >= 0xcc &&
           (bytes[0] <= 0xcd || (bytes[0] == 0xe1 && bytes[1] >= 0x85 && bytes[1] <= 0x87) ||
            (bytes[0] == 0xe3 && bytes[1] == 0x82));
}

/* Takes the marks that form one character with the code off the text, and returns that character.
 */
static uint32_t compose(uint32_t code, struct slice *text)
{
    while (may_combine(text->bytes, text->size)) {
        struct slice rest = *text;
        const uint32_t composed = unicode_compose(code, utf8_take(&rest));
        if (composed == 0) {
            break;
        }
        code = composed;
        *text = rest;
    }
    return code;
}

/* Writes the character at *offset in lower case, and returns its new size. */
static inline size_t fold_character(struct slice text, size_t *offset, enum folding folding,
                                    uint8_t out[4])
{
    enum { FINAL_SIGMA = 0x3c2, SIGMA = 0x3c3 };
    const uint8_t byte = text.bytes[*offset];
    if (byte >= 0x80 || may_combine(text.bytes + *offset + 1, text.size - *offset - 1)) {
        struct slice rest = slice_of(text.bytes + *offset, text.size - *offset);
        const uint32_t code = compose(utf8_take(&rest), &rest);
        if (text.size - rest.size > *offset + 1) {
            *offset = text.size - rest.size;
            const uint32_t lower =
                folding == FOLD_PORTABLY && !has_settled_case(code) ? code : unicode_lower(code);
            return utf8_encode(lower == FINAL_SIGMA ? SIGMA : lower, out);
        }
    }
    *offset += 1;
    out[0] = byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte;
    return 1;
}

static void charge(struct search_work *work, uint64_t steps)
{
    if (work != NULL) {
        search_charge(work, steps);
    }
}

static void fold(struct slice text, enum folding folding, struct buf *out, struct search_work *work)
{
    if (text.size == 0) {
        return;
    }
    /* Lower case turns two bytes into three at most. */
    uint8_t *bytes = buf_reserve(out, text.size + text.size / 2 + 4);
    size_t size = 0;
    for (size_t offset = 0; offset < text.size;) {
        const size_t end = min_u64(text.size, offset + STRETCH_BYTES);
        charge(work, end - offset);
        while (offset < end) {
            if (folding == FOLD_UNESCAPING && text.bytes[offset] == '\\' && ++offset == text.size) {
                break;
            }
            size += fold_character(text, &offset, folding, bytes + size);
        }
    }
    buf_commit(out, size);
}

void word_fold(struct slice text, struct buf *out)
{
    fold(text, FOLD_PLAINLY, out, NULL);
}

void word_fold_portably(struct slice text, struct buf *out)
{
    fold(text, FOLD_PORTABLY, out, NULL);
}

void word_fold_long(struct slice text, struct buf *out, struct search_work *work)
{
    fold(text, FOLD_PLAINLY, out, work);
}

/* ---- Stop words ---- */

static bool folds_to(struct slice text, struct slice word)
{
    size_t size = 0;
    for (size_t offset = 0; offset < text.size;) {
        uint8_t bytes[4];
        const size_t added = fold_character(text, &offset, FOLD_PLAINLY, bytes);
        if (added > word.size - size || memcmp(bytes, word.bytes + size, added) != 0) {
            return false;
        }
        size += added;
    }
    return size == word.size;
}

static bool is_default_stop_word(struct slice word)
{
    /* By their size, and without blanks between them. */
    static const char *const WORDS[] = {
        "",
        "a",
        "anasatbebyifinisitnoofonorto",
        "andarebutfornotthewas",
        "intosuchthatthentheythiswillwith",
        "theirtherethese",
    };
    if (word.size >= sizeof(WORDS) / sizeof(WORDS[0])) {
        return false;
    }
    for (const char *at = WORDS[word.size]; *at != '\0'; at += word.size) {
        if ((uint8_t)*at == word.bytes[0] && memcmp(at, word.bytes, word.size) == 0) {
            return true;
        }
    }
    return false;
}

bool word_is_stop_word(const struct schema *schema, struct slice word)
{
    if (!schema->has_own_stop_words) {
        return is_default_stop_word(word);
    }
    for (uint32_t i = 0; i < schema->stop_words.count; i++) {
        if (word.size > 0 && folds_to(schema->stop_words.items[i], word)) {
            return true;
        }
    }
    return false;
}

/* ---- Words ---- */

static inline size_t separator_size(const struct tokenizer *tokenizer, struct slice text,
                                    size_t offset)
{
    const uint8_t byte = text.bytes[offset];
    return byte < 0x80 ? is_ascii_separator(byte)
           : tokenizer->folds_width && is_full_width_separator(text, offset)
               ? FULL_WIDTH_BYTES
               : wide_separator_size(text, offset);
}

static void skip_separators(struct tokenizer *tokenizer)
{
    const struct slice text = tokenizer->text;
    size_t offset = tokenizer->offset;
    for (size_t size; offset < text.size && (size = separator_size(tokenizer, text, offset)) > 0;) {
        offset += size;
        if (offset % STRETCH_BYTES < size) {
            charge(tokenizer->work, STRETCH_BYTES);
        }
    }
    tokenizer->offset = offset;
}

static inline bool ends_word(const struct tokenizer *tokenizer, struct slice text, size_t offset)
{
    const uint8_t byte = text.bytes[offset];
    return byte < 0x80 ? is_ascii_separator(byte)
                       : separator_size(tokenizer, text, offset) > 0 ||
                             (tokenizer->is_chinese &&
                              single_size_at(text, offset, tokenizer->folds_width) > 0);
}

/* Returns the classes of all bytes of the word. */
static unsigned skip_word(struct tokenizer *tokenizer)
{
    const struct slice text = tokenizer->text;
    size_t offset = tokenizer->offset;
    const size_t single_size =
        tokenizer->is_chinese ? single_size_at(text, offset, tokenizer->folds_width) : 0;
    unsigned classes = PLAIN;
    if (single_size > 0) {
        tokenizer->offset += single_size;
        charge(tokenizer->work, 8);
        /* Some symbols have a lower case. */
        return word_han_size(slice_of(text.bytes + offset, single_size)) > 0 ? PLAIN : FOLDED;
    }
    while (offset < text.size && !ends_word(tokenizer, text, offset)) {
        const size_t begin = offset;
        const size_t end = min_u64(text.size, offset + STRETCH_BYTES);
        for (; offset < end && !ends_word(tokenizer, text, offset); offset++) {
            classes |= CLASSES[text.bytes[offset]];
            if (text.bytes[offset] == '\\') {
                offset++;
            }
        }
        charge(tokenizer->work, offset - begin);
    }
    tokenizer->offset = min_u64(offset, text.size);
    return classes;
}

/* How many of 16 bytes are lower-case ASCII letters before any other byte. It has no branches,
 * because the end of a word cannot be predicted. */
static inline size_t count_small_letters(const uint8_t *bytes)
{
    const uint64_t ones = UINT64_MAX / 0xff;
    size_t counts[2];
    for (size_t i = 0; i < 2; i++) {
        const uint64_t eight = bytes_read_u64(bytes + 8 * i);
        const uint64_t low = eight & 0x7f * ones;
        const uint64_t others =
            (eight | ~(low + (0x80 - 'a') * ones) | (low + (0x7f - 'z') * ones)) & 0x80 * ones;
        counts[i] = ((size_t)__builtin_ctzll(others >> 7 | (uint64_t)1 << 63) + 1) / 8;
    }
    return counts[0] + counts[0] / 8 * counts[1];
}

bool tokenizer_next(struct tokenizer *tokenizer, struct token *out)
{
    enum { WINDOW_BYTES = 17 };
    skip_separators(tokenizer);
    if (tokenizer->text.size - tokenizer->offset >= WINDOW_BYTES) {
        const uint8_t *bytes = tokenizer->text.bytes + tokenizer->offset;
        const size_t size = count_small_letters(bytes);
        if (is_ascii_separator(bytes[size])) {
            *out =
                (struct token){slice_of(bytes, size), tokenizer->offset, tokenizer->offset + size};
            tokenizer->offset += size;
            charge(tokenizer->work, 4);
            return true;
        }
    }
    if (tokenizer->offset == tokenizer->text.size) {
        return false;
    }
    out->begin = tokenizer->offset;
    const unsigned classes = skip_word(tokenizer);
    out->end = tokenizer->offset;
    out->word = slice_of(tokenizer->text.bytes + out->begin, out->end - out->begin);
    if (classes != PLAIN) {
        buf_clear(&tokenizer->scratch);
        fold(out->word, FOLD_UNESCAPING, &tokenizer->scratch, tokenizer->work);
        if (tokenizer->folds_width) {
            word_fold_width(&tokenizer->scratch);
        }
        out->word = buf_slice(&tokenizer->scratch);
    }
    return out->word.size > 0; /* only a backslash at the end of the text is empty */
}

void tokenizer_deinit(struct tokenizer *tokenizer)
{
    buf_deinit(&tokenizer->scratch);
}
