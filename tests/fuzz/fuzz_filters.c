/* fuzz_filters.c -- Bloom and cuckoo filters made of untrusted chunks, RDB fields or blocks, and
 * then used. A failed command changes nothing, an added item is found, and an intact filter can be
 * written and read again.
 *
 * The first byte selects the type. Each step is a kind, a size and that many bytes.
 */
#include "base/level.h"
#include "command/module_types.h"
#include "command/sketch/sketch_support.h"
#include "fuzz/fuzz.h"

enum { WORDS_MAX = 8, ROOM_BYTES = 64 * 1024, STEPS_MAX = 200 * 1000 };
enum step { HEADER, CHUNK, INSERT, DELETE, READ, FIELDS, BLOCKS, STEP_COUNT };

static struct keyspace *keyspace;
static enum value_type type;
static struct buf answer;

static bool rest(void *context)
{
    (void)context;
    return true;
}

static uint64_t find_room(void *context)
{
    (void)context;
    return ROOM_BYTES;
}

/* Runs a command of the type if it has one of this name. Returns whether that succeeded. */
static bool run(const char *name, const struct slice *arguments, uint32_t count)
{
    static const struct meter_host host = {.rest = rest, .find_room = find_room};
    char full_name[32];
    (void)snprintf(full_name, sizeof(full_name), "%s.%s", type == VALUE_TYPE_BLOOM ? "bf" : "cf",
                   name);
    struct slice words[WORDS_MAX] = {slice_of_string(full_name), SLICE_LITERAL("k")};
    for (uint32_t i = 0; i < count; i++) {
        words[2 + i] = arguments[i];
    }
    struct reply reply = {.out = &answer, .protocol = REPLY_RESP2};
    struct meter meter;
    struct prng prng;
    struct command_context context = {.keyspace = keyspace,
                                      .command = command_resolve(words, count + 2, &reply),
                                      .arguments = words,
                                      .arguments_count = count + 2,
                                      .reply = &reply,
                                      .meter = &meter,
                                      .prng = &prng};
    if (context.command == NULL) {
        return false;
    }
    buf_clear(&answer);
    prng_init(&prng, 1);
    meter_init(&meter, keyspace, &host, NULL);
    meter.steps_max = STEPS_MAX;
    const uint64_t hash = keyspace_state_hash(keyspace);
    command_run(&context);
    const bool has_failed = buf_slice(&answer).bytes[0] == '-';
    FUZZ_CHECK(!has_failed || keyspace_state_hash(keyspace) == hash);
    return !has_failed;
}

static void insert(struct slice bytes)
{
    struct slice words[WORDS_MAX - 2] = {SLICE_LITERAL("items")};
    uint32_t count = 1;
    while (bytes.size > 0 && count < WORDS_MAX - 2) {
        words[count++] = fuzz_take(&bytes, 1);
    }
    /* The later items must not displace the first one. */
    if (run("insert", words, count) && memcmp(buf_slice(&answer).bytes + 4, ":1", 2) == 0 &&
        run("exists", &words[1], 1)) {
        FUZZ_CHECK(slice_equals(buf_slice(&answer), SLICE_LITERAL(":1\r\n")));
    }
}

static const struct module_codec *codec(void)
{
    return &module_type_of(type)->codec;
}

/* Replaces the filter if the fields are valid. */
static bool load_fields(uint32_t version, struct slice fields)
{
    struct bytes_reader bytes = bytes_reader_of(fields);
    struct module_reader reader = {.bytes = &bytes, .version = version, .room = ROOM_BYTES};
    struct container *container = keyspace_create_container(keyspace, type);
    codec()->read(&reader, container);
    buf_deinit(&reader.scratch);
    if (reader.problem != NULL) {
        container_free(container);
        return false;
    }
    keyspace_set_container(keyspace, 0, SLICE_LITERAL("k"), container, KEYSPACE_NEVER);
    FUZZ_CHECK(run("info", NULL, 0));
    return true;
}

static void put_fields(struct buf *out)
{
    const struct item *item =
        keyspace_lookup_read(keyspace, 0, SLICE_LITERAL("k"), KEYSPACE_UNTOUCHED);
    if (item != NULL) {
        codec()->write(keyspace_item_container(keyspace, item), out);
    }
}

static void read_back(void)
{
    struct buf once = {0};
    struct buf twice = {0};
    (void)run("scandump", &SLICE_LITERAL("0"), 1);
    (void)run("scandump", &SLICE_LITERAL("3"), 1);
    (void)run("count", &SLICE_LITERAL("a"), 1);
    (void)run("debug", NULL, 0);
    (void)run("compact", NULL, 0);
    put_fields(&once);
    const bool is_intact = run("info", NULL, 0);
    FUZZ_CHECK(load_fields(codec()->version, buf_slice(&once)) == is_intact);
    put_fields(&twice);
    FUZZ_CHECK(slice_equals(buf_slice(&once), buf_slice(&twice)));
    buf_deinit(&once);
    buf_deinit(&twice);
}

static void take_step(enum step step, struct slice bytes)
{
    char text[NUMBER_INT64_BYTES];
    struct keyspace_change change;
    const uint8_t number = step == CHUNK || step == FIELDS ? fuzz_take_byte(&bytes) : 1;
    if (step == HEADER || step == CHUNK) {
        const struct slice cursor = slice_of(text, number_format_int64((int8_t)number, text));
        (void)run("loadchunk", (struct slice[]){cursor, bytes}, 2);
    } else if (step == INSERT) {
        insert(bytes);
    } else if (step == DELETE) {
        (void)run("del", &bytes, 1);
    } else if (step == READ) {
        read_back();
    } else if (step == FIELDS) {
        (void)load_fields(number, bytes);
    } else {
        blocks_put(keyspace_change_begin(&change, keyspace, 0, SLICE_LITERAL("k"), type), 0, bytes);
        (void)keyspace_change_end(&change);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice input = slice_of(data, size);
    fuzz_quiet();
    keyspace = keyspace_create(1);
    keyspace_set_settings(keyspace, LEVEL_LATEST, 0);
    type = fuzz_take_byte(&input) % 2 == 0 ? VALUE_TYPE_BLOOM : VALUE_TYPE_CUCKOO;
    while (input.size > 0) {
        const enum step step = (enum step)(fuzz_take_byte(&input) % STEP_COUNT);
        const struct slice bytes = fuzz_copy(fuzz_take(&input, fuzz_take_byte(&input)));
        take_step(step, bytes);
        fuzz_free(bytes);
    }
    keyspace_destroy(keyspace);
    buf_deinit(&answer);
    return 0;
}
