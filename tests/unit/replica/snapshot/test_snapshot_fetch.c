/* test_snapshot_fetch.c -- which offers and pieces a node takes, and how long it waits for them. */
#include "replica/quarantine/skips.h"
#include "replica/snapshot/snapshot.h"
#include "replica/time/round_trips.h"
#include "unit/replica/lone.h"

enum { INDEX = 9, PIECE = PEER_SNAPSHOT_PIECE_BYTES, BYTES = (RECEIVE_WINDOW + 2) * PIECE };

static const struct peer_snapshot snapshot = {INDEX, 1, BYTES, 7};

static bool takes(uint64_t from, struct peer_snapshot offered)
{
    snapshot_receive_offer(lone, from, &offered);
    return lone_take_orders(REPLICA_ORDER_RECEIVE_BEGIN) > 0;
}

static void open_fetching(void)
{
    lone_open(3);
    lone_follow(2);
    CU_ASSERT_TRUE(takes(2, snapshot));
}

static uint32_t sent_after(uint64_t ms, enum peer_message_type type)
{
    lone_pass(ms);
    snapshot_receive_turn(lone);
    return lone_take_sent(type);
}

static uint32_t count_written(struct peer_snapshot of, uint64_t offset, size_t size)
{
    static const uint8_t bytes[PIECE];
    snapshot_receive_piece(lone, 2, &(struct peer_snapshot_piece){of, offset, {bytes, size}});
    return lone_take_orders(REPLICA_ORDER_RECEIVE_WRITE);
}

UNIT_TEST(replica_snapshot_fetch, an_offer_that_is_empty_old_or_spoiled_is_ignored)
{
    lone_open(3);
    lone_lead();
    CU_ASSERT_FALSE(takes(2, snapshot));
    lone_follow(2);
    CU_ASSERT_FALSE(takes(2, (struct peer_snapshot){INDEX, 1, 0, 7}));
    CU_ASSERT_FALSE(takes(2, (struct peer_snapshot){lone->applied_index, 1, BYTES, 7}));
    lone->is_state_missing = true;
    CU_ASSERT_FALSE(takes(2, (struct peer_snapshot){0, 1, BYTES, 7}));
    lone->is_state_missing = false;
    skips_hold(lone, INDEX, 1);
    CU_ASSERT_FALSE(takes(2, snapshot));
    lone_pass(1);
    snapshot_receive_want(lone, INDEX + 1);
    CU_ASSERT_FALSE(takes(2, snapshot));
    snapshot_receive_want(lone, INDEX);
    CU_ASSERT_TRUE(takes(2, snapshot));
    lone_close();
}

UNIT_TEST(replica_snapshot_fetch, another_source_takes_over_after_two_seconds_of_silence)
{
    const struct peer_snapshot other = {INDEX, 1, BYTES, 8};
    open_fetching();
    lone_pass(1999);
    CU_ASSERT_FALSE(takes(3, other));
    lone_pass(1);
    CU_ASSERT_TRUE(takes(3, other));
    CU_ASSERT_TRUE(takes(3, snapshot));
    lone_close();
}

UNIT_TEST(replica_snapshot_fetch, pieces_are_requested_again_after_a_second_or_on_a_new_link)
{
    open_fetching();
    CU_ASSERT_EQUAL(sent_after(0, PEER_MESSAGE_SNAPSHOT_ASK), RECEIVE_WINDOW);
    (void)count_written(snapshot, PIECE, PIECE);
    snapshot_receive_link_changed(lone, 3);
    CU_ASSERT_EQUAL(sent_after(999, PEER_MESSAGE_SNAPSHOT_ASK), 0);
    CU_ASSERT_EQUAL(sent_after(1, PEER_MESSAGE_SNAPSHOT_ASK), RECEIVE_WINDOW - 1);
    snapshot_receive_link_changed(lone, 2);
    replica_note_receive_backlog(lone, 8 << 20);
    CU_ASSERT_EQUAL(sent_after(0, PEER_MESSAGE_SNAPSHOT_ASK), 0);
    replica_note_receive_backlog(lone, (8 << 20) - 1);
    CU_ASSERT_EQUAL(sent_after(0, PEER_MESSAGE_SNAPSHOT_ASK), RECEIVE_WINDOW - 1);
    lone_close();
}

