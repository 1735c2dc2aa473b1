/* entry_payload.c -- the payload of COMMAND entries; the layout is in the header.
 *
 * Reading trusts nothing: forwarded batches come from the network, entries from disks.
 */
#include "wire/entry_payload.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/limits.h"
#include "base/mem.h"
#include "wire/entry_skip.h"
#include "wire/shard/shard_step.h"

enum { ARGUMENTS_CAPACITY_MIN = 8 };
/* Beyond any database with what may be added to it. */
enum { DATABASE_END = 2 * BATCH_IS_FOR_SHARD };
_Static_assert((LIMIT_DATABASES & (LIMIT_DATABASES - 1)) == 0, "each has a bit");

/* Offsets of the entry header's fields. */
enum { HEADER_DATA_AT = 2, HEADER_BATCHES_AT = 4, HEADER_STAMP_AT = 8, HEADER_SEED_AT = 16 };

void command_number_put(struct buf *out, const struct command_number *number)
{
    bytes_put_u8(out, (uint8_t)(number->protocol + 16 * number->history));
    bytes_put_u64(out, number->number);
    buf_append_slice(out, number->id);
}

bool command_number_read(struct slice bytes, struct command_number *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    uint8_t first = bytes_get_u8(&reader);
    struct command_number number = {.protocol = first % 16, .history = first / 16};
    number.number = bytes_get_u64(&reader);
    if (reader.bad || number.number == 0 || bytes_left(&reader) == 0) {
        return false;
    }
    number.id = bytes_get_bytes(&reader, bytes_left(&reader));
    *out = number;
    return true;
}

void batch_put_command_with(struct buf *commands, uint32_t database, const struct slice *arguments,
                            uint32_t arguments_count, const struct command_tail *tail)
{
    bool is_numbered = tail->number.bytes != NULL;
    bool names_user = tail->user.bytes != NULL;
    ASSERT(arguments_count > 0);
    ASSERT(database < DATABASE_END && (database & (BATCH_NAMES_USER | BATCH_IS_NUMBERED)) == 0);
    bytes_put_varint(commands, database | (names_user ? BATCH_NAMES_USER : 0) |
                                   (is_numbered ? BATCH_IS_NUMBERED : 0));
    bytes_put_varint(commands, (uint64_t)arguments_count + is_numbered + names_user);
    bytes_put_slices(commands, arguments, arguments_count);
    if (is_numbered) {
        bytes_put_slice(commands, tail->number);
    }
    if (names_user) {
        bytes_put_slice(commands, tail->user);
    }
}

void batch_put_command(struct buf *commands, uint32_t database, const struct slice *arguments,
                       uint32_t arguments_count)
{
    static const struct command_tail none;
    batch_put_command_with(commands, database, arguments, arguments_count, &none);
}

void batch_put_command_of(struct buf *commands, uint32_t database, const struct slice *arguments,
                          uint32_t arguments_count, struct slice user)
{
    batch_put_command_with(commands, database, arguments, arguments_count,
                           &(struct command_tail){.user = user});
}

void batch_put_command_again(struct buf *commands, struct slice command, uint32_t flags)
{
    const uint64_t replaced = BATCH_FOLLOWS | BATCH_IS_FULL | BATCH_LACKS_REPLICAS |
                              BATCH_DISK_IS_LOW | BATCH_IS_REDIS_7_0;
    struct bytes_reader reader = bytes_reader_of(command);
    bytes_put_varint(commands, (bytes_get_varint(&reader) & ~replaced) | flags);
    buf_append_slice(commands, bytes_get_bytes(&reader, bytes_left(&reader)));
}

void batch_put_header(struct buf *out, const struct batch_header *header)
{
    bytes_put_u64(out, header->origin);
    bytes_put_u64(out, header->incarnation);
    bytes_put_u64(out, header->sequence);
    bytes_put_u32(out, header->commands_count);
    bytes_put_u32(out, header->commands_bytes);
}

