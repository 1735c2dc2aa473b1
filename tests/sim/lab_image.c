/* lab_image.c -- see lab_image.h. */
#include "sim/lab_image.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/state_row.h"
#include "lib/row_names.h"
#include "replica/replica_internal.h"

void lab_image_deinit(struct lab_image *image)
{
    for (uint32_t i = 0; i < image->rows_count; i++) {
        blob_release(image->rows[i]);
    }
    mem_free(image->rows);
    blob_release(image->replica_state);
    *image = (struct lab_image){0};
}

void lab_image_copy(const struct lab_image *image, struct lab_image *out)
{
    *out = *image;
    out->rows = mem_alloc(((size_t)image->rows_count + 1) * sizeof(*out->rows));
    out->rows_capacity = image->rows_count;
    for (uint32_t i = 0; i < image->rows_count; i++) {
        out->rows[i] = image->rows[i];
        (void)blob_retain(out->rows[i]);
    }
    if (image->replica_state != NULL) {
        (void)blob_retain(out->replica_state);
    }
}

void lab_image_set_meta(struct lab_image *image, const struct replica_state_meta *meta)
{
    struct blob *replica_state = blob_copy(meta->replica_state);
    blob_release(image->replica_state);
    image->meta = *meta;
    image->replica_state = replica_state;
    image->meta.replica_state = blob_slice(replica_state);
}

static struct state_row decode_row(struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    struct state_row row;
    enum result result = state_row_decode(&reader, &row);
    ASSERT(result == RESULT_OK);
    return row;
}

struct state_row lab_image_row(const struct lab_image *image, uint32_t at)
{
    return decode_row(blob_slice(image->rows[at]));
}

static struct replica_restore *load(const struct lab_image *image, bool allows_cold)
{
    struct replica_restore *restore = NULL;
    enum result result = replica_restore_begin(&image->meta, &restore);
    if (allows_cold && result == RESULT_OK) {
        replica_restore_allow_cold(restore, UINT64_MAX);
    }
    for (uint32_t i = 0; i < image->rows_count && result == RESULT_OK; i++) {
        result = replica_restore_rows(restore, blob_slice(image->rows[i]));
    }
    result = result == RESULT_OK ? replica_restore_end(restore) : result;
    ASSERT(result == RESULT_OK);
    return restore;
}

struct replica_restore *lab_image_restore(const struct lab_image *image)
{
    return load(image, false);
}

struct replica_restore *lab_image_restore_cold(const struct lab_image *image)
{
    return load(image, true);
}

static void image_remove(struct lab_image *image, uint32_t first, uint32_t end)
{
    if (first == end) {
        return;
    }
    for (uint32_t i = first; i < end; i++) {
        blob_release(image->rows[i]);
    }
    memmove(image->rows + first, image->rows + end,
            (image->rows_count - end) * sizeof(*image->rows));
    image->rows_count -= end - first;
}