UNIT_TEST(replica_snapshot_fetch, only_whole_pieces_of_the_same_file_within_the_window_are_written)
{
    static const struct peer_snapshot others[] = {{INDEX + 1, 1, BYTES, 7},
                                                  {INDEX, 2, BYTES, 7},
                                                  {INDEX, 1, BYTES + 1, 7},
                                                  {INDEX, 1, BYTES, 8}};
    open_fetching();
    for (size_t i = 0; i < COUNT(others); i++) {
        CU_ASSERT_EQUAL(count_written(others[i], 0, PIECE), 0);
    }
    CU_ASSERT_EQUAL(count_written(snapshot, 1, PIECE), 0);
    CU_ASSERT_EQUAL(count_written(snapshot, 0, PIECE - 1), 0);
    CU_ASSERT_EQUAL(count_written(snapshot, (uint64_t)RECEIVE_WINDOW * PIECE, PIECE), 0);
    snapshot_receive_piece(lone, 3, &(struct peer_snapshot_piece){.snapshot = snapshot});
    CU_ASSERT_EQUAL(count_written(snapshot, PIECE, PIECE), 0);
    CU_ASSERT_EQUAL(count_written(snapshot, 0, PIECE), 2);
    lone_close();
}

UNIT_TEST(replica_snapshot_fetch, a_silent_source_is_given_up_sooner_when_the_disk_is_low)
{
    for (uint32_t is_low = 0; is_low < 2; is_low++) {
        open_fetching();
        replica_set_disk_state(lone, is_low ? REPLICA_DISK_LOW : REPLICA_DISK_OK);
        (void)sent_after((is_low ? 60000 : SNAPSHOT_PATIENCE_MS) - 1, PEER_MESSAGE_SNAPSHOT_ASK);
        CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_RECEIVE_DROP), 0);
        (void)sent_after(1, PEER_MESSAGE_SNAPSHOT_ASK);
        CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_RECEIVE_DROP), 1);
        lone_close();
    }
}

UNIT_TEST(replica_snapshot_fetch, a_node_that_wants_a_snapshot_tells_its_leader_every_second)
{
    lone_open(3);
    CU_ASSERT_EQUAL(snapshot_receive_deadline_ms(lone), UINT64_MAX);
    snapshot_receive_want(lone, INDEX);
    CU_ASSERT_EQUAL(sent_after(0, PEER_MESSAGE_SNAPSHOT_WANTED), 0);
    CU_ASSERT_EQUAL(snapshot_receive_deadline_ms(lone), lone->now_ms + 1000);
    lone_follow(2);
    CU_ASSERT_EQUAL(sent_after(999, PEER_MESSAGE_SNAPSHOT_WANTED), 0);
    lone_pass(1);
    snapshot_receive_turn(lone);
    const struct peer_message *sent = lone_find_sent(PEER_MESSAGE_SNAPSHOT_WANTED);
    CU_ASSERT(sent != NULL && sent->snapshot_wanted == INDEX);
    lone_close();
}

UNIT_TEST(replica_snapshot_fetch, a_leader_without_a_state_hands_over_unless_a_skip_is_the_cause)
{
    lone_open(3);
    lone_lead();
    lone->is_state_missing = true;
    snapshot_receive_want(lone, INDEX);
    snapshot_receive_turn(lone);
    CU_ASSERT_EQUAL(lone->status.transfer_to, RAFT_ID_NONE);
    snapshot_receive_want(lone, lone->applied_index);
    (void)sent_after(1000, PEER_MESSAGE_SNAPSHOT_WANTED);
    CU_ASSERT_NOT_EQUAL(lone->status.transfer_to, RAFT_ID_NONE);
    CU_ASSERT_EQUAL(snapshot_receive_deadline_ms(lone), lone->now_ms + 1000);
    lone_close();
}

static void start_with_part(uint64_t bytes, uint64_t received_bytes)
{
    lone_open(3);
    struct replica_transfers transfers = {.received = {INDEX, 1, bytes, 7},
                                          .received_bytes = received_bytes};
    snapshot_receive_start_from(lone, &transfers);
}

