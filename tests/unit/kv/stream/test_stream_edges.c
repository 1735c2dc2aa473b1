/* test_stream_edges.c -- small streams, for which the result of each operation is written out:
 * trimming, nodes, fields, and the times of consumers. */
#include "base/mem.h"
#include "kv/keyspace/value_digest.h"
#include "kv/stream/stream_group.h"
#include "kv/stream/stream_rewound.h"
#include "kv/types/container_types.h"
#include "lib/unit_text.h"

/* Entries are named by one digit, and a list of them is a string. */
#define ID(digit) ((struct stream_id){1, (uint64_t)(digit)})
#define ALL "123456789"
#define ACKED .references = STREAM_REFERENCES_DECIDE
#define DELREF .references = STREAM_REFERENCES_GO
#define MINID(digit) .is_by_id = true, .id_min = {1, digit}

static const struct slice PAIR[] = {{(const uint8_t *)"f", 1}, {(const uint8_t *)"v", 1}};

static struct container *container;
static struct stream *stream;
static struct stream_group *group;
static struct stream_consumer *consumer;
static struct container_limits limits;

static void append(const char *digits)
{
    for (; *digits != '\0'; digits++) {
        stream_append(stream, ID(*digits - '0'), PAIR, 1, &limits);
    }
}

static void begin(uint32_t node_entries, const char *digits)
{
    limits = container_limits_default;
    limits.stream_entries_max = node_entries;
    container = container_create(VALUE_TYPE_STREAM, 1);
    stream = stream_of(container);
    append(digits);
}

static void add_group(int last_read, const char *pending)
{
    group = stream_group_create(stream, SLICE_LITERAL("g"), ID(last_read), STREAM_READ_UNKNOWN);
    consumer = stream_consumer_create(group, SLICE_LITERAL("c"), 0);
    for (; *pending != '\0'; pending++) {
        stream_pending_put(group, &(struct stream_pending){ID(*pending - '0'), consumer, 10, 1});
    }
}

static const char *entries(void)
{
    struct buf digits = {0};
    struct stream_walk walk;
    struct stream_entry entry;
    stream_walk_begin(&walk, stream, STREAM_ID_MIN, STREAM_ID_MAX, false);
    while (stream_walk_next(&walk, &entry)) {
        buf_append_byte(&digits, (uint8_t)('0' + entry.id.seq));
    }
    return unit_text_take(&digits);
}

static uint64_t digest_of(const struct container *of)
{
    return value_digest(&(struct value){.type = VALUE_TYPE_STREAM, .container = of});
}

/* Checks that the stream can be stored and read back, and frees it. */
static void end(void)
{
    struct container *copy = container_copy(container, 2);
    CU_ASSERT_EQUAL(digest_of(copy), digest_of(container));
    container_free(copy);
    container_free(container);
}

static const struct trimming {
    struct stream_trim trim;
    int last_read; /* of the group; 0: there is none */
    const char *pending;
    const char *left;
    uint64_t max_deleted;
    uint64_t changes; /* that enter the state hash */
} TRIMMINGS[] = {
    {{.length_max = 9}, 0, "", ALL, 0, 0},
    {{.length_max = 8}, 0, "", "23456789", 0, 1},
    {{MINID(1)}, 0, "", ALL, 0, 0},
    {{.is_about = true, .removed_max = 2}, 0, "", ALL, 0, 0},
    {{.is_about = true, .removed_max = 3}, 0, "", "456789", 0, 1},
    {{.length_max = 6}, 9, "14", "456789", 0, 1},
    {{DELREF, .length_max = 6}, 9, "14", "456789", 0, 2},
    {{ACKED, .length_max = 3}, 0, "", "789", 0, 1},
    {{ACKED, .length_max = 3}, 9, "", "789", 0, 2},
    {{ACKED, .length_max = 9}, 9, "", ALL, 0, 0},
    {{ACKED}, 9, "", "", 0, 3},
    {{ACKED}, 2, "", "3456789", 0, 2},
    {{ACKED}, 9, "2", "2", 9, 4},
    {{ACKED}, 9, "3", "3", 9, 4},
    {{ACKED}, 7, "123", "12389", 7, 2},
    {{ACKED, .length_max = 7}, 9, "1", "1456789", 3, 2},
    {{ACKED, MINID(5)}, 9, "", "56789", 0, 2},
    {{ACKED, MINID(5)}, 3, "", "456789", 0, 1},
    {{ACKED, .is_about = true, .length_max = 4}, 9, "", "456789", 0, 1},
    {{ACKED, .is_about = true, .removed_max = 2}, 9, "", ALL, 0, 0},
    {{ACKED, .is_about = true, .removed_max = 3}, 9, "", "456789", 0, 1},
    {{ACKED, .is_about = true, .removed_max = 8}, 9, "", "789", 0, 2},
};

