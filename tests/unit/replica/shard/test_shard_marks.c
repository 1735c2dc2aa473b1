/* test_shard_marks.c -- when leaders append marks, and what the marks say. */
#include "lib/unit.h"
#include "replica/shard/shards_internal.h"
#include "replica/snapshot/snapshot.h"
#include "unit/replica/shard_lab.h"
#include "wire/shard/call_entry.h"
#include "wire/shard/shard_mark.h"

#define REGISTER "QUORUM BACKUP ARCHIVED 1 1 0 0 0"

static void open_archived(uint32_t shards_count, uint32_t nodes_count)
{
    shard_lab_open(shards_count, nodes_count);
    shard_lab_run(3000);
    for (uint32_t site = 0; site < shards_count; site++) {
        shard_lab_expect(site, REGISTER, ":1");
    }
    shard_lab_run(3000);
}

static const struct raft_entry *entry_at(uint32_t site, uint64_t index)
{
    return raft_entry_at(shard_lab_leader(site)->replica->raft, index);
}

static uint64_t last_index(uint32_t site)
{
    return shard_lab_leader(site)->replica->status.last_index;
}

static struct shard_mark last_mark(uint32_t site)
{
    struct shard_mark mark = {.number = 0};
    for (uint64_t index = last_index(site);
         index > 0 && !shard_mark_read(entry_at(site, index), &mark); index--) {
    }
    return mark;
}

UNIT_TEST(shard_marks, need_an_archive)
{
    shard_lab_open(2, 1);
    shard_lab_expect(0, "SET a 1", "+OK");
    shard_lab_run(3000);
    CU_ASSERT_EQUAL(last_mark(0).number, 0);
    shard_lab_close();
}

UNIT_TEST(shard_marks, follow_a_change_in_all_shards_and_then_stop)
{
    open_archived(2, 3);
    const uint64_t before = last_mark(0).number;
    shard_lab_expect(0, "SET a 1", "+OK");
    shard_lab_run(20); /* sooner than any other message would bring it */
    CU_ASSERT_EQUAL(last_mark(1).number, before + 1);
    shard_lab_run(5000);
    const struct shard_mark first = last_mark(0);
    const struct shard_mark second = last_mark(1);
    CU_ASSERT(first.number == before + 1 && shard_mark_cuts(&first, before + 1));
    CU_ASSERT(second.number == before + 1 && shard_mark_cuts(&second, before + 1));
    CU_ASSERT(first.members == 3 && second.shard == 1 && first.tags[1] == second.tag);
    shard_lab_close();
}

UNIT_TEST(shard_marks, a_pinned_node_saves_the_state_before_the_mark_of_a_set)
{
    struct lab_client pins[2] = {{.is_plain = false}};
    open_archived(2, 3);
    struct lab_node *node = lab_follower(shard_lab.labs[1]);
    const struct snapshot_save *save = snapshot_save_state(node->replica);
    const uint64_t saves = save->saves;
    lab_client_open(&pins[0], node, NULL);
    lab_client_open(&pins[1], node, NULL);
    shard_lab_expect_by(&pins[0], "QUORUM BACKUP PIN", "+OK");
    lab_client_say(&pins[1], "QUORUM BACKUP PIN");
    snapshot_save_request(node->replica);
    shard_lab_expect(0, "QUORUM BACKUP MARK", "+OK");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&pins[1], 600), "");
    CU_ASSERT_EQUAL(save->saves, saves);

    const uint64_t cut = last_index(1);
    shard_lab_expect(0, "QUORUM BACKUP MARK-SET", "+OK");
    shard_lab_expect(0, "SET a 1", "+OK");
    shard_lab_run(700);
    snapshot_save_request(node->replica);
    shard_lab_run(100);
    struct shard_mark mark;
    CU_ASSERT_FATAL(save->index >= cut && save->saves == saves + 1);
    CU_ASSERT(shard_mark_read(entry_at(1, save->index + 1), &mark) &&
              mark.number == SHARD_MARK_SET_STEP);
    CU_ASSERT(last_mark(1).number < 2 * SHARD_MARK_SET_STEP);

    lab_client_deinit(&pins[0]);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&pins[1], 1000), "+OK\r\n");
    /* A pin whose mark never comes ends by itself. */
    shard_lab_expect(0, "QUORUM BACKUP MARK", "+OK");
    lab_client_say(&pins[1], "QUORUM BACKUP FILES");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&pins[1], 4000), "");
    CU_ASSERT_STRING_NOT_EQUAL(lab_client_hear(&pins[1], 2000), "");
    lab_client_deinit(&pins[1]);
    shard_lab_close();
}

