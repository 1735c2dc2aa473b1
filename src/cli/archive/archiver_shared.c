/* archiver_shared.c -- the lock, the messages and the reports of an archiver's threads. */
#include "cli/archive/archiver_internal.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/min_max.h"

enum {
    REPEAT_MS = 300 * 1000,
    AHEAD_BYTES = 1 << 20, /* Only small objects gain much, and an archiver has to stay small. */
    AHEAD_THREADS = 4,
    /* The longest pause before a repair, and the time without damage that ends the pauses. */
    REPAIR_PAUSE_SECONDS_MAX = 3600,
};

static atomic_bool session_is_stopping;

/* For complaints. It may be taken while the archiver's lock is held. */
static pthread_mutex_t complaints_lock = PTHREAD_MUTEX_INITIALIZER;

/* ---- Threads ---- */

void archiver_lock(struct archiver *archiver)
{
    (void)pthread_mutex_lock(&archiver->lock);
}

void archiver_unlock(struct archiver *archiver)
{
    (void)pthread_mutex_unlock(&archiver->lock);
}

void archiver_unlock_changed(struct archiver *archiver)
{
    (void)pthread_cond_broadcast(&archiver->changed);
    archiver_unlock(archiver);
}

bool archiver_wait(struct archiver *archiver, double until_ms)
{
    const int64_t ms = (int64_t)until_ms + 1;
    const struct timespec until = {ms / 1000, ms % 1000 * 1000000};
    return !archiver_is_stopping() &&
           pthread_cond_timedwait(&archiver->changed, &archiver->lock, &until) == 0 &&
           !archiver_is_stopping() && archiver_now_ms() < until_ms;
}

void archiver_pause(struct archiver *archiver, double ms)
{
    const double until_ms = archiver_now_ms() + ms;
    archiver_lock(archiver);
    while (archiver_wait(archiver, until_ms)) {
    }
    archiver_unlock(archiver);
}

bool archiver_is_stopping(void)
{
    return atomic_load(&session_is_stopping);
}

void archiver_set_stopping(struct archiver *archiver, bool is_stopping)
{
    archiver_lock(archiver);
    atomic_store(&session_is_stopping, is_stopping);
    archiver_unlock_changed(archiver);
}

pthread_t archiver_start_thread(void *(*run)(void *), void *argument)
{
    pthread_t thread;
    int error = pthread_create(&thread, NULL, run, argument);
    if (error != 0) {
        archiver_warn("cannot start a thread: %s; raise the limits on processes and memory",
                      strerror(error));
    }
    ASSERT(error == 0);
    return thread;
}

bool archiver_open(struct archiver *archiver, struct archive *archive)
{
    while (!archive_open(archive, &archiver->source, archiver_is_stopping)) {
        (void)archiver_note_store(archiver, archive, false);
        archive_close(archive);
        archiver_pause(archiver, ARCHIVER_TICK_MS);
        if (archiver_is_stopping()) {
            return false;
        }
    }
    archive->cluster = archiver->session.cluster;
    archive->ahead_bytes = AHEAD_BYTES;
    store_prefetch_limit_threads(archive->prefetch, AHEAD_THREADS);
    return true;
}

/* ---- Store handles ---- */

bool follower_take_handle(struct follower *follower)
{
    struct archiver *archiver = follower->archiver;
    struct archiver_session *session = &archiver->session;
    follower->store_since_ms = (uint64_t)archiver_now_ms();
    archiver_lock(archiver);
    while (follower->handle == NULL && !archiver_is_stopping()) {
        uint32_t at = 0;
        while (at < ARCHIVER_HANDLES && session->is_taken[at]) {
            at++;
        }
        if (at < ARCHIVER_HANDLES) {
            session->is_taken[at] = true;
            follower->handle = &session->handles[at];
        } else {
            (void)archiver_wait(archiver, archiver_now_ms() + ARCHIVER_TICK_MS);
        }
    }
    archiver_unlock(archiver);
    return follower->handle != NULL &&
           (follower->handle->store != NULL || archiver_open(archiver, follower->handle));
}

void follower_release_handle(struct follower *follower)
{
    struct archiver *archiver = follower->archiver;
    follower->store_since_ms = 0;
    if (follower->handle != NULL && !follower->keeps_handle) {
        archiver_lock(archiver);
        archiver->session.is_taken[follower->handle - archiver->session.handles] = false;
        follower->handle = NULL;
        archiver_unlock_changed(archiver);
    }
}

