/* test_scan_small.c -- the collections that SSCAN, HSCAN and ZSCAN return in one call. */
#include "base/level.h"
#include "lib/unit.h"
#include "unit/command/command_lab.h"

UNIT_TEST(scan_small, returns_at_once_what_redis_keeps_in_a_listpack)
{
    static const struct {
        const char *add;
        const char *value;
        const char *scan;
        uint32_t level;
        uint32_t count;
        int bytes;
        bool is_whole;
    } rows[] = {
        {"SADD k", "", "SSCAN", LEVEL_LATEST, 128, 64, true},
        {"SADD k", "", "SSCAN", LEVEL_LATEST, 129, 8, false},
        {"SADD k", "", "SSCAN", LEVEL_LATEST, 9, 65, false},
        {"SADD k", "", "SSCAN", LEVEL_MODULE_TYPES, 9, 8, false},
        {"HSET k", " v", "HSCAN", LEVEL_LATEST, 512, 64, true},
        {"HSET k", " v", "HSCAN", LEVEL_LATEST, 9, 65, false},
        {"HSETEX k PX 900 FIELDS 1", " v", "HSCAN", LEVEL_LATEST, 128, 64, true},
        {"ZADD k 1", "", "ZSCAN", LEVEL_LATEST, 128, 64, true},
        {"ZADD k 1", "", "ZSCAN", LEVEL_LATEST, 129, 8, false},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        (void)command_lab_open(rows[i].level);
        for (uint32_t n = 0; n < rows[i].count; n++) {
            (void)command_lab_run("%s m%0*u%s", rows[i].add, rows[i].bytes - 1, n, rows[i].value);
        }
        const char *reply = command_lab_run("%s k 0 COUNT 2 MATCH *00", rows[i].scan);
        CU_ASSERT_EQUAL(unit_begins(reply, "*2\r\n$1\r\n0\r\n"), rows[i].is_whole);
        CU_ASSERT_EQUAL(strstr(reply, "m0000000") != NULL, rows[i].is_whole);
        command_lab_close();
    }
}
