/* ft_profile.c -- FT.PROFILE: runs FT.SEARCH or FT.AGGREGATE, and adds its profile to the reply.
 *
 * Bytes of a part: that of the query, the records of search_profile.h, and their size (u64).
 */
#include "base/limits.h"
#include "command/search/ft_profile_reply.h"
#include "command/search/search_site.h"
#include "search/aggregate/request.h"

struct profiled_query {
    const struct search_form *form;
    bool is_limited;
    struct text_list arguments;
};

static bool check_cursor(struct text_list words, struct search_work *work,
                         struct search_error *error)
{
    struct aggregate_request request;
    const bool is_good =
        aggregate_request_parse(words, &request, work, error) &&
        (!request.has_cursor ||
         search_fail(error, "FT.PROFILE does not support cursor: leave out WITHCURSOR"));
    aggregate_request_deinit(&request);
    return is_good;
}

static bool parse(struct text_list words, struct profiled_query *out, struct search_work *work,
                  struct search_error *error)
{
    struct search_arguments arguments = {words, error, "FT.PROFILE"};
    out->form = arguments_take_keyword(&arguments, "SEARCH")      ? &ft_search_form
                : arguments_take_keyword(&arguments, "AGGREGATE") ? &ft_aggregate_form
                                                                  : NULL;
    out->is_limited = arguments_take_keyword(&arguments, "LIMITED");
    const bool has_query = arguments_take_keyword(&arguments, "QUERY");
    out->arguments = arguments.rest;
    if (out->form == NULL) {
        (void)search_fail(error, "No `SEARCH` or `AGGREGATE` provided after the index's name");
        return false;
    }
    return (has_query || search_fail(error, "The QUERY keyword is expected before the query")) &&
           (out->form == &ft_search_form || check_cursor(out->arguments, work, error));
}

static uint64_t read_clock(const void *site)
{
    return search_site_now_us(site);
}

static struct search_profile begin_profile(const struct search_site *site)
{
    return (struct search_profile){
        .now_us = read_clock, .context = site, .stage_begin_us = search_site_now_us(site)};
}

static bool collect(struct search_run *run, struct buf *part)
{
    struct profiled_query query;
    if (!parse(run->arguments, &query, run->work, run->error)) {
        return false;
    }
    struct search_profile profile = begin_profile(run->site);
    run->arguments = query.arguments;
    run->profile = &profile;
    const bool is_good =
        query.form->collect(run, part) && search_reserve(run->work, buf_size(&profile.records));
    run->profile = NULL;
    profile_put_stages(&profile);
    buf_append_slice(part, buf_slice(&profile.records));
    bytes_put_u64(part, buf_size(&profile.records));
    buf_deinit(&profile.records);
    return is_good;
}

/* Moves the records of each part to the profile, and the rest into bodies. */
static bool take_records(const struct search_parts *parts, struct slice *bodies,
                         struct search_profile *profile)
{
    for (uint32_t i = 0; i < parts->parts.count; i++) {
        const struct slice part = parts->parts.items[i];
        if (part.size < sizeof(uint64_t)) {
            return search_refuse_part(parts->error);
        }
        const size_t end = part.size - sizeof(uint64_t);
        const uint64_t size = bytes_read_u64(part.bytes + end);
        if (size > end) {
            return search_refuse_part(parts->error);
        }
        bodies[i] = slice_of(part.bytes, end - size);
        buf_append(&profile->records, part.bytes + bodies[i].size, size);
    }
    return search_reserve(parts->work, buf_size(&profile->records));
}

/* In RESP2 the query's reply is the first of two elements. In RESP3 its map gets a further entry.
 */
static bool finish(const struct search_parts *parts)
{
    struct profiled_query query;
    if (!parse(parts->arguments, &query, parts->work, parts->error)) {
        return false;
    }
    struct reply *reply = parts->reply;
    struct search_inquiry *inquiry = parts->inquiry;
    struct search_profile profile = begin_profile(parts->site);
    struct slice bodies[LIMIT_SHARDS];
    struct search_parts inner = *parts;
    inner.arguments = query.arguments;
    inner.parts.items = bodies;
    inner.profile = &profile;
    buf_append_slice(&profile.records, buf_slice(&inquiry->profile));
    if (reply->protocol != REPLY_RESP3) {
        reply_array(reply, 2);
    }
    const size_t begin = buf_size(reply->out);
    bool is_good = take_records(parts, bodies, &profile) && query.form->finish(&inner);
    profile_put_stages(&profile);
    if (is_good && inquiry->asks_again) {
        buf_clear(&inquiry->profile);
        buf_append_slice(&inquiry->profile, buf_slice(&profile.records));
    } else if (is_good) {
        if (reply->protocol == REPLY_RESP3) {
            reply->out->bytes[reply->out->head + begin + 1]++; /* the one digit of the map's size */
            reply_status(reply, "profile");
        }
        is_good = ft_profile_reply(parts, buf_slice(&profile.records), query.is_limited);
    }
    buf_deinit(&profile.records);
    return is_good;
}

const struct search_form ft_profile_form = {collect, finish};
