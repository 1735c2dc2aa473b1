/* import_load.c -- see import_load.h. */
#include "cli/import/import_load.h"

#include "base/crc64.h"
#include "base/level.h"
#include "base/rdb.h"
#include "cli/import/import_entries.h"
#include "cli/import/import_interrupt.h"
#include "cli/import/import_parts.h"
#include "cli/import/import_search.h"
#include "cli/import/import_series.h"
#include "cli/import/import_split.h"
#include "cli/import/import_value.h"
#include "command/value_types.h"
#include "kv/types/container_types.h"

const char import_no_such_database[] = "a cluster has only databases 0 to 15";

const char import_too_large[] = "it is larger than proto-max-bulk-len allows";

const char import_too_large_command[] =
    "the command is too large for one write; see proto-max-bulk-len and request-timeout";

const char import_needs_json[] =
    "JSON is turned off in the cluster; run CONFIG SET json-and-search yes, and import again";

const char import_note_libraries[] =
    "function libraries are taken only from the master of slot 0; all masters should have the same";

static const char too_large_element[] =
    "an element is too large for one write; see request-timeout";

/* Versions of a payload: the second for hashes whose fields expire, which not every cluster knows.
 */
enum { PAYLOAD_VERSION = 11, PAYLOAD_VERSION_TIMED = 12, PAYLOAD_EXTRA_BYTES = 11 };

bool import_is_json_command(struct slice verb)
{
    return verb.size > 5 && slice_is_word(slice_of(verb.bytes, 5), "json.");
}

void import_warn_of_json(const struct import_target *target, const char *evidence)
{
    if (target->limits.has_json) {
        import_report_say(target->report,
                          "Warning: %s, but the cluster offers JSON. A program that detects JSON, "
                          "such as Dapr, may then fail to read its old data. To hide JSON, run "
                          "CONFIG SET json-and-search no before you move the clients.",
                          evidence);
    }
}

void import_put_footer(struct buf *out, size_t begin)
{
    uint8_t type = buf_size(out) > begin ? buf_slice(out).bytes[begin] : RDB_STRING;
    bool is_timed = type == RDB_HASH_TIMED || type == RDB_HASH_TIMED_LISTPACK;
    bytes_put_u16(out, is_timed ? PAYLOAD_VERSION_TIMED : PAYLOAD_VERSION);
    bytes_put_u64(out, crc64(slice_of(buf_slice(out).bytes + begin, buf_size(out) - begin)));
}

uint64_t import_payload_size(const struct import_rdb_item *item)
{
    return item->value.size + PAYLOAD_EXTRA_BYTES;
}

void import_put_payload(struct buf *out, const struct import_rdb_item *item)
{
    size_t begin = buf_size(out);
    bytes_put_u8(out, item->type);
    buf_append_slice(out, item->value);
    import_put_footer(out, begin);
}

void import_put_restore(struct buf *out, const struct import_rdb_item *item)
{
    struct reply writer = {.out = out, .protocol = REPLY_RESP2};
    reply_array(&writer, 6);
    reply_bulk_string(&writer, "RESTORE");
    reply_bulk(&writer, item->key);
    reply_bulk_integer(&writer, item->expiry_ms);
    size_t bulk = reply_bulk_begin(&writer);
    import_put_payload(out, item);
    reply_bulk_end(&writer, bulk);
    reply_bulk_string(&writer, "REPLACE");
    reply_bulk_string(&writer, "ABSTTL");
}

static void put_code(struct buf *out, const struct import_rdb_item *item)
{
    struct reply writer = {.out = out, .protocol = REPLY_RESP2};
    bool is_library = item->kind == IMPORT_RDB_LIBRARY;
    reply_array(&writer, is_library ? 4 : 3);
    reply_bulk_string(&writer, is_library ? "FUNCTION" : "SCRIPT");
    reply_bulk_string(&writer, "LOAD");
    if (is_library) {
        reply_bulk_string(&writer, "REPLACE");
    }
    reply_bulk(&writer, item->key);
}