enum { MANTISSA_BITS = 10, STRING_SHIFT = 3, FLAGS_UNUSED = 6, VALUES_RULE_SHIFT = 10 };

void entry_header_set_values_rule(struct entry_header *header, uint64_t rule)
{
    ASSERT(rule <= ENTRY_VALUES_RULE_MAX);
    header->seed &= ~((uint64_t)ENTRY_VALUES_RULE_MAX << VALUES_RULE_SHIFT);
    header->seed |= rule << VALUES_RULE_SHIFT;
}

uint64_t entry_header_values_rule(const struct entry_header *header)
{
    return header->seed >> VALUES_RULE_SHIFT & ENTRY_VALUES_RULE_MAX;
}

/* The spare megabytes are a floating-point number: a 4-bit exponent above a 6-bit mantissa. */
enum { SPARE_SHIFT = 15, SPARE_CODE_MAX = 1023, SPARE_STEPS = 64 };

static uint64_t decode_spare(uint64_t code)
{
    return ((SPARE_STEPS + code % SPARE_STEPS) << (code / SPARE_STEPS)) - SPARE_STEPS;
}

void entry_header_set_spare_mb(struct entry_header *header, uint64_t megabytes)
{
    uint64_t code = 0;
    for (uint64_t bit = (SPARE_CODE_MAX + 1) / 2; bit > 0; bit /= 2) {
        code += decode_spare(code + bit) <= megabytes ? bit : 0;
    }
    header->seed &= ~((uint64_t)SPARE_CODE_MAX << SPARE_SHIFT);
    header->seed |= code << SPARE_SHIFT;
}

uint64_t entry_header_spare_mb(const struct entry_header *header)
{
    return decode_spare(header->seed >> SPARE_SHIFT & SPARE_CODE_MAX);
}

enum { WEIGHS_LONG_BIT = 1 << 25 };

void entry_header_set_weighs_long(struct entry_header *header, bool weighs)
{
    header->seed = (header->seed & ~(uint64_t)WEIGHS_LONG_BIT) | (weighs ? WEIGHS_LONG_BIT : 0);
}

bool entry_header_weighs_long(const struct entry_header *header)
{
    return (header->seed & WEIGHS_LONG_BIT) != 0;
}

static uint16_t shorten(uint64_t number)
{
    uint64_t exponent = 0;
    for (; number >> MANTISSA_BITS != 0; number >>= 1) {
        exponent++;
    }
    return (uint16_t)(exponent << MANTISSA_BITS | number);
}

/* Replaces the high bits of a seed with the hash that shows that the seed holds a lead. */
static uint64_t sign_seed(uint64_t seed, int64_t stamp_ms)
{
    enum { SIGNED_BITS = 34 };
    const uint64_t low = seed % (UINT64_C(1) << SIGNED_BITS);
    return hash_mix(low, (uint64_t)stamp_ms) << SIGNED_BITS | low;
}

void entry_payload_set_header(uint8_t *at, const struct entry_header *header)
{
    memset(at, 0, ENTRY_PAYLOAD_HEADER_BYTES);
    at[0] = (uint8_t)(header->kind + 1);
    ASSERT(header->string_bytes_max <= LIMIT_BULK_BYTES);
    uint32_t logarithm = 0;
    while (UINT64_C(1) << logarithm < header->string_bytes_max) {
        logarithm++;
    }
    at[1] = (uint8_t)(logarithm << STRING_SHIFT | header->keeps_due);
    uint16_t data = shorten(header->data_bytes_max);
    at[HEADER_DATA_AT] = (uint8_t)data;
    at[HEADER_DATA_AT + 1] = (uint8_t)(data >> 8);
    bytes_set_u32(at + HEADER_BATCHES_AT, header->batches_count);
    bytes_set_u64(at + HEADER_STAMP_AT, (uint64_t)header->stamp_ms);
    ASSERT(header->lead_ms <= ENTRY_LEAD_MS_MAX);
    const uint64_t with_lead = (header->seed & ~(uint64_t)ENTRY_LEAD_MS_MAX) | header->lead_ms;
    bytes_set_u64(at + HEADER_SEED_AT,
                  header->lead_ms == 0 ? header->seed : sign_seed(with_lead, header->stamp_ms));
}