UNIT_TEST(stream_edges, trimming_nine_entries_in_three_nodes)
{
    for (size_t i = 0; i < sizeof(TRIMMINGS) / sizeof(TRIMMINGS[0]); i++) {
        const struct trimming *row = &TRIMMINGS[i];
        begin(3, ALL);
        if (row->last_read != 0) {
            add_group(row->last_read, row->pending);
        }
        uint64_t changes = container_as_full_const(container)->changes;
        CU_ASSERT_EQUAL(stream_trim(stream, &row->trim), 9 - strlen(row->left));
        EXPECT_TEXT(entries(), row->left);
        CU_ASSERT_EQUAL(stream_head(stream)->max_deleted_id.seq, row->max_deleted);
        CU_ASSERT_EQUAL(container_as_full_const(container)->changes - changes, row->changes);
        end();
    }
}

UNIT_TEST(stream_edges, trimming_respects_what_was_deleted_before)
{
    begin(3, ALL);
    add_group(9, "12");
    CU_ASSERT(stream_delete(stream, ID(1)));
    CU_ASSERT(stream_delete(stream, ID(9)));
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){DELREF, .length_max = 7}), 0);
    CU_ASSERT_EQUAL(stream_group_pending_count(group), 2);
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){ACKED, .length_max = 6}), 1);
    EXPECT_TEXT(entries(), "245678");
    CU_ASSERT_EQUAL(stream_head(stream)->max_deleted_id.seq, 9);
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 3);
    CU_ASSERT(stream_delete(stream, ID(2)));
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 2);
    end();
}

UNIT_TEST(stream_edges, an_entry_is_trimmed_as_soon_as_it_is_acknowledged)
{
    begin(3, "123456");
    add_group(6, "123456");
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){ACKED}), 0);
    CU_ASSERT(stream_pending_remove(group, ID(6)));
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){ACKED}), 1);
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){0}), 5);
    CU_ASSERT(stream_pending_remove(group, ID(1)));
    CU_ASSERT_FALSE(stream_is_rewound(stream));
    end();
}

/* Leaves one node with the base 5 and without entries, and sets the last ID back to 1. */
static void begin_with_empty_node(uint32_t node_entries)
{
    begin(node_entries, "567");
    CU_ASSERT_FALSE(stream_is_rewound(stream));
    CU_ASSERT(stream_delete(stream, ID(7)));
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){MINID(7)}), 2);
    stream_set_head(stream, &(struct stream_head){.last_id = ID(1), .entries_added = 3});
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 1);
    CU_ASSERT_FALSE(stream_is_rewound(stream));
}

UNIT_TEST(stream_edges, an_empty_node_bounds_no_later_node_and_goes_only_with_a_trim_that_needs_it)
{
    begin_with_empty_node(3);
    end();
    begin_with_empty_node(3);
    append("23");
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){.length_max = 2}), 0);
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 2);
    end();
    begin_with_empty_node(3);
    uint64_t changes = container_as_full_const(container)->changes;
    CU_ASSERT_EQUAL(stream_trim(stream, &(struct stream_trim){MINID(8)}), 0);
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 0);
    CU_ASSERT_EQUAL(container_as_full_const(container)->changes, changes + 1);
    end();
}

