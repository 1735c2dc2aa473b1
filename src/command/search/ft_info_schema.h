/* ft_info_schema.h -- private: the fields of FT.INFO that show a definition. */
#ifndef QUORUM_COMMAND_SEARCH_FT_INFO_SCHEMA_H
#define QUORUM_COMMAND_SEARCH_FT_INFO_SCHEMA_H

#include "search/schema.h"
#include "wire/reply.h"

/* Each function appends names and values of a map that the caller has begun. */

/* Four fields: index_name, index_options, index_definition and attributes. */
void ft_info_put_schema(struct reply *reply, const struct schema *schema);

/* Two fields: identifier and attribute. */
void ft_info_put_names(struct reply *reply, const struct schema_field *field);

/* One field, whose value is an array. */
void ft_info_put_texts(struct reply *reply, const char *name, struct text_list texts);

#endif
