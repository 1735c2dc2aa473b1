/* notify_sections.c -- see notify_sections.h. */
#include "client/pubsub/notify_sections.h"

#include "base/mem.h"
#include "client/absences.h"
#include "client/executor_internal.h"
#include "client/forward/forward_events.h"
#include "client/pubsub/held_news.h"
#include "client/pubsub/tracking.h"
#include "client/replication/export.h"
#include "replica/shard/shards.h"

enum { TAPE_KEEP_BYTES = 64 * 1024 };

/* How things stood when a section began. */
struct held_section {
    size_t tape_size;
    bool had_overflowed;
    struct effects_place exported;
};

static void pass_on(struct executor *executor, const struct news *news)
{
    switch (news->kind) {
    case NEWS_READ:
        tracking_take_read(executor->tracking, news->key, news->number);
        break;
    case NEWS_CHANGE:
        tracking_take_change(executor->tracking, news->key, news->number, news->flag);
        break;
    case NEWS_SHARD_CHANGE:
        forward_events_give_change(executor, news->key, news->flag);
        break;
    case NEWS_ADDED:
        absences_take_added(executor, (uint32_t)news->number, news->key);
        break;
    case NEWS_ALL_ADDED:
        absences_note_all_added(executor);
        break;
    case NEWS_MESSAGE:
        shards_publish(executor->replica, news->key, news->message);
        break;
    }
}

static void release(struct executor *executor)
{
    struct held_news *held = executor->held_news;
    struct bytes_reader reader = bytes_reader_of(buf_slice(&held->tape));
    for (struct news news; held_news_next(&reader, &news);) {
        pass_on(executor, &news);
    }
    if (held->has_overflowed) {
        held->has_overflowed = false;
        tracking_note_all_changed(executor);
        shard_events_note_gap(executor->replica);
        absences_note_all_added(executor);
    }
}

static void begin(struct executor *executor)
{
    struct held_news *held = executor->held_news;
    held->sections = mem_grow(held->sections, held->sections_count, &held->sections_capacity,
                              sizeof(*held->sections));
    struct held_section *section = &held->sections[held->sections_count++];
    *section = (struct held_section){.tape_size = buf_size(&held->tape),
                                     .had_overflowed = held->has_overflowed};
    if (executor->export->is_on) {
        section->exported = effects_place(&executor->export->effects);
    }
}

void notify_section(void *context, enum journal_event event)
{
    struct executor *executor = context;
    struct held_news *held = executor->held_news;
    if (event == JOURNAL_BEGUN) {
        begin(executor);
        return;
    }
    const struct held_section *section = &held->sections[--held->sections_count];
    if (event == JOURNAL_UNDONE) {
        buf_truncate(&held->tape, section->tape_size);
        held->has_overflowed = section->had_overflowed;
        if (executor->export->is_on) {
            effects_rewind(&executor->export->effects, &section->exported);
        }
    }
    if (held->sections_count == 0 && held->tape.bytes != NULL) {
        release(executor);
        buf_clear_and_shrink(&held->tape, TAPE_KEEP_BYTES);
    }
}
