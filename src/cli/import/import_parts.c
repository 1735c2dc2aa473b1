/* import_parts.c -- see import_parts.h. */
#include "cli/import/import_parts.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/rdb.h"
#include "cli/import/import_entries.h"
#include "cli/import/import_load.h"
#include "cli/import/import_shards.h"
#include "cli/import/import_split.h"

/* ---- Commands ---- */

struct sender {
    struct import_target *target;
    uint64_t database;
    struct slice key;
    bool is_temporary; /* the key; each batch renews its time to live */
    uint64_t lost;     /* the report's count before the first part */
    uint64_t weight;   /* of the batch, with the arguments that are gathered for it */
    enum ctl_exit answer;
};

/* Arguments as RESP. */
struct arguments {
    struct buf bytes;
    uint64_t count;
};

static void push(struct arguments *arguments, struct slice text)
{
    struct reply writer = {.out = &arguments->bytes, .protocol = REPLY_RESP2};
    reply_bulk(&writer, text);
    arguments->count++;
}

static void push_word(struct arguments *arguments, const char *word)
{
    push(arguments, slice_of_string(word));
}

static void push_number(struct arguments *arguments, int64_t number)
{
    char digits[NUMBER_INT64_BYTES];
    push(arguments, slice_of(digits, number_format_int64(number, digits)));
}

static void push_id(struct arguments *arguments, struct stream_id id)
{
    char text[IMPORT_ID_TEXT_BYTES];
    push(arguments, import_id_format(id, text));
}

static struct import_target *shard_of(const struct sender *sender)
{
    return import_target_for(sender->target, sender->key);
}

/* Adds "verb key arguments..." to the batch, and frees the arguments. */
static void add(struct sender *sender, struct slice verb, struct arguments *arguments,
                uint64_t *taken)
{
    struct reply writer = {.out = import_target_add(shard_of(sender), sender->database, taken),
                           .protocol = REPLY_RESP2};
    reply_array(&writer, 2 + arguments->count);
    reply_bulk(&writer, verb);
    reply_bulk(&writer, sender->key);
    buf_append_slice(writer.out, buf_slice(&arguments->bytes));
    buf_deinit(&arguments->bytes);
    arguments->count = 0;
}

static void add_with(struct sender *sender, const char *verb, struct slice argument,
                     uint64_t *taken)
{
    struct arguments arguments = {.count = 0};
    push(&arguments, argument);
    add(sender, slice_of_string(verb), &arguments, taken);
}

static bool is_going_well(const struct sender *sender)
{
    return sender->answer == CTL_OK && sender->target->report->lost == sender->lost;
}

static bool flush(struct sender *sender)
{
    if (sender->is_temporary) {
        add_with(sender, "EXPIRE", SLICE_LITERAL("3600"), NULL);
    }
    sender->answer = import_target_flush(sender->target);
    sender->weight = 0;
    return is_going_well(sender);
}

static bool is_full(const struct sender *sender, uint64_t weight)
{
    return sender->weight > 0 && (sender->weight + weight > sender->target->limits.part_max ||
                                  import_target_is_full(sender->target));
}

/* Accounts for the next command, and sends the batch first if the command does not fit into it. */
static bool make_room(struct sender *sender, uint64_t weight)
{
    bool is_good = !is_full(sender, weight) || flush(sender);
    sender->weight += weight;
    return is_good;
}

static struct slice take_piece(const struct sender *sender, struct slice *rest)
{
    uint64_t most = sender->target->limits.whole_max / 2;
    struct slice piece = slice_of(rest->bytes, rest->size < most ? rest->size : (size_t)most);
    *rest = slice_of(rest->bytes + piece.size, rest->size - piece.size);
    return piece;
}

static bool append_all(struct sender *sender, struct slice rest)
{
    bool is_good = true;
    while (is_good && rest.size > 0) {
        add_with(sender, "APPEND", take_piece(sender, &rest), NULL);
        is_good = flush(sender);
    }
    return is_good;
}

/* ---- Values ---- */

struct builder {
    struct sender sender;
    enum rdb_kind kind;
    struct arguments elements; /* for the next command */
    struct arguments fields;   /* their names, if they are hash fields that expire */
    int64_t expiry_ms;         /* of all those fields */
    /* A hash whose fields expire gets one more field until it is renamed, so that it exists. */
    bool has_guard;
    /* The entries of a stream, if its pending entries are too many for one RESTORE. */
    bool claims;
    struct import_ids ids;
};

