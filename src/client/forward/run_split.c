/* run_split.c -- commands that fall into pieces, each of which one shard runs by itself. */
#include "client/forward/forward_internal.h"

#include "base/number.h"
#include "command/collection/list_support.h"
#include "command/scan_options.h"
#include "replica/apply/run.h"

/* ---- For all shards ---- */

/* Invalid arguments are left to the shards, which reply with the error. */
static struct scan_options read_scan(const struct command *command,
                                     const struct command_arguments *arguments)
{
    struct buf error = {0};
    struct reply nowhere = {.out = &error};
    struct command_context context = run_context(command, arguments, NULL, &nowhere);
    struct scan_options options;
    if (!scan_read_cursor(&context, 1, &options) ||
        !scan_read_options(&context, 2, true, &options)) {
        options = (struct scan_options){.matches_all = true};
    }
    buf_deinit(&error);
    return options;
}

uint32_t run_split_find_slot(const struct command *command,
                             const struct command_arguments *arguments)
{
    if (command->id == COMMAND_SCAN) {
        const struct scan_options options = read_scan(command, arguments);
        return options.matches_all ? HASH_SLOTS : hash_slot_of_pattern(options.pattern);
    }
    return command->id == COMMAND_KEYS ? hash_slot_of_pattern(arguments->slices[1]) : HASH_SLOTS;
}

static uint64_t find_number(const struct command *command,
                            const struct command_arguments *arguments)
{
    uint64_t number = 0;
    if (command->merge == MERGE_SCAN) {
        return read_scan(command, arguments).cursor;
    }
    bool has_number = command->merge == MERGE_SESSION && arguments->count > 3 &&
                      number_parse_uint64(arguments->slices[3], &number);
    return has_number ? number : 0;
}

static void split_for_all(struct run *run, const struct command *command,
                          const struct command_arguments *arguments)
{
    const struct shard_catalog *catalog = shards_catalog(run->replica);
    const struct piece whole = {arguments, arguments->slices, arguments->count};
    uint32_t slot = run_split_find_slot(command, arguments);
    run_add_step(run, 0, command->merge)->number = find_number(command, arguments);
    if (slot != HASH_SLOTS) {
        struct share *share = run_share(run, calls_find_owner(run->replica, slot));
        bytes_put_u32(&share->claims, claim_of_slot(slot));
        run_add_piece(run, share, &whole);
        return;
    }
    for (uint32_t shard = 0; shard < LIMIT_SHARDS; shard++) {
        if (!catalog->shards[shard].exists) {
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

/* ---- By keys ---- */

/* Where the keys are among the arguments. */
struct layout {
    uint32_t first;
    uint32_t count;
    uint32_t step;
    bool has_ids; /* one for each key follows the keys */
};

static struct piece cut_piece(const struct run *run, const struct command_arguments *arguments,
                              const struct layout *layout, uint32_t from, uint32_t to)
{
    size_t count = (size_t)(to - from) * layout->step;
    struct slice *words = run_words(run, layout->first + 2 * count);
    const struct slice *keys = arguments->slices + layout->first + (size_t)from * layout->step;
    memcpy(words, arguments->slices, layout->first * sizeof(*words));
    memcpy(words + layout->first, keys, count * sizeof(*words));
    if (layout->has_ids) {
        memcpy(words + layout->first + count, keys + layout->count, count * sizeof(*words));
    }
    return (struct piece){arguments, words,
                          layout->first + (uint32_t)count * (layout->has_ids ? 2 : 1)};
}

/* Consecutive keys of one shard make a piece, so the replies come in the order of the keys. */
static void split_by_keys(struct run *run, const struct command *command,
                          const struct command_arguments *arguments, const struct layout *layout)
{
    (void)run_add_step(run, 0, command->merge);
    struct share *share = NULL;
    for (uint32_t from = 0, to = 0; to <= layout->count; to++) {
        struct share *next = NULL;
        if (to < layout->count) {
            struct slice key = arguments->slices[layout->first + (size_t)to * layout->step];
            next = run_claim(run, key);
            next->command_flags |= command->flags;
            if (run->form == RUN_VALIDATED) {
                call_key_put(&next->keys,
                             &(struct call_key){.database = arguments->database, .name = key});
            }
        }
        if (next != share && share != NULL) {
            const struct piece piece = cut_piece(run, arguments, layout, from, to);
            run_add_piece(run, share, &piece);
            from = to;
        }
        share = next;
    }
}

bool run_split_check(const struct command *command, const struct command_arguments *arguments,
                     struct reply *reply, struct stream_read *read)
{
    struct command_context context = run_context(command, arguments, NULL, reply);
    bool ends[2];
    if (command->merge == MERGE_STREAMS || command->across == ACROSS_GROUP_READ) {
        return command_read_stream_options(&context, read);
    }
    if (command->across == ACROSS_LIST_MOVE) {
        return command_read_move(&context, &ends[0], &ends[1]);
    }
    return command->key_step != 2 || command_check_pairs(&context);
}

void run_split(struct run *run, const struct command *command,
               const struct command_arguments *arguments)
{
    struct buf error = {0};
    struct stream_read read = {.keys_count = 0};
    if (command->across == ACROSS_ALL_SHARDS) {
        split_for_all(run, command, arguments);
    } else if (!run_split_check(command, arguments, &(struct reply){.out = &error}, &read)) {
        (void)run_share(run, run->shares_count > 0 ? run->shares[0]->shard : SHARD_FIRST);
        run_add_local_step(run, buf_slice(&error));
        buf_deinit(&error);
    } else if (command->id == COMMAND_XREAD) {
        split_by_keys(run, command, arguments,
                      &(struct layout){read.streams, read.keys_count, 1, true});
    } else {
        uint32_t step = (uint32_t)command->key_step;
        split_by_keys(run, command, arguments,
                      &(struct layout){1, (arguments->count - 1) / step, step, false});
    }
}
