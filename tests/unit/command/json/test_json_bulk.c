/* test_json_bulk.c -- writes to many values of a document: their results, their work and their
 * memory. Level 5 changes one match at a time, so it is the model for the later levels. */
#include <stdio.h>

#include "base/hash.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/min_max.h"
#include "base/prng.h"
#include "command/command_support.h"
#include "command/json/json_path.h"
#include "command/meter.h"
#include "command/rdb/effects.h"
#include "kv/json/json_digest.h"
#include "kv/json/json_node.h"
#include "kv/json/json_tree.h"
#include "kv/keyspace/keyspace_cost.h"
#include "kv/keyspace/keyspace_peek.h"
#include "lib/unit.h"
#include "wire/resp_parser.h"

#define COUNT_OF(array) (sizeof(array) / sizeof((array)[0]))

/* Makes a path match the same values as at level 5, including repeats. */
#define AS_AT_LEVEL_5 JSON_PATH_REPLAY "7,0"

struct lab {
    struct keyspace *keyspace;
    struct buf reply;
    uint64_t steps_max; /* 0: the default */
    bool is_full;
    const char *path_suffix; /* for paths other than the root; may be NULL */
    /* Of the last command. */
    uint64_t steps;
    uint64_t splices;
    uint64_t pauses;
};

static struct lab open_lab(uint32_t level)
{
    struct lab lab = {.keyspace = keyspace_create(1)};
    keyspace_set_settings(lab.keyspace, level, 0);
    return lab;
}

static void close_lab(struct lab *lab)
{
    keyspace_destroy(lab->keyspace);
    buf_deinit(&lab->reply);
}

static bool rest(void *lab)
{
    ((struct lab *)lab)->pauses++;
    return true;
}

static uint64_t find_room(void *lab)
{
    return ((struct lab *)lab)->is_full ? 0 : UINT64_MAX;
}

static uint64_t count_mutations(const struct lab *lab)
{
    struct keyspace_stats stats;
    keyspace_get_stats(lab->keyspace, &stats);
    return stats.mutations;
}

/* False: the reply is an error. */
static bool run_words(struct lab *lab, const struct slice *words, uint32_t count)
{
    static const struct meter_host host = {.rest = rest, .find_room = find_room};
    struct reply reply = {.out = &lab->reply, .protocol = REPLY_RESP2};
    struct meter meter;
    meter_init(&meter, lab->keyspace, &host, lab);
    meter.is_overrun = lab->is_full;
    if (lab->steps_max > 0) {
        meter.steps_max = meter.look_at = lab->steps_max;
    }
    struct command_context context = {.keyspace = lab->keyspace,
                                      .command = command_lookup_words(words, count),
                                      .arguments = words,
                                      .arguments_count = count,
                                      .reply = &reply,
                                      .meter = &meter,
                                      .is_applied = true,
                                      .bulk_bytes_max = LIMIT_BULK_BYTES};
    const uint64_t mutations = count_mutations(lab);
    buf_clear(&lab->reply);
    lab->pauses = 0;
    command_run(&context);
    lab->steps = meter.steps;
    lab->splices = count_mutations(lab) - mutations;
    return buf_slice(&lab->reply).bytes[0] != '-';
}

/* Spaces separate the words. */
static bool run(struct lab *lab, struct slice line)
{
    struct slice words[8] = {0};
    uint32_t count = 0;
    for (const uint8_t *at = line.bytes, *end = at + line.size; at < end; count++) {
        const uint8_t *space = memchr(at, ' ', (size_t)(end - at));
        words[count] = slice_of(at, (size_t)((space == NULL ? end : space) - at));
        at += words[count].size + (space != NULL);
    }
    char path[256];
    if (lab->path_suffix != NULL && words[2].size > 1) {
        (void)snprintf(path, sizeof(path), "%.*s%s", (int)words[2].size,
                       (const char *)words[2].bytes, lab->path_suffix);
        words[2] = slice_of_string(path);
    }
    return run_words(lab, words, count);
}

static const struct container *document_of(const struct lab *lab)
{
    const struct item *item = keyspace_peek_stored(lab->keyspace, 0, SLICE_LITERAL("d"));
    return item == NULL ? NULL : keyspace_item_container(lab->keyspace, item);
}

static uint64_t digest_of(const struct lab *lab)
{
    return document_of(lab) == NULL ? 0 : json_digest(document_of(lab));
}

