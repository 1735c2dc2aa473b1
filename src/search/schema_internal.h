/* schema_internal.h -- the arguments of FT.CREATE that define one field. Private to schema.c. */
#ifndef QUORUM_SEARCH_SCHEMA_INTERNAL_H
#define QUORUM_SEARCH_SCHEMA_INTERNAL_H

#include "search/schema.h"

/* Takes a field's path, name, type and options; an argument has to remain. The field borrows its
 * texts, and has no text_id yet. */
MUST_CHECK bool schema_field_parse(struct search_arguments *arguments, const struct schema *schema,
                                   struct schema_field *out);

void schema_field_encode(const struct schema_field *field, bool is_json, struct buf *out);

/* These append arguments as schema_encode does. */
void schema_put_word(struct buf *out, const char *word);
void schema_put_flag(struct buf *out, const char *keyword, bool is_set);
void schema_put_number(struct buf *out, const char *keyword, double number);

#endif
