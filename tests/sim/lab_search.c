/* lab_search.c -- the rounds of the search property test; see lab_search.h. */
#include "sim/lab_search_internal.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/level.h"
#include "base/mem.h"
#include "wire/reply_reader.h"

enum {
    ARGUMENTS_MAX = 128,
    WORDS_BYTES = 256,
    OUTSIDE_ONE_IN = 6,
    ALTER_ONE_IN = 12,
    ALTERS_MAX = 20
};

const struct lab_synonym lab_synonyms[LAB_SYNONYMS] = {
    {"a", "wall"}, {"a", "Plum"}, {"b", "plum"}, {"b", "grey"}, {"a", "walks"}, {"b", "apple"}};

_Static_assert(1 + LAB_WRITES_MAX + LAB_QUERIES_MAX + 2 * LAB_SEARCH_KEYS_MAX <=
                   LAB_SEARCH_COMMANDS_MAX,
               "the longest round fits");

/* Some keys lack the prefix of the index. */
static void name_key(struct lab_search *search, uint32_t key)
{
    const char *tag = search->setup.tags[key % LAB_SEARCH_TAGS];
    (void)snprintf(search->keys[key], LAB_KEY_BYTES, "%s:%u%s",
                   key % OUTSIDE_ONE_IN == OUTSIDE_ONE_IN - 1 ? "other" : "item", search->names++,
                   tag == NULL ? "" : tag);
}

struct lab_search *lab_search_create(const struct lab_search_setup *setup)
{
    ASSERT(setup->keys_count >= 2 && setup->keys_count <= LAB_SEARCH_KEYS_MAX);
    struct lab_search *search = mem_alloc_zeroed(1, sizeof(*search));
    search->setup = *setup;
    prng_init(&search->prng, setup->seed);
    search->has_expiry = lab_search_below(search, 2) == 0;
    search->early_rounds = lab_search_below(search, 3);
    lab_search_draw_schema(search);
    for (uint32_t i = 0; i < setup->keys_count; i++) {
        name_key(search, i);
    }
    return search;
}

void lab_search_destroy(struct lab_search *search)
{
    for (uint32_t i = 0; i < LAB_SEARCH_KEYS_MAX; i++) {
        buf_deinit(&search->scan[i]);
    }
    for (uint32_t i = 0; i < LAB_QUERIES_MAX; i++) {
        buf_deinit(&search->queries[i].text);
    }
    buf_deinit(&search->definition);
    buf_deinit(&search->command);
    buf_deinit(&search->problem);
    mem_free(search);
}

bool lab_search_has_index(const struct lab_search *search)
{
    return search->has_index;
}

struct lab_search_figures lab_search_figures(const struct lab_search *search)
{
    return search->figures;
}

/* ---- Commands ---- */

void lab_search_put(struct lab_search *search, struct slice argument)
{
    bytes_put_slice(&search->command, argument);
}

void lab_search_put_words(struct lab_search *search, const char *format, ...)
{
    char text[WORDS_BYTES];
    va_list list;
    va_start(list, format);
    (void)vsnprintf(text, sizeof(text), format, list);
    va_end(list);
    struct slice rest = slice_of_string(text);
    for (struct slice word; (word = slice_take_word(&rest)).size > 0;) {
        lab_search_put(search, word);
    }
}

static void put_printable(struct slice bytes, struct buf *out)
{
    for (size_t i = 0; i < bytes.size; i++) {
        buf_append_byte(out, bytes.bytes[i] < ' ' || bytes.bytes[i] > '~' ? ' ' : bytes.bytes[i]);
    }
}

void lab_search_send(struct lab_search *search, struct buf *text)
{
    struct slice arguments[ARGUMENTS_MAX];
    uint32_t count = 0;
    if (text != NULL) {
        buf_clear(text);
    }
    for (struct bytes_reader reader = bytes_reader_of(buf_slice(&search->command));
         bytes_left(&reader) > 0; count++) {
        ASSERT(count < ARGUMENTS_MAX);
        arguments[count] = bytes_get_slice(&reader);
        if (text != NULL) {
            put_printable(arguments[count], text);
            buf_append_byte(text, ' ');
        }
    }
    search->setup.send(search->setup.context, arguments, count);
    buf_clear(&search->command);
}

/* ---- Asking ---- */

static void send_scan(struct lab_search *search)
{
    for (uint32_t i = 0; i < search->setup.keys_count; i++) {
        lab_search_put_words(search, "%s %s", search->schema.is_json ? "JSON.GET" : "HGETALL",
                             search->keys[i]);
        lab_search_send(search, NULL);
    }
}

static bool scans_after_writes(const struct lab_search *search)
{
    return search->writes_count > 0 && search->has_expiry;
}

static void send_round(struct lab_search *search, uint32_t writes_count, uint32_t queries_count)
{
    search->is_creating = search->is_altering = false;
    search->writes_count = writes_count;
    search->queries_count = search->has_index ? queries_count : 0;
    if (search->adds_synonym) {
        const struct lab_synonym *next = &lab_synonyms[search->synonyms_count];
        lab_search_put_words(search, "FT.SYNUPDATE items %s %s", next->group, next->word);
        lab_search_send(search, NULL);
    }
    for (uint32_t i = 0; i < writes_count; i++) {
        search->written[i] = lab_search_send_write(search);
    }
    if (scans_after_writes(search)) {
        send_scan(search);
    }
    for (uint32_t i = 0; i < search->queries_count; i++) {
        lab_search_send_query(search, &search->queries[i]);
    }
    if (search->queries_count > 0) {
        send_scan(search);
    }
}

