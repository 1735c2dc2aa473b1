/* fuzz_sketch.c -- commands on count-min sketches, top-k, t-digests, suggestions and time series
 * that are loaded from RDB fields, or that are any bytes at all. The first byte chooses the type,
 * the way and the version.
 *
 * Every command gives one whole reply, and an error changes nothing. A value that a codec accepts
 * is never found damaged, and its encoding reads back as the same.
 */
#include "base/level.h"
#include "command/meter.h"
#include "command/module_types.h"
#include "command/series/series.h"
#include "fuzz/fuzz.h"
#include "kv/block/block_array.h"
#include "kv/keyspace/keyspace_change.h"
#include "wire/reply_reader.h"

enum { WORDS_MAX = 32, EXPANDED_BYTES_MAX = 64 * 1024 };

static const struct form {
    enum value_type type;
    const char *commands; /* each ends in the word ";" */
} forms[] = {
    {VALUE_TYPE_CMS,
     "cms.info k ; cms.incrby k a 1 b 4000000000 ; cms.query k a c ; cms.merge k 2 k k ; "
     "cms.merge k 2 k k weights 3 -2 ;"},
    {VALUE_TYPE_TOP_K,
     "topk.info k ; topk.list k withcount ; topk.query k a b ; topk.add k a b c a ; "
     "topk.incrby k d 300 a 0 e 900 ; topk.count k a d ; topk.list k ;"},
    {VALUE_TYPE_T_DIGEST,
     "tdigest.info k ; tdigest.quantile k 0 0.01 0.3 0.9 0.99 1 ; tdigest.cdf k -1e308 0 2 1e308 ; "
     "tdigest.rank k -1 2 9 ; tdigest.revrank k 1.5 ; tdigest.byrank k 1 2 ; tdigest.byrevrank k 1 "
     "; tdigest.trimmed_mean k 0.1 0.8 ; tdigest.add k 1 2 2 1e308 -1e308 0 -0 3 4 5 6 7 8 9 2 2 ; "
     "tdigest.merge k 2 k k ; tdigest.max k ;"},
};

/* The choices from SUGGESTIONS_CHOICE on, which also give the version. They have no raw form. */
enum { SUGGESTIONS_CHOICE = 253 };
static const struct form suggestions = {
    VALUE_TYPE_SUGGESTIONS,
    "ft.suglen k ; ft.sugget k a withscores withpayloads ; ft.sugget k äb fuzzy trim max 3 ; "
    "ft.sugadd k a 1 incr ; ft.sugadd k Bb 2 payload p ; ft.sugdel k a ; ft.sugget k b fuzzy ;"};

/* The choices from SERIES_CHOICE on are the versions 2 to 9, and the last one damages blocks. A
 * loaded rule is live if its destination is "d". */
enum { SERIES_CHOICE = 244, SERIES_DAMAGE_CHOICE = 252 };
static const char series_preparation[] =
    "ts.create k labels a b ; ts.create d ; ts.createrule k d aggregation twa 5000 ;";
static const struct form series = {
    VALUE_TYPE_SERIES,
    "ts.info k debug ; ts.get k ; ts.get d latest ; ts.range k - + ; ts.revrange k 7 9000 count 9 "
    "; ts.range k - + aggregation twa 1000 ; ts.add k 3 1 on_duplicate sum ; ts.add k 4001 nan ; "
    "ts.incrby k 1 timestamp 99999 ; ts.add k 9223372036854775807 2 ; ts.del k 100 8000 ; "
    "ts.alter k retention 10 ; ts.del k 9000 + ; ts.range d - + latest ; ts.deleterule k d ;"};

static void run(struct command_context *context, bool is_loaded)
{
    const uint64_t hash = keyspace_state_hash(context->keyspace);
    struct buf out = {0};
    struct reply reply = {.out = &out, .protocol = REPLY_RESP3};
    size_t consumed = 0;
    context->reply = &reply;
    context->command = command_lookup(context->arguments[0]);
    command_run(context);
    const struct slice bytes = buf_slice(&out);
    FUZZ_CHECK(reply_skip(bytes, &consumed) == PARSE_DONE && consumed == bytes.size);
    FUZZ_CHECK(bytes.bytes[0] != '-' || keyspace_state_hash(context->keyspace) == hash);
    FUZZ_CHECK(!is_loaded || !reply_is_error(bytes, "ERR the value of this key is damaged"));
    FUZZ_CHECK(!is_loaded || !reply_is_error(bytes, "ERR TSDB: the value of this key is damaged"));
    context->reply = NULL;
    buf_deinit(&out);
}

static void run_all(struct keyspace *keyspace, struct slice text, bool is_loaded)
{
    struct slice words[WORDS_MAX];
    struct prng prng;
    struct command_context context = {.keyspace = keyspace, .arguments = words, .prng = &prng};
    prng_init(&prng, 1);
    for (struct slice word; (word = slice_take_word(&text)).size > 0;) {
        if (slice_is_word(word, ";")) {
            run(&context, is_loaded);
            context.arguments_count = 0;
        } else {
            words[context.arguments_count++] = word;
        }
    }
}