static const struct {
    const char *add;
    const char *count;
} verbs[RDB_KINDS_COUNT] = {
    [RDB_KIND_STRING] = {"APPEND", "STRLEN"}, [RDB_KIND_LIST] = {"RPUSH", "LLEN"},
    [RDB_KIND_SET] = {"SADD", "SCARD"},       [RDB_KIND_ZSET] = {"ZADD", "ZCARD"},
    [RDB_KIND_HASH] = {"HSET", "HLEN"},       [RDB_KIND_STREAM] = {"XADD", "XLEN"},
};

static void add_gathered(struct builder *builder)
{
    if (builder->elements.count > 0) {
        add(&builder->sender, slice_of_string(verbs[builder->kind].add), &builder->elements, NULL);
    }
    if (builder->fields.count > 0) {
        struct arguments all = {.count = builder->fields.count};
        push_number(&all, builder->expiry_ms);
        push_word(&all, "FIELDS");
        push_number(&all, (int64_t)builder->fields.count);
        buf_append_slice(&all.bytes, buf_slice(&builder->fields.bytes));
        add(&builder->sender, SLICE_LITERAL("HPEXPIREAT"), &all, NULL);
        buf_clear(&builder->fields.bytes);
        builder->fields.count = 0;
    }
}

static bool take_element(void *context, const struct dump_element *element)
{
    struct builder *builder = context;
    if (builder->kind == RDB_KIND_STRING) {
        return append_all(&builder->sender, element->texts[0]);
    }
    uint64_t weight = import_element_weight(element);
    if (builder->kind == RDB_KIND_STREAM || element->expiry_ms != builder->expiry_ms ||
        is_full(&builder->sender, weight)) {
        add_gathered(builder);
    }
    if (!make_room(&builder->sender, weight)) {
        return false;
    }
    if (builder->kind == RDB_KIND_STREAM) {
        push_id(&builder->elements, element->id);
    } else if (builder->kind == RDB_KIND_ZSET) {
        char score[NUMBER_DOUBLE_BYTES];
        push(&builder->elements, slice_of(score, number_format_double(element->score, score)));
    }
    for (uint32_t i = 0; i < element->texts_count; i++) {
        push(&builder->elements, element->texts[i]);
    }
    builder->expiry_ms = element->expiry_ms;
    if (element->expiry_ms != 0) {
        push(&builder->fields, element->texts[0]);
    }
    return true;
}

static bool send_elements(struct builder *builder, const struct import_rdb_item *item)
{
    if (builder->has_guard) {
        push(&builder->elements, builder->sender.key);
        push_word(&builder->elements, "");
    }
    if (!import_elements_visit(item->type, item->value, take_element, builder)) {
        return false;
    }
    add_gathered(builder);
    return flush(&builder->sender);
}

/* ---- Streams ---- */

static bool note_id(void *context, const struct dump_element *element)
{
    struct import_ids *ids = context;
    ids->all = mem_grow(ids->all, ids->count, &ids->capacity, sizeof(*ids->all));
    ids->all[ids->count++] = element->id;
    return true;
}

/* Restores the stream without entries. No other command sets a consumer's times, or makes an entry
 * pending that was deleted. */
static bool send_groups(struct builder *builder, const struct import_entries *stream)
{
    struct sender *sender = &builder->sender;
    struct import_entries empty = *stream;
    empty.nodes = SLICE_LITERAL("\0");
    empty.counters = (struct dump_counters){.length = 0};
    empty.receipts.producers = slice_of(NULL, 0);
    struct buf value = {0};
    const uint8_t type = import_entries_put(&value, &empty, builder->claims ? &builder->ids : NULL);
    struct import_rdb_item item = {.key = sender->key, .type = type, .value = buf_slice(&value)};
    bool fits = import_restore_fits(sender->target, &item);
    if (fits) {
        import_put_restore(import_target_add(shard_of(sender), sender->database, NULL), &item);
    }
    buf_deinit(&value);
    return fits && flush(sender);
}