UNIT_TEST(shard_marks, a_pin_soon_yields_to_others_and_never_overlaps_the_cut_of_a_backup)
{
    static const char *const others[] = {"SAVE", "QUORUM BACKUP PIN", "QUORUM BACKUP PREPARE"};
    struct lab_client clients[2] = {{.is_plain = false}};
    open_archived(2, 1);
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        lab_client_deinit(&clients[0]);
        lab_client_deinit(&clients[1]);
        lab_client_open(&clients[0], shard_lab_leader(0), NULL);
        lab_client_open(&clients[1], shard_lab_leader(0), NULL);
        shard_lab_expect_by(&clients[0], "QUORUM BACKUP PIN", "+OK");
        shard_lab_expect(0, "SET a 1", "+OK");
        lab_client_say(&clients[1], others[i]);
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 1000), "");
        CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[1], 2000), "+OK\r\n");
    }
    lab_client_say(&clients[0], "QUORUM BACKUP PIN");
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 1000), "");
    lab_client_deinit(&clients[1]);
    CU_ASSERT_STRING_EQUAL(lab_client_hear(&clients[0], 1000), "+OK\r\n");
    lab_client_deinit(&clients[0]);
    shard_lab_close();
}

static uint32_t count_summaries(uint32_t site, uint64_t after_index, struct shard_summary *last)
{
    uint32_t count = 0;
    for (uint64_t index = after_index + 1; index <= last_index(site); index++) {
        count += shard_summary_read(entry_at(site, index), last);
    }
    return count;
}

UNIT_TEST(shard_marks, get_a_summary_after_changes_and_seldom_otherwise)
{
    struct shard_summary busy = {.definitions = 0};
    struct shard_summary idle = {.definitions = 0};
    open_archived(2, 1);
    const uint64_t indexes[] = {last_index(0), last_index(1)};
    for (uint32_t i = 0; i < 2 * SHARD_SUMMARY_EVERY_MARKS; i++) {
        shard_lab_expect(0, "SET a 1", "+OK");
        shard_lab_run(1000);
    }
    CU_ASSERT_EQUAL(count_summaries(0, indexes[0], &busy), 2 * SHARD_SUMMARY_EVERY_MARKS);
    CU_ASSERT_EQUAL(count_summaries(1, indexes[1], &idle), 2);
    CU_ASSERT(busy.definitions != 0 && busy.definitions == idle.definitions);
    shard_lab_expect(0, "ACL SETUSER reader", "+OK");
    shard_lab_run(1000);
    CU_ASSERT(count_summaries(0, indexes[0], &busy) > 0 && busy.definitions != idle.definitions);
    CU_ASSERT(count_summaries(1, indexes[1], &idle) > 2 && busy.definitions == idle.definitions);
    shard_lab_close();
}

UNIT_TEST(shard_marks, precede_the_batch_that_has_brought_them)
{
    struct lab_client client = {.is_plain = false};
    struct shard_mark mark = {.number = 0};
    open_archived(1, 3);
    struct lab_node *follower = lab_follower(shard_lab.labs[0]);
    const uint64_t index = last_index(0);
    lab_client_open(&client, follower, NULL);
    replica_note_mark(follower->replica, 77);
    shard_lab_expect_by(&client, "SET a 1", "+OK");
    CU_ASSERT(shard_mark_read(entry_at(0, index + 1), &mark) && mark.number == 77);
    lab_client_deinit(&client);
    shard_lab_close();
}

