/* run_cut.c -- see run_cut.h.
 *
 * Three kinds of run compete, and the one that takes most commands usually wins: commands of one
 * shard, independent commands of any shards, and any commands on lent values. A script is not
 * independent, because it may escape after other shards have run later commands.
 */
#include "client/forward/run_cut.h"

#include "base/min_max.h"
#include "client/auth/login.h"
#include "client/forward/run_lend.h"
#include "client/forward/run_pop.h"
#include "command/acl/acl_user.h"
#include "command/command_links.h"
#include "command/command_search.h"
#include "command/command_slots.h"
#include "command/command_values.h"
#include "replica/resources/cold_limit.h"
#include "replica/shard/definitions.h"

enum {
    /* Shorter runs stay within one shard, and take no locks. */
    SPREAD_COMMANDS_MIN = 4,
    /* Below feature level 5, locks are exclusive. Traces with arguments are limited in size. */
    SHORT_COMMANDS_MAX = 32,
    JOINING_COMMANDS_MAX = 4,
    WAITING_REPLY_BYTES_MAX = 1024 * 1024,
};

/* ---- One item ---- */

struct item_survey {
    struct cut_item item;
    uint32_t place;
    bool needs_lending;
    bool is_denied;
    bool is_unreachable;
    bool has_old_slot;
};

/* Returns the place of the command alone. */
static uint32_t survey_keys(const struct run *run, struct item_survey *survey,
                            const struct command *command,
                            const struct command_arguments *arguments)
{
    const struct forward_tries *tries = &run->session->forwarding->tries;
    const bool is_wide = run_uses_other_keys(run, command, arguments);
    const bool claims_slots = command_uses_other_keys(command);
    struct command_slots walk;
    uint32_t place = PLACE_ANY;
    command_slots_begin(&walk, command, arguments->slices, arguments->count);
    for (struct slice key; command_slots_next(&walk, &key);) {
        const uint32_t claim = claims_slots ? claim_of_slot(hash_slot(key)) : claim_of_key(key);
        const uint32_t shard = calls_find_owner(run->replica, claim_slot(claim));
        bytes_put_u32(&run->session->executor->forwarder->claims, claim);
        survey->item.shard = survey->place == PLACE_ANY ? (uint8_t)shard : survey->item.shard;
        survey->place = run_join_places(survey->place, shard);
        survey->is_unreachable |= shard >= LIMIT_SHARDS || calls_is_shard_down(run->replica, shard);
        survey->has_old_slot |= tries->has_old_slot && tries->old_slot == claim_slot(claim);
        place = run_join_places(place, shard);
    }
    survey->item.has_script |= is_wide;
    survey->item.may_meet_links |=
        command_has(command, TRAIT_FOLLOWS_LINKS | TRAIT_MAKES_LINKS) &&
        command_may_use_links(command, arguments->slices, arguments->count);
    survey->item.needs_own_commit |= is_wide || command_names_index_and_keys(command);
    survey->item.is_lendable &=
        place != PLACE_ANY || is_wide ||
        (command_has(command, TRAIT_PUBLISHES) && command_has(command, TRAIT_BROADCAST));
    survey->needs_lending |= place == PLACE_SEVERAL && (command->across != ACROSS_SPLIT || is_wide);
    return place;
}

static bool is_allowed(const struct run *run, const struct command *command,
                       const struct command_arguments *arguments)
{
    struct acl_denial denial;
    return acl_allows(login_user(run->session), command_as_named(command, arguments->slices),
                      arguments->slices, arguments->count, &denial);
}

