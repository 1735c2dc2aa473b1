/* import_clear.c -- see import_clear.h. */
#include "cli/import/import_clear.h"

#include <stdio.h>
#include <string.h>

enum { SCAN_KEYS = 1000, CURSOR_BYTES = 32 };

static void add_removals(struct import_target *shard, const struct slot_set *slots,
                         uint32_t database, const redisReply *keys)
{
    for (size_t i = 0; i < keys->elements; i++) {
        struct slice key = import_reply_text(keys->element[i]);
        if (slot_set_has(slots, hash_slot(key)) && !import_target_is_marker(shard, database, key)) {
            import_target_add_removal(shard, database, key);
        }
    }
}

static enum ctl_exit clear_database(struct import_target *target, struct import_target *shard,
                                    const struct slot_set *slots, uint32_t database)
{
    char cursor[CURSOR_BYTES] = "0";
    enum ctl_exit answer;
    do {
        struct import_pipeline query = {.count = 0};
        import_pipeline_scan(&query, database, cursor, SCAN_KEYS);
        answer = import_target_query(shard, &query);
        const redisReply *page = answer == CTL_OK ? query.replies[1] : NULL;
        if (page != NULL && (page->elements != 2 || page->element[0]->str == NULL)) {
            answer = ctl_complain(shard->node, page->str == NULL ? "SCAN failed" : page->str);
        } else if (page != NULL) {
            (void)snprintf(cursor, sizeof(cursor), "%s", page->element[0]->str);
            add_removals(shard, slots, database, page->element[1]);
            answer = import_target_flush(target);
        }
        import_pipeline_clear(&query);
        if (target->other != NULL) {
            target->other->serve(target->other->context);
        }
    } while (answer == CTL_OK && strcmp(cursor, "0") != 0);
    return answer;
}

enum ctl_exit import_clear(struct import_target *target, const struct slot_set *slots,
                           uint32_t databases)
{
    enum ctl_exit answer = import_target_flush(target);
    for (uint32_t i = 0; i < import_target_count(target); i++) {
        for (uint32_t database = 0; database < LIMIT_DATABASES && answer == CTL_OK; database++) {
            if ((databases >> database & 1) != 0) {
                answer = clear_database(target, import_target_at(target, i), slots, database);
            }
        }
    }
    return answer;
}