UNIT_TEST(shard_marks, precede_the_step_that_has_brought_them)
{
    struct shard_mark mark = {.number = 0};
    open_archived(2, 1);
    struct lab_node *leader = shard_lab_leader(1);
    const uint64_t index = last_index(1);
    lab_begin_turn(leader);
    replica_note_mark(leader->replica, 77);
    CU_ASSERT(shards_propose(leader->replica, &(struct shard_step){.type = STEP_ALLOW_COMMITS}));
    CU_ASSERT(shard_mark_read(entry_at(1, index + 1), &mark) && mark.number == 77);
    shard_lab_close();
}

/* Version 0.3.0 closes a link on which a batch has further bytes. */
UNIT_TEST(shard_marks, are_not_forwarded_to_an_older_leader)
{
    struct lab_client client = {.is_plain = false};
    shard_lab_open(1, 1);
    struct lab *lab = shard_lab_add(&(struct lab_options){.nodes_count = 3, .outdated = 7}, NULL);
    struct lab_node *follower = lab_follower(lab);
    lab_client_open(&client, follower, NULL);
    replica_note_mark(follower->replica, 77);
    shard_lab_expect_by(&client, "SET a 1", "+OK");
    CU_ASSERT_EQUAL(lab_leader(lab)->replica->highest_mark, 0);
    lab_client_deinit(&client);
    shard_lab_close();
}

/* Its leader may ignore marks, so a fact from after a point could fall before it. */
UNIT_TEST(shard_marks, end_no_point_while_a_shard_may_be_below_their_level)
{
    open_archived(2, 1);
    lab_crash(shard_lab_leader(1));
    shard_lab_leader(0)->replica->shards->identity.known[1] = (struct shard_record){.id = {{0}}};
    const uint64_t before = last_mark(0).number;
    shard_lab_expect(0, "SET a 1", "+OK");
    CU_ASSERT(last_mark(0).number > before && last_mark(0).previous == 0);
    shard_lab_close();
}

UNIT_TEST(shard_marks, do_not_list_a_shard_whose_removal_precedes_them)
{
    open_archived(2, 1);
    lab_crash(shard_lab_leader(1));
    shard_lab_expect(0, "QUORUM REMOVE-SHARD 1", "+OK");
    shard_lab_run(3000);
    const struct shard_mark mark = last_mark(0);
    CU_ASSERT(mark.previous != 0 && mark.members == 1);
    shard_lab_close();
}

/* ---- A shard 0 without slots ---- */

static void open_drained(uint32_t nodes_count)
{
    open_archived(2, nodes_count);
    CU_ASSERT_EQUAL(last_mark(0).basis + last_mark(1).basis, 0);
    CU_ASSERT_EQUAL(shard_lab_move("0-16383", 1), MOVE_DONE);
    shard_lab_run(2000);
}

static void crash_first(void)
{
    for (uint32_t i = 0; i < shard_lab.labs[0]->options.nodes_count; i++) {
        lab_crash(&shard_lab.labs[0]->nodes[i]);
    }
    shard_lab_run(5000);
}

UNIT_TEST(shard_marks, have_a_basis_that_changes_with_definitions_and_moves)
{
    open_drained(1);
    uint64_t basis = last_mark(0).basis;
    CU_ASSERT(basis != 0 && last_mark(1).basis == basis && last_mark(1).optional == 1);
    shard_lab_expect(0, "ACL SETUSER reader", "+OK");
    shard_lab_run(2000);
    CU_ASSERT(last_mark(0).basis != basis && last_mark(1).basis == last_mark(0).basis);
    basis = last_mark(0).basis;
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 0), MOVE_DONE);
    shard_lab_run(2000);
    CU_ASSERT_EQUAL(last_mark(0).basis + last_mark(1).basis, 0);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    shard_lab_run(2000);
    CU_ASSERT(last_mark(0).basis != basis && last_mark(1).basis == last_mark(0).basis);
    shard_lab_close();
}