void entry_payload_put_check(struct buf *out, const struct entry_header *header,
                             const struct entry_check *check)
{
    ASSERT(header->kind == ENTRY_CHECK);
    ASSERT(header->batches_count == 0);
    ASSERT(check->rows_count <= LIMIT_MEMBERS);
    ASSERT(check->index > 0 || check->rows_count == 0);
    entry_payload_set_header(buf_reserve(out, ENTRY_PAYLOAD_HEADER_BYTES), header);
    buf_commit(out, ENTRY_PAYLOAD_HEADER_BYTES);
    bytes_put_u64(out, check->index);
    bytes_put_u32(out, check->rows_count);
    bytes_put_u32(out, 0);
    for (uint32_t i = 0; i < check->rows_count; i++) {
        ASSERT(check->rows[i].member > (i == 0 ? 0 : check->rows[i - 1].member));
        bytes_put_u64(out, check->rows[i].member);
        bytes_put_u64(out, check->rows[i].hash);
    }
}

void entry_payload_put_settings(struct buf *out, const struct entry_header *header,
                                const struct entry_settings *settings)
{
    ASSERT(header->kind == ENTRY_SETTINGS);
    ASSERT(header->batches_count == 0);
    ASSERT(settings->level > 0);
    entry_payload_set_header(buf_reserve(out, ENTRY_PAYLOAD_HEADER_BYTES), header);
    buf_commit(out, ENTRY_PAYLOAD_HEADER_BYTES);
    bytes_put_u32(out, settings->level | (uint32_t)settings->json << 16 |
                           (uint32_t)settings->redis_compat << 24);
    bytes_put_u32(out, 0);
    bytes_put_u64(out, (uint64_t)settings->epoch_ms);
}

void entry_payload_put_script(struct buf *out, const struct entry_header *header,
                              const struct entry_script *script)
{
    ASSERT(header->kind == ENTRY_SCRIPT);
    ASSERT(header->batches_count == 0);
    entry_payload_set_header(buf_reserve(out, ENTRY_PAYLOAD_HEADER_BYTES), header);
    buf_commit(out, ENTRY_PAYLOAD_HEADER_BYTES);
    bytes_put_u64(out, script->index);
    bytes_put_u32(out, script->part);
    bytes_put_u32(out, script->ends ? 1 : 0);
}

static bool is_known(enum entry_kind kind)
{
    switch (kind) {
    case ENTRY_BATCHES:
    case ENTRY_CHECK:
    case ENTRY_SETTINGS:
    case ENTRY_SCRIPT:
    case ENTRY_SKIP:
    case ENTRY_SHARD:
        return true;
    }
    return false;
}

