/* ft_aggregate_reply.c -- see ft_aggregate_reply.h.
 *
 * A row has its size, its number of properties, and their names and values. A name or a value
 * begins with a varint: 0 for null, 2n + 1 for an array of n values, 2n + 2 for n bytes of text.
 */
#include "command/search/ft_aggregate_reply.h"

enum {
    FRAME_BYTES = 16, /* about what RESP adds to a name and its value */
};

static bool put_text(struct buf *rows, struct slice text, struct search_work *work)
{
    enum { VARINT_BYTES_MAX = 10 };
    if (!datum_make_room(rows, VARINT_BYTES_MAX + text.size, work)) {
        return false;
    }
    bytes_put_varint(rows, 2 * text.size + 2);
    buf_append_slice(rows, text);
    return true;
}

static bool put_value(struct buf *rows, const struct datum *value, struct search_work *work)
{
    if (value->kind == DATUM_NUMBER) {
        char digits[NUMBER_DOUBLE_BYTES];
        search_charge(work, 40);
        return put_text(rows, datum_format_number(value->number, digits), work);
    }
    if (value->kind != DATUM_ARRAY) {
        return value->kind == DATUM_TEXT ? put_text(rows, value->text, work)
                                         : datum_put_count(rows, 0, work);
    }
    bool is_good = datum_put_count(rows, 2 * (uint64_t)value->array.count + 1, work);
    for (uint32_t i = 0; is_good && i < value->array.count; i++) {
        is_good = put_value(rows, &value->array.items[i], work);
    }
    return is_good;
}

static bool is_named(const struct plan *plan, const struct datum *row, struct slice name)
{
    for (uint32_t i = 0; i < plan->properties_count; i++) {
        if (slice_equals(plan->properties[i].name, name)) {
            return row[plan->properties[i].replied_column].kind != DATUM_MISSING;
        }
    }
    return false;
}

bool ft_aggregate_put_row(struct buf *rows, const struct plan *plan, const struct datum *row,
                          struct search_work *work, struct search_error *error)
{
    const size_t start = buf_size(rows);
    if (!datum_make_room(rows, ROW_HEADER_BYTES, work)) {
        return false;
    }
    buf_commit(rows, ROW_HEADER_BYTES);
    uint32_t count = 0;
    bool is_good = search_spend(work, plan->properties_count);
    for (uint32_t i = 0; is_good && i < plan->properties_count; i++) {
        const struct datum *value = &row[plan->properties[i].replied_column];
        if (value->kind != DATUM_MISSING) {
            is_good =
                put_text(rows, plan->properties[i].name, work) && put_value(rows, value, work);
            count++;
        }
    }
    if (plan->all_fields != 0 && row[plan->all_fields].kind == DATUM_TEXT) {
        struct bytes_reader reader = bytes_reader_of(row[plan->all_fields].text);
        while (is_good && bytes_left(&reader) > 0) {
            const struct slice name = bytes_get_slice(&reader);
            const struct slice text = bytes_get_slice(&reader);
            is_good = reader.bad ? search_refuse_part(error)
                                 : search_spend(work, 4 + plan->properties_count);
            if (is_good && !is_named(plan, row, name)) {
                is_good = put_text(rows, name, work) && put_text(rows, text, work);
                count++;
            }
        }
    }
    uint8_t *header = rows->bytes + rows->head + start;
    bytes_set_u64(header, buf_size(rows) - start);
    bytes_set_u32(header + sizeof(uint64_t), count);
    return is_good;
}

static void skip_values(struct bytes_reader *reader, uint64_t count, uint32_t depth,
                        struct search_work *work)
{
    reader->bad |= depth > DATUM_DEPTH_MAX;
    for (; count > 0 && !reader->bad; count--) {
        const uint64_t tag = bytes_get_varint(reader);
        if (tag % 2 == 1) {
            skip_values(reader, tag / 2, depth + 1, work);
        } else if (tag > 0) {
            (void)bytes_get_bytes(reader, tag / 2 - 1);
        }
        search_charge(work, 2);
    }
}