/* ---- Random documents and commands ---- */

static struct prng prng;

static uint32_t below(uint64_t bound)
{
    return (uint32_t)prng_below(&prng, bound);
}

static void put(struct buf *out, const char *text)
{
    buf_append_slice(out, slice_of_string(text));
}

static void put_name(struct buf *out, uint32_t number)
{
    if (number < 3) {
        buf_append_format(out, "\"%c\":", 'a' + number);
    } else if (number == 7 && below(20) == 0) {
        buf_append_format(out, below(2) == 0 ? "\"n%02100d\":" : "\"\\\\%d\":", 0);
    } else {
        buf_append_format(out, number % 3 == 0 ? "\"%u\":" : "\"k%u\":", number);
    }
}

/* About size values. */
static void put_value(struct buf *out, uint32_t size, bool is_patch)
{
    static const char *const scalars[] = {"0", "7", "-99", "2.5", "true", "false", "null", "\"s\""};
    if (size <= 1 && below(5) > 0) {
        if (below(60) == 0) {
            buf_append_format(out, "\"%0*d\"", 1900 + (int)below(300), 0);
        } else {
            put(out, is_patch && below(2) == 0 ? "null" : scalars[below(COUNT_OF(scalars))]);
        }
        return;
    }
    const bool is_object = below(is_patch ? 8 : 2) > 0;
    const uint32_t count = size <= 1       ? below(3)
                           : below(2) == 0 ? size / (1 + below(4))
                                           : 1 + below(3);
    const uint32_t stride = is_patch ? 1 + below(3) : 1;
    const bool is_reversed = is_patch && count % 2 == 0;
    put(out, is_object ? "{" : "[");
    for (uint32_t i = 0; i < count; i++) {
        put(out, i == 0 ? "" : ",");
        if (is_object) {
            put_name(out, (is_reversed ? count - 1 - i : i) * stride);
        }
        put_value(out, below(2 * count) == 0 ? size / 2 : (size - (size > 0)) / count, is_patch);
    }
    put(out, is_object ? "}" : "]");
}

static void put_path(struct buf *out)
{
    static const char *const segments[] = {".*",
                                           ".*",
                                           ".*",
                                           "..*",
                                           "..*",
                                           "..a",
                                           "..[0]",
                                           ".a",
                                           "[1::2]",
                                           "[::97]",
                                           "[3:400]",
                                           "[-1,0,0,2]",
                                           "[1]",
                                           "[\"b\",\"a\",\"b\"]",
                                           "..[\"c\",\"k4\",\"3\",\"a\"]"};
    put(out, below(8) == 0 ? " $[?(@.a==0||@==0||@==true)]" : " $");
    for (uint32_t count = (uint32_t[]){0, 1, 1, 1, 1, 1, 2, 2, 3}[below(9)]; count > 0; count--) {
        put(out, segments[below(COUNT_OF(segments))]);
    }
}

static void put_command(struct buf *out, uint32_t size)
{
    /* A name, and what follows the path. "?" is a value. */
    static const char *const commands[][2] = {{"DEL", ""},
                                              {"DEL", ""},
                                              {"FORGET", ""},
                                              {"CLEAR", ""},
                                              {"SET", "?"},
                                              {"MSET", "?"},
                                              {"MERGE", "?"},
                                              {"MERGE", "?"},
                                              {"NUMINCRBY", " 3"},
                                              {"NUMMULTBY", " -1"},
                                              {"NUMPOWBY", " 1"},
                                              {"TOGGLE", ""},
                                              {"STRAPPEND", " \"0123456789\\n\""},
                                              {"ARRAPPEND", "?"},
                                              {"ARRINSERT", " 0 1 [2]"},
                                              {"ARRINSERT", " -1 8"},
                                              {"ARRPOP", ""},
                                              {"ARRPOP", " 1"},
                                              {"ARRTRIM", " 1 -2"}};
    const char *const *command = commands[below(COUNT_OF(commands))];
    if (below(8) == 0) {
        put(out, below(2) == 0 ? "JSON.MERGE d $ " : "JSON.MERGE d $.a ");
        put_value(out, size, true);
        return;
    }
    buf_append_format(out, "JSON.%s d", command[0]);
    put_path(out);
    if (command[1][0] == '?') {
        put(out, " ");
        put_value(out, below(6), command[0][1] == 'E');
    } else {
        put(out, command[1]);
    }
}