static enum item_kind survey_exec(const struct run *run, struct item_survey *survey,
                                  const struct forward_item *item,
                                  const struct command_arguments *arguments)
{
    struct executor *executor = run->session->executor;
    struct bytes_reader parts = bytes_reader_of(arguments->slices[2]);
    bool is_whole = (item->waiter.flags & (COMMAND_FLAG_WRITE | COMMAND_FLAG_MAY_REPLICATE)) != 0;
    if (arguments->slices[1].size > 0 || item->has_searches) {
        return ITEM_ALONE;
    }
    bool may_amplify = false;
    survey->item.is_read = true;
    for (const struct command *part; (part = forward_next_part(executor, &parts)) != NULL;) {
        if (command_has(part, TRAIT_SETS_PROTOCOL) || part->across == ACROSS_ALL_SHARDS ||
            definitions_are_changed_by(part) || part->across == ACROSS_FIRST_SHARD) {
            return ITEM_ALONE;
        }
        survey->is_denied |= !is_allowed(run, part, &executor->forwarder->parts);
        survey->item.is_lendable &= !survey->is_denied;
        if (part->class == COMMAND_CLASS_NODE) {
            is_whole = false;
            continue;
        }
        (void)survey_keys(run, survey, part, &executor->forwarder->parts);
        survey->item.is_read &= part->class == COMMAND_CLASS_READ &&
                                !run_uses_other_keys(run, part, &executor->forwarder->parts);
        may_amplify |= command_may_amplify(part);
    }
    if (is_whole && survey->place != PLACE_SEVERAL) {
        survey->item.is_read = false;
        return ITEM_WHOLE;
    }
    if (run_tries(run)->is_heavy) {
        return ITEM_ALONE;
    }
    /* Under shared locks, the values could grow after a dry run (replica/call/lock_limits.h). A
     * transaction that may add much data therefore runs on copies of the values if it is in a
     * pipeline or a group. Otherwise each shard runs its own commands under an exclusive lock. */
    survey->item.needs_dry_run = may_amplify && cold_limit_maxdata(run->replica) != 0 &&
                                 !survey->needs_lending && !survey->item.has_script;
    survey->needs_lending |= survey->item.needs_dry_run;
    return survey->needs_lending || survey->item.has_script ? ITEM_LENT : ITEM_SPLIT;
}

static enum item_kind survey_command(const struct run *run, struct item_survey *survey,
                                     const struct command *command,
                                     const struct command_arguments *arguments)
{
    if (command->id == COMMAND_WATCH || command->across == ACROSS_ALL_SHARDS ||
        run_catalog_is_drop(command, arguments)) {
        return ITEM_ALONE;
    }
    survey->item.is_read = command->class == COMMAND_CLASS_READ;
    if (definitions_need_first_shard(command) || command->across == ACROSS_FIRST_SHARD) {
        survey->place = survey->item.shard = SHARD_FIRST;
        survey->item.is_lendable = false;
        survey->item.needs_own_commit = true;
        return ITEM_WHOLE;
    }
    survey->is_denied = !is_allowed(run, command, arguments);
    if (survey_keys(run, survey, command, arguments) != PLACE_SEVERAL) {
        return ITEM_WHOLE;
    }
    return survey->is_denied ? ITEM_ALONE : survey->needs_lending ? ITEM_LENT : ITEM_SPLIT;
}

static struct item_survey survey_item(const struct run *run, size_t at)
{
    struct executor *executor = run->session->executor;
    const struct forward_item *item = forward_item_at(run->session->forwarding, at);
    const struct command_arguments *arguments =
        forward_decode(executor, forward_item_command(run->session->forwarding, at));
    struct item_survey survey = {
        .item = {.at = at,
                 .is_lendable = item->number == 0 && !item->waiter.may_block && !item->is_confined},
        .place = PLACE_ANY};
    enum item_kind kind = item->command->id == COMMAND_EXEC
                              ? survey_exec(run, &survey, item, arguments)
                              : survey_command(run, &survey, item->command, arguments);
    if (kind != ITEM_ALONE && survey.item.has_script && !item->is_confined &&
        run_expects_escape(run, at)) {
        kind = ITEM_LENT;
    }
    if (kind != ITEM_WHOLE && (item->number != 0 || item->is_own || item->waiter.may_block ||
                               item->bytes > RUN_BYTES_MAX || !run->has_rounds)) {
        kind = ITEM_ALONE;
    }
    if (survey.place == PLACE_ANY) {
        survey.item.shard = (uint8_t)run_default_shard(run, item);
        survey.is_unreachable = calls_is_shard_down(run->replica, survey.item.shard);
    }
    survey.item.needs_own_commit =
        kind == ITEM_WHOLE &&
        (survey.item.needs_own_commit || survey.is_denied || run_tries(run)->was_deferred);
    survey.item.can_run_unlent =
        survey.item.needs_dry_run || (!survey.needs_lending && !survey.item.has_script);
    survey.item.kind = (uint8_t)kind;
    survey.item.is_spread = survey.place == PLACE_SEVERAL;
    survey.item.claims_end = (uint32_t)buf_size(&executor->forwarder->claims);
    return survey;
}

