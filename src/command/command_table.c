/* command_table.c -- the commands (commands.h) as a table, and how one is found in it. */
#include "command/command.h"

#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/level.h"
#include "command/command_handlers.h"
#include "command/command_search.h"
#include "command/command_support.h"

#define READ COMMAND_CLASS_READ
#define WRITE COMMAND_CLASS_WRITE
#define NODE COMMAND_CLASS_NODE

#define WR COMMAND_FLAG_WRITE
#define RD COMMAND_FLAG_READONLY
#define OOM COMMAND_FLAG_DENYOOM
#define ADMIN COMMAND_FLAG_ADMIN
#define NOSCRIPT COMMAND_FLAG_NOSCRIPT
#define STALE COMMAND_FLAG_STALE
#define ANYTIME (COMMAND_FLAG_LOADING | COMMAND_FLAG_STALE)
#define BLOCKING COMMAND_FLAG_BLOCKING
#define FAST COMMAND_FLAG_FAST
#define OPEN (COMMAND_FLAG_NO_AUTH | COMMAND_FLAG_ALLOW_BUSY)
#define BUSY COMMAND_FLAG_ALLOW_BUSY
#define PROTECTED COMMAND_FLAG_PROTECTED
#define NO_MULTI COMMAND_FLAG_NO_MULTI
#define NO_ASYNC COMMAND_FLAG_NO_ASYNC_LOADING
#define MAY_REPLICATE COMMAND_FLAG_MAY_REPLICATE
#define MOVABLE COMMAND_FLAG_MOVABLEKEYS
#define PUBSUB COMMAND_FLAG_PUBSUB
#define SKIP_MONITOR COMMAND_FLAG_SKIP_MONITOR
#define NO_KEYS COMMAND_FLAG_NO_MANDATORY_KEYS
#define SKIP_SLOWLOG COMMAND_FLAG_SKIP_SLOWLOG

/* Declared like a handler, for that is how rows name it, but there is none. */
#define NO_HANDLER NULL
#define ON_NODE(function) NULL
#define ON_NODE_OR(function, handler) handler

#define ROW(i, n, parent, c, h, a, first, last, step, f, ...)                                      \
    [i] = {.id = (i),                                                                              \
           .name = (n),                                                                            \
           .container = (parent),                                                                  \
           .class = (c),                                                                           \
           .handler = (h),                                                                         \
           .arity = (a),                                                                           \
           .flags = (f),                                                                           \
           .first_key = (first),                                                                   \
           .last_key = (last),                                                                     \
           .key_step = (step),                                                                     \
           __VA_ARGS__},
#define COMMAND(id, name, ...) ROW(COMMAND_##id, name, NULL, __VA_ARGS__)
#define SUBCOMMAND(id, parent, name, ...) ROW(COMMAND_##id, parent "|" name, parent, __VA_ARGS__)
static const struct command commands[COMMAND_ID_COUNT] = {
#include "command/table/commands.h"
};

/*
 * The index from names to rows. A name of at most 24 bytes is folded to lower case by setting bit
 * 5 of every byte and read as three words. Folding makes no other byte a lower-case letter, and the
 * size is compared too. It does make a control byte a '.', so that byte is compared exactly. Open
 * addressing, less than half full; built at the first look-up, the same in every process.
 */
enum { INDEX_SLOTS = 1024, NAME_WORDS = 3, NAME_BYTES_MAX = NAME_WORDS * sizeof(uint64_t) };

struct folded_name {
    uint64_t words[NAME_WORDS];
};

struct index_slot {
    struct folded_name name;
    const struct command *command; /* NULL: free */
    uint32_t name_size;
    uint32_t dot; /* the position of the name's '.'; 0: it has none */
};

static struct index_slot index_slots[INDEX_SLOTS];
static uint32_t subcommands_count[COMMAND_ID_COUNT];
static uint32_t commands_count;

/* The loads overlap, so that they cover a name of any size without a loop. */
static inline struct folded_name fold(const uint8_t *bytes, size_t size)
{
    struct folded_name name = {{0}};
    if (size >= sizeof(uint64_t)) {
        name.words[0] = bytes_read_u64(bytes);
        name.words[1] = bytes_read_u64(bytes + size - sizeof(uint64_t));
        name.words[2] = bytes_read_u64(bytes + (size - sizeof(uint64_t)) / 2);
    } else if (size >= sizeof(uint32_t)) {
        name.words[0] =
            bytes_read_u32(bytes) | (uint64_t)bytes_read_u32(bytes + size - sizeof(uint32_t)) << 32;
    } else {
        name.words[0] = bytes[0] | (uint64_t)bytes[size / 2] << 8 | (uint64_t)bytes[size - 1] << 16;
    }
    for (size_t i = 0; i < NAME_WORDS; i++) {
        name.words[i] |= 0x2020202020202020u;
    }
    return name;
}

