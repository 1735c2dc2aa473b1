/* test_window_charge.c -- the order of the runs that count against a window. */
#include "client/forward/forward_internal.h"
#include "lib/unit.h"

UNIT_TEST(window_charge, runs_from_other_windows_are_ordered_by_age)
{
    enum { COUNT = 5, BYTES = 1000 };
    static struct forwarder forwarder;
    static const uint64_t begun_ms[COUNT] = {20, 40, 10, 30, 20};
    static const uint32_t oldest_first[COUNT] = {2, 0, 4, 3, 1};
    struct window_charge charges[COUNT];
    struct shard_window *shard = &forwarder.windows[0];
    forward_window_init(&forwarder);
    for (uint32_t i = 0; i < COUNT; i++) {
        charges[i] =
            (struct window_charge){.of = shard, .sample.bytes = BYTES, .begun_ms = begun_ms[i]};
        list_init(&charges[i].link);
        window_charge_begin(&forwarder, &charges[i]);
    }
    CU_ASSERT_EQUAL(shard->charged_ms, 40);
    for (uint32_t i = 0; i < COUNT; i++) {
        CU_ASSERT_EQUAL(shard->window.bytes, (COUNT - i) * BYTES);
        CU_ASSERT_PTR_EQUAL(shard->charges.next, &charges[oldest_first[i]].link);
        window_charge_end(&forwarder, &charges[oldest_first[i]]);
    }
    CU_ASSERT(list_is_empty(&shard->charges));
}
