/* search_profile.c -- see search_profile.h. */
#include "search/search_profile.h"

#include "base/min_max.h"

void profile_end_stage(struct search_profile *profile, enum profile_stage stage)
{
    if (profile != NULL) {
        const uint64_t now_us = profile_now_us(profile);
        profile->stages[stage].us += now_us - profile->stage_begin_us;
        profile->stage_begin_us = now_us;
    }
}

static void put_root(struct search_profile *profile, struct profile_measure measure)
{
    if (profile->root_type != NULL) {
        profile_put(profile, &(struct profile_record){.depth = 1,
                                                      .type = slice_of_string(profile->root_type),
                                                      .measure = measure});
    }
}

/* A matcher need not run for all documents, and never finds the nearest ones. */
void profile_begin_search(struct search_profile *profile, bool has_nearest, bool matches_all)
{
    if (profile != NULL) {
        profile->wants_iterators = !matches_all;
        profile->root_depth = has_nearest ? 2 : 1;
        profile->root_type = has_nearest ? "VECTOR" : matches_all ? "WILDCARD" : NULL;
        put_root(profile, (struct profile_measure){0});
    }
}

void profile_end_search(struct search_profile *profile, uint64_t begin_us, uint64_t matches)
{
    if (profile != NULL) {
        const uint64_t us = profile_now_us(profile) - begin_us;
        profile->stages[STAGE_INDEX] =
            (struct profile_measure){minus_u64(us, profile->stages[STAGE_SCORER].us), matches};
        put_root(profile, profile->stages[STAGE_INDEX]);
    }
}

void profile_put(struct search_profile *profile, const struct profile_record *record)
{
    if (profile != NULL) {
        struct buf *out = &profile->records;
        bytes_put_varint(out, record->depth);
        bytes_put_varint(out, record->position);
        bytes_put_slice(out, record->type);
        bytes_put_slice(out, record->detail);
        bytes_put_varint(out, record->measure.us);
        bytes_put_varint(out, record->measure.count);
        bytes_put_varint(out, record->size);
    }
}

void profile_put_processor(struct search_profile *profile, uint64_t position, const char *type,
                           struct profile_measure measure)
{
    if (measure.us > 0 || measure.count > 0 || position == STAGE_INDEX) {
        profile_put(profile, &(struct profile_record){.position = position,
                                                      .type = slice_of_string(type),
                                                      .measure = measure});
    }
}

void profile_put_stages(struct search_profile *profile)
{
    static const char *const types[STAGES] = {"",       "",       "Index",      "Scorer",
                                              "Sorter", "Loader", "Highlighter"};
    for (uint32_t i = 0; profile != NULL && i < STAGES; i++) {
        profile_put_processor(profile, i, types[i], profile->stages[i]);
    }
}

bool profile_take(struct bytes_reader *records, struct profile_record *out)
{
    if (bytes_left(records) == 0) {
        return false;
    }
    out->depth = bytes_get_varint(records);
    out->position = bytes_get_varint(records);
    out->type = bytes_get_slice(records);
    out->detail = bytes_get_slice(records);
    out->measure.us = bytes_get_varint(records);
    out->measure.count = bytes_get_varint(records);
    out->size = bytes_get_varint(records);
    return !records->bad;
}
