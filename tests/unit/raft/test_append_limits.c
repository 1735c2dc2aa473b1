/* test_append_limits.c -- which appends a follower accepts, and how much it takes into memory while
 * its disk is stuck. */
#include "base/mem.h"
#include "lib/unit.h"
#include "unit/raft/letter.h"

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

enum { LEADER = 1, FOLLOWER = 2, TERM = 2 };

/* The follower has entry 1, of the current term, on its disk. The test plays the leader. */
static void start(struct cluster *cluster)
{
    cluster_init(cluster, 3, 0, 1);
    cluster_start(cluster, FOLLOWER);
    struct letter_append first = {.term = TERM, .terms = {TERM}, .count = 1};
    CU_ASSERT_EQUAL(letter_append(cluster, LEADER, FOLLOWER, first), RESULT_OK);
    CU_ASSERT_EQUAL(cluster_status(cluster, FOLLOWER).persisted_index, 1);
}

/* Sends entries that follow the follower's last one. Returns the reply, or NULL. */
static const struct raft_append_reply *append(struct cluster *cluster,
                                              const struct raft_entry *entries, uint32_t count)
{
    struct raft_message message = {.type = RAFT_MESSAGE_APPEND, .from = LEADER, .to = FOLLOWER};
    message.term = TERM;
    message.append.previous_index = cluster_status(cluster, FOLLOWER).last_index;
    message.append.previous_term = message.append.previous_index == 0 ? 0 : TERM;
    message.append.entries = entries;
    message.append.entries_count = count;
    cluster_drop_all(cluster);
    CU_ASSERT_EQUAL(cluster_receive(cluster, &message), RESULT_OK);
    return letter_append_reply(cluster);
}

/* The entries share one payload, so that the test needs little memory. None is acknowledged. */
static void append_unwritten(struct cluster *cluster, uint32_t count, uint32_t bytes)
{
    struct blob *payload = blob_create(bytes);
    struct raft_entry *entries = mem_alloc_zeroed(LIMIT_APPEND_ENTRIES, sizeof(*entries));
    while (count > 0) {
        uint32_t part = count < LIMIT_APPEND_ENTRIES ? count : LIMIT_APPEND_ENTRIES;
        uint64_t first = cluster_status(cluster, FOLLOWER).last_index + 1;
        for (uint32_t i = 0; i < part; i++) {
            entries[i] = (struct raft_entry){
                .index = first + i, .term = TERM, .type = RAFT_ENTRY_COMMAND, .payload = payload};
        }
        CU_ASSERT_PTR_NULL(append(cluster, entries, part));
        count -= part;
    }
    mem_free(entries);
    blob_release(payload);
}

/* A reply to an empty append lets the leader send more. Silence bounds the follower's memory. */
UNIT_TEST(raft_append_limits, a_follower_with_a_stuck_disk_asks_for_more_only_while_it_has_room)
{
    enum {
        WINDOW = LIMIT_APPENDS_IN_FLIGHT,
        ENTRIES_MAX = WINDOW * LIMIT_APPEND_ENTRIES,
        SHARE = LIMIT_UNCOMMITTED_BYTES / WINDOW,
    };
    static const struct {
        uint32_t count;
        uint32_t bytes; /* of each entry but the last */
        uint32_t last_bytes;
        bool replies;
    } cases[] = {
        {WINDOW - 1, 1, 1, false}, /* the leader's window cannot be full yet */
        {WINDOW, 1, 1, true},           {ENTRIES_MAX, 1, 1, true},
        {ENTRIES_MAX + 1, 1, 1, false}, {WINDOW, SHARE, SHARE - 1, true},
        {WINDOW, SHARE, SHARE, false},  {WINDOW + 1, SHARE, 1, false},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct cluster cluster;
        start(&cluster);
        cluster.nodes[FOLLOWER].persists_by_hand = true;
        append_unwritten(&cluster, cases[i].count - 1, cases[i].bytes);
        append_unwritten(&cluster, 1, cases[i].last_bytes);
        CU_ASSERT_EQUAL(cluster_status(&cluster, FOLLOWER).last_index, 1 + cases[i].count);
        const struct raft_append_reply *reply = append(&cluster, NULL, 0);
        CU_ASSERT_EQUAL(reply != NULL, cases[i].replies);
        CU_ASSERT(reply == NULL || (!reply->rejected && reply->match_index == 1));
        cluster_deinit(&cluster);
    }
}

UNIT_TEST(raft_append_limits, a_malformed_entry_is_neither_stored_nor_answered)
{
    static const struct {
        uint64_t index;
        uint64_t term;
        int type;
        bool has_payload;
        bool is_accepted;
    } cases[] = {
        {1, 1, RAFT_ENTRY_COMMAND, true, true},
        {1, 0, RAFT_ENTRY_COMMAND, true, false},
        {1, TERM, RAFT_ENTRY_COMMAND, true, true},
        {1, TERM + 1, RAFT_ENTRY_COMMAND, true, false},
        {2, TERM, RAFT_ENTRY_COMMAND, true, false},
        {1, TERM, RAFT_ENTRY_NOOP, false, true},
        {1, TERM, RAFT_ENTRY_NOOP, true, false},
        {1, TERM, RAFT_ENTRY_CONFIGURATION, true, false},
        {1, TERM, 0, true, false},
        {1, TERM, RAFT_ENTRY_TYPE_MAX, true, false},
    };
    struct blob *payload = blob_copy(SLICE_LITERAL("x"));
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct cluster cluster;
        cluster_init(&cluster, 3, 0, 1);
        cluster_start(&cluster, FOLLOWER);
        struct raft_entry entry = {.index = cases[i].index,
                                   .term = cases[i].term,
                                   .type = (enum raft_entry_type)cases[i].type,
                                   .payload = cases[i].has_payload ? payload : NULL};
        CU_ASSERT_EQUAL(append(&cluster, &entry, 1) != NULL, cases[i].is_accepted);
        CU_ASSERT_EQUAL(cluster_status(&cluster, FOLLOWER).last_index,
                        cases[i].is_accepted ? 1 : 0);
        cluster_deinit(&cluster);
    }
    blob_release(payload);
}

UNIT_TEST(raft_append_limits, only_known_types_have_a_name)
{
    static const uint64_t unknown[] = {0, RAFT_ENTRY_CONFIGURATION + 1, RAFT_ENTRY_TYPE_MAX,
                                       (UINT64_C(1) << 32) + RAFT_ENTRY_NOOP};
    CU_ASSERT_STRING_EQUAL(raft_entry_type_text(RAFT_ENTRY_NOOP), "noop");
    for (size_t i = 0; i < COUNT(unknown); i++) {
        CU_ASSERT_PTR_NULL(raft_entry_type_text(unknown[i]));
    }
}
