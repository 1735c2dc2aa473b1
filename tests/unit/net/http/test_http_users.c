/* test_http_users.c -- HTTP asks the same gate as Redis clients do, with the same users. */
#include "lib/unit.h"
#include "replica/members/health.h"
#include "replica/replica.h"
#include "unit/net/http/test_http_lab.h"

#define AS_ANN "\r\nAuthorization: Basic YW5uOng="         /* ann:x */
#define AS_ANN_WRONGLY "\r\nAuthorization: Basic YW5uOnk=" /* ann:y */
#define SERVED "{\"ok\":false,\"error\":\"key not found\"}"
#define NO_KEY "NOPERM this user has no permissions to access one of the keys"
#define NO_COMMAND "NOPERM this user has no permissions to run the"

/* With the users of a configuration, which are in force when it returns. */
static void open_with_users(struct http_lab *node, const char *lines)
{
    http_lab_open(node, NULL, true);
    replica_propose_users(node->loop.replica, slice_of_string(lines));
    /* Until then nobody is let in. */
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(node, GET("/get?key=a"), NULL), 401, "required"));
    char reason[HEALTH_TEXT_BYTES] = "?";
    for (uint32_t turns = 0; turns < 1000 && reason[0] != '\0'; turns++) {
        http_lab_turn(node);
        replica_describe_health(node->loop.replica, reason);
    }
    CU_ASSERT_STRING_EQUAL(reason, "");
}

UNIT_TEST(http_users, may_do_what_their_rules_allow)
{
    struct http_lab node;
    open_with_users(&node, "user ann on >x ~a* +get +pttl +set\nuser default on nopass ~* +get\n");
    CU_ASSERT_TRUE(
        http_lab_is_answer(http_lab_ask(&node, GET("/get?key=a") AS_ANN, NULL), 404, SERVED));
    CU_ASSERT_TRUE(
        http_lab_is_like(http_lab_ask(&node, GET("/get?key=b") AS_ANN, NULL), 403, NO_KEY));
    CU_ASSERT_TRUE(http_lab_is_like(
        http_lab_ask(&node, POST("/put") AS_ANN, "{\"key\":\"a\",\"value\":\"1\"}"), 200, "true"));
    CU_ASSERT_TRUE(
        http_lab_is_like(http_lab_ask(&node, POST("/delete?key=a") AS_ANN, ""), 403, NO_COMMAND));
    CU_ASSERT_TRUE(
        http_lab_is_like(http_lab_ask(&node, GET("/status") AS_ANN, NULL), 403, NO_COMMAND));
    CU_ASSERT_TRUE(
        http_lab_is_like(http_lab_ask(&node, GET("/metrics") AS_ANN, NULL), 403, NO_COMMAND));
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, GET("/cluster/members") AS_ANN, NULL), 403,
                                    NO_COMMAND));
    http_lab_close(&node);
}

UNIT_TEST(http_users, are_themselves_or_default)
{
    struct http_lab node;
    open_with_users(&node, "user ann on >x ~a* +get\nuser default on nopass ~b +get\n");
    /* Without a name, and with one that nobody has. */
    CU_ASSERT_TRUE(http_lab_is_answer(http_lab_ask(&node, GET("/get?key=b"), NULL), 404, SERVED));
    CU_ASSERT_TRUE(http_lab_is_answer(
        http_lab_ask(&node, GET("/get?key=b") "\r\nAuthorization: Basic Ym9iOng=", NULL), 404,
        SERVED));
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, GET("/get?key=a"), NULL), 403, NO_KEY));
    /* Who gives a wrong password is nobody, though "default" needs none. */
    CU_ASSERT_TRUE(http_lab_is_like(http_lab_ask(&node, GET("/get?key=b") AS_ANN_WRONGLY, NULL),
                                    401, "wrong password"));
    http_lab_close(&node);
}
