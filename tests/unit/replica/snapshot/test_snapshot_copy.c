/* test_snapshot_copy.c -- when the copy of a snapshot is made, offered, read, held and dropped. */
#include "replica/snapshot/snapshot.h"
#include "unit/replica/lone.h"

enum { BYTES = 1000 };

static const struct peer_snapshot copy = {1, 1, BYTES, 7};

static void want(uint64_t peer)
{
    snapshot_send_wanted(lone, peer, 1);
}

static uint32_t orders_after(uint64_t ms, enum replica_order_type type)
{
    lone_pass(ms);
    snapshot_send_turn(lone);
    return lone_take_orders(type);
}

static uint32_t offers_after(uint64_t ms)
{
    lone_forget();
    lone_pass(ms);
    want(2);
    snapshot_send_turn(lone);
    return lone_take_sent(PEER_MESSAGE_SNAPSHOT_OFFER);
}

static void ask(uint64_t peer, uint64_t offset, uint32_t bytes)
{
    snapshot_send_asked(lone, peer, &(struct peer_snapshot_ask){copy, offset, bytes});
}

static void open_leader(uint32_t level)
{
    lone_open_with(&(struct lone_setup){.members = 3, .level = level});
    snapshot_save_start_from(lone, 1, 1);
    lone_lead();
}

static void make_copy(void)
{
    CU_ASSERT_EQUAL_FATAL(orders_after(0, REPLICA_ORDER_COPY_MAKE), 1);
    replica_on_copy_made(lone, RESULT_OK, &copy);
}

/* A leader with a copy for member 2. */
static void open_with_copy(void)
{
    open_leader(0);
    want(2);
    make_copy();
}

static struct backup *open_with_backup(void)
{
    open_leader(0);
    struct backup *backup = snapshot_send_backup(lone);
    *backup = (struct backup){.client = 1, .index = 1, .used_ms = lone->now_ms};
    make_copy();
    backup->is_begun = true;
    return backup;
}

static bool is_dropped_for_failed_export(void)
{
    snapshot_send_export_failed(lone);
    return orders_after(0, REPLICA_ORDER_COPY_DROP) > 0;
}

UNIT_TEST(replica_snapshot_copy, a_copy_for_members_is_one_file_only_below_the_level_of_bundles)
{
    for (uint32_t level = LEVEL_STATE_BUNDLES - 1; level <= LEVEL_STATE_BUNDLES; level++) {
        open_leader(level);
        want(2);
        make_copy();
        CU_ASSERT_EQUAL(snapshot_send_copy(lone) != NULL, level < LEVEL_STATE_BUNDLES);
        lone_close();
    }
}

