/* import_elements.c -- see import_elements.h. */
#include "cli/import/import_elements.h"

/* A value may be sent in parts, so only each text is limited, and padding is no obstacle. */
static struct dump_reader walk(uint8_t type, struct slice value, import_element_visitor *visit,
                               void *context)
{
    struct dump_reader reader = {.bytes = bytes_reader_of(value),
                                 .room = LIMIT_BULK_BYTES,
                                 .is_room_each = true,
                                 .takes_padding = true};
    dump_walk(&reader, type, &(struct dump_visitor){.element = visit, .context = context});
    return reader;
}

bool import_elements_visit(uint8_t type, struct slice value, import_element_visitor *visit,
                           void *context)
{
    return !walk(type, value, visit, context).bad;
}

/* ---- Sizes ---- */

uint64_t import_element_weight(const struct dump_element *element)
{
    uint64_t weight = element->expiry_ms == 0 ? 0 : import_text_weight(element->texts[0].size);
    for (uint32_t i = 0; i < element->texts_count; i++) {
        weight += import_text_weight(element->texts[i].size);
    }
    return weight;
}

static bool add_size(void *context, const struct dump_element *element)
{
    struct import_size *size = context;
    uint64_t weight = import_element_weight(element);
    size->may_vanish = element->expiry_ms != 0 && (size->elements == 0 || size->may_vanish);
    size->elements++;
    size->weight += weight;
    size->weight_max = weight > size->weight_max ? weight : size->weight_max;
    for (uint32_t i = 0; i < element->texts_count; i++) {
        size_t bytes = element->texts[i].size;
        size->text_max = bytes > size->text_max ? bytes : size->text_max;
    }
    return true;
}

bool import_elements_measure(uint8_t type, struct slice value, struct import_size *out)
{
    enum { GROUP_WEIGHT_A_BYTE = 3 }; /* a pending entry has 41 bytes in a file */
    *out = (struct import_size){.elements = 0};
    const struct dump_reader reader = walk(type, value, add_size, out);
    out->weight += bytes_left(&reader.bytes) * GROUP_WEIGHT_A_BYTE;
    out->has_padding = reader.has_padding;
    return !reader.bad;
}