bool import_restore_fits(const struct import_target *target, const struct import_rdb_item *item)
{
    uint64_t bytes = import_payload_size(item);
    return bytes <= target->bulk_max && bytes + item->key.size <= target->limits.write_max;
}

static struct import_plan refuse(const char *why_not)
{
    return (struct import_plan){.way = IMPORT_WAY_REFUSED, .why_not = why_not};
}

static struct import_plan plan_module(const struct import_target *target,
                                      const struct import_rdb_item *item)
{
    if (target->limits.level < value_operations_of(item->module->type)->level) {
        return refuse("its type needs a later version of Quorum on all nodes");
    }
    if (item->is_document && target->limits.lacks_json) {
        return refuse(import_needs_json);
    }
    const bool fits = import_restore_fits(target, item);
    const uint64_t weight = item->value.size + container_data_bytes(item->module);
    if (!(fits && weight <= target->limits.whole_max) &&
        import_split_is_possible(item, target->bulk_max)) {
        return (struct import_plan){.way = IMPORT_WAY_PARTS};
    }
    return fits
               ? (struct import_plan){.way = IMPORT_WAY_WHOLE}
               : refuse(item->is_document
                            ? "the names in one of its paths exceed proto-max-bulk-len"
                            : "the value exceeds one write, and also proto-max-bulk-len or 250 MB");
}

static struct import_plan plan_key(const struct import_target *target,
                                   const struct import_rdb_item *item)
{
    struct import_plan plan = {.way = IMPORT_WAY_WHOLE};
    if (item->database >= LIMIT_DATABASES) {
        return refuse(import_no_such_database);
    }
    if (item->module != NULL) {
        return plan_module(target, item);
    }
    if (!import_elements_measure(item->type, item->value, &plan.size)) {
        return refuse("its value is damaged, or has a string of over 512 MB");
    }
    if (plan.size.elements == 0 && rdb_kind_of(item->type) != RDB_KIND_STREAM) {
        plan.way = IMPORT_WAY_IGNORED; /* old servers saved empty containers; Redis skips them */
        return plan;
    }
    if (item->type >= RDB_HASH_TIMED && target->limits.level < LEVEL_LATER_COMMANDS) {
        return refuse("hash fields that expire need version 0.2.0 or later on all nodes");
    }
    bool fits = import_restore_fits(target, item) && !plan.size.has_padding;
    bool is_light = plan.size.weight <= target->limits.whole_max;
    if (!(fits && is_light) && import_parts_fit(target, item->type, &plan.size)) {
        plan.way = IMPORT_WAY_PARTS;
    } else if (!fits) {
        return refuse(plan.size.text_max > target->bulk_max ? import_too_large : too_large_element);
    }
    return plan;
}

static struct import_plan plan_index(const struct import_target *target,
                                     const struct import_rdb_item *item)
{
    if (target->skips_libraries || !(item->is_in_any_database || import_target_wants(target, 0))) {
        return (struct import_plan){.way = IMPORT_WAY_IGNORED};
    }
    const char *why_not = item->why_not != NULL ? item->why_not : import_search_obstacle(target);
    return why_not != NULL ? refuse(why_not) : (struct import_plan){.way = IMPORT_WAY_WHOLE};
}

struct import_plan import_load_plan(const struct import_target *target,
                                    const struct import_rdb_item *item)
{
    if (item->kind == IMPORT_RDB_INDEX) {
        return plan_index(target, item);
    }
    if (item->kind == IMPORT_RDB_LIBRARY && target->skips_libraries) {
        return (struct import_plan){.way = IMPORT_WAY_IGNORED};
    }
    if (item->kind != IMPORT_RDB_KEY && item->kind != IMPORT_RDB_SKIPPED) {
        return (struct import_plan){.way = IMPORT_WAY_WHOLE};
    }
    bool is_skipped = item->kind == IMPORT_RDB_SKIPPED;
    if (!import_target_wants(target, item->database) || (is_skipped && item->key.bytes == NULL)) {
        return (struct import_plan){.way = IMPORT_WAY_IGNORED};
    }
    return is_skipped ? refuse(item->why_not) : plan_key(target, item);
}

