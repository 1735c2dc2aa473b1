/* run_split.c -- commands that fall into pieces, each of which one shard runs by itself. */
#include "client/forward/forward_internal.h"

#include "base/number.h"
#include "command/across/across.h"
#include "replica/apply/run.h"

/* ---- For all shards ---- */

uint32_t run_split_find_slot(const struct command *command,
                             const struct command_arguments *arguments)
{
    const struct command_context given = run_context(command, arguments, NULL, NULL);
    return across_find_slot(&given);
}

static uint64_t find_number(const struct command *command,
                            const struct command_arguments *arguments)
{
    uint64_t number = 0;
    if (command->merge == MERGE_SCAN) {
        const struct command_context given = run_context(command, arguments, NULL, NULL);
        return across_find_cursor(&given);
    }
    bool has_number = command->merge == MERGE_SESSION && arguments->count > 3 &&
                      number_parse_uint64(arguments->slices[3], &number);
    return has_number ? number : 0;
}

/* A run needs a share, so no shard is skipped if the session skips them all. */
static uint64_t find_asked_shards(const struct run *run)
{
    const struct shard_catalog *catalog = shards_catalog(run->replica);
    uint64_t all = 0;
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        all |= (uint64_t)catalog->shards[shard].exists << shard;
    }
    const uint64_t wanted = all & ~run->session->skipped_shards;
    return wanted != 0 ? wanted : all;
}

static void split_for_all(struct run *run, const struct command *command,
                          const struct command_arguments *arguments)
{
    const struct piece whole = {arguments, arguments->slices, arguments->count};
    uint32_t slot = run_split_find_slot(command, arguments);
    run_add_step(run, command->merge)->number = find_number(command, arguments);
    if (slot != HASH_SLOTS) {
        struct share *share = run_share(run, calls_find_owner(run->replica, slot));
        bytes_put_u32(&share->claims, claim_of_slot(slot));
        run_add_piece(run, share, &whole);
        return;
    }
    const uint64_t asked = find_asked_shards(run);
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if ((asked >> shard & 1) == 0) {
            continue;
        }
        struct share *share = run_share(run, shard);
        share->command_flags |= command->flags;
        run_add_piece(run, share, &whole);
        if (command->merge == MERGE_SESSION) { /* without its number, it tells the last */
            run_add_piece(run, share, &(struct piece){arguments, arguments->slices, 3});
        } else if (command->merge == MERGE_RANDOM) {
            run_add_piece(run, share, &(struct piece){arguments, &SLICE_LITERAL("dbsize"), 1});
        }
    }
}

/* For a cluster client, such a command concerns only the shard of its node. */
static void keep_in_shard(struct run *run, const struct command *command,
                          const struct command_arguments *arguments)
{
    struct share *share = run_share(run, shards_state(run->replica)->number);
    share->flags |= CALL_CLAIMS_ALL;
    share->command_flags |= command->flags;
    (void)run_add_step(run, MERGE_FIRST);
    run_add_piece(run, share, &(struct piece){arguments, arguments->slices, arguments->count});
}

/* ---- By keys ---- */

/* Consecutive keys of one shard make a piece, so the replies come in the order of the keys. */
static void split_by_keys(struct run *run, const struct command_context *given,
                          const struct command_arguments *arguments,
                          const struct across_layout *layout)
{
    const struct command *command = given->command;
    run_add_step(run, command->merge)->number = layout->quota;
    run->planning.may_meet_links |= command_has(command, TRAIT_FOLLOWS_LINKS);
    struct slice *words = run_words(run, arguments->count);
    struct share *share = NULL;
    for (uint32_t from = 0, to = 0; to <= layout->count; to++) {
        struct share *next = NULL;
        if (to < layout->count) {
            struct slice key = arguments->slices[layout->first + (size_t)to * layout->step];
            next = run_claim(run, key);
            next->command_flags |= command->flags;
            if (run_rechecks(run)) {
                call_key_put(&next->keys,
                             &(struct call_key){.database = arguments->database, .name = key});
            }
        }
        if (next != share && share != NULL) {
            const uint32_t count = across_cut(given, layout, from, to, words);
            run_add_piece(run, share, &(struct piece){arguments, words, count});
            from = to;
        }
        share = next;
    }
}

void run_split(struct run *run, const struct command *command,
               const struct command_arguments *arguments)
{
    struct buf error = {0};
    struct reply reply = {.out = &error};
    const struct command_context given = run_context(command, arguments, NULL, &reply);
    struct across_layout layout;
    if (command->across == ACROSS_ALL_SHARDS) {
        (run_is_confined(run) ? keep_in_shard : split_for_all)(run, command, arguments);
    } else if (across_find_layout(&given, &layout)) {
        split_by_keys(run, &given, arguments, &layout);
    } else {
        (void)run_share(run, run->shares_count > 0 ? run->shares[0]->shard : SHARD_FIRST);
        run_add_local_step(run, buf_slice(&error));
        buf_deinit(&error);
    }
}
