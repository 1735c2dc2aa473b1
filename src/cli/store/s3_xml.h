/* s3_xml.h -- a reply of S3 as a tree, parsed by expat (private to the store). */
#ifndef QUORUM_CLI_STORE_S3_XML_H
#define QUORUM_CLI_STORE_S3_XML_H

#include "base/buf.h"

#define S3_XMLNS "http://s3.amazonaws.com/doc/2006-03-01/"

struct s3_xml {
    char *name;
    struct buf text;
    struct s3_xml *parent;
    struct s3_xml *first_child;
    struct s3_xml *last_child;
    struct s3_xml *next;
};

/* Returns the root. NULL: the text is cut or malformed, has a DTD, or is far too deep or large for
 * a reply of S3. */
struct s3_xml *s3_xml_parse(struct slice text);
void s3_xml_free(struct s3_xml *root);

/* The element may be NULL in these calls. */
bool s3_xml_is(const struct s3_xml *element, const char *name);
/* The first child with this name, or NULL. */
const struct s3_xml *s3_xml_child(const struct s3_xml *element, const char *name);
/* The text of the first child with this name, or "". */
const char *s3_xml_text(const struct s3_xml *element, const char *name);

/* Appends <name>text</name>. */
void s3_xml_append(struct buf *out, const char *name, const char *text);

#endif