enum { COMMANDS_A_SEED = 4 };

/* The first command of a seed stores a document. */
static struct slice draw_command(struct buf *line, uint32_t number)
{
    static const uint32_t sizes[] = {5, 40, 300, 900, 2500};
    const uint32_t seed = number / COMMANDS_A_SEED;
    const uint32_t size = sizes[seed % COUNT_OF(sizes)];
    buf_clear(line);
    if (number % COMMANDS_A_SEED == 0) {
        prng_init(&prng, seed);
        put(line, "JSON.SET d $ ");
        put_value(line, size, false);
    } else {
        put_command(line, size);
    }
    return buf_slice(line);
}

/* ---- Results ---- */

static bool finds_all_members(struct json_node node)
{
    struct json_iterator children = json_iterate(node, 0);
    struct buf name = {0};
    bool is_sound = true;
    for (struct json_child child, found; is_sound && json_next(&children, &child);) {
        is_sound = finds_all_members(child.value) &&
                   (json_kind_of(node) == JSON_KIND_ARRAY ||
                    (json_find(node, json_get_string(child.name, &name), &found) &&
                     found.position == child.position));
    }
    buf_deinit(&name);
    return is_sound;
}

/* Every block is in use, and every index is right. */
static bool is_sound(const struct container *document)
{
    struct json_survey survey = {json_walk_of(document), .bytes = blocks_get(document, 0).size};
    json_survey_run(&survey, json_packed_bytes(json_root(document)));
    return survey.bytes == container_text_bytes(document) && finds_all_members(json_root(document));
}

static void repeat_effects(struct effects *effects, struct lab *replica)
{
    static const struct resp_limits limits = {LIMIT_COMMAND_ARGUMENTS, LIMIT_BULK_BYTES,
                                              LIMIT_INLINE_BYTES, false};
    struct resp_parser *parser = resp_parser_create();
    struct resp_command command;
    const char *error = NULL;
    struct slice rest;
    CU_ASSERT(effects_end(effects, &rest));
    while (rest.size > 0 && resp_parse(parser, rest, &limits, &command, &error) == PARSE_DONE) {
        if (command.arguments_count > 1 && !slice_is_word(command.arguments[0], "select")) {
            CU_ASSERT(run_words(replica, command.arguments, command.arguments_count));
        }
        rest = json_after(rest, command.consumed);
    }
    resp_parser_destroy(parser);
    effects_clear(effects);
}

static void compare_with_single_changes(uint32_t seeds)
{
    struct lab model = open_lab(LEVEL_JSON_BULK_WRITES - 1);
    struct lab lab = open_lab(LEVEL_LATEST);
    struct lab replica = open_lab(LEVEL_LATEST);
    struct effects effects;
    struct buf line = {0};
    lab.path_suffix = AS_AT_LEVEL_5;
    effects_init(&effects, lab.keyspace, (const uint8_t[EFFECTS_MARK_BYTES]){0});
    for (uint32_t i = 0; i < seeds * COMMANDS_A_SEED; i++) {
        const struct slice command = draw_command(&line, i);
        const uint64_t before = digest_of(&lab);
        const bool is_done = run(&model, command);
        const bool is_heard = is_done && i / COMMANDS_A_SEED % 3 == 0;
        /* Stopped at any point, the command changes nothing. */
        lab.steps_max = is_heard ? 0 : 1 + below(1 + model.steps / 4);
        keyspace_set_recorder(lab.keyspace, is_heard ? &effects.recorder : NULL);
        if (!run(&lab, command)) {
            CU_ASSERT_EQUAL(digest_of(&lab), before);
            lab.steps_max = 0;
            (void)run(&lab, command);
        }
        if (is_heard) {
            repeat_effects(&effects, &replica);
        }
        if (!slice_equals(buf_slice(&lab.reply), buf_slice(&model.reply)) ||
            digest_of(&lab) != digest_of(&model) ||
            (is_heard && digest_of(&replica) != digest_of(&model)) ||
            (document_of(&lab) != NULL && !is_sound(document_of(&lab)))) {
            (void)fprintf(stderr, "command %u: %.*s\n", i, (int)min_u64(command.size, 200),
                          (const char *)command.bytes);
            CU_FAIL("the results differ");
            break;
        }
    }
    keyspace_set_recorder(lab.keyspace, NULL);
    effects_deinit(&effects);
    buf_deinit(&line);
    close_lab(&model);
    close_lab(&lab);
    close_lab(&replica);
}