UNIT_TEST(shard_marks, call_a_shard_optional_while_it_has_no_slots)
{
    open_archived(2, 1);
    CU_ASSERT(last_mark(0).members == 3 && last_mark(0).optional == 2 &&
              last_mark(1).optional == 0);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    shard_lab_run(2000);
    CU_ASSERT_EQUAL(last_mark(0).optional + last_mark(1).optional, 0);
    shard_lab_close();
}

/* The new leader learns of the marks before it has applied its log. */
UNIT_TEST(shard_marks, of_a_returning_shard_0_cut_all_points_of_its_absence)
{
    open_drained(3);
    struct lab *first = shard_lab.labs[0];
    const uint64_t before = last_mark(0).number;
    const uint64_t index = last_index(0);
    crash_first();
    for (uint32_t i = 0; i < 3; i++) {
        lab_start(&first->nodes[i]);
    }
    while (lab_leader(first) == NULL) {
        shard_lab_run(1);
    }
    struct lab_node *leader = lab_leader(first);
    CU_ASSERT_FATAL(leader->replica->applied_term < leader->replica->status.term);
    lab_begin_turn(leader);
    replica_note_mark(leader->replica, before + 9);
    CU_ASSERT_FALSE(shard_marks_admit(leader->replica));
    shard_lab_run(3000);
    struct shard_mark mark = {.number = 0};
    for (uint64_t i = index + 1; i <= last_index(0) && !shard_mark_read(entry_at(0, i), &mark);
         i++) {
    }
    CU_ASSERT(shard_mark_cuts(&mark, before + 1) && mark.basis != 0);
    shard_lab_close();
}

static bool is_no_decision(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)to;
    (void)bytes;
    return from->lab == shard_lab.labs[0] || !from->replica->has_locks;
}

UNIT_TEST(shard_marks, need_shard_0_while_it_may_have_decided_an_exclusive_lock)
{
    struct lab_client client = {.is_plain = true};
    open_drained(1);
    lab_client_reopen(&client, shard_lab_leader(1), NULL);
    lab_client_say(&client, "FLUSHALL");
    shard_lab.filter = is_no_decision;
    shard_lab_run(100);
    crash_first();
    CU_ASSERT_FATAL(shard_lab_leader(1)->replica->has_locks);
    shard_lab_expect(1, "QUORUM BACKUP MARK", "+OK");
    shard_lab_run(1000);
    CU_ASSERT(last_mark(1).basis != 0 && last_mark(1).optional == 0);
    lab_client_deinit(&client);
    shard_lab_close();
}

UNIT_TEST(shard_marks, count_a_lock_that_the_leader_has_not_applied)
{
    struct buf head = {0};
    struct buf lock = {0};
    open_drained(3);
    crash_first();
    CU_ASSERT_EQUAL(last_mark(1).optional, 1);
    struct lab_node *leader = shard_lab_leader(1);
    lab_isolate(leader);
    call_entry_put_head(&head, &(struct call_entry){.conditions = 0});
    call_encode(&(struct call){.kind = CALL_LOCK, .number = 1, .shard = SHARD_FIRST}, &lock);
    const struct slice arguments[] = {CALL_ENTRY_NAME, buf_slice(&head), buf_slice(&lock)};
    lab_begin_turn(leader);
    (void)replica_write(
        leader->replica, &(struct waiter){.client = NULL},
        &(struct given_command){.arguments_count = CALL_ENTRY_ARGUMENTS, .arguments = arguments});
    const uint64_t before = last_mark(1).number;
    shard_lab_run(50);
    CU_ASSERT(last_mark(1).number > before && last_mark(1).optional == 0);
    buf_deinit(&head);
    buf_deinit(&lock);
    shard_lab_close();
}