UNIT_TEST(replica_snapshot_fetch, a_restarted_node_resumes_with_the_first_source_that_offers)
{
    for (uint64_t pieces = 0; pieces < 2; pieces++) {
        start_with_part(BYTES, pieces * PIECE);
        CU_ASSERT_EQUAL(sent_after(0, PEER_MESSAGE_SNAPSHOT_ASK), 0);
        CU_ASSERT_FALSE(takes(2, snapshot));
        CU_ASSERT_EQUAL(sent_after(0, PEER_MESSAGE_SNAPSHOT_ASK), RECEIVE_WINDOW);
        ASSERT_LOGS((void)count_written(snapshot, pieces * PIECE, PIECE),
                    "resuming the transfer of", pieces);
        ASSERT_LOGS((void)count_written(snapshot, (pieces + 1) * PIECE, PIECE),
                    "resuming the transfer of", 0);
        lone_close();
    }
}

UNIT_TEST(replica_snapshot_fetch, a_part_that_ends_within_a_piece_is_kept_only_if_it_is_the_whole)
{
    for (uint64_t missing = 0; missing < 2; missing++) {
        start_with_part(1000, 1000 - missing);
        CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_RECEIVE_DROP), missing);
        lone_close();
    }
}

UNIT_TEST(replica_snapshot_fetch, more_pieces_are_requested_from_a_distant_source)
{
    static const uint32_t cases[][2] = {
        {9, RECEIVE_WINDOW}, {20, 3 * RECEIVE_WINDOW}, {600, RECEIVE_WINDOW_MAX}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        lone_open(3);
        lone_follow(2);
        lone->round_trips->rows[0] =
            (struct round_trip){.peer = 2, .samples_us = {cases[i][0] * 1000}, .samples_count = 1};
        CU_ASSERT_TRUE(takes(2, (struct peer_snapshot){INDEX, 1, 1000 * PIECE, 7}));
        CU_ASSERT_EQUAL(sent_after(0, PEER_MESSAGE_SNAPSHOT_ASK), cases[i][1]);
        lone_close();
    }
}

static uint32_t count_discards(struct peer_node_info third)
{
    const struct peer_echo fresh = {.echoed_us = replica_monotonic_us(lone)};
    third.echo = third.echo.echoed_us == 0 ? fresh : third.echo;
    lone_receive_info(2, (struct peer_node_info){.state_index = INDEX, .echo = fresh});
    lone_receive_info(3, third);
    snapshot_receive_offer(lone, 2, &snapshot);
    return lone_take_orders(REPLICA_ORDER_STATE_DISCARD);
}

UNIT_TEST(replica_snapshot_fetch, state_files_make_way_only_while_a_majority_can_replace_them)
{
    enum { NEEDED = BYTES + (2 << 20) };
    const struct peer_node_info sound = {.state_index = INDEX};
    lone_open(3);
    lone_follow(2);
    snapshot_space_note_disk(lone, 100, NEEDED - 100);
    lone_receive_info(2, sound);
    for (uint32_t i = 0; i < 2; i++) {
        CU_ASSERT_TRUE(takes(2, snapshot));
        lone->receive->phase = RECEIVE_VERIFYING;
        replica_on_received_verified(lone, RESULT_FULL, NULL);
    }
    CU_ASSERT_FALSE(takes(2, snapshot));
    CU_ASSERT_EQUAL(snapshot_space_missing_bytes(lone), NEEDED - 100);
    lone_pass(2000);
    CU_ASSERT_EQUAL(count_discards(sound), 0);
    replica_set_disk_state(lone, REPLICA_DISK_LOW);
    struct peer_node_info delayed = sound;
    delayed.echo.echoed_us = replica_monotonic_us(lone) - 1;
    lone_pass(3000);
    CU_ASSERT_EQUAL(count_discards(delayed), 0);
    CU_ASSERT_EQUAL(count_discards((struct peer_node_info){.state_index = 0}), 0);
    CU_ASSERT_EQUAL(
        count_discards((struct peer_node_info){.state_index = INDEX, .is_disk_low = true}), 0);
    snapshot_space_note_disk(lone, 93, NEEDED - 100);
    CU_ASSERT_EQUAL(count_discards(sound), 0);
    CU_ASSERT_EQUAL(snapshot_space_missing_bytes(lone), 7);
    snapshot_space_note_disk(lone, 100, NEEDED - 100);
    CU_ASSERT_EQUAL(count_discards(sound), 1);
    CU_ASSERT_TRUE(lone->is_state_missing);
    CU_ASSERT_FALSE(takes(2, snapshot));
    snapshot_space_note_disk(lone, NEEDED, 0);
    CU_ASSERT_TRUE(takes(2, snapshot));
    lone_close();
}
