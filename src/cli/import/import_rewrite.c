/* import_rewrite.c -- see import_rewrite.h. */
#include "cli/import/import_rewrite.h"

#include "base/crc64.h"
#include "base/mem.h"
#include "base/number.h"
#include "cli/import/import_entries.h"
#include "cli/import/import_load.h"
#include "cli/import/import_search.h"
#include "cli/import/import_value.h"

enum {
    CRC_BYTES = 8,
    FOOTER_BYTES = 10, /* of a payload: its version and its CRC */
};

static void add(struct import_rewrite *rewrite, struct slice word)
{
    uint32_t count = rewrite->command.arguments_count++;
    rewrite->words = mem_grow(rewrite->words, count, &rewrite->capacity, sizeof(*rewrite->words));
    rewrite->words[count] = word;
    rewrite->command.arguments = rewrite->words;
}

/* Adds the arguments from first up to end, as far as the original has them. */
static void copy(struct import_rewrite *rewrite, const struct resp_command *original,
                 uint32_t first, uint32_t end)
{
    for (uint32_t i = first; i < end && i < original->arguments_count; i++) {
        add(rewrite, original->arguments[i]);
    }
}

/* ---- XADD and XTRIM ---- */

enum stream_option { OPTION_NONE, OPTION_FLAG, OPTION_TRIM, OPTION_LIMIT, OPTION_PRODUCER };

/* Reads the option at *at and moves past it. OPTION_NONE: the options end there. */
static enum stream_option next_option(const struct resp_command *command, uint32_t *at)
{
    static const struct {
        const char *name;
        enum stream_option option;
        uint32_t words;
    } rows[] = {
        {"nomkstream", OPTION_FLAG, 1},   {"keepref", OPTION_FLAG, 1},
        {"delref", OPTION_FLAG, 1},       {"acked", OPTION_FLAG, 1},
        {"maxlen", OPTION_TRIM, 2},       {"minid", OPTION_TRIM, 2},
        {"limit", OPTION_LIMIT, 2},       {"idmp", OPTION_PRODUCER, 3},
        {"idmpauto", OPTION_PRODUCER, 2},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (*at + rows[i].words <= command->arguments_count &&
            slice_is_word(command->arguments[*at], rows[i].name)) {
            *at += rows[i].words;
            struct slice last = command->arguments[*at - 1];
            *at += rows[i].option == OPTION_TRIM &&
                   (slice_is_word(last, "=") || slice_is_word(last, "~"));
            return rows[i].option;
        }
    }
    return OPTION_NONE;
}

/* Redis propagates "MAXLEN ~ 100 LIMIT 10" as "MAXLEN = 130 LIMIT 10", and ignores each LIMIT when
 * it replays that. Before 6.2 it accepts MAXLEN several times, and uses the last one. The source
 * has decided whether an XADD with IDMP is a duplicate, and REPLAYED makes the cluster follow it.
 */
static void rewrite_trimming(struct import_rewrite *rewrite, const struct resp_command *original)
{
    uint32_t trim = 0;
    uint32_t end = 2;
    enum stream_option option;
    for (uint32_t at = end; (option = next_option(original, &end)) != OPTION_NONE; at = end) {
        trim = option == OPTION_TRIM ? at : trim;
    }
    bool is_exact = trim != 0 && !slice_is_word(original->arguments[trim + 1], "~");
    end = 2;
    copy(rewrite, original, 0, end);
    for (uint32_t at = end; (option = next_option(original, &end)) != OPTION_NONE; at = end) {
        if (option == OPTION_PRODUCER && rewrite->keeps_producers) {
            copy(rewrite, original, at, end);
            add(rewrite, SLICE_LITERAL("REPLAYED"));
        } else if (option == OPTION_PRODUCER) {
            rewrite->note = import_note_producers;
        } else if (option == OPTION_FLAG || at == trim || (option == OPTION_LIMIT && !is_exact)) {
            copy(rewrite, original, at, end);
        }
    }
    if (rewrite->note != NULL && end < original->arguments_count &&
        slice_is_word(original->arguments[end], "*")) {
        rewrite->command.arguments_count = 0; /* A duplicate got no ID, and added no entry. */
        return;
    }
    copy(rewrite, original, end, UINT32_MAX);
}

/* ---- XGROUP ---- */

/* A group's count of read entries can overflow in Redis, which then propagates a negative count.
 * The group still has to move, so the count becomes unknown. */
static bool rewrite_group(struct import_rewrite *rewrite, const struct resp_command *original)
{
    uint32_t last = original->arguments_count - 1;
    int64_t count = 0;
    if (last != 6 || !slice_is_word(original->arguments[last - 1], "entriesread") ||
        !number_parse_int64(original->arguments[last], &count) || count >= 0) {
        return false;
    }
    copy(rewrite, original, 0, last);
    add(rewrite, SLICE_LITERAL("-1"));
    return true;
}

/* ---- Hash fields ---- */