static uint32_t slot_of(const struct folded_name *name)
{
    uint64_t mixed = (name->words[0] ^ (name->words[1] >> 3)) * 0x9e3779b97f4a7c15u;
    return (uint32_t)(mixed >> 54);
}

static void add_to_index(const struct command *command)
{
    size_t size = strlen(command->name);
    ASSERT(size <= NAME_BYTES_MAX);
    struct folded_name name = fold((const uint8_t *)command->name, size);
    uint32_t slot = slot_of(&name);
    while (index_slots[slot].command != NULL) {
        slot = (slot + 1) % INDEX_SLOTS;
    }
    index_slots[slot] = (struct index_slot){name, command, (uint32_t)size,
                                            (uint32_t)(strcspn(command->name, ".") % size)};
}

static __attribute__((cold, noinline)) void build_index(void)
{
    enum command_id container = COMMAND_ID_COUNT;
    for (uint32_t i = 0; i < COMMAND_ID_COUNT; i++) {
        if (commands[i].container == NULL) {
            container = commands[i].id;
            add_to_index(&commands[i]);
            commands_count++;
        } else {
            ASSERT(container != COMMAND_ID_COUNT);
            subcommands_count[container]++;
        }
    }
}

const struct command *command_lookup(struct slice name)
{
    if (commands_count == 0) {
        build_index();
    }
    if (name.size == 0 || name.size > NAME_BYTES_MAX) {
        return NULL;
    }
    struct folded_name folded = fold(name.bytes, name.size);
    uint32_t slot = slot_of(&folded);
    for (; index_slots[slot].command != NULL; slot = (slot + 1) % INDEX_SLOTS) {
        const struct index_slot *found = &index_slots[slot];
        if (found->name.words[0] == folded.words[0] && found->name.words[1] == folded.words[1] &&
            found->name.words[2] == folded.words[2] && found->name_size == name.size) {
            return found->dot == 0 || name.bytes[found->dot] == '.' ? found->command : NULL;
        }
    }
    return NULL;
}

uint32_t command_count(void)
{
    if (commands_count == 0) {
        build_index();
    }
    return commands_count;
}

uint32_t command_level(const struct command *command)
{
    return command->level;
}

bool command_runs_script(const struct command *command)
{
    return command->handler == handle_eval || command->handler == handle_evalsha ||
           command->handler == handle_fcall;
}

bool command_replies_alike(const struct command *command)
{
    return !command_has(command, TRAIT_REPLY_VARIES) && !command_searches(command);
}

bool command_tells_of_node(const struct command *command)
{
    return command_has(command, TRAIT_DESCRIBES_NODE) || command_searches(command);
}

const struct command *command_by_id(enum command_id id)
{
    ASSERT(id < COMMAND_ID_COUNT);
    return &commands[id];
}

uint32_t command_subcommands_count(const struct command *container)
{
    (void)command_count();
    return subcommands_count[container->id];
}

const struct command *command_lookup_subcommand(const struct command *container, struct slice name)
{
    size_t prefix = strlen(container->name) + 1;
    for (uint32_t i = 1; i <= command_subcommands_count(container); i++) {
        const struct command *command = &commands[container->id + i];
        if (slice_is_word(name, command->name + prefix)) {
            return command;
        }
    }
    return NULL;
}

const struct command *command_lookup_words(const struct slice *words, uint32_t count)
{
    const struct command *command = command_lookup(words[0]);
    bool goes_on = command != NULL && count > 1 && command_subcommands_count(command) > 0;
    return goes_on ? command_lookup_subcommand(command, words[1]) : command;
}

const struct command *command_lookup_full(struct slice name)
{
    const uint8_t *bar = name.size == 0 ? NULL : memchr(name.bytes, '|', name.size);
    if (bar == NULL) {
        return command_lookup(name);
    }
    size_t prefix = (size_t)(bar - name.bytes);
    const struct command *container = command_lookup(slice_of(name.bytes, prefix));
    if (container == NULL) {
        return NULL;
    }
    return command_lookup_subcommand(container, slice_of(bar + 1, name.size - prefix - 1));
}