bool ft_aggregate_copy_row(struct buf *rows, struct slice row, struct search_work *work,
                           struct search_error *error)
{
    if (row.size == 0) {
        return true;
    }
    struct bytes_reader reader = bytes_reader_of(row);
    const uint64_t size = bytes_get_u64(&reader);
    skip_values(&reader, 2 * (uint64_t)bytes_get_u32(&reader), 0, work);
    if (reader.bad || bytes_left(&reader) > 0 || size != row.size) {
        return search_refuse_part(error);
    }
    if (!datum_make_room(rows, row.size, work)) {
        return false;
    }
    buf_append_slice(rows, row);
    return search_spend(work, row.size / 32);
}

struct aggregate_page ft_aggregate_find_page(struct slice rows, uint64_t wanted, size_t bytes_max,
                                             struct search_work *work)
{
    struct aggregate_page page = {.bytes = slice_of(rows.bytes, 0)};
    for (; page.count < wanted && page.bytes.size < rows.size && page.bytes.size < bytes_max;
         page.count++) {
        page.bytes.size += bytes_read_u64(rows.bytes + page.bytes.size);
        search_charge(work, 4);
    }
    page.is_last = page.bytes.size == rows.size && page.count < wanted;
    return page;
}

static bool reply_values(struct reply *reply, struct bytes_reader *reader, uint64_t count,
                         struct search_work *work)
{
    bool is_good = true;
    for (uint64_t i = 0; is_good && i < count; i++) {
        const uint64_t tag = bytes_get_varint(reader);
        if (tag == 0) {
            reply_null(reply);
        } else if (tag % 2 == 0) {
            reply_bulk(reply, bytes_get_bytes(reader, tag / 2 - 1));
        } else {
            reply_array(reply, tag / 2);
            is_good = reply_values(reply, reader, tag / 2, work);
        }
        is_good = is_good && search_spend(work, 4 + tag / 64);
    }
    return is_good;
}

bool ft_aggregate_reply_row(struct reply *reply, struct bytes_reader *rows,
                            struct search_work *work)
{
    const uint64_t size = bytes_get_u64(rows);
    const uint64_t count = bytes_get_u32(rows);
    if (!datum_make_room(reply->out, size + (count + 4) * FRAME_BYTES, work)) {
        return false;
    }
    reply_map(reply, count);
    return reply_values(reply, rows, 2 * count, work);
}

bool ft_aggregate_reply(struct reply *reply, struct aggregate_page page, uint64_t total,
                        struct search_work *work)
{
    const bool has_maps = reply->protocol == REPLY_RESP3;
    if (has_maps) {
        reply_map(reply, 5);
        reply_status(reply, "attributes");
        reply_array(reply, 0);
        reply_status(reply, "format");
        reply_status(reply, "STRING");
        reply_status(reply, "results");
        reply_array(reply, page.count);
    } else {
        reply_array(reply, 1 + page.count);
        reply_integer(reply, (int64_t)total);
    }
    struct bytes_reader reader = bytes_reader_of(page.bytes);
    bool is_good = true;
    for (uint64_t i = 0; is_good && i < page.count; i++) {
        if (has_maps) {
            if (!datum_make_room(reply->out, 4 * FRAME_BYTES, work)) {
                return false;
            }
            reply_map(reply, 2);
            reply_status(reply, "extra_attributes");
        }
        is_good = ft_aggregate_reply_row(reply, &reader, work);
        if (has_maps) {
            reply_status(reply, "values");
            reply_array(reply, 0);
        }
    }
    if (has_maps) {
        reply_status(reply, "total_results");
        reply_integer(reply, (int64_t)total);
        reply_status(reply, "warning");
        reply_array(reply, 0);
    }
    return is_good;
}