UNIT_TEST(stream_edges, pending_entries_below_the_base_are_overlooked_only_by_old_log_entries)
{
    static const struct {
        struct stream_trim trim;
        const char *pending, *left;
    } cases[] = {
        {{ACKED}, "2", "2"},
        {{ACKED, .misses_rewound = true}, "2", ""},
        {{ACKED, .misses_rewound = true, .length_max = 1}, "2", "2"},
        {{ACKED, .misses_rewound = true, .length_max = 1}, "23", "23"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        begin_with_empty_node(10);
        append("23");
        CU_ASSERT(stream_is_rewound(stream));
        add_group(3, cases[i].pending);
        (void)stream_trim(stream, &cases[i].trim);
        EXPECT_TEXT(entries(), cases[i].left);
        if (cases[i].trim.misses_rewound) {
            (void)stream_trim(stream, &(struct stream_trim){ACKED, .misses_rewound = true});
            EXPECT_TEXT(entries(), "");
        }
        end();
    }
}

static uint64_t idle_count(void)
{
    struct stream_pending *idle = NULL;
    uint64_t count = stream_pending_list_idle(group, 11, 0, &idle);
    mem_free(idle);
    return count;
}

UNIT_TEST(stream_edges, a_pending_id_is_idle_again_when_its_entry_is_added_again)
{
    begin(3, "12");
    add_group(2, "2");
    CU_ASSERT_EQUAL(idle_count(), 1);
    CU_ASSERT(stream_delete(stream, ID(2)));
    CU_ASSERT_EQUAL(idle_count(), 0);
    stream_set_head(stream, &(struct stream_head){.last_id = ID(1), .entries_added = 2});
    append("2");
    CU_ASSERT_EQUAL(idle_count(), 1);
    end();
}

UNIT_TEST(stream_edges, an_estimate_counts_the_nodes_of_a_range)
{
    begin(3, ALL);
    CU_ASSERT_EQUAL(stream_estimate(stream, ID(2), ID(2)), 3);
    CU_ASSERT_EQUAL(stream_estimate(stream, ID(3), ID(4)), 6);
    CU_ASSERT_EQUAL(stream_estimate(stream, ID(3), ID(2)), 0);
    end();
}

UNIT_TEST(stream_edges, a_node_is_full_at_the_byte_limit_or_the_built_in_number_of_entries)
{
    /* Redis counts 29 bytes for a node with this entry, and 2 for the texts of the next. */
    for (uint64_t bytes_max = 31; bytes_max <= 32; bytes_max++) {
        begin(0, "1");
        limits.stream_bytes_max = bytes_max;
        append("2");
        CU_ASSERT_EQUAL(stream_nodes_count(stream), bytes_max == 31 ? 2 : 1);
        end();
    }
    begin(2 * STREAM_NODE_ENTRIES_MAX, "");
    limits.stream_bytes_max = 0;
    for (uint32_t i = 1; i <= STREAM_NODE_ENTRIES_MAX + 1; i++) {
        CU_ASSERT(stream_nodes_count(stream) <= 1);
        stream_append(stream, ID(i), PAIR, 1, &limits);
    }
    CU_ASSERT_EQUAL(stream_nodes_count(stream), 2);
    end();
}

UNIT_TEST(stream_edges, entries_have_the_same_fields_only_if_all_names_agree)
{
    /* Each letter is a field. The first three entries share a node. */
    static const char *const fields[] = {"ab", "cb", "ac", "cb", "a", "ab", "abc"};
    enum { COUNT = sizeof(fields) / sizeof(fields[0]) };
    begin(3, "");
    for (size_t i = 0; i < COUNT; i++) {
        struct slice texts[6];
        for (size_t k = 0; fields[i][k] != '\0'; k++) {
            texts[2 * k] = slice_of(&fields[i][k], 1);
            texts[2 * k + 1] = PAIR[1];
        }
        stream_append(stream, ID(i), texts, (uint32_t)strlen(fields[i]), &limits);
    }
    for (size_t i = 0; i < (size_t)COUNT * COUNT; i++) {
        struct stream_entry a, b;
        CU_ASSERT_FATAL(stream_find(stream, ID(i / COUNT), &a));
        CU_ASSERT_FATAL(stream_find(stream, ID(i % COUNT), &b));
        CU_ASSERT_EQUAL(stream_entry_has_fields_of(&a, &b),
                        strcmp(fields[i / COUNT], fields[i % COUNT]) == 0);
    }
    end();
}

/* The shared fields decide the state hash of later entries, and where their node ends. */
UNIT_TEST(stream_edges, a_node_with_erased_fields_continues_like_one_that_was_loaded)
{
    const struct slice pairs[][2] = {
        {SLICE_LITERAL("other"), PAIR[1]}, {PAIR[0], PAIR[1]}, {SLICE_LITERAL(""), PAIR[1]}};
    struct container *both[2];
    struct buf rows[2] = {{0}, {0}};
    begin(0, "1");
    limits.stream_bytes_max = 100;
    stream_append(stream, ID(2), pairs[0], 1, &limits);
    container_as_full(container)->erases = true;
    CU_ASSERT(stream_delete(stream, ID(1)));
    container_encode(both[0] = container, &rows[0]);
    CU_ASSERT_EQUAL_FATAL(container_decode(VALUE_TYPE_STREAM, 1, buf_slice(&rows[0]), &both[1]),
                          RESULT_OK);
    for (size_t side = 0; side < 2; side++) {
        container_as_full(both[side])->digest = 0;
        for (uint64_t i = 3; i < 30; i++) {
            stream_append(stream_of(both[side]), ID(i), pairs[i % 3], 1, &limits);
        }
        CU_ASSERT(stream_trim(stream_of(both[side]),
                              &(struct stream_trim){.is_about = true, .length_max = 15}) > 0);
        buf_clear(&rows[side]);
        container_encode(both[side], &rows[side]);
    }
    CU_ASSERT(slice_equals(buf_slice(&rows[0]), buf_slice(&rows[1])));
    CU_ASSERT_EQUAL(container_as_full(both[0])->digest, container_as_full(both[1])->digest);
    buf_deinit(&rows[0]);
    buf_deinit(&rows[1]);
    container_free(both[1]);
    end();
}

UNIT_TEST(stream_edges, each_time_of_a_consumer_is_kept_and_shows_in_the_digest)
{
    static const int64_t times[][2] = {{0, 5}, {7, 5}, {7, 7}, {7, STREAM_NEVER_ACTIVE}};
    begin(3, "1");
    add_group(1, "");
    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
        uint64_t before = digest_of(container);
        uint64_t changes = container_as_full_const(container)->changes;
        stream_consumer_set_times(consumer, times[i][0], times[i][1]);
        stream_consumer_set_times(consumer, times[i][0], times[i][1]);
        CU_ASSERT_EQUAL(container_as_full_const(container)->changes, changes + 1);
        CU_ASSERT_NOT_EQUAL(digest_of(container), before);
        struct container *copy = container_copy(container, 2);
        const struct stream_consumer *copied =
            stream_consumer_at(stream_group_at(stream_of(copy), 0), 0);
        CU_ASSERT_EQUAL(stream_consumer_seen_ms(copied), times[i][0]);
        CU_ASSERT_EQUAL(stream_consumer_active_ms(copied), times[i][1]);
        container_free(copy);
    }
    stream_consumer_set_times(consumer, 0, 0);
    end();
}