static bool claim(void *context, const struct import_pending *pending)
{
    enum { CLAIM_WEIGHT = 256 };
    struct sender *sender = context;
    if (!make_room(sender, CLAIM_WEIGHT + pending->group.size + pending->consumer.size)) {
        return false;
    }
    struct arguments arguments = {.count = 0};
    push(&arguments, pending->group);
    if (pending->is_released) {
        push_word(&arguments, "FAIL");
        push_word(&arguments, "IDS");
        push_word(&arguments, "1");
        push_id(&arguments, pending->entry.id);
    } else {
        push(&arguments, pending->consumer);
        push_word(&arguments, "0");
        push_id(&arguments, pending->entry.id);
        push_word(&arguments, "TIME");
        push_number(&arguments, pending->entry.delivered_ms);
    }
    push_word(&arguments, "RETRYCOUNT");
    push_number(&arguments, (int64_t)pending->entry.deliveries);
    push_word(&arguments, "FORCE");
    if (!pending->is_released) {
        push_word(&arguments, "JUSTID");
    }
    add(sender, slice_of_string(pending->is_released ? "XNACK" : "XCLAIM"), &arguments, NULL);
    return true;
}

/* XIDMPRECORD refuses the receipt of a deleted entry. An XADD with REPLAYED stores such a receipt,
 * and adds no entry because its ID is not above the last one. The receipt of a higher ID is left
 * out. */
struct receipt_sender {
    struct sender *sender;
    struct stream_id last;
    struct buf scratch;
};

static bool send_receipt(void *context, const struct stream_receipt *encoded)
{
    enum { RECEIPT_WEIGHT = 256 };
    struct receipt_sender *receipts = context;
    if (stream_id_compare(encoded->id, receipts->last) > 0) {
        return true;
    }
    if (!make_room(receipts->sender,
                   RECEIPT_WEIGHT + encoded->producer.size + encoded->name.size)) {
        return false;
    }
    struct arguments arguments = {.count = 0};
    push_word(&arguments, "IDMP");
    push(&arguments, import_entries_decode(encoded->producer, &receipts->scratch));
    push(&arguments, import_entries_decode(encoded->name, &receipts->scratch));
    push_word(&arguments, "REPLAYED");
    push_id(&arguments, encoded->id);
    push_word(&arguments, "");
    push_word(&arguments, "");
    add(receipts->sender, SLICE_LITERAL("XADD"), &arguments, NULL);
    return true;
}

static bool send_stream(struct builder *builder, const struct import_rdb_item *item)
{
    struct sender *sender = &builder->sender;
    struct bytes_reader reader = bytes_reader_of(item->value);
    struct import_entries stream = import_entries_read(&reader, item->type);
    builder->claims = stream.groups.size > sender->target->limits.whole_max / 2;
    if (builder->claims) {
        (void)import_elements_visit(item->type, item->value, note_id, &builder->ids);
    }
    if (!send_groups(builder, &stream) || !send_elements(builder, item) ||
        (builder->claims && !import_entries_visit_pending(&stream, &builder->ids, claim, sender))) {
        return false;
    }
    struct arguments arguments = {.count = 0};
    push_id(&arguments, stream.counters.last);
    push_word(&arguments, "ENTRIESADDED");
    push_number(&arguments, (int64_t)stream.counters.added);
    push_word(&arguments, "MAXDELETEDID");
    push_id(&arguments, stream.counters.max_deleted);
    add(sender, SLICE_LITERAL("XSETID"), &arguments, NULL);
    struct receipt_sender receipts = {.sender = sender, .last = stream.counters.last};
    const bool is_sent = dump_walk_receipts(&stream.receipts, send_receipt, &receipts);
    buf_deinit(&receipts.scratch);
    return is_sent && flush(sender);
}

/* ---- Values of modules ---- */

static uint64_t weigh(const struct slice *texts, uint32_t count)
{
    uint64_t weight = 0;
    for (uint32_t i = 0; i < count; i++) {
        weight += import_text_weight(texts[i].size);
    }
    return weight;
}

static bool send_part(void *context, const struct slice *words, uint32_t count)
{
    struct sender *sender = context;
    if (!make_room(sender, weigh(words, count))) {
        return false;
    }
    struct reply writer = {.out = import_target_add(shard_of(sender), sender->database, NULL),
                           .protocol = REPLY_RESP2};
    reply_array(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        reply_bulk(&writer, words[i]);
    }
    return true;
}