/* ---- Messages ---- */

PRINTF_LIKE(2, 0) static void write_line(FILE *to, const char *format, va_list arguments)
{
    char text[ARCHIVE_ERROR_BYTES + 256];
    (void)vsnprintf(text, sizeof(text), format, arguments);
    (void)fprintf(to, "%s %s%s\n", archive_time_text((int64_t)ctl_clock_ms(CLOCK_REALTIME)).text,
                  to == stderr ? "quorumctl: " : "", text);
    (void)fflush(to);
}

void archiver_say(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    write_line(stdout, format, arguments);
    va_end(arguments);
}

void archiver_warn(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    write_line(stderr, format, arguments);
    va_end(arguments);
}

void archiver_complain(struct complaint *complaint, double grace_ms, const char *format, ...)
{
    const double now_ms = archiver_now_ms();
    (void)pthread_mutex_lock(&complaints_lock);
    complaint->begun_ms = complaint->begun_ms == 0 ? now_ms : complaint->begun_ms;
    bool is_due = !archiver_is_stopping() &&
                  (complaint->logged_ms == 0 ? now_ms >= complaint->begun_ms + grace_ms
                                             : now_ms >= complaint->logged_ms + REPEAT_MS);
    complaint->logged_ms = is_due ? now_ms : complaint->logged_ms;
    (void)pthread_mutex_unlock(&complaints_lock);
    if (is_due) {
        va_list arguments;
        va_start(arguments, format);
        write_line(stderr, format, arguments);
        va_end(arguments);
    }
}

void archiver_relieve(struct complaint *complaint, const char *format, ...)
{
    (void)pthread_mutex_lock(&complaints_lock);
    bool was_logged = complaint->logged_ms != 0;
    *complaint = (struct complaint){0, 0};
    (void)pthread_mutex_unlock(&complaints_lock);
    if (was_logged) {
        va_list arguments;
        va_start(arguments, format);
        write_line(stdout, format, arguments);
        va_end(arguments);
    }
}

/* ---- Failures ---- */

bool archiver_refuse(struct archiver *archiver, enum ctl_exit failure, const char *error)
{
    archiver_lock(archiver);
    bool is_starting = !archiver->has_started;
    if (is_starting && archiver->failure == CTL_OK) {
        (void)fprintf(stderr, "quorumctl: %s\n", error);
        archiver->failure = failure;
    }
    archiver_unlock_changed(archiver);
    return is_starting;
}

static void complain_of_store(struct archiver *archiver, const char *error)
{
    archiver_complain(&archiver->session.store_complaint, 0,
                      "%s. The archiver keeps trying, and the nodes keep the log", error);
}

bool archiver_await_store(void *archiver, const struct store_outage *outage)
{
    complain_of_store(archiver, outage->error);
    archiver_pause(archiver, ARCHIVER_TICK_MS);
    return true;
}

bool archiver_note_store(struct archiver *archiver, const struct archive *archive, bool is_done)
{
    if (is_done || archive->outcome == STORE_STOPPED) {
        return is_done;
    }
    if (archive->outcome == STORE_UNAVAILABLE ||
        !archiver_refuse(archiver, archive_is_damaged(archive) ? CTL_NO : CTL_FAILED,
                         archive->error)) {
        complain_of_store(archiver, archive->error);
    }
    return false;
}

bool archiver_note_resumption(struct archiver *archiver, struct archive *archive, bool is_done)
{
    if (!is_done && archive_is_damaged(archive)) {
        const size_t size = strlen(archive->error);
        (void)snprintf(archive->error + size, sizeof(archive->error) - size,
                       ". To continue this archive without that object, delete it");
    }
    if (is_done) {
        archiver_relieve(&archiver->session.store_complaint, "the archive can be read again");
    }
    return archiver_note_store(archiver, archive, is_done);
}

uint32_t archiver_plan_repair(struct archiver_repairs *repairs, double now_ms)
{
    const bool was_calm = now_ms >= repairs->due_ms + 1000.0 * REPAIR_PAUSE_SECONDS_MAX;
    const uint32_t seconds = was_calm ? 0 : repairs->next_seconds;
    repairs->due_ms = now_ms + 1000.0 * seconds;
    repairs->next_seconds =
        seconds == 0 ? 1 : (uint32_t)min_u64(2 * (uint64_t)seconds, REPAIR_PAUSE_SECONDS_MAX);
    return seconds;
}

