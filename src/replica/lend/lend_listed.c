/* lend_listed.c -- keys that KEYS or SCAN has listed, which need not be lent.
 *
 * Such a key exists, and the lock of its listing covers it. So DEL only adds its name to the
 * effects, and a read only needs the shard's reply. Any other command has the key lent, and from
 * the next pass on nothing here applies to it.
 *
 * A record is u8 marks, u8 shard, u8 database, and a slice with the name.
 */
#include "base/hash.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "command/command_keys.h"
#include "kv/keyspace/keyspace_peek.h"
#include "replica/lend/lend_internal.h"
#include "wire/reply_reader.h"

enum { AT_MARKS, AT_SHARD, AT_DATABASE, AT_NAME };
enum { MARK_DELETED = 1 << 0, MARK_READ = 1 << 1 };

enum {
    /* A guessing pass goes on for so much longer with each listed key that it reads. */
    KEY_GUESS_COMMANDS = 16,
    KEY_GUESS_STEPS = 4000,
    DELETION_STEPS = 40,
};

/* ---- The table ---- */

static uint32_t hash_key(const struct lend_scratch *scratch, uint32_t database, struct slice name)
{
    return (uint32_t)hash_bytes(scratch->seed + database, name);
}

static uint8_t *record_at(const struct listed_keys *listed, uint64_t place)
{
    return listed->records.bytes + (uint32_t)place - 1;
}

/* Returns the place of a key, or the free one where it belongs. */
static uint64_t *find_place(const struct listed_keys *listed, uint32_t hash, uint32_t database,
                            struct slice name)
{
    for (uint32_t at = hash;; at++) {
        uint64_t *place = &listed->places[at & (listed->capacity - 1)];
        if (*place == 0) {
            return place;
        }
        if (*place >> 32 != hash) {
            continue;
        }
        const uint8_t *record = record_at(listed, *place);
        struct bytes_reader reader = bytes_reader_of(slice_of(
            record + AT_NAME, buf_size(&listed->records) - ((uint32_t)*place - 1) - AT_NAME));
        if (record[AT_DATABASE] == database && slice_equals(bytes_get_slice(&reader), name)) {
            return place;
        }
    }
}

static void reserve(struct listed_keys *listed, uint64_t count)
{
    uint32_t capacity = max_u32(listed->capacity, 16);
    while (capacity / 4 * 3 < listed->count + count) {
        capacity *= 2;
    }
    if (capacity == listed->capacity) {
        return;
    }
    uint64_t *places = mem_alloc_zeroed(capacity, sizeof(*places));
    for (uint32_t i = 0; i < listed->capacity; i++) {
        uint32_t at = (uint32_t)(listed->places[i] >> 32);
        while (listed->places[i] != 0 && places[at & (capacity - 1)] != 0) {
            at++;
        }
        places[at & (capacity - 1)] |= listed->places[i];
    }
    mem_free(listed->places);
    listed->places = places;
    listed->capacity = capacity;
}

void lend_note_listed(struct lend_scratch *scratch, const struct lender *lender,
                      const struct command_context *run, size_t start)
{
    struct listed_keys *listed = &scratch->listed;
    const enum command_id id = run->command->id;
    const struct slice out = buf_slice(run->reply->out);
    struct slice reply = slice_of(out.bytes + start, out.size - start);
    if (!command_has(run->command, TRAIT_LISTS_KEYS) || !run->is_in_script || listed->is_off ||
        scratch->is_guessing || scratch->is_stopped || reply_is_error(reply, "") ||
        buf_size(&listed->records) + reply.size > INT32_MAX ||
        !lend_afford(scratch, 4 * reply.size)) {
        return;
    }
    if (id == COMMAND_SCAN) {
        (void)reply_take(&reply);
        (void)reply_take(&reply);
    }
    const uint64_t count = min_u64(reply_take(&reply).count, out.size - start);
    struct pause_scope scope = meter_pause_scope(run->meter);
    struct pause_scope *outer = pause_enter(&scope);
    reserve(listed, count);
    for (uint64_t i = 0; i < count; i++) {
        const struct slice name = reply_take(&reply).text;
        const uint32_t hash = hash_key(scratch, run->database, name);
        uint64_t *place = find_place(listed, hash, run->database, name);
        if (*place == 0) {
            const uint8_t head[AT_NAME] = {0, (uint8_t)lender->shard, (uint8_t)run->database};
            *place = (uint64_t)hash << 32 | (buf_size(&listed->records) + 1);
            buf_append(&listed->records, head, sizeof(head));
            bytes_put_slice(&listed->records, name);
            listed->count++;
        }
        pause_after(PAUSE_ELEMENT_BYTES);
    }
    (void)pause_enter(outer);
}

