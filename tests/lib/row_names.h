/* row_names.h -- for the simulated stores: which rows a read of parts returns. */
#ifndef QUORUM_TESTS_LIB_ROW_NAMES_H
#define QUORUM_TESTS_LIB_ROW_NAMES_H

#include "base/state_row.h"

static inline bool row_name_has_part(const struct row_name *name, struct state_row row)
{
    if (row.slot != name->parts_slot || row.modified_index < name->modified_index) {
        return false;
    }
    const uint64_t number = bytes_read_u64_big_endian(row.key.bytes);
    return name->last_part == 0 || (number >= name->first_part && number <= name->last_part);
}

#endif