void lab_search_ask_queries(struct lab_search *search)
{
    send_round(search, 0, LAB_QUERIES_MAX);
}

void lab_search_ask(struct lab_search *search)
{
    const uint32_t dice = lab_search_below(search, 4);
    if (search->early_rounds > 0) {
        search->early_rounds--;
        send_round(search, LAB_WRITES_MAX, 0);
    } else if (!search->has_index) {
        search->is_creating = true;
        lab_search_send_definition(search);
    } else if (search->alters_count < ALTERS_MAX && lab_search_below(search, ALTER_ONE_IN) == 0) {
        search->is_altering = true;
        lab_search_send_alter(search);
    } else {
        const uint32_t writes_count = dice < 2 ? 1 + lab_search_below(search, LAB_WRITES_MAX) : 0;
        search->adds_synonym |= search->synonyms_count < LAB_SYNONYMS &&
                                lab_search_below(search, 6) == 0 && !search->lacks_synonyms;
        send_round(search, writes_count,
                   dice > 0 ? 1 + lab_search_below(search, LAB_QUERIES_MAX) : 0);
    }
}

bool lab_search_suits_level(struct lab_search *search, uint32_t level)
{
    search->lacks_synonyms = level < LEVEL_SEARCH_TEXT;
    return !(search->lacks_synonyms && search->adds_synonym);
}

/* ---- Judging ---- */

bool lab_search_expects(struct slice error)
{
    return reply_is_error(error, "WRONGTYPE ") || reply_is_error(error, "ERR no such key") ||
           reply_is_error(error, "Existing key has wrong Redis type") ||
           reply_is_error(error, "ERR new objects must be created at the root") ||
           reply_is_error(error, "Index already exists");
}

/* Keeps the replies of a scan. Returns whether they are all there, and equal to the former ones. */
static bool take_scan(struct lab_search *search, const struct lab_search_answer *answers)
{
    bool is_unchanged = search->has_scan;
    search->has_scan = true;
    for (uint32_t i = 0; i < search->setup.keys_count; i++) {
        search->has_scan &= answers[i].reply.size > 0;
        is_unchanged &= slice_equals(answers[i].reply, buf_slice(&search->scan[i]));
        buf_clear(&search->scan[i]);
        buf_append_slice(&search->scan[i], answers[i].reply);
    }
    return is_unchanged && search->has_scan;
}

/* A key that a write may change at any time is replaced by one with a new name. */
static bool abandon_uncertain_keys(struct lab_search *search,
                                   const struct lab_search_answer *answers)
{
    uint32_t uncertain = 0;
    for (uint32_t i = 0; i < search->writes_count; i++) {
        uncertain |= answers[i].may_come_late ? search->written[i] : 0;
    }
    for (uint32_t key = 0; key < search->setup.keys_count; key++) {
        if ((uncertain >> key & 1) != 0) {
            name_key(search, key);
        }
    }
    return uncertain != 0;
}

static const char *describe(struct lab_search *search, const struct lab_query *query,
                            struct slice reply)
{
    struct buf *out = &search->problem;
    buf_append_byte(out, '\n');
    buf_append_slice(out, buf_slice(&search->definition));
    buf_append_byte(out, '\n');
    buf_append_slice(out, buf_slice(&query->text));
    buf_append_format(out, "\nreply: ");
    put_printable(reply, out);
    for (uint32_t i = 0; i < search->setup.keys_count; i++) {
        buf_append_format(out, "\n%s: ", search->keys[i]);
        put_printable(buf_slice(&search->scan[i]), out);
    }
    buf_append_byte(out, '\0');
    return (const char *)buf_slice(out).bytes;
}

const char *lab_search_judge(struct lab_search *search, const struct lab_search_answer *answers)
{
    if (search->is_altering) {
        search->last_alter = answers[0].reply.size > 0 ? search->alters_count : search->last_alter;
        return NULL;
    }
    if (search->is_creating) {
        search->has_index = answers[0].reply.size > 0;
        return NULL;
    }
    if (search->adds_synonym && (answers++)->reply.size > 0) {
        search->adds_synonym = false;
        search->synonyms_count++;
    }
    search->has_scan &= search->writes_count == 0;
    if (abandon_uncertain_keys(search, answers)) {
        return NULL;
    }
    answers += search->writes_count;
    if (scans_after_writes(search)) {
        (void)take_scan(search, answers);
        answers += search->setup.keys_count;
    }
    if (search->queries_count == 0) {
        return NULL;
    }
    const bool is_unchanged = take_scan(search, answers + search->queries_count);
    const bool is_known =
        !search->adds_synonym && (search->has_expiry ? is_unchanged : search->has_scan);
    for (uint32_t i = 0; is_known && i < search->queries_count; i++) {
        buf_clear(&search->problem);
        if (answers[i].reply.size > 0 &&
            !lab_search_check(search, &search->queries[i], answers[i].reply)) {
            return describe(search, &search->queries[i], answers[i].reply);
        }
    }
    return NULL;
}