void lend_forget_listed(struct lend_scratch *scratch)
{
    buf_deinit(&scratch->listed.records);
    mem_free(scratch->listed.places);
    scratch->listed = (struct listed_keys){.places = NULL};
}

/* Returns the record of a listed key, unless the key is lent or wanted. */
static uint8_t *find_record(const struct lend_scratch *scratch, uint32_t database,
                            struct slice name)
{
    const struct listed_keys *listed = &scratch->listed;
    const struct lent_key *key = lent_keys_find(&scratch->lent, database, name);
    if (listed->count == 0 || (key != NULL && (key->lender != NULL || key->is_guessed))) {
        return NULL;
    }
    const uint64_t place = *find_place(listed, hash_key(scratch, database, name), database, name);
    return place == 0 ? NULL : record_at(listed, place);
}

bool lend_has_deleted(const struct lend_scratch *scratch, uint32_t database, struct slice name)
{
    const uint8_t *record = find_record(scratch, database, name);
    if (record != NULL) {
        return (record[AT_MARKS] & MARK_DELETED) != 0;
    }
    const struct lent_key *key = lent_keys_find(&scratch->lent, database, name);
    return key != NULL && key->history != 0 && !key->is_stub && !key->is_guessed &&
           keyspace_peek(scratch->keyspace, database, name) == NULL;
}

/* ---- Commands ---- */

static void delete_key(struct lend_scratch *scratch, struct routed *routed, uint8_t *record)
{
    const bool exists = (record[AT_MARKS] & MARK_DELETED) == 0;
    if (exists) {
        record[AT_MARKS] |= MARK_DELETED;
        lend_log_deletion(scratch, lend_find_lender(scratch, record[AT_SHARD]), routed);
        scratch->history = hash_mix(scratch->history, routed->id);
    }
    command_charge(routed->run, DELETION_STEPS);
    reply_integer(routed->run->reply, exists);
}

static void read_key(struct lend_scratch *scratch, struct routed *routed, uint8_t *record)
{
    lend_read_listed(scratch, lend_find_lender(scratch, record[AT_SHARD]), routed);
    if ((record[AT_MARKS] & MARK_READ) == 0) {
        record[AT_MARKS] |= MARK_READ;
        scratch->guess_commands_end += KEY_GUESS_COMMANDS;
        scratch->guess_steps_end += KEY_GUESS_STEPS;
    }
}

bool lend_run_on_listed(struct lend_scratch *scratch, struct routed *routed)
{
    const struct command_context *run = routed->run;
    const struct command *command = run->command;
    const bool deletes = command_has(command, TRAIT_DELETES_KEYS);
    if (scratch->listed.count == 0 || (!deletes && command->class != COMMAND_CLASS_READ)) {
        return false;
    }
    uint8_t *record = NULL;
    uint32_t count = 0;
    struct command_keys keys;
    command_keys_begin_exact(&keys, command, run->arguments, run->arguments_count);
    for (struct command_key key; command_keys_next(&keys, &key); count++) {
        record = record != NULL ? record
                                : find_record(scratch, run->database, run->arguments[key.argument]);
    }
    if (record == NULL || keys.is_broken || (count > 1 && command->across != ACROSS_SPLIT) ||
        (count == 1 && !deletes && (record[AT_MARKS] & MARK_DELETED) != 0)) {
        return false;
    }
    if (count > 1) {
        lend_run_in_pieces(scratch, run);
    } else {
        lend_identify(scratch, routed);
        (deletes ? delete_key : read_key)(scratch, routed, record);
    }
    return true;
}
