/* type_table.h -- the row of each type of container (container_type.h). */
#ifndef QUORUM_KV_TYPES_TYPE_TABLE_H
#define QUORUM_KV_TYPES_TYPE_TABLE_H

#include "kv/container_type.h"

/* The row of VALUE_TYPE_STRING is empty. */
extern const struct container_type container_types[VALUE_TYPE_COUNT];

/* The type whose row or large_row this is. For any other row, returns VALUE_TYPE_STRING. */
enum value_type container_type_of_row(enum state_row_type row);

/* Whether this is the row of a key whose elements are stored as parts. */
bool container_row_is_large(enum state_row_type row);

#endif
