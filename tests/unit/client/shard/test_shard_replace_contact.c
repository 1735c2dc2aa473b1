/* test_shard_replace_contact.c -- the messages between the survivors and new nodes that have not
 * registered as a shard. Shard 1 is lost, and has the key a.
 */
#include "lib/unit.h"
#include "replica/shard/shard_identity.h"
#include "sim/lab_replace.h"
#include "unit/replica/shard_lab.h"

enum { NEW_SITE = 2 };

static struct lab_replace replace;
static struct buf late_answer;

static void lose_shard(void)
{
    shard_lab_open(2, 1);
    CU_ASSERT_EQUAL(shard_lab_move(SHARD_LAB_SLOT_A, 1), MOVE_DONE);
    replace = (struct lab_replace){.labs = &shard_lab, .lost = shard_lab.labs[1], .shard = 1};
    lab_crash(&replace.lost->nodes[0]);
    replace.group =
        shard_lab_add(&(struct lab_options){.nodes_count = 1, .seed = 1, .is_cluster = true}, NULL);
    shard_lab_run(1000);
}

static bool delays_answers(struct lab_node *from, struct lab_node *to, struct slice bytes)
{
    (void)from;
    struct shard_message message;
    if (to->lab != replace.group || shards_state(to->replica)->standing != SHARD_ALONE ||
        !shard_message_decode(bytes, &message) || message.type != SHARD_MESSAGE_RECORD) {
        return true;
    }
    buf_clear(&late_answer);
    buf_append_slice(&late_answer, bytes);
    return false;
}

static bool delivers_answer_after_adoption(const struct lab_replace *run)
{
    if (run->stage == REPLACE_FENCES && buf_size(&late_answer) == 0) {
        shard_lab_run(4000);
    } else if (run->stage >= REPLACE_LOADS) {
        replica_on_shard_message(shard_lab_leader(NEW_SITE)->replica, buf_slice(&late_answer));
    }
    return true;
}

UNIT_TEST(shard_replace_contact, an_answer_for_their_former_role_does_not_reject_the_new_nodes)
{
    lose_shard();
    shard_lab.filter = delays_answers;
    replace.survives = delivers_answer_after_adoption;
    CU_ASSERT(lab_replace_run(&replace));
    CU_ASSERT(buf_size(&late_answer) > 0);
    CU_ASSERT_EQUAL(shard_identity_rejection(shard_lab_leader(NEW_SITE)->replica), REJECTION_NONE);
    shard_lab_expect(NEW_SITE, "SET a 2", "+OK");
    buf_deinit(&late_answer);
    shard_lab_close();
}

UNIT_TEST(shard_replace_contact, new_nodes_that_no_message_reaches_are_refused_before_the_fence)
{
    lose_shard();
    replace.checks_contact = true;
    lab_replace_cut(&shard_lab, replace.group, true);
    CU_ASSERT(!lab_replace_run(&replace));
    CU_ASSERT(strstr(replace.error, "shard 0 cannot reach the new nodes") != NULL);
    CU_ASSERT_EQUAL(shards_replacement(shard_lab_leader(0)->replica, 1).generation, 0);
    shard_lab_expect(0, "QUORUM REPLACE-SHARD GREET 1 x", "-ERR the data is malformed");
    lab_replace_cut(&shard_lab, replace.group, false);
    CU_ASSERT(lab_replace_run(&replace));
    shard_lab_expect(NEW_SITE, "SET a 2", "+OK");
    shard_lab_close();
}

UNIT_TEST(shard_replace_contact, so_are_new_nodes_whose_own_messages_do_not_arrive)
{
    lose_shard();
    replace.checks_contact = true;
    lab_shards_cut(replace.group, shard_lab.labs[0], true);
    CU_ASSERT(!lab_replace_run(&replace));
    CU_ASSERT(strstr(replace.error, "the new nodes cannot reach shard 0") != NULL);
    CU_ASSERT_EQUAL(shards_replacement(shard_lab_leader(0)->replica, 1).generation, 0);
    lab_shards_cut(replace.group, shard_lab.labs[0], false);
    CU_ASSERT(lab_replace_run(&replace));
    shard_lab_expect(NEW_SITE, "SET a 2", "+OK");
    shard_lab_close();
}