static bool send_module(struct sender *sender, const struct import_rdb_item *item)
{
    const struct import_splitter splitter = {sender->key, sender->target->limits.part_max / 2,
                                             send_part, sender};
    return import_split(&splitter, item) && flush(sender);
}

/* ---- Keys ---- */

/* Eviction, a FLUSHALL or a duplicate member would otherwise leave a short value unnoticed. name is
 * the temporary key. */
static bool is_complete(struct builder *builder, const char *name, const struct import_size *size)
{
    char database[NUMBER_INT64_BYTES + 1];
    struct sender *sender = &builder->sender;
    database[number_format_uint64(sender->database, database)] = '\0';
    const char *select[] = {"SELECT", database};
    const char *count[] = {builder->has_guard ? "HEXISTS" : verbs[builder->kind].count, name, name};
    uint64_t wanted = builder->kind == RDB_KIND_STRING ? size->text_max : size->elements;
    redisReply *selected = import_target_ask(shard_of(sender), 2, select);
    redisReply *found =
        selected == NULL ? NULL
                         : import_target_ask(shard_of(sender), builder->has_guard ? 3 : 2, count);
    bool is_equal = found != NULL && (uint64_t)found->integer == (builder->has_guard ? 1 : wanted);
    sender->answer = found == NULL ? CTL_NO : CTL_OK;
    freeReplyObject(selected);
    freeReplyObject(found);
    return is_equal;
}

/* The payload's checksum proves that all of it has arrived. The value gets its own name at once,
 * because a time series with compaction rules cannot be renamed. */
static void restore_payload(const struct sender *sender, const struct import_rdb_item *item)
{
    struct reply writer = {
        .out = import_target_add(shard_of(sender), sender->database, &sender->target->report->keys),
        .protocol = REPLY_RESP2};
    reply_array(&writer, 6);
    reply_bulk_string(&writer, "EVAL");
    reply_bulk_string(&writer, "return redis.call('RESTORE', KEYS[1], ARGV[1], "
                               "redis.call('GET', KEYS[2]), 'REPLACE', 'ABSTTL')");
    reply_bulk_string(&writer, "2");
    reply_bulk(&writer, item->key);
    reply_bulk(&writer, sender->key);
    reply_bulk_integer(&writer, item->expiry_ms);
    import_target_add_removal(shard_of(sender), sender->database, sender->key);
}

static void publish(struct builder *builder, const struct import_rdb_item *item)
{
    struct sender *sender = &builder->sender;
    if (import_split_gathers_payload(item)) {
        restore_payload(sender, item);
        return;
    }
    struct slice temporary = sender->key;
    struct arguments arguments = {.count = 0};
    add(sender, SLICE_LITERAL("PERSIST"), &arguments, NULL);
    add_with(sender, "RENAME", item->key, &sender->target->report->keys);
    sender->key = item->key;
    if (builder->has_guard) {
        add_with(sender, "HDEL", temporary, NULL);
    }
    if (item->expiry_ms != 0) {
        push_number(&arguments, item->expiry_ms);
        add(sender, SLICE_LITERAL("PEXPIREAT"), &arguments, NULL);
    }
}

bool import_parts_fit(const struct import_target *target, uint8_t type,
                      const struct import_size *size)
{
    return size->text_max <= target->bulk_max &&
           (type == RDB_STRING || size->weight_max <= target->limits.write_max);
}

enum ctl_exit import_parts_send_key(struct import_target *target,
                                    const struct import_rdb_item *item,
                                    const struct import_size *size)
{
    char name[64];
    enum ctl_exit answer = import_target_flush(target);
    if (answer != CTL_OK) {
        return answer;
    }
    (void)snprintf(name, sizeof(name), "quorumctl:import:%lld:%ld:parts", (long long)time(NULL),
                   (long)getpid());
    if (target->shards != NULL) { /* RENAME needs both keys in one slot */
        import_name_in_slot(name, sizeof(name), hash_slot(item->key));
    }
    struct builder builder = {.sender = {target, item->database, slice_of_string(name), true,
                                         target->report->lost, .weight = 0},
                              .kind = rdb_kind_of(item->type),
                              .has_guard = item->type == RDB_HASH_TIMED ||
                                           item->type == RDB_HASH_TIMED_LISTPACK};
    struct sender *sender = &builder.sender;
    bool was_once = target->is_once;
    target->is_once = true;
    bool is_sent = item->module != NULL              ? send_module(sender, item)
                   : builder.kind == RDB_KIND_STREAM ? send_stream(&builder, item)
                                                     : send_elements(&builder, item);
    if (is_sent && (item->module != NULL || is_complete(&builder, name, size))) {
        publish(&builder, item);
    } else if (sender->answer == CTL_OK) {
        struct arguments none = {.count = 0};
        import_report_lose(target->report, item->database, item->key,
                           "it was sent in parts, and not all of them arrived");
        import_target_drop(target);
        add(sender, SLICE_LITERAL("UNLINK"), &none, NULL);
    }
    answer = sender->answer == CTL_OK ? import_target_flush(target) : sender->answer;
    target->is_once = was_once;
    buf_deinit(&builder.elements.bytes);
    buf_deinit(&builder.fields.bytes);
    mem_free(builder.ids.all);
    return answer;
}

