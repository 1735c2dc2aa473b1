/* test_top_view.c -- how a look fits into a window, and what it says of nodes in trouble. */
#include "cli/top/top_view.h"

#include "base/mem.h"
#include "lib/unit.h"
#include "unit/cli/recorded.h"

static const char *const infos[] = {
    "raft_role:leader\r\nraft_leader_id:a\r\nraft_term:3\r\nraft_commit_index:90\r\n"
    "raft_applied_index:90\r\nraft_is_ready:yes\r\n",
    "raft_role:follower\r\nraft_leader_id:a\r\nraft_term:3\r\nraft_commit_index:88\r\n"
    "raft_applied_index:80\r\nraft_is_ready:yes\r\n",
    "raft_role:follower\r\nraft_leader_id:a\r\nraft_term:3\r\nraft_commit_index:90\r\n"
    "raft_applied_index:90\r\nraft_is_ready:no\r\nraft_not_ready_reason:disk: too little room\r\n"
    "raft_disk_state:low\r\n",
};

/* Three nodes, of which the first so many answer. */
static struct top_look *look_at(int answering)
{
    struct top_look *look = mem_alloc_zeroed(1, sizeof(*look));
    const char *told[3] = {NULL};
    for (int i = 0; i < 3 && i < answering; i++) {
        told[i] = infos[i];
        top_load_read(infos[i], " ", &look->loads[i]);
        look->rates[i] = (struct top_rates){1234.4, 17, 1.25, 97.6, 0.3};
    }
    recorded_survey(told, 3, &look->survey);
    return look;
}

/* The text for a window of that width; frees the look. */
static char *text_of(struct top_look *look, size_t width)
{
    struct buf text = {0};
    top_view_write(look, width, &text);
    buf_append_byte(&text, '\0');
    char *copy = mem_copy_string((const char *)buf_slice(&text).bytes);
    buf_deinit(&text);
    ctl_survey_release(&look->survey);
    mem_free(look);
    return copy;
}

static size_t longest_line(const char *text)
{
    size_t longest = 0;
    for (; *text != '\0'; text += strspn(text, "\n")) {
        size_t size = strcspn(text, "\n");
        longest = size > longest ? size : longest;
        text += size;
    }
    return longest;
}

UNIT_TEST(top_view, has_a_line_for_each_node)
{
    char *text = text_of(look_at(2), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "leader a, 2 of 3 nodes respond"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\na     leader        3    0    1234        17 "));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nb     follower      3   10 "));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nc     no answer     -    - "));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, " 1.2 ms "));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\none more node failure will stop the cluster; "));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nc does not respond: Connection refused; "));
    mem_free(text);
}

UNIT_TEST(top_view, shows_cold_data_only_with_maxdata)
{
    char *plain = text_of(look_at(2), 0);
    struct top_look *look = look_at(2);
    look->loads[0].maxdata = 1;
    look->loads[0].cold_bytes = 3 << 20;
    char *tiered = text_of(look, 0);
    CU_ASSERT_PTR_NULL(strstr(plain, "COLD"));
    CU_ASSERT_PTR_NOT_NULL(strstr(tiered, " 3.0 MiB  98 %  0.3 ms "));
    mem_free(plain);
    mem_free(tiered);
}

UNIT_TEST(top_view, fits_into_narrow_windows)
{
    char *whole = text_of(look_at(2), 0);
    size_t table_width = strcspn(strstr(whole, "NODE"), "\n");
    for (size_t width = 23; width < 140; width++) {
        char *text = text_of(look_at(2), width);
        CU_ASSERT_TRUE(longest_line(text) <= width);
        CU_ASSERT_PTR_NOT_NULL(strstr(text, "c     no answer"));
        CU_ASSERT_EQUAL(strstr(text, "TERM") != NULL, width >= table_width);
        mem_free(text);
    }
    mem_free(whole);
}

UNIT_TEST(top_view, says_what_is_wrong)
{
    char *text = text_of(look_at(3), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\ntolerates one failure\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nthe disk of c is nearly full: "));
    CU_ASSERT_PTR_NULL(strstr(text, "does not respond"));
    mem_free(text);
    text = text_of(look_at(0), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "no leader, 0 of 3 nodes respond"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "\nno leader: reads and writes are refused; "));
    mem_free(text);
}

UNIT_TEST(top_view, tells_programs_the_same)
{
    struct top_look *look = look_at(2);
    json_t *json = top_view_json(look);
    const json_t *nodes = json_object_get(json, "nodes");
    CU_ASSERT_EQUAL(json_array_size(nodes), 3);
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(json_array_get(nodes, 1), "lag")), 10);
    CU_ASSERT_TRUE(json_is_null(json_object_get(json_array_get(nodes, 1), "clients")));
    CU_ASSERT_TRUE(json_is_false(json_object_get(json_array_get(nodes, 2), "reachable")));
    CU_ASSERT_EQUAL(json_array_size(json_object_get(json, "findings")), 2);
    json_decref(json);
    mem_free(text_of(look, 0));
}