static void copy_field_options(struct import_rewrite *rewrite, const struct resp_command *original,
                               uint32_t first, uint32_t end)
{
    /* Valkey's HSETEX has conditions on the key. They held, or it would not be propagated. */
    bool is_set = slice_is_word(original->arguments[0], "hsetex");
    for (uint32_t i = first; i < end; i++) {
        struct slice word = original->arguments[i];
        if (!is_set || !(slice_is_word(word, "nx") || slice_is_word(word, "xx"))) {
            add(rewrite, word);
        }
    }
}

/* Later versions of Redis accept options after the fields. width: the arguments of one field. */
static bool rewrite_fields(struct import_rewrite *rewrite, const struct resp_command *original,
                           uint32_t width)
{
    uint32_t total = original->arguments_count;
    uint32_t fields = 2;
    uint64_t count = 0;
    while (fields < total && !slice_is_word(original->arguments[fields], "fields")) {
        fields++;
    }
    if (fields + 1 >= total || !number_parse_uint64(original->arguments[fields + 1], &count) ||
        count > (total - fields - 2) / width) {
        return false;
    }
    uint32_t end = fields + 2 + (uint32_t)count * width;
    copy(rewrite, original, 0, 2);
    copy_field_options(rewrite, original, 2, fields);
    copy_field_options(rewrite, original, end, total);
    copy(rewrite, original, fields, end);
    return true;
}

/* ---- Payloads ---- */

/* Finds what lies before the footer. False: the payload is damaged. Redis propagates HIMPORT SET
 * as a RESTORE without a checksum, for which it writes 0. */
static bool open_payload(struct slice payload, struct slice *body, uint16_t *version)
{
    if (payload.size < FOOTER_BYTES) {
        return false;
    }
    struct bytes_reader footer =
        bytes_reader_of(slice_of(payload.bytes + payload.size - FOOTER_BYTES, FOOTER_BYTES));
    *body = slice_of(payload.bytes, payload.size - FOOTER_BYTES);
    *version = bytes_get_u16(&footer);
    const uint64_t crc = bytes_get_u64(&footer);
    return crc == 0 || crc == crc64(slice_of(payload.bytes, payload.size - CRC_BYTES));
}

/* The payload has the source's RDB version and types. It is converted as a value of a file is. */
static struct slice convert_value(struct import_rewrite *rewrite, struct slice payload)
{
    struct slice body;
    uint16_t version = 0;
    if (!open_payload(payload, &body, &version)) {
        return payload;
    }
    struct bytes_reader reader = bytes_reader_of(body);
    const uint32_t type = dump_type_of(bytes_get_u8(&reader), version >= DUMP_VERSION_OF_VALKEY);
    struct buf scratch = {0};
    struct import_value value;
    if (!import_value_read(&reader, type, NULL, &scratch, &value) || reader.bad ||
        bytes_left(&reader) > 0 || value.why_not != NULL) {
        buf_deinit(&scratch);
        return payload;
    }

    struct buf plain = {0};
    if (!rewrite->keeps_producers) {
        const char *note = import_entries_make_plain(&value.type, &value.bytes, &plain);
        value.note = note != NULL ? note : value.note;
    }
    bytes_put_u8(&rewrite->payload, value.type);
    buf_append_slice(&rewrite->payload, value.bytes);
    import_put_footer(&rewrite->payload, 0);
    rewrite->note = value.note;
    buf_deinit(&scratch);
    buf_deinit(&plain);
    return buf_slice(&rewrite->payload);
}

/* A node of a Redis Cluster propagates a key that migrates to it as RESTORE-ASKING. */
static void rewrite_restore(struct import_rewrite *rewrite, const struct resp_command *original)
{
    add(rewrite, SLICE_LITERAL("RESTORE"));
    copy(rewrite, original, 1, 3);
    add(rewrite, convert_value(rewrite, original->arguments[3]));
    copy(rewrite, original, 4, UINT32_MAX);
}

/* Function libraries have the same format in all versions, so only the footer changes. */
static bool rewrite_libraries(struct import_rewrite *rewrite, const struct resp_command *original)
{
    struct slice body;
    uint16_t version = 0;
    if (!open_payload(original->arguments[2], &body, &version)) {
        return false;
    }
    buf_append_slice(&rewrite->payload, body);
    import_put_footer(&rewrite->payload, 0);
    copy(rewrite, original, 0, 2);
    add(rewrite, buf_slice(&rewrite->payload));
    copy(rewrite, original, 3, UINT32_MAX);
    return true;
}

/* ---- XSETID ---- */

/* Redis 7.0 accepts an ID below a deleted one. The cluster does so if MAXDELETEDID is repeated.
 * Unlike a new option, that form is valid in every version, and 0-0 changes nothing. */
static void rewrite_last_id(struct import_rewrite *rewrite, const struct resp_command *original)
{
    copy(rewrite, original, 0, 3);
    for (int i = 0; i < 2; i++) {
        add(rewrite, SLICE_LITERAL("MAXDELETEDID"));
        add(rewrite, SLICE_LITERAL("0-0"));
    }
    copy(rewrite, original, 3, UINT32_MAX);
}