enum result entry_payload_get_header(struct bytes_reader *reader, struct entry_header *out)
{
    struct bytes_reader copy = *reader;
    struct slice header = bytes_get_bytes(&copy, ENTRY_PAYLOAD_HEADER_BYTES);
    if (copy.bad) {
        return RESULT_CORRUPT;
    }
    const uint8_t *at = header.bytes;
    enum entry_kind kind = (enum entry_kind)(at[0] - 1);
    if (!is_known(kind)) {
        return RESULT_VERSION;
    }
    uint32_t batches_count = bytes_read_u32(at + HEADER_BATCHES_AT);
    uint64_t data = at[HEADER_DATA_AT] | (uint64_t)at[HEADER_DATA_AT + 1] << 8;
    uint64_t data_bytes_max = (data % (1 << MANTISSA_BITS)) << (data >> MANTISSA_BITS);
    uint32_t logarithm = at[1] >> STRING_SHIFT;
    if ((at[1] & FLAGS_UNUSED) != 0 || shorten(data_bytes_max) != data ||
        batches_count > bytes_left(&copy) / BATCH_HEADER_BYTES ||
        (kind != ENTRY_BATCHES && (batches_count > 0 || data > 0 || logarithm > 0))) {
        return RESULT_CORRUPT;
    }
    out->kind = kind;
    out->keeps_due = (at[1] & 1) != 0;
    out->string_bytes_max = logarithm == 0 ? 0 : UINT64_C(1) << logarithm;
    out->batches_count = batches_count;
    out->data_bytes_max = data_bytes_max;
    out->stamp_ms = (int64_t)bytes_read_u64(at + HEADER_STAMP_AT);
    out->seed = bytes_read_u64(at + HEADER_SEED_AT);
    out->lead_ms =
        out->seed == sign_seed(out->seed, out->stamp_ms) ? out->seed & ENTRY_LEAD_MS_MAX : 0;
    *reader = copy;
    return RESULT_OK;
}

enum result entry_payload_get_check(struct bytes_reader *reader, struct entry_check *out)
{
    struct bytes_reader copy = *reader;
    struct entry_check check = {.index = bytes_get_u64(&copy), .rows_count = bytes_get_u32(&copy)};
    uint32_t zero = bytes_get_u32(&copy);
    if (copy.bad || zero != 0 || check.rows_count > LIMIT_MEMBERS ||
        (check.index == 0 && check.rows_count > 0)) {
        return RESULT_CORRUPT;
    }
    uint64_t member_before = 0;
    for (uint32_t i = 0; i < check.rows_count; i++) {
        check.rows[i].member = bytes_get_u64(&copy);
        check.rows[i].hash = bytes_get_u64(&copy);
        if (copy.bad || check.rows[i].member <= member_before) {
            return RESULT_CORRUPT;
        }
        member_before = check.rows[i].member;
    }
    if (bytes_left(&copy) > 0) {
        return RESULT_CORRUPT;
    }
    *out = check;
    *reader = copy;
    return RESULT_OK;
}

enum result entry_payload_get_settings(struct bytes_reader *reader, struct entry_settings *out)
{
    struct bytes_reader copy = *reader;
    uint32_t both = bytes_get_u32(&copy);
    struct entry_settings settings = {.level = both & 0xffff,
                                      .json = (enum entry_json)(both >> 16 & 0xff),
                                      .redis_compat = (uint8_t)(both >> 24)};
    uint32_t zero = bytes_get_u32(&copy);
    settings.epoch_ms = (int64_t)bytes_get_u64(&copy);
    if (copy.bad || zero != 0 || settings.level == 0 || bytes_left(&copy) > 0) {
        return RESULT_CORRUPT;
    }
    *out = settings;
    *reader = copy;
    return RESULT_OK;
}

static bool are_too_new(const struct entry_settings *settings)
{
    return settings->level > LEVEL_LATEST || settings->json > ENTRY_JSON_NO ||
           settings->redis_compat > ENTRY_REDIS_COMPAT_MAX;
}

enum result entry_payload_get_script(struct bytes_reader *reader, struct entry_script *out)
{
    struct bytes_reader copy = *reader;
    struct entry_script script = {.index = bytes_get_u64(&copy), .part = bytes_get_u32(&copy)};
    uint32_t ends = bytes_get_u32(&copy);
    if (copy.bad || script.index == 0 || ends > 1 || bytes_left(&copy) > 0) {
        return RESULT_CORRUPT;
    }
    script.ends = ends == 1;
    *out = script;
    *reader = copy;
    return RESULT_OK;
}