/* ---- The longest run of each kind ---- */

struct prefix {
    uint32_t count;
    uint32_t count_max;
};

struct prefixes {
    struct prefix local;
    struct prefix independent;
    struct prefix lent;
    uint32_t scripts_left;
};

static bool grow(struct prefix *prefix, bool fits)
{
    if (!fits) {
        prefix->count_max = prefix->count;
    }
    const bool grows = prefix->count < prefix->count_max;
    prefix->count += grows;
    return grows;
}

/* A script that only reads is not logged, and a command that waits holds up the later ones. */
static bool runs_alone(const struct forward_item *item)
{
    return item->waiter.may_block || item->is_own || definitions_need_first_shard(item->command) ||
           (item->command->class == COMMAND_CLASS_READ && command_uses_other_keys(item->command));
}

static struct prefixes begin_prefixes(const struct run *run)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_tries *tries = &forwarding->tries;
    const bool is_short = !run->has_rounds || run_traces_arguments(run);
    struct prefixes prefixes = {.local.count_max = RUN_COMMANDS_MAX,
                                .scripts_left = is_short ? SHORT_COMMANDS_MAX : RUN_COMMANDS_MAX};
    uint32_t spread_max = 1;
    uint32_t lent_max = 1; /* A single command is lent only to join a group. */
    if (run->session->routing == FORWARD_UNORDERED) {
        /* The replies of one shard may have to wait here for those of a slower one. */
        if (buf_size(&forwarding->replies) < WAITING_REPLY_BYTES_MAX && !tries->must_queue &&
            !tries->must_share) {
            spread_max = RUN_COMMANDS_MAX;
        }
    } else if (run->has_rounds) {
        spread_max = forwarding->run_limit < SPREAD_COMMANDS_MIN ? 1 : forwarding->run_limit;
        lent_max = spread_max;
    } else if (forwarding->run_limit >= SPREAD_COMMANDS_MIN && !tries->must_queue) {
        spread_max = (uint32_t)min_u64(forwarding->run_limit, SHORT_COMMANDS_MAX);
    }
    prefixes.independent.count_max = spread_max;
    if (run->has_rounds && !tries->was_deferred) { /* Lending needs current users too. */
        prefixes.lent.count_max =
            (uint32_t)min_u64(lent_max, tries->is_heavy ? 0 : forwarding->lent_limit);
    }
    return prefixes;
}

/* Returns whether any kind of run can take the newest item of the cut. */
static bool grow_prefixes(const struct run *run, struct prefixes *prefixes, const struct cut *cut)
{
    const struct cut_item *first = &cut->items[0];
    const struct cut_item *item = &cut->items[cut->count];
    const struct forward_item *queued = forward_item_at(run->session->forwarding, item->at);
    const bool is_alone = runs_alone(queued);
    const bool is_whole = item->kind == ITEM_WHOLE && (!is_alone || item == first);
    const bool is_unordered = run->session->routing == FORWARD_UNORDERED;
    const bool is_independent =
        is_unordered ? is_whole || (item->kind == ITEM_SPLIT && item == first)
                     : (is_whole || item->kind == ITEM_SPLIT) && !item->needs_own_commit;
    bool grows = grow(&prefixes->local, is_whole && item->shard == first->shard);
    grows |= grow(&prefixes->independent, is_independent);
    grows |=
        grow(&prefixes->lent, item->is_lendable && item->kind != ITEM_ALONE && !queued->is_own);
    if (is_alone || (is_unordered && item->kind == ITEM_SPLIT)) {
        (void)grow(&prefixes->local, false);
        (void)grow(&prefixes->independent, false);
    }
    return grows;
}