/* Released versions had one time, and nodes of both versions compare their state hashes. */
UNIT_TEST(stream_edges, equal_times_of_a_consumer_enter_the_state_hash_as_one)
{
    begin(3, "1");
    add_group(1, "");
    struct full_container expected = {.digest = container_as_full_const(container)->digest};
    container_mix(&expected, CONTAINER_SET_CONSUMER, 7, SLICE_LITERAL("g"), SLICE_LITERAL("c"));
    stream_consumer_set_times(consumer, 7, 7);
    CU_ASSERT_EQUAL(container_as_full_const(container)->digest, expected.digest);
    end();
}

UNIT_TEST(stream_edges, a_stream_is_freed_in_steps)
{
    begin(3, ALL);
    CU_ASSERT_FALSE_FATAL(container_free_some(container, 3));
    CU_ASSERT_FALSE_FATAL(container_free_some(container, 3));
    CU_ASSERT(container_free_some(container, 3));
    begin(3, "1");
    add_group(1, "");
    for (uint32_t i = 1; i < 2000; i++) {
        stream_pending_put(group, &(struct stream_pending){ID(i), consumer, 10, 1});
    }
    CU_ASSERT_FALSE_FATAL(container_free_some(container, 3));
    container_free(container);
}

UNIT_TEST(stream_edges, an_entry_in_a_node_costs_its_packed_bytes)
{
    begin(3, "1");
    uint64_t before = container_data_bytes(container);
    append("2");
    CU_ASSERT_EQUAL(container_data_bytes(container) - before, 11);
    end();
}
