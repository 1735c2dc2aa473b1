/* init_standby.c -- see init_standby.h. */
#include "cli/init/init_standby.h"

const char *init_standby_add(struct init_plan *plan, const struct slice *hosts, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct init_machine *machine;
        const char *problem = init_plan_add(plan, hosts[i], SLICE_LITERAL(""), &machine);
        if (problem != NULL) {
            return problem;
        }
        if (machine->shards != 0 && !machine->is_standby) {
            return "a machine with voters cannot also be a standby; name other hosts";
        }
        machine->is_standby = true;
    }
    return NULL;
}

static uint32_t count_shards_with_standby(const struct init_plan *plan)
{
    uint32_t count = 0;
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        count += init_plan_count_voters(plan, shard) < init_plan_count_members(plan, shard);
    }
    return count;
}

const char *init_standby_promote(struct init_plan *plan, bool are_voters_lost)
{
    if (count_shards_with_standby(plan) < init_plan_count_shards(plan)) {
        return "every shard needs a standby machine, which add-standby adds. If you have already "
               "run fail-over, continue with the next step in docs/standby.md";
    }
    for (uint32_t i = plan->machines_count; i-- > 0;) {
        struct init_machine *machine = &plan->machines[i];
        machine->is_standby = !machine->is_standby;
        if (machine->is_standby && are_voters_lost) {
            init_plan_remove(plan, machine);
        }
    }
    return NULL;
}

void init_standby_put_note(const struct init_plan *plan, struct buf *out)
{
    const uint32_t count = count_shards_with_standby(plan);
    if (count > 0 && plan->archive[0] == '/') {
        buf_append_format(
            out, "Note: the archivers move with the voters, so both regions must share %s.\n",
            plan->archive);
    }
    if (count > 0 && count < init_plan_count_shards(plan)) {
        buf_append_format(out, "Note: some shards have no standby, so the cluster cannot fail "
                               "over. Use add-standby with --shard.\n");
    }
}

/* The plan lists the new voters first, so a shard never has fewer voters than at the end. */
void init_standby_put_switch(const struct init_plan *plan, struct buf *out)
{
    buf_append_format(out, "\nExchange the roles of the running nodes:\n\n");
    for (uint32_t shard = 0; shard < plan->shards_count; shard++) {
        for (uint32_t i = 0; i < init_plan_count_members(plan, shard); i++) {
            const struct init_machine *member = init_plan_member(plan, shard, i);
            buf_append_format(out, "    quorumctl %s %s -h %s -p %u\n",
                              member->is_standby ? "demote" : "promote", member->id,
                              init_plan_member(plan, shard, 0)->host, INIT_REDIS_PORT + shard);
        }
    }
    buf_append_format(out, "\nIf one of these fails, correct the cause and repeat it, or run "
                           "switch-over again to go back.");
}
