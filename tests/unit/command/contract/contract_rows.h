/* contract_rows.h -- for each type of value, the commands with which test_value_contract.c builds
 * and changes one.
 *
 * A script is commands separated by semicolons, none of which may fail. In it, @ stands for the
 * key, # for a number that is higher at each run, and ~ for that number padded to 200 bytes.
 */
#ifndef QUORUM_TESTS_COMMAND_CONTRACT_CONTRACT_ROWS_H
#define QUORUM_TESTS_COMMAND_CONTRACT_CONTRACT_ROWS_H

#include "kv/value.h"

struct contract_row {
    const char *small;
    /* With its fills, a value that snapshots store in parts and that moves send in pieces. */
    const char *large;
    const char *fill;
    uint32_t fills;
    const char *change; /* gives either value a content that it has not had before */
};

extern const struct contract_row contract_rows[VALUE_TYPE_COUNT];

#endif