/* ---- Commands of an append-only file ---- */

static bool sets_string(const struct resp_command *command)
{
    return command->arguments_count >= 3 && (slice_is_word(command->arguments[0], "set") ||
                                             slice_is_word(command->arguments[0], "append"));
}

/* How many arguments make one element of a command that adds elements; 0 for other commands. */
static uint32_t find_stride(const struct resp_command *command)
{
    static const struct {
        const char *verb;
        uint32_t stride;
    } adders[] = {{"rpush", 1}, {"lpush", 1}, {"sadd", 1}, {"hset", 2}, {"hmset", 2}, {"zadd", 2}};
    double score = 0;
    for (size_t i = 0; i < sizeof(adders) / sizeof(adders[0]); i++) {
        if (command->arguments_count > 2 && slice_is_word(command->arguments[0], adders[i].verb)) {
            bool has_options = slice_is_word(command->arguments[0], "zadd") &&
                               !number_parse_double(command->arguments[2], &score);
            bool is_even = command->arguments_count % adders[i].stride == 0;
            return is_even && !has_options ? adders[i].stride : 0;
        }
    }
    return 0;
}

enum import_fit import_parts_fit_command(const struct import_target *target,
                                         const struct resp_command *command)
{
    const struct import_limits *limits = &target->limits;
    if (weigh(command->arguments, command->arguments_count) <= limits->whole_max) {
        return IMPORT_FIT_WHOLE;
    }
    uint32_t stride = find_stride(command);
    for (uint32_t i = 0; i < command->arguments_count; i++) {
        bool begins_element = stride > 0 && i >= 2 && i % stride == 0;
        if (command->arguments[i].size > target->bulk_max ||
            (begins_element && weigh(command->arguments + i, stride) > limits->write_max)) {
            return IMPORT_FIT_NONE;
        }
    }
    if (stride > 0 || sets_string(command)) {
        return IMPORT_FIT_PARTS;
    }
    return command->consumed <= limits->write_max ? IMPORT_FIT_WHOLE : IMPORT_FIT_NONE;
}

enum ctl_exit import_parts_send_command(struct import_target *target, uint64_t database,
                                        const struct resp_command *command)
{
    const struct slice *words = command->arguments;
    struct arguments arguments = {.count = 0};
    enum ctl_exit answer = import_target_flush(target);
    struct sender sender = {target, database, words[1], false, target->report->lost, 0, answer};
    uint32_t stride = find_stride(command);
    struct slice rest = stride == 0 ? words[2] : slice_of(NULL, 0);
    /* The options of SET go with the first piece. APPEND keeps the time to live. */
    for (uint32_t i = 2; stride == 0 && i < command->arguments_count; i++) {
        push(&arguments, i == 2 ? take_piece(&sender, &rest) : words[i]);
    }
    for (uint32_t i = 2; stride > 0 && i < command->arguments_count && is_going_well(&sender);
         i += stride) {
        uint64_t weight = weigh(words + i, stride);
        if (is_full(&sender, weight)) {
            add(&sender, words[0], &arguments, NULL);
        }
        (void)make_room(&sender, weight);
        for (uint32_t k = 0; k < stride; k++) {
            push(&arguments, words[i + k]);
        }
    }
    if (is_going_well(&sender)) {
        add(&sender, words[0], &arguments, &target->report->commands);
        (void)(flush(&sender) && append_all(&sender, rest));
    }
    buf_deinit(&arguments.bytes);
    return sender.answer;
}