static const struct container *find(struct keyspace *keyspace)
{
    return keyspace_item_container(keyspace,
                                   keyspace_lookup_write(keyspace, 0, SLICE_LITERAL("k")));
}

/* Returns whether the key holds a value now. */
static bool load(struct keyspace *keyspace, const struct form *form, struct slice input,
                 bool is_raw, uint32_t version)
{
    struct container *container = keyspace_create_container(keyspace, form->type);
    struct bytes_reader bytes = bytes_reader_of(input);
    struct module_reader reader = {.bytes = &bytes, .version = version, .room = EXPANDED_BYTES_MAX};
    if (is_raw) {
        block_array_resize(container, input.size);
        block_array_write(container, 0, input);
    } else {
        module_type_of(form->type)->codec.read(&reader, container);
    }
    buf_deinit(&reader.scratch);
    if (reader.problem != NULL || input.size == 0) {
        while (!container_free_some(container, UINT32_MAX)) {
        }
        return false;
    }
    keyspace_set_container(keyspace, 0, SLICE_LITERAL("k"), container, KEYSPACE_NEVER);
    return true;
}

/* Fills the prepared series with several chunks. Each four bytes of the input then replace a byte
 * of a block, or remove the rest of it. */
static void damage_series(struct keyspace *keyspace, struct slice input)
{
    struct keyspace_change change;
    struct sample samples[1500];
    struct container *container =
        keyspace_change_begin(&change, keyspace, 0, SLICE_LITERAL("k"), VALUE_TYPE_SERIES);
    for (int i = 0; i < 1500; i++) {
        samples[i] = (struct sample){i * 10, 1.0 / (i + 1)};
    }
    FUZZ_CHECK(series_append(container, samples, 1500));
    for (const uint8_t *at = input.bytes; input.size >= 4; at += 4, input.size -= 4) {
        const uint32_t number = at[0] % 8;
        const uint32_t size = (uint32_t)blocks_get(container, number).size;
        const uint32_t offset = size == 0 ? 0 : (uint32_t)(at[1] << 8 | at[2]) % size;
        const uint32_t replaced = at[0] >= 248 ? size - offset : size > 0;
        blocks_splice(container, (struct block_range){number, offset, replaced},
                      slice_of(at + 3, 1));
    }
    (void)keyspace_change_end(&change);
}

static void check_round_trip(struct keyspace *keyspace, const struct form *form, bool is_loaded)
{
    struct buf once = {0};
    struct buf twice = {0};
    module_write(&once, find(keyspace), (struct module_key){0});
    if (is_loaded) {
        struct bytes_reader fields = bytes_reader_of(buf_slice(&once));
        const uint32_t version = (uint32_t)(rdb_get_length(&fields) % RDB_MODULE_VERSIONS);
        FUZZ_CHECK(load(keyspace, form, slice_of(fields.at, bytes_left(&fields)), false, version));
        module_write(&twice, find(keyspace), (struct module_key){0});
        /* Loading joins the chunks that edits have split. fuzz_dump.c compares series. */
        FUZZ_CHECK(form == &series || slice_equals(buf_slice(&once), buf_slice(&twice)));
    }
    buf_deinit(&once);
    buf_deinit(&twice);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    enum { FORMS = sizeof(forms) / sizeof(*forms) };
    fuzz_quiet();
    struct slice input = slice_of(data, size);
    const uint8_t choice = fuzz_take_byte(&input);
    const struct form *form = &forms[choice % FORMS];
    bool is_raw = choice / FORMS % 2 == 1;
    uint32_t version = choice >= 128;
    struct keyspace *keyspace = keyspace_create(1);
    keyspace_set_settings(keyspace, LEVEL_LATEST, 0);
    if (choice >= SUGGESTIONS_CHOICE) {
        form = &suggestions;
        is_raw = false;
        version = choice - (uint32_t)SUGGESTIONS_CHOICE;
    } else if (choice >= SERIES_CHOICE) {
        form = &series;
        is_raw = choice == SERIES_DAMAGE_CHOICE;
        version = choice - (uint32_t)SERIES_CHOICE + 2;
        run_all(keyspace, slice_of_string(series_preparation), true);
    }
    if (choice == SERIES_DAMAGE_CHOICE) {
        damage_series(keyspace, input);
    }
    if (choice == SERIES_DAMAGE_CHOICE || load(keyspace, form, input, is_raw, version)) {
        run_all(keyspace, slice_of_string(form->commands), !is_raw);
        check_round_trip(keyspace, form, !is_raw);
    }
    keyspace_destroy(keyspace);
    return 0;
}
