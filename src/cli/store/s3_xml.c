/* s3_xml.c -- see s3_xml.h. */
#include "cli/store/s3_xml.h"

#include <expat.h>

#include "base/assert.h"
#include "base/mem.h"
#include "cli/store/store_text.h"

enum { DEPTH_MAX = 16, ELEMENTS_MAX = 50000 };

struct reader {
    XML_Parser parser;
    struct s3_xml *root;
    struct s3_xml *current;
    uint32_t depth;
    uint32_t count;
};

static void on_start(void *context, const char *name, const char **attributes)
{
    (void)attributes;
    struct reader *reader = context;
    struct s3_xml *parent = reader->current;
    struct s3_xml *element = mem_alloc_zeroed(1, sizeof(*element));
    element->name = mem_copy_string(name);
    element->parent = parent;
    if (parent == NULL) {
        reader->root = element;
    } else {
        *(parent->last_child == NULL ? &parent->first_child : &parent->last_child->next) = element;
        parent->last_child = element;
    }
    reader->current = element;
    if (++reader->depth > DEPTH_MAX || ++reader->count > ELEMENTS_MAX) {
        (void)XML_StopParser(reader->parser, XML_FALSE);
    }
}

static void on_end(void *context, const char *name)
{
    (void)name;
    struct reader *reader = context;
    (void)store_text_string(&reader->current->text);
    reader->current = reader->current->parent;
    reader->depth--;
}

static void on_text(void *context, const char *text, int size)
{
    struct reader *reader = context;
    buf_append(&reader->current->text, text, (size_t)size);
}

static void on_doctype(void *context, const char *name, const char *system_id,
                       const char *public_id, int has_subset)
{
    (void)name, (void)system_id, (void)public_id, (void)has_subset;
    (void)XML_StopParser(((struct reader *)context)->parser, XML_FALSE);
}

struct s3_xml *s3_xml_parse(struct slice text)
{
    /* A server may send spaces to keep the connection alive, even before the XML declaration. */
    text = store_text_trim(text);
    if (text.size == 0 || text.size > INT32_MAX) {
        return NULL;
    }
    struct reader reader = {.parser = XML_ParserCreate(NULL)};
    ASSERT(reader.parser != NULL);
    XML_SetUserData(reader.parser, &reader);
    XML_SetElementHandler(reader.parser, on_start, on_end);
    XML_SetCharacterDataHandler(reader.parser, on_text);
    XML_SetStartDoctypeDeclHandler(reader.parser, on_doctype);
    if (XML_Parse(reader.parser, (const char *)text.bytes, (int)text.size, XML_TRUE) !=
        XML_STATUS_OK) {
        s3_xml_free(reader.root);
        reader.root = NULL;
    }
    XML_ParserFree(reader.parser);
    return reader.root;
}

void s3_xml_free(struct s3_xml *root)
{
    for (struct s3_xml *element = root; element != NULL;) {
        struct s3_xml *child = element->first_child;
        if (child != NULL) {
            element->first_child = child->next;
            element = child;
            continue;
        }
        struct s3_xml *parent = element->parent;
        mem_free(element->name);
        buf_deinit(&element->text);
        mem_free(element);
        element = parent;
    }
}

bool s3_xml_is(const struct s3_xml *element, const char *name)
{
    return element != NULL && strcmp(element->name, name) == 0;
}

const struct s3_xml *s3_xml_child(const struct s3_xml *element, const char *name)
{
    const struct s3_xml *child = element == NULL ? NULL : element->first_child;
    while (child != NULL && !s3_xml_is(child, name)) {
        child = child->next;
    }
    return child;
}

const char *s3_xml_text(const struct s3_xml *element, const char *name)
{
    const struct s3_xml *child = s3_xml_child(element, name);
    return child == NULL ? "" : (const char *)buf_slice(&child->text).bytes;
}

void s3_xml_append(struct buf *out, const char *name, const char *text)
{
    buf_append_format(out, "<%s>", name);
    for (; *text != '\0'; text++) {
        if (strchr("&<>", *text) != NULL) {
            buf_append_format(out, "&#%d;", *text);
        } else {
            buf_append_byte(out, (uint8_t)*text);
        }
    }
    buf_append_format(out, "</%s>", name);
}