enum result batch_get_header(struct bytes_reader *reader, struct batch_header *out,
                             struct slice *commands)
{
    struct bytes_reader copy = *reader;
    struct batch_header header = {0};
    header.origin = bytes_get_u64(&copy);
    header.incarnation = bytes_get_u64(&copy);
    header.sequence = bytes_get_u64(&copy);
    header.commands_count = bytes_get_u32(&copy);
    header.commands_bytes = bytes_get_u32(&copy);
    struct slice bytes = bytes_get_bytes(&copy, header.commands_bytes);
    if (copy.bad) {
        return RESULT_CORRUPT;
    }
    *out = header;
    *commands = bytes;
    *reader = copy;
    return RESULT_OK;
}

static enum result judge_batches(struct bytes_reader *reader, uint32_t batches_count)
{
    struct batch_header header;
    struct slice commands;
    enum result result = RESULT_OK;
    for (uint32_t i = 0; i < batches_count && result == RESULT_OK; i++) {
        result = batch_get_header(reader, &header, &commands);
    }
    return result == RESULT_OK && bytes_left(reader) > 0 ? RESULT_CORRUPT : result;
}

enum result entry_payload_judge(struct slice payload)
{
    struct bytes_reader reader = bytes_reader_of(payload);
    struct entry_header header;
    struct entry_check check;
    struct entry_settings settings;
    struct entry_script script;
    enum result result = entry_payload_get_header(&reader, &header);
    if (result != RESULT_OK) {
        return result;
    }
    switch (header.kind) {
    case ENTRY_BATCHES:
        return judge_batches(&reader, header.batches_count);
    case ENTRY_CHECK:
        return entry_payload_get_check(&reader, &check);
    case ENTRY_SETTINGS:
        result = entry_payload_get_settings(&reader, &settings);
        return result == RESULT_OK && are_too_new(&settings) ? RESULT_VERSION : result;
    case ENTRY_SCRIPT:
        return entry_payload_get_script(&reader, &script);
    case ENTRY_SKIP:
        return entry_skip_get(&reader, &(struct command_position){0, 0});
    case ENTRY_SHARD:
        return shard_step_decode(&reader, &(struct shard_step){.move = 0});
    }
    return RESULT_VERSION;
}

void command_arguments_deinit(struct command_arguments *arguments)
{
    mem_free(arguments->slices);
    *arguments = (struct command_arguments){0};
}

/* What stands behind the arguments of a command. */
static uint32_t count_tail(uint32_t database)
{
    return (uint32_t)((database & BATCH_NAMES_USER) != 0) +
           (uint32_t)((database & BATCH_IS_NUMBERED) != 0);
}

/* Reads the numbers in front of a command's arguments. */
static inline bool get_command_header(struct bytes_reader *reader, uint32_t *database,
                                      uint32_t *count)
{
    uint64_t read_database = bytes_get_varint(reader);
    uint64_t read_count = bytes_get_varint(reader);
    /* An argument takes a byte at least, so a count over the bytes left is a lie. */
    if (reader->bad || read_database >= DATABASE_END || read_count == 0 ||
        read_count > bytes_left(reader) || read_count > UINT32_MAX) {
        return false;
    }
    if (read_count <= count_tail((uint32_t)read_database)) {
        return false; /* a user, or a number, of no command */
    }
    *database = (uint32_t)read_database;
    *count = (uint32_t)read_count;
    return true;
}

/* Grows with the arguments that were found, not with the count that was announced. */
static void grow_arguments(struct command_arguments *arguments)
{
    uint32_t capacity = arguments->capacity;
    ASSERT(capacity <= UINT32_MAX / 2);
    capacity = capacity < ARGUMENTS_CAPACITY_MIN ? ARGUMENTS_CAPACITY_MIN : capacity * 2;
    arguments->slices = mem_realloc(arguments->slices, capacity * sizeof(*arguments->slices));
    arguments->capacity = capacity;
}

/* The usual command, which every node reads several times: it has no flags, its arguments fit, and
 * their sizes take one or two bytes. False: it is another one, and only the slices were changed. */