/* Where a row is, or belongs. */
static uint32_t image_find(const struct lab_image *image, const struct state_row *row, bool *found)
{
    uint32_t first = 0;
    uint32_t end = image->rows_count;
    *found = false;
    while (first < end) {
        uint32_t middle = first + (end - first) / 2;
        struct state_row present = decode_row(blob_slice(image->rows[middle]));
        int order = state_row_compare(&present, row);
        if (order == 0) {
            *found = true;
            return middle;
        }
        if (order < 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return first;
}

bool lab_image_find(const struct lab_image *image, struct state_row *row)
{
    bool found = false;
    const uint32_t at = image_find(image, row, &found);
    *row = found ? lab_image_row(image, at) : *row;
    return found;
}

void lab_image_read_slot(const struct lab_image *image, const struct row_name *name,
                         struct buf *out)
{
    const uint32_t slot = name->parts_slot;
    bool found = false;
    for (uint32_t at = image_find(image, &(struct state_row){.slot = slot}, &found);
         at < image->rows_count && lab_image_row(image, at).slot == slot; at++) {
        if (row_name_has_part(name, lab_image_row(image, at))) {
            buf_append_slice(out, blob_slice(image->rows[at]));
        }
    }
}

static void image_remove_slot(struct lab_image *image, uint32_t slot)
{
    struct state_row first = {.slot = slot};
    bool found = false;
    uint32_t at = image_find(image, &first, &found);
    uint32_t end = at;
    while (end < image->rows_count && lab_image_row(image, end).slot == slot) {
        end++;
    }
    image_remove(image, at, end);
}

static void image_put(struct lab_image *image, struct slice bytes)
{
    struct state_row row = decode_row(bytes);
    if (row.type == STATE_ROW_SLOT_REMOVED) {
        image_remove_slot(image, row.slot);
        return;
    }
    bool found = false;
    uint32_t at = image_find(image, &row, &found);
    if (row.type == STATE_ROW_REMOVED) {
        image_remove(image, at, at + found);
        return;
    }
    if (found) {
        blob_release(image->rows[at]);
        image->rows[at] = blob_copy(bytes);
        return;
    }
    if (image->rows_count == image->rows_capacity) {
        image->rows_capacity = image->rows_capacity * 2 + 64;
        image->rows = mem_realloc(image->rows, image->rows_capacity * sizeof(*image->rows));
    }
    memmove(image->rows + at + 1, image->rows + at,
            (image->rows_count - at) * sizeof(*image->rows));
    image->rows[at] = blob_copy(bytes);
    image->rows_count++;
}

void lab_image_put_all(struct lab_image *image, struct slice bytes)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    while (bytes_left(&reader) > 0) {
        const uint8_t *at = reader.at;
        struct state_row row;
        enum result result = state_row_decode(&reader, &row);
        ASSERT(result == RESULT_OK);
        image_put(image, slice_of(at, (size_t)(reader.at - at)));
    }
}

void lab_image_sweep(struct lab_image *image)
{
    for (uint32_t i = image->rows_count; i > 0; i--) {
        uint32_t slot = decode_row(blob_slice(image->rows[i - 1])).slot;
        uint32_t number = 0;
        while (number < LIMIT_DATABASES && image->meta.slots[number] != slot) {
            number++;
        }
        if (number == LIMIT_DATABASES && slot < STATE_ROW_FIXED_SLOT_MIN) {
            image_remove(image, i - 1, i);
        }
    }
}

void lab_image_encode(const struct lab_image *image, uint64_t salt, uint64_t padding_bytes,
                      struct buf *out)
{
    struct buf part = {0};
    bytes_put_u64(out, salt);
    for (uint64_t i = 0; i < padding_bytes; i++) {
        bytes_put_u8(&part, (uint8_t)(i * 7));
    }
    bytes_put_slice(out, buf_slice(&part));
    const struct replica_state_meta *meta = &image->meta;
    bytes_put_u64(out, meta->index);
    bytes_put_u64(out, meta->term);
    buf_clear(&part);
    raft_configuration_encode(&meta->configuration, &part);
    bytes_put_slice(out, buf_slice(&part));
    bytes_put_u64(out, (uint64_t)meta->clock_ms);
    bytes_put_u64(out, meta->state_hash);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        bytes_put_u32(out, meta->slots[i]);
    }
    bytes_put_u32(out, meta->next_slot);
    bytes_put_slice(out, meta->replica_state);
    bytes_put_u64(out, image->content_hash);
    bytes_put_u8(out, (uint8_t)image->alteration);
    for (uint32_t i = 0; i < image->rows_count; i++) {
        bytes_put_slice(out, blob_slice(image->rows[i]));
    }
    buf_deinit(&part);
}

enum result lab_image_decode(struct slice bytes, struct lab_image *out)
{
    struct bytes_reader reader = bytes_reader_of(bytes);
    (void)bytes_get_u64(&reader);
    (void)bytes_get_slice(&reader);
    struct replica_state_meta meta = {.index = bytes_get_u64(&reader)};
    meta.term = bytes_get_u64(&reader);
    struct slice configuration = bytes_get_slice(&reader);
    if (raft_configuration_decode(configuration, &meta.configuration) != RESULT_OK) {
        return RESULT_CORRUPT;
    }
    meta.clock_ms = (int64_t)bytes_get_u64(&reader);
    meta.state_hash = bytes_get_u64(&reader);
    for (uint32_t i = 0; i < LIMIT_DATABASES; i++) {
        meta.slots[i] = bytes_get_u32(&reader);
    }
    meta.next_slot = bytes_get_u32(&reader);
    meta.replica_state = bytes_get_slice(&reader);
    out->content_hash = bytes_get_u64(&reader);
    out->alteration = (enum lab_alteration)bytes_get_u8(&reader);
    lab_image_set_meta(out, &meta);
    while (!reader.bad && bytes_left(&reader) > 0) {
        image_put(out, bytes_get_slice(&reader));
    }
    return reader.bad ? RESULT_CORRUPT : RESULT_OK;
}
