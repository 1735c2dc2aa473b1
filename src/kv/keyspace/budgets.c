/* budgets.c -- see budgets.h. */
#include "kv/keyspace/budgets.h"

const struct budgets budgets_default = {.steps_max = UINT64_C(500) * 1000 * 1000,
                                        .growth_bytes_max = UINT64_C(1) << 30,
                                        .retry_bytes_max = UINT64_C(64) << 20,
                                        .idmp_duration_s = 100,
                                        .idmp_size_max = 100};