static inline bool get_plain_command(struct bytes_reader *commands,
                                     struct command_arguments *arguments)
{
    enum { ONE_BYTE_END = 0x80 };
    const uint8_t *at = commands->at;
    const uint8_t *const end = commands->end;
    if (commands->bad || end - at < 2 || at[0] >= LIMIT_DATABASES || at[1] == 0 ||
        at[1] >= ONE_BYTE_END || at[1] > arguments->capacity) {
        return false;
    }
    const uint32_t database = *at++;
    const uint32_t count = *at++;
    struct slice *const slices = arguments->slices;
    for (uint32_t i = 0; i < count; i++) {
        if (at == end) {
            return false;
        }
        size_t size = *at++;
        if (size >= ONE_BYTE_END) {
            if (at == end || *at == 0 || *at >= ONE_BYTE_END) {
                return false;
            }
            size += (*at++ - 1u) * (size_t)ONE_BYTE_END;
        }
        if (size > (size_t)(end - at)) {
            return false;
        }
        slices[i] = (struct slice){at, size};
        at += size;
    }
    *arguments = (struct command_arguments){
        .slices = slices, .capacity = arguments->capacity, .count = count, .database = database};
    commands->at = at;
    return true;
}

static __attribute__((noinline)) enum result get_any_command(struct bytes_reader *commands,
                                                             struct command_arguments *arguments)
{
    struct bytes_reader copy = *commands;
    uint32_t database;
    uint32_t count;
    if (!get_command_header(&copy, &database, &count)) {
        return RESULT_CORRUPT;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct slice argument = bytes_get_slice(&copy);
        if (copy.bad) {
            return RESULT_CORRUPT;
        }
        if (i == arguments->capacity) {
            grow_arguments(arguments);
        }
        arguments->slices[i] = argument;
    }
    arguments->database = database % LIMIT_DATABASES;
    arguments->is_full = (database & BATCH_IS_FULL) != 0;
    arguments->lacks_replicas = (database & BATCH_LACKS_REPLICAS) != 0;
    arguments->is_disk_low = (database & BATCH_DISK_IS_LOW) != 0;
    arguments->is_redis_7_0 = (database & BATCH_IS_REDIS_7_0) != 0;
    arguments->may_block = (database & BATCH_MAY_BLOCK) != 0;
    arguments->follows = (database & BATCH_FOLLOWS) != 0;
    arguments->is_for_shard = (database & BATCH_IS_FOR_SHARD) != 0;
    arguments->names_user = (database & BATCH_NAMES_USER) != 0;
    arguments->is_numbered = (database & BATCH_IS_NUMBERED) != 0;
    arguments->count = count - count_tail(database);
    arguments->user = arguments->names_user ? arguments->slices[count - 1] : slice_of(NULL, 0);
    arguments->number =
        arguments->is_numbered ? arguments->slices[arguments->count] : slice_of(NULL, 0);
    commands->at = copy.at;
    return RESULT_OK;
}

enum result batch_get_command(struct bytes_reader *commands, struct command_arguments *arguments)
{
    return get_plain_command(commands, arguments) ? RESULT_OK
                                                  : get_any_command(commands, arguments);
}

enum result batch_validate(const struct batch_header *header, struct slice commands,
                           uint64_t *arguments_count)
{
    *arguments_count = 0;
    if (header->commands_bytes != commands.size) {
        return RESULT_CORRUPT;
    }
    struct bytes_reader reader = bytes_reader_of(commands);
    for (uint32_t i = 0; i < header->commands_count; i++) {
        uint32_t database;
        uint32_t count;
        if (!get_command_header(&reader, &database, &count)) {
            return RESULT_CORRUPT;
        }
        for (uint32_t j = 0; j < count; j++) {
            (void)bytes_get_slice(&reader);
        }
        if (reader.bad) {
            return RESULT_CORRUPT;
        }
        *arguments_count += count;
    }
    return bytes_left(&reader) == 0 ? RESULT_OK : RESULT_CORRUPT;
}
