/* suggestions.c -- see suggestions.h. It also has their RDB encoding, which is RediSearch's. */
#include "command/search/suggestions.h"

#include <math.h>

#include "base/limits.h"
#include "base/pause.h"
#include "command/module_types.h"
#include "search/words/tokenizer.h"

enum { TEXT_CHARACTERS_MAX = 255, TEXT_BYTES_MAX = 512 };

size_t suggestion_count_characters(struct slice text)
{
    size_t count = 0;
    for (size_t i = 0; i < text.size; i++) {
        count += (text.bytes[i] & 0xc0) != 0x80;
    }
    return count;
}

bool suggestion_fits(struct slice text)
{
    return text.size > 0 && text.size <= TEXT_BYTES_MAX &&
           memchr(text.bytes, 0, text.size) == NULL &&
           suggestion_count_characters(text) <= TEXT_CHARACTERS_MAX;
}

/* ---- Members ---- */

static struct slice take_text(struct bytes_reader *reader)
{
    const uint8_t *end = bytes_left(reader) == 0 ? NULL : memchr(reader->at, 0, bytes_left(reader));
    const struct slice text = bytes_get_bytes(reader, end == NULL ? 0 : (size_t)(end - reader->at));
    (void)bytes_get_bytes(reader, 1);
    return text;
}

struct suggestion suggestion_of_member(struct slice member)
{
    struct bytes_reader reader = bytes_reader_of(member);
    struct suggestion suggestion = {.folded = take_text(&reader)};
    const struct slice text = take_text(&reader);
    const uint32_t bits = bytes_get_u32(&reader);
    memcpy(&suggestion.score, &bits, sizeof(bits));
    suggestion.score = isnan(suggestion.score) ? 0 : suggestion.score;
    suggestion.text = text.size > 0 ? text : suggestion.folded;
    suggestion.payload = bytes_get_bytes(&reader, bytes_left(&reader));
    return suggestion;
}

/* Appends what all members with this text begin with. */
static void put_head(struct slice text, struct buf *out)
{
    const size_t begin = buf_size(out);
    word_fold_portably(text, out);
    const bool is_folded =
        slice_equals(text, slice_of(buf_slice(out).bytes + begin, buf_size(out) - begin));
    buf_append_byte(out, 0);
    buf_append(out, text.bytes, is_folded ? 0 : text.size);
    buf_append_byte(out, 0);
}

void suggestion_put_member(const struct suggestion *suggestion, struct buf *out)
{
    uint32_t bits;
    memcpy(&bits, &suggestion->score, sizeof(bits));
    put_head(suggestion->text, out);
    bytes_put_u32(out, bits);
    buf_append_slice(out, suggestion->payload);
}

uint32_t suggestions_find(const struct container *container, struct slice text, uint64_t *rank)
{
    const struct sorted_set *set = sorted_set_of_const(container);
    struct buf head = {0};
    struct sorted_walk walk;
    uint32_t count = 0;
    if (!suggestion_fits(text)) {
        return 0;
    }
    put_head(text, &head);
    *rank = sorted_set_below_member(set, buf_slice(&head), false);
    buf_deinit(&head);
    sorted_walk_begin(&walk, set, *rank, false);
    for (const struct element *element;
         count < 2 && (element = sorted_walk_next(&walk)) != NULL &&
         slice_equals(suggestion_of_member(element->member).text, text);) {
        count++;
    }
    return count;
}

/* In this order, a Redis replica never sees the key without the suggestion. */
void suggestions_replace(struct container *container, struct slice former, struct slice member)
{
    if (sorted_set_put(sorted_set_of(container), member, 0, &container_limits_default) &&
        former.size > 0) {
        (void)sorted_set_remove(sorted_set_of(container), former);
    }
}

/* ---- RDB ---- */

enum { VERSION_PAYLOADS = 1, VERSION_DOCUMENT_COUNTS = 2 };

static void put_string(struct buf *out, struct slice text)
{
    module_put_string_head(out, text.size + 1);
    pause_append(out, text);
    buf_append_byte(out, '\0');
}

static void write_value(const struct container *container, struct buf *out)
{
    struct sorted_walk walk;
    module_put_integer(out, container_count(container));
    sorted_walk_begin(&walk, sorted_set_of_const(container), 0, false);
    for (const struct element *element; (element = sorted_walk_next(&walk)) != NULL;) {
        const struct suggestion suggestion = suggestion_of_member(element->member);
        put_string(out, suggestion.text);
        module_put_double(out, suggestion.score);
        put_string(out, suggestion.payload);
        pause_after(PAUSE_ELEMENT_BYTES);
    }
}

static struct slice get_string(struct module_reader *reader)
{
    const struct slice text = module_get_string(reader);
    return module_require(reader, text.size > 0, "a string lacks its end")
               ? slice_of(text.bytes, text.size - 1)
               : text;
}

static void read_suggestion(struct module_reader *reader, struct container *container,
                            struct buf *text, struct buf *member)
{
    uint64_t rank;
    buf_clear(text);
    buf_append_slice(text, get_string(reader));
    struct suggestion suggestion = {.text = buf_slice(text)};
    suggestion.score = (float)module_get_double(reader);
    if (reader->version >= VERSION_PAYLOADS) {
        suggestion.payload = get_string(reader);
    }
    if (reader->version >= VERSION_DOCUMENT_COUNTS) {
        (void)module_get_integer(reader); /* only the tries of indexes use it */
    }
    if (module_require(reader,
                       suggestion_fits(suggestion.text) && !isnan(suggestion.score) &&
                           suggestion.payload.size <= LIMIT_BULK_BYTES,
                       "a suggestion has an invalid text, score or payload") &&
        module_require(reader, suggestions_find(container, suggestion.text, &rank) == 0,
                       "it has a suggestion twice")) {
        buf_clear(member);
        suggestion_put_member(&suggestion, member);
        suggestions_replace(container, slice_of(NULL, 0), buf_slice(member));
        pause_after(8 * PAUSE_ELEMENT_BYTES);
    }
}

static void read_value(struct module_reader *reader, struct container *container)
{
    struct buf text = {0};
    struct buf member = {0};
    (void)module_require(reader, reader->version <= VERSION_DOCUMENT_COUNTS,
                         "Quorum does not know this version");
    uint64_t left = module_get_integer(reader);
    (void)module_require(reader, left > 0, "it has no suggestions");
    for (; left > 0 && reader->problem == NULL; left--) {
        read_suggestion(reader, container, &text, &member);
    }
    buf_deinit(&text);
    buf_deinit(&member);
}

static const struct module search_module = {"search", 21015, .position = 1, .is_optional = true};

/* Suggestions are the only keys of their module, so the type stands for all FT commands. */
const struct module_type suggestions_module_type = {
    .module = &search_module,
    .codec = {.version = VERSION_PAYLOADS, .write = write_value, .read = read_value},
    .category = "search",
    .group = "search",
    .heading = "Search",
    .name = "suggestions",
    .one = "list of suggestions",
    .many = "lists of suggestions",
    .summary_command = "FT.SUGLEN",
};