void archiver_note_damage(struct archiver *archiver, const struct archive *archive)
{
    archiver_lock(archiver);
    if (!archiver->session.is_damaged) {
        archiver_warn("THE ARCHIVE IS DAMAGED: %.*s. The archiver starts afresh with a full set of "
                      "snapshots. Until that is complete, the newest changes may not be "
                      "restorable. Find out what deletes or changes objects there, such as a "
                      "lifecycle rule, and run quorumctl verify to see which times are lost",
                      archive->cause_size, archive->error);
        const uint32_t seconds = archiver_plan_repair(&archiver->repairs, archiver_now_ms());
        if (seconds > 0) {
            archiver_warn("the damage keeps coming, so the archiver waits %u s before this repair. "
                          "The pause doubles up to an hour, and ends after an hour without damage. "
                          "To repair at once, restart the archiver",
                          seconds);
        }
    }
    archiver->session.is_damaged = true;
    archiver_unlock_changed(archiver);
}

double archiver_outage_ms(struct archiver *archiver)
{
    (void)pthread_mutex_lock(&complaints_lock);
    const double begun_ms = archiver->session.store_complaint.begun_ms;
    (void)pthread_mutex_unlock(&complaints_lock);
    return begun_ms == 0 ? 0 : archiver_now_ms() - begun_ms;
}

/* ---- The cluster ---- */

bool archiver_is_forked(const struct archiver_session *session)
{
    bool is_forked = false;
    for (uint32_t i = 0; i < LIMIT_SHARDS; i++) {
        is_forked |= session->followers[i] != NULL && session->followers[i]->is_forked;
    }
    return is_forked;
}

/* With the lock held. The points that are published while a repair waits cannot be restored, and
 * those of a copy of the cluster lack this cluster's writes. */
static bool vouches_for_point(const struct archiver_session *session, const struct follower *own)
{
    return own->is_matching && archiver_has_point(session) && !session->is_damaged &&
           !session->is_unreadable && !archiver_is_forked(session);
}

/* The last archived entry has to stay, because the archiver compares it on each new connection. */
int archiver_report(struct archiver *archiver, struct archiver_link *leader)
{
    archiver_lock(archiver);
    uint64_t numbers[5] = {archiver->archive_id, archiver->id};
    const struct archiver_session *session = &archiver->session;
    const struct follower *follower = session->followers[leader->shard];
    const struct track *track = follower == NULL ? NULL : follower->track;
    if (track != NULL && shard_id_equals(&track->group.id, &leader->group)) {
        numbers[2] = minus_u64(track->durable, 1);
        numbers[3] = vouches_for_point(session, follower) ? session->published.number : 0;
        numbers[4] = numbers[3] == 0 ? 0 : (uint64_t)session->published.clock_ms;
    }
    archiver_unlock(archiver);
    redisReply *reply = link_call(leader, "ARCHIVED", numbers, 5);
    int answer = reply == NULL ? -1 : reply->type == REDIS_REPLY_INTEGER && reply->integer == 1;
    freeReplyObject(reply);
    return answer;
}

void archiver_release(const struct archiver *archiver, struct archiver_link *leader)
{
    const uint64_t numbers[] = {archiver->archive_id, archiver->id};
    if (link_send(leader, "RELEASE", numbers, 2)) {
        freeReplyObject(link_receive(leader, LINK_ANSWER_MS));
    }
}

int archiver_targets(const struct archiver *archiver, uint32_t shard,
                     struct ctl_target out[ARCHIVER_TARGETS_MAX])
{
    struct ctl_target all[ARCHIVER_TARGETS_MAX];
    const struct ctl_shard *listed = ctl_shards_find(&archiver->view, shard);
    int all_count = listed == NULL ? 0 : ctl_shards_targets(&archiver->view, listed, all);
    int count = 0;
    all[all_count++] = archiver->options->target;
    for (int i = 0; i < all_count; i++) {
        int at = 0;
        while (at < count &&
               (out[at].port != all[i].port || strcmp(out[at].host, all[i].host) != 0)) {
            at++;
        }
        out[at] = all[i];
        count += at == count;
    }
    return count;
}