UNIT_TEST(json_bulk, gives_the_results_of_single_changes_with_a_few_seeds)
{
    compare_with_single_changes(40);
}

UNIT_TEST_LARGE(json_bulk, gives_the_results_of_single_changes)
{
    compare_with_single_changes(250);
}

/* Version 0.4.0 gives this hash of all replies, prices and changes of blocks. */
UNIT_TEST(json_bulk, level_5_keeps_its_blocks_and_prices)
{
    struct lab lab = open_lab(LEVEL_JSON_BULK_WRITES - 1);
    struct buf line = {0};
    uint64_t hash = 0;
    for (uint32_t i = 0; i < 100 * COMMANDS_A_SEED; i++) {
        (void)run(&lab, draw_command(&line, i));
        hash = hash_bytes(hash_mix(hash, lab.steps) ^ keyspace_state_hash(lab.keyspace),
                          buf_slice(&lab.reply));
    }
    CU_ASSERT_EQUAL(hash, 0x5ceab76c2a741d3a);
    buf_deinit(&line);
    close_lab(&lab);
}

/* A value that is arriving from another shard may lack blocks. */
UNIT_TEST(json_bulk, survives_damaged_blocks)
{
    struct lab lab = open_lab(LEVEL_LATEST);
    struct buf line = {0};
    lab.steps_max = 2 * 1000 * 1000;
    for (uint32_t i = 0; i < 100 * COMMANDS_A_SEED; i++) {
        (void)run(&lab, draw_command(&line, i));
        if (document_of(&lab) != NULL && blocks_end(document_of(&lab)) > 2) {
            struct keyspace_change change;
            struct container *document = keyspace_change_begin(&change, lab.keyspace, 0,
                                                               SLICE_LITERAL("d"), VALUE_TYPE_JSON);
            const uint32_t number = blocks_next(document, 1 + below(blocks_end(document) - 1));
            const uint32_t offset = below(blocks_get(document, number).size);
            const uint8_t byte = (uint8_t)below(256);
            if (below(2) == 0) {
                blocks_put(document, number, slice_of(NULL, 0));
            } else {
                blocks_splice(document, (struct block_range){number, offset, 1},
                              slice_of(&byte, 1));
            }
            CU_ASSERT(keyspace_change_end(&change));
        }
    }
    buf_deinit(&line);
    close_lab(&lab);
}

/* ---- Work and memory ---- */

/* Runs a line in which "<...>" stands for count copies of its content, with commas between them.
 * In each copy, "#" is another number, in no order. */
static bool run_repeated(struct lab *lab, const char *pattern, uint32_t count)
{
    struct buf line = {0};
    const char *begin = strchr(pattern, '<');
    if (begin != NULL) {
        buf_append(&line, pattern, (size_t)(begin - pattern));
        pattern = strchr(begin, '>') + 1;
    }
    for (uint32_t i = 0; begin != NULL && i < count; i++) {
        put(&line, i == 0 ? "" : ",");
        for (const char *at = begin + 1; *at != '>'; at++) {
            buf_append_format(&line, *at == '#' ? "%u" : "%c",
                              *at == '#' ? i * 7919 % count : (uint32_t)*at);
        }
    }
    put(&line, pattern);
    const bool is_done = run(lab, buf_slice(&line));
    buf_deinit(&line);
    return is_done;
}