static enum ctl_exit take_item(struct import_target *target, const struct import_rdb_item *item,
                               struct import_picks *picks)
{
    struct import_report *report = target->report;
    struct import_plan plan = import_load_plan(target, item);
    report->has_seen_json |= item->is_document;
    if (plan.way == IMPORT_WAY_REFUSED && item->kind == IMPORT_RDB_INDEX) {
        import_search_lose(report, item->key, plan.why_not);
    } else if (plan.way == IMPORT_WAY_REFUSED && item->is_member) {
        import_report_lose_other(report, item->database, item->key, plan.why_not);
    } else if (plan.way == IMPORT_WAY_REFUSED) {
        import_report_lose(report, item->database, item->key, plan.why_not);
    } else if (plan.way == IMPORT_WAY_IGNORED) {
        if (item->kind == IMPORT_RDB_SKIPPED && item->key.bytes == NULL) {
            import_report_say(report, "skipped: %s", item->why_not);
        } else if (item->kind == IMPORT_RDB_LIBRARY) {
            import_report_note(report, import_note_libraries);
        } else if (item->kind == IMPORT_RDB_INDEX && target->skips_libraries) {
            import_report_note(report, import_note_indexes);
        }
    } else if (item->kind == IMPORT_RDB_INDEX) {
        return import_search_create(target, item->index);
    } else if (item->kind == IMPORT_RDB_KEY) {
        import_series_note_key(target, item);
        /* A hash disappears with its last field, so the key's own time says too little. */
        if (picks != NULL && !plan.size.may_vanish) {
            import_picks_offer(picks, item);
        }
        if (plan.way == IMPORT_WAY_PARTS) {
            return import_parts_send_key(target, item, &plan.size);
        }
        struct import_target *shard = import_target_for(target, item->key);
        import_put_restore(import_target_add(shard, item->database, &report->keys), item);
    } else {
        uint64_t *taken = item->kind == IMPORT_RDB_LIBRARY ? &report->libraries : &report->scripts;
        put_code(import_target_add(import_target_at(target, 0), 0, taken), item);
    }
    return CTL_OK;
}

static void note_compat(const struct import_target *target, const char *wanted)
{
    const char *current = target->limits.compat;
    if (wanted != NULL && current[0] != '\0' && strcmp(wanted, current) != 0) {
        char note[CTL_ERROR_BYTES];
        (void)snprintf(note, sizeof(note),
                       "the cluster has redis-compat %s, so some results differ from the source's; "
                       "to match them, run CONFIG SET redis-compat %s",
                       current, wanted);
        import_report_note(target->report, note);
    }
}

enum ctl_exit import_load(struct import_target *target, struct slice file,
                          struct import_picks *picks, uint64_t before, uint64_t total)
{
    struct import_rdb rdb;
    struct import_rdb_item item;
    enum ctl_exit answer = import_rdb_begin(&rdb, file) ? CTL_OK : CTL_NO;
    struct buf plain = {0};
    while (answer == CTL_OK && import_rdb_next(&rdb, &item) < IMPORT_RDB_END) {
        if (item.kind == IMPORT_RDB_KEY && target->limits.level < LEVEL_LATER_STREAMS) {
            const char *note = import_entries_make_plain(&item.type, &item.value, &plain);
            item.note = note != NULL ? note : item.note;
        }
        if (item.note != NULL) {
            import_report_note(target->report, item.note);
        }
        if (item.is_blessed) {
            import_report_note(target->report, import_note_blessed);
        }
        answer = import_interrupt_check(target->report);
        answer = answer == CTL_OK ? take_item(target, &item, picks) : answer;
        if (answer == CTL_OK && import_target_is_full(target)) {
            answer = import_target_flush(target);
        }
        if (!import_target_has_batch(target)) {
            import_report_progress(target->report, "data", before + import_rdb_offset(&rdb), total);
        }
    }
    note_compat(target, import_rdb_compat(&rdb));
    buf_deinit(&plain);
    import_rdb_end(&rdb);
    return answer == CTL_OK ? import_target_flush(target) : answer;
}
