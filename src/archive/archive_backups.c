/* archive_backups.c -- see archive_backups.h. */
#include "archive/archive_backups.h"

#include "archive/log_time.h"
#include "base/mem.h"
#include "base/sort.h"

/* Beyond this size of all downloads, the time of an upload is trusted as a bound on its data's. */
#define EXAMINED_BYTES (UINT64_C(1) << 30)

/* A backup that is this far ahead of a later one was dated by a wrong clock. */
enum { WRONG_CLOCK_MS = 24 * 3600 * 1000 };

static int compare(const void *a, const void *b)
{
    const struct archive_backup *left = a;
    const struct archive_backup *right = b;
    if (left->index != right->index) {
        return left->index < right->index ? -1 : 1;
    }
    return left->object.key < right->object.key ? -1 : left->object.key > right->object.key;
}

static void sort(struct archive_backups *backups)
{
    if (backups->count > 0) {
        sort_stable(backups->items, backups->count, sizeof(*backups->items), compare);
    }
}

bool archive_backups_list(struct archive *archive, struct archive_backups *out)
{
    const struct archive_tree tree = archive_tree_of(archive, ARCHIVE_BACKUPS, NULL);
    struct archive_cursor cursor;
    struct archive_object object;
    *out = (struct archive_backups){.count = 0};
    archive_cursor_begin(&cursor, &tree, 0);
    while (archive_cursor_next(&cursor, &object)) {
        out->items = mem_grow(out->items, out->count, &out->capacity, sizeof(*out->items));
        out->items[out->count++] = (struct archive_backup){
            object, object.detail == object.size ? 0 : object.detail, (int64_t)object.key};
    }
    sort(out);
    return !cursor.has_failed;
}

bool archive_backups_find(struct archive *archive, int64_t until_ms, int64_t known_ms,
                          archive_backup_examiner *examine, struct archive_backups *out)
{
    uint64_t bytes = 0;
    if (!archive_backups_list(archive, out)) {
        return false;
    }
    for (uint32_t i = 0; i < out->count; i++) {
        bytes += out->items[i].index == 0 ? out->items[i].object.size : 0;
    }
    for (uint32_t i = out->count; i-- > 0;) {
        struct archive_backup *backup = &out->items[i];
        const bool may_win = backup->time_ms > known_ms && backup->time_ms <= until_ms;
        if ((may_win || bytes <= EXAMINED_BYTES) && !examine(archive, backup) &&
            (may_win || !archive_is_damaged(archive))) {
            return false;
        }
        if (backup->index != 0 && backup->time_ms <= until_ms && backup->time_ms > known_ms) {
            known_ms = backup->time_ms;
        }
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < out->count; i++) {
        out->items[count] = out->items[i];
        count += out->items[i].index != 0;
    }
    out->count = count;
    sort(out);
    return true;
}

/* Whether the first of these backups may still have been the newest at that later time. If the next
 * ones are dated after it, their clock was wrong if they all fit before the first that is not. */
static bool lasts_until(const int64_t *times_ms, uint32_t count, int64_t until_ms)
{
    uint32_t end = 1;
    while (end < count && times_ms[end] > until_ms) {
        end++;
    }
    if (end == count || (end > 1 && times_ms[1] - until_ms < WRONG_CLOCK_MS &&
                         times_ms[end - 1] - times_ms[1] > times_ms[end] - times_ms[0])) {
        return true;
    }
    for (uint32_t i = 1; i < count; i++) {
        if (times_ms[i] >= times_ms[0] - LOG_TIME_STEP_MS && times_ms[i] < until_ms) {
            return false;
        }
    }
    return true;
}

uint32_t backup_time_choose(const int64_t *times_ms, uint32_t count, int64_t until_ms,
                            uint32_t *positions)
{
    uint32_t found = 0;
    for (uint32_t i = count; i-- > 0;) {
        if (times_ms[i] == until_ms) {
            positions[0] = i;
            return 1;
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (times_ms[i] < until_ms && lasts_until(times_ms + i, count - i, until_ms)) {
            positions[found++] = i;
        }
    }
    return found;
}