UNIT_TEST(json_bulk, work_is_linear_and_blocks_are_written_once)
{
    static const char *const cases[][2] = {
        {"JSON.SET d $ [<0,1>]", "JSON.DEL d $[?(@==0)]"},
        {"JSON.SET d $ [<9>]", "JSON.NUMINCRBY d $[*] 1"},
        {"JSON.SET d $ [<9>]", "JSON.CLEAR d $[*]"},
        {"JSON.SET d $ [<true>]", "JSON.TOGGLE d $..*"},
        {"JSON.SET d $ [<\"\">]", "JSON.STRAPPEND d $[*] \"x\""},
        {"JSON.SET d $ [<[[1]]>]", "JSON.ARRAPPEND d $..* 1"},
        {"JSON.SET d $ [<[1,2]>]", "JSON.ARRPOP d $[*]"},
        {"JSON.SET d $ [<[1,2]>]", "JSON.ARRTRIM d $[*] 1 1"},
        {"JSON.SET d $ [<{\"a\":1,\"b\":2}>]", "JSON.SET d $[*][\"b\",\"a\",\"b\"] 10"},
        {"JSON.SET d $ [<{\"a\":1,\"b\":2}>]", "JSON.DEL d $..a"},
        {"JSON.SET d $ [<{\"a\":1,\"b\":2}>]", "JSON.MERGE d $[*] {\"a\":null,\"c\":3}"},
        {"JSON.SET d $ {<\"k#\":0,\"#\":1>}", "JSON.DEL d $[?(@==0)]"},
        {"JSON.SET d $ {<\"k#\":0>}", "JSON.MSET d $.* 10"},
        {"JSON.SET d $ {<\"k#\":0,\"l#\":0>}", "JSON.MERGE d $ {<\"l#\":10,\"k#\":null,\"m#\":1>}"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        uint64_t steps = 0;
        for (uint32_t count = 1000; count <= 10000; count *= 10) {
            struct lab lab = open_lab(LEVEL_LATEST);
            CU_ASSERT(run_repeated(&lab, cases[i][0], count));
            CU_ASSERT(run_repeated(&lab, cases[i][1], count));
            CU_ASSERT(lab.splices > 0 && lab.splices < count / 8);
            CU_ASSERT(steps == 0 || (lab.steps < 13 * steps && lab.pauses >= lab.steps / 400000));
            steps = lab.steps;
            close_lab(&lab);
        }
    }
}

UNIT_TEST(json_bulk, a_few_changes_of_a_large_document_stay_cheap)
{
    static const char *const lines[] = {"JSON.DEL d $[\"k5\",\"k7000\"]",
                                        "JSON.NUMINCRBY d $[\"k6\",\"k9000\"] 100",
                                        "JSON.MERGE d $ {\"k1\":null,\"k2\":10,\"new\":1}"};
    struct lab lab = open_lab(LEVEL_LATEST);
    CU_ASSERT(run_repeated(&lab, "JSON.SET d $ {<\"k#\":0>}", 20000));
    for (size_t i = 0; i < COUNT_OF(lines); i++) {
        CU_ASSERT(run(&lab, slice_of_string(lines[i])));
        CU_ASSERT(lab.splices > 0 && lab.splices < 25 && lab.steps < 15000);
    }
    close_lab(&lab);
}

/* Other commands have to ask for temporary memory from 32 MB on. */
UNIT_TEST(json_bulk, a_deletion_needs_no_free_memory)
{
    enum { TEXT_BYTES = 17 * 1024 * 1024 };
    struct lab lab = open_lab(LEVEL_SURE_DELETIONS);
    struct buf line = {0};
    CU_ASSERT(run_repeated(&lab, "JSON.SET d $ [<[[[[[[[[1,1,1,1,1,1,1,1,1,1]]]]]]]]>]", 30000));
    buf_append_format(&line, "JSON.SET e $ [\"%0*d\"]", TEXT_BYTES, 0);
    CU_ASSERT(run(&lab, buf_slice(&line)));
    lab.is_full = true;
    CU_ASSERT_FALSE(run(&lab, SLICE_LITERAL("JSON.NUMINCRBY d $[0]..* 10")));
    CU_ASSERT(run(&lab, SLICE_LITERAL("JSON.CLEAR d $[0]..[3]")) && lab.splices > 0);
    CU_ASSERT(run(&lab, SLICE_LITERAL("JSON.DEL d $.*.*.*.*.*.*.*.*.*")) && lab.splices > 0);
    CU_ASSERT(run(&lab, SLICE_LITERAL("JSON.ARRPOP e $")) && lab.splices > 0);
    buf_deinit(&line);
    close_lab(&lab);
}

UNIT_TEST(json_bulk, a_merge_may_add_what_it_has_removed)
{
    struct lab lab = open_lab(LEVEL_LATEST);
    CU_ASSERT(run_repeated(&lab, "JSON.SET d $ {\"a\":0,\"b\":[<0>]}", 200));
    lab.is_full = true;
    CU_ASSERT_FALSE(run_repeated(&lab, "JSON.MERGE d $ {\"b\":null,\"a\":[<0>],\"c\":1}", 300));
    CU_ASSERT(run_repeated(&lab, "JSON.MERGE d $ {\"b\":null,\"a\":[<0>],\"c\":1}", 100));
    close_lab(&lab);
}