/* ---- Filters ---- */

static bool rewrite_filter(struct import_rewrite *rewrite, const struct resp_command *original)
{
    struct import_filter_form form;
    if (!import_filters_find_form(&rewrite->filters, original, &form)) {
        return false;
    }
    const uint32_t rest = form.is_reserve ? original->arguments_count : 2;
    add(rewrite, slice_of_string(form.verb));
    copy(rewrite, original, 1, rest);
    for (uint32_t i = 0; i < form.options_count; i++) {
        add(rewrite, form.options[i]);
    }
    if (form.needs_items) {
        add(rewrite, SLICE_LITERAL("ITEMS"));
    }
    copy(rewrite, original, rest, UINT32_MAX);
    return true;
}

/* ---- JSON ---- */

static void rewrite_json(struct import_rewrite *rewrite, const struct resp_command *original)
{
    copy(rewrite, original, 0, UINT32_MAX);
    if (original->arguments_count == 2) {
        add(rewrite, SLICE_LITERAL(".")); /* the default path, which may need quirks */
    }
    const struct import_json_remarks remarks = import_json_adapt(
        &rewrite->json, rewrite->words, rewrite->command.arguments_count, &rewrite->payload);
    rewrite->note = remarks.note;
    rewrite->obstacle = remarks.obstacle;
}

/* ---- Search indexes ---- */

static bool rewrite_search(struct import_rewrite *rewrite, const struct resp_command *original)
{
    const char *verb = import_search_plain_verb(original->arguments[0]);
    if (verb == NULL || original->arguments_count < 2) {
        return false;
    }
    add(rewrite, slice_of_string(verb));
    copy(rewrite, original, 1, 2);
    if (import_search_deletes_keys(original)) {
        add(rewrite, SLICE_LITERAL("DD"));
    } else if (strcmp(verb, "FT.DROPINDEX") != 0) {
        const bool skips_scan = strcmp(verb, "FT.ALTER") == 0 && original->arguments_count > 2 &&
                                slice_is_word(original->arguments[2], "skipinitialscan");
        rewrite->note =
            skips_scan ? "FT.ALTER SKIPINITIALSCAN indexes the existing keys too" : NULL;
        copy(rewrite, original, 2 + skips_scan, UINT32_MAX);
    }
    return true;
}

/* ---- All commands ---- */

/* Returns whether rewrite->command replaces the original, which has three arguments or more. */
static bool rewrite_command(struct import_rewrite *rewrite, const struct resp_command *original)
{
    struct slice verb = original->arguments[0];
    if (slice_is_word(verb, "xadd") || slice_is_word(verb, "xtrim")) {
        rewrite_trimming(rewrite, original);
        return true;
    }
    if (import_is_json_command(verb)) {
        rewrite_json(rewrite, original);
        return true;
    }
    if (slice_is_word(verb, "xsetid")) {
        rewrite_last_id(rewrite, original);
        return true;
    }
    if (slice_is_word(verb, "xgroup")) {
        return rewrite_group(rewrite, original);
    }
    if (!rewrite->keeps_producers &&
        (slice_is_word(verb, "xcfgset") || slice_is_word(verb, "xidmprecord"))) {
        rewrite->note = import_note_producers; /* both concern nothing else */
        return true;
    }
    if (slice_is_word(verb, "bless")) {
        rewrite->note = import_note_blessed;
        return true;
    }
    if (slice_is_word(verb, "hsetex") || slice_is_word(verb, "hpexpireat")) {
        return rewrite_fields(rewrite, original, slice_is_word(verb, "hsetex") ? 2 : 1);
    }
    if (original->arguments_count > 3 &&
        (slice_is_word(verb, "restore") || slice_is_word(verb, "restore-asking"))) {
        rewrite_restore(rewrite, original);
        return true;
    }
    if (slice_is_word(verb, "function")) {
        return slice_is_word(original->arguments[1], "restore") &&
               rewrite_libraries(rewrite, original);
    }
    return rewrite_filter(rewrite, original);
}

const struct resp_command *import_rewrite(struct import_rewrite *rewrite,
                                          const struct resp_command *original)
{
    rewrite->note = rewrite->obstacle = NULL;
    rewrite->command = (struct resp_command){.consumed = original->consumed};
    buf_deinit(&rewrite->payload);
    if (original->arguments_count == 2 && slice_is_word(original->arguments[0], "json.clear")) {
        rewrite_json(rewrite, original);
    } else if (!rewrite_search(rewrite, original) &&
               (original->arguments_count < 3 || !rewrite_command(rewrite, original))) {
        return original;
    }
    return rewrite->command.arguments_count == 0 ? NULL : &rewrite->command;
}

void import_rewrite_free(struct import_rewrite *rewrite)
{
    mem_free(rewrite->words);
    buf_deinit(&rewrite->payload);
    *rewrite = (struct import_rewrite){.note = NULL};
}