UNIT_TEST(replica_snapshot_copy, only_a_leader_serves_a_member_that_wants_what_its_log_has)
{
    open_leader(0);
    want(STRANGER);
    snapshot_send_wanted(lone, 2, lone->status.last_index + 1);
    CU_ASSERT_EQUAL(snapshot_send_deadline_ms(lone), UINT64_MAX);
    snapshot_send_wanted(lone, 2, lone->status.last_index);
    CU_ASSERT_EQUAL(snapshot_send_deadline_ms(lone), lone->now_ms + 500);
    CU_ASSERT_EQUAL(orders_after(0, REPLICA_ORDER_COPY_MAKE), 0);
    CU_ASSERT_TRUE(snapshot_save_is_running(snapshot_save_state(lone)));
    lone_follow(2);
    snapshot_send_turn(lone);
    want(3);
    CU_ASSERT_EQUAL(snapshot_send_deadline_ms(lone), UINT64_MAX);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, an_offer_is_repeated_after_500_ms_or_two_seconds_after_a_request)
{
    open_with_copy();
    CU_ASSERT_EQUAL(offers_after(0), 1);
    CU_ASSERT_EQUAL(offers_after(499), 0);
    CU_ASSERT_EQUAL(offers_after(1), 1);
    ask(2, 0, 10);
    CU_ASSERT_EQUAL(offers_after(1999), 0);
    CU_ASSERT_EQUAL(offers_after(1), 1);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_copy_is_dropped_30_seconds_after_it_was_last_wanted)
{
    open_with_copy();
    (void)orders_after(3499, REPLICA_ORDER_COPY_DROP);
    CU_ASSERT_NOT_EQUAL(snapshot_send_log_needed_from(lone), UINT64_MAX);
    (void)orders_after(1, REPLICA_ORDER_COPY_DROP);
    CU_ASSERT_EQUAL(snapshot_send_log_needed_from(lone), UINT64_MAX);
    CU_ASSERT_EQUAL(snapshot_send_deadline_ms(lone), lone->now_ms + 29999);
    CU_ASSERT_EQUAL(orders_after(29998, REPLICA_ORDER_COPY_DROP), 0);
    CU_ASSERT_EQUAL(orders_after(1, REPLICA_ORDER_COPY_DROP), 1);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_failed_copy_is_tried_again_after_twice_the_wait_before)
{
    open_leader(0);
    snapshot_send_export(lone, 1);
    CU_ASSERT_EQUAL(orders_after(0, REPLICA_ORDER_COPY_MAKE), 1);
    for (uint64_t wait_ms = 1000; wait_ms <= 2000; wait_ms *= 2) {
        replica_on_copy_made(lone, RESULT_CORRUPT, NULL);
        CU_ASSERT_EQUAL(orders_after(wait_ms - 1, REPLICA_ORDER_COPY_MAKE), 0);
        CU_ASSERT_EQUAL(snapshot_send_deadline_ms(lone), lone->now_ms + 500);
        CU_ASSERT_EQUAL(orders_after(1, REPLICA_ORDER_COPY_MAKE), 1);
    }
    CU_ASSERT_FALSE(is_dropped_for_failed_export());
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_copy_that_is_being_read_is_replaced_two_seconds_later)
{
    open_with_copy();
    ask(2, 0, 10);
    snapshot_send_export(lone, 1);
    CU_ASSERT_EQUAL(orders_after(1999, REPLICA_ORDER_COPY_DROP), 0);
    CU_ASSERT_EQUAL(orders_after(1, REPLICA_ORDER_COPY_DROP), 1);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, only_pieces_within_the_same_copy_are_read)
{
    static const struct {
        struct peer_snapshot_ask ask;
        uint32_t reads;
        uint32_t refusals;
    } cases[] = {
        {{{1, 1, BYTES, 7}, BYTES - 1, 1}, 1, 0}, {{{1, 1, BYTES, 7}, BYTES - 1, 2}, 0, 0},
        {{{1, 1, BYTES, 7}, BYTES + 1, 1}, 0, 0}, {{{1, 1, BYTES, 7}, 1, 0}, 0, 0},
        {{{2, 1, BYTES, 7}, 1, 1}, 0, 1},         {{{1, 2, BYTES, 7}, 1, 1}, 0, 1},
        {{{1, 1, BYTES + 1, 7}, 1, 1}, 0, 1},     {{{1, 1, BYTES, 8}, 1, 1}, 0, 1},
    };
    open_with_copy();
    for (size_t i = 0; i < COUNT(cases); i++) {
        snapshot_send_asked(lone, 2, &cases[i].ask);
        CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_COPY_READ), cases[i].reads);
        CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_SNAPSHOT_PIECE), cases[i].refusals);
    }
    for (uint32_t i = 0; i < SNAPSHOT_READS_MAX; i++) {
        ask(2, 1, 1);
    }
    CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_COPY_READ), SNAPSHOT_READS_MAX - 1);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_member_that_begins_again_gets_a_new_copy_in_one_file)
{
    open_with_copy();
    ask(2, 0, BYTES);
    CU_ASSERT_EQUAL(offers_after(2000), 1);
    ask(2, 0, 10);
    CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_COPY_HOLD), 0);
    make_copy();
    CU_ASSERT_PTR_NOT_NULL(snapshot_send_copy(lone));
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_copy_that_is_older_than_a_member_wants_is_not_offered)
{
    open_with_copy();
    snapshot_send_wanted(lone, 2, copy.index + 1);
    snapshot_send_turn(lone);
    CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_SNAPSHOT_OFFER), 0);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_backup_keeps_its_copy_in_use_between_two_reads)
{
    struct backup *backup = open_with_backup();
    snapshot_send_read_for_backup(lone, 0, 4);
    snapshot_send_turn(lone);
    replica_on_copy_read(lone, backup->read_number, SLICE_LITERAL("data"));
    CU_ASSERT_EQUAL(orders_after(59999, REPLICA_ORDER_COPY_DROP), 0);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_failed_export_drops_the_copy_unless_a_member_is_reading_it)
{
    open_with_copy();
    want(3);
    ask(2, 0, 10);
    CU_ASSERT_FALSE(is_dropped_for_failed_export());
    ask(2, 10, BYTES - 10);
    CU_ASSERT_TRUE(is_dropped_for_failed_export());
    lone_close();
}

/* Member 2 falls silent; it has asked for a piece just before, or never. */
static void open_with_absent_member(bool has_asked)
{
    open_with_copy();
    lone_pass(LONE_ELECTION_MS - 1);
    lone_acknowledge(3, lone->status.last_index);
    if (has_asked) {
        ask(2, 0, 10);
    }
    lone_wake(1);
    snapshot_send_turn(lone);
}