static void find_prefixes(const struct run *run, struct prefixes *prefixes, struct cut *cut)
{
    const struct forwarding *forwarding = run->session->forwarding;
    const struct forward_item *first = forward_item_at(forwarding, 0);
    size_t bytes = 0;
    for (size_t at = 0; at < buf_size(&forwarding->items) && cut->count < RUN_COMMANDS_MAX;
         at += forward_item_size(forward_item_at(forwarding, at))) {
        const struct forward_item *item = forward_item_at(forwarding, at);
        if (item->state != REQUEST_PENDING) {
            continue;
        }
        bytes += item->bytes;
        if (at > 0 && (bytes > RUN_BYTES_MAX || item->is_no_touch != first->is_no_touch ||
                       item->is_confined != first->is_confined)) {
            return;
        }
        const struct item_survey survey = survey_item(run, at);
        const bool is_obstacle = survey.is_unreachable || survey.has_old_slot;
        cut->items[cut->count] = survey.item;
        if ((at > 0 && is_obstacle) || !grow_prefixes(run, prefixes, cut)) {
            return;
        }
        cut->count++;
        prefixes->scripts_left -= survey.item.has_script;
        if (is_obstacle || forwarding->tries.is_alone || prefixes->scripts_left == 0) {
            return;
        }
    }
}

/* A pass on lent values does not report denials as a shard does. */
static uint32_t count_allowed(const struct run *run, const struct cut *cut, uint32_t count)
{
    const struct forwarding *forwarding = run->session->forwarding;
    for (uint32_t i = 0; i < count; i++) {
        const struct command *command = forward_item_at(forwarding, cut->items[i].at)->command;
        const struct slice bytes = forward_item_command(forwarding, cut->items[i].at);
        if (command->id != COMMAND_EXEC &&
            !is_allowed(run, command, forward_decode(run->session->executor, bytes))) {
            return i;
        }
    }
    return count;
}

/* An exclusive lock on a hot key admits one transaction at a time. A transaction that runs on lent
 * copies of the values can instead commit together with those of other clients (run_group.c). */
static bool wants_group(const struct run *run, const struct cut_item *first)
{
    const struct slice claims = buf_slice(&run->session->executor->forwarder->claims);
    return first->needs_dry_run &&
           (run_tries(run)->count > 1 ||
            run_group_first_host(run, slice_of(claims.bytes, first->claims_end)) != NULL);
}

/* A push or an acknowledgement that has met the locks of busy workers commits with their pops.
 * A large one does not, because the group would hold its locks while it logs those bytes. */
static bool joins_workers(const struct run *run, const struct cut_item *first)
{
    enum { JOINING_MS_MAX = 100 };
    const struct forward_tries *tries = run_tries(run);
    if (tries->count == 1 || tries->must_host || tries->group_max != 0 || first->is_read ||
        !first->can_run_unlent || run->session->forwarding->count > JOINING_COMMANDS_MAX ||
        forward_item_at(run->session->forwarding, 0)->bytes > BACKPRESSURE_EXEMPT_BYTES) {
        return false;
    }
    const struct run *host =
        run_group_first_host(run, buf_slice(&run->session->executor->forwarder->claims));
    /* With its own lock, the write overtakes other nodes' groups. The host must wait for them. */
    const bool is_slow = replica_now_ms(run->replica) >= tries->since_ms + JOINING_MS_MAX;
    return host != NULL && run_is_pop(host) && !is_slow;
}

void run_cut(struct run *run, struct cut *cut)
{
    const struct forward_item *first = forward_item_at(run->session->forwarding, 0);
    struct prefixes prefixes = begin_prefixes(run);
    buf_clear_and_shrink(&run->session->executor->forwarder->claims, FORWARD_KEEP_BYTES);
    cut->count = 0;
    find_prefixes(run, &prefixes, cut);
    cut->count = (uint32_t)max_u64(prefixes.local.count, prefixes.independent.count);
    cut->may_share = run->has_rounds && !runs_alone(first) && first->bytes <= RUN_BYTES_MAX;
    /* Lending costs more than a run or two of another kind. */
    const uint64_t lent_min = wants_group(run, &cut->items[0]) || joins_workers(run, &cut->items[0])
                                  ? 1
                                  : cut->count + max_u64(2, cut->count / 4);
    const uint32_t lent_count =
        prefixes.lent.count < lent_min ? 0 : count_allowed(run, cut, prefixes.lent.count);
    cut->is_lent = lent_count >= lent_min;
    cut->count = cut->is_lent ? lent_count : cut->count;
}