UNIT_TEST(replica_snapshot_copy, the_copy_waits_for_an_absent_member_that_has_a_part_of_it)
{
    open_with_absent_member(false);
    CU_ASSERT_EQUAL(snapshot_send_log_needed_from(lone), UINT64_MAX);
    lone_close();
    open_with_absent_member(true);
    lone_forget();
    (void)orders_after(SNAPSHOT_PATIENCE_MS - 2, REPLICA_ORDER_COPY_DROP);
    CU_ASSERT_EQUAL(lone_take_sent(PEER_MESSAGE_SNAPSHOT_OFFER), 0);
    CU_ASSERT_NOT_EQUAL(snapshot_send_log_needed_from(lone), UINT64_MAX);
    (void)orders_after(1, REPLICA_ORDER_COPY_DROP);
    CU_ASSERT_EQUAL(snapshot_send_log_needed_from(lone), UINT64_MAX);
    lone_close();
    open_with_absent_member(true);
    replica_set_disk_state(lone, REPLICA_DISK_LOW);
    snapshot_send_turn(lone);
    CU_ASSERT_EQUAL(snapshot_send_log_needed_from(lone), UINT64_MAX);
    lone_close();
    open_with_absent_member(true);
    CU_ASSERT_TRUE(is_dropped_for_failed_export());
    CU_ASSERT_EQUAL(orders_after(0, REPLICA_ORDER_COPY_MAKE), 0);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_backup_keeps_a_dropped_copy_and_its_read_until_it_is_idle)
{
    struct backup *backup = open_with_backup();
    CU_ASSERT_FALSE(is_dropped_for_failed_export());
    snapshot_send_read_for_backup(lone, 0, 4);
    CU_ASSERT_EQUAL(orders_after(0, REPLICA_ORDER_COPY_READ), 1);
    ask(2, 0, 10);
    replica_on_copy_read(lone, backup->read_number + 1, slice_of(NULL, 0));
    CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_COPY_HOLD), 1);
    replica_on_copy_read(lone, backup->read_number, SLICE_LITERAL("data"));
    CU_ASSERT_EQUAL(backup->read, BACKUP_READ_DONE);
    lone_pass(1000);
    want(2);
    make_copy();
    CU_ASSERT_PTR_NULL(snapshot_send_copy(lone)); /* the backup does not need it in one file */
    ask(2, 0, BYTES);
    CU_ASSERT(lone->orders.count == 1 && !lone->orders.rows[0].read.is_held);
    snapshot_send_read_for_backup(lone, 4, 4);
    snapshot_send_turn(lone);
    replica_on_copy_read(lone, backup->read_number, slice_of(NULL, 0));
    CU_ASSERT_EQUAL(backup->read, BACKUP_READ_FAILED);
    CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_COPY_DROP), 0);
    snapshot_send_export_failed(lone);
    CU_ASSERT_EQUAL(orders_after(0, REPLICA_ORDER_COPY_HOLD), 0);
    CU_ASSERT_EQUAL(snapshot_send_log_needed_from(lone), UINT64_MAX);
    CU_ASSERT_EQUAL(orders_after(58999, REPLICA_ORDER_COPY_RELEASE), 0);
    CU_ASSERT_EQUAL(snapshot_send_deadline_ms(lone), lone->now_ms + 500);
    CU_ASSERT_EQUAL(orders_after(1, REPLICA_ORDER_COPY_RELEASE), 1);
    CU_ASSERT_EQUAL(orders_after(0, REPLICA_ORDER_COPY_RELEASE), 0);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_copy_from_before_the_start_is_kept_only_with_its_state)
{
    lone_open(3);
    snapshot_send_start_from(lone, &(struct replica_transfers){0});
    CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_COPY_DROP), 0);
    snapshot_send_start_from(lone, &(struct replica_transfers){.copy = copy});
    CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_COPY_DROP), 1);
    snapshot_save_start_from(lone, 1, 1);
    snapshot_send_start_from(lone, &(struct replica_transfers){.copy = copy});
    CU_ASSERT_EQUAL(lone_take_orders(REPLICA_ORDER_COPY_DROP), 0);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_full_leader_withdraws_a_copy_that_a_full_member_does_not_fetch)
{
    open_with_copy();
    lone_receive_info(2, (struct peer_node_info){.is_disk_low = true});
    replica_set_disk_state(lone, REPLICA_DISK_LOW);
    CU_ASSERT_EQUAL(offers_after(7999), 1);
    CU_ASSERT_EQUAL(orders_after(1, REPLICA_ORDER_COPY_DROP), 1);
    lone_pass(19999);
    want(2);
    CU_ASSERT_EQUAL(orders_after(0, REPLICA_ORDER_COPY_MAKE), 0);
    CU_ASSERT_EQUAL(orders_after(1, REPLICA_ORDER_COPY_MAKE), 1);
    lone_close();
}

UNIT_TEST(replica_snapshot_copy, a_withdrawn_copy_is_made_again_as_soon_as_the_member_has_space)
{
    open_with_copy();
    lone_receive_info(2, (struct peer_node_info){.is_disk_low = true});
    replica_set_disk_state(lone, REPLICA_DISK_LOW);
    CU_ASSERT_EQUAL(offers_after(7999), 1);
    CU_ASSERT_EQUAL(orders_after(1, REPLICA_ORDER_COPY_DROP), 1);
    lone_receive_info(2, (struct peer_node_info){.is_disk_low = false});
    CU_ASSERT_EQUAL(orders_after(1, REPLICA_ORDER_COPY_MAKE), 1);
    lone_close();
}
