/* test_archiver_link.c -- how an archiver reports a request that it cannot send. */
#include "cli/archive/archiver_link.h"

#include <sys/socket.h>
#include <unistd.h>

#include "lib/unit.h"

UNIT_TEST(archiver_link, a_node_that_reads_nothing_is_reported_as_a_timeout)
{
    int ends[2];
    CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    while (send(ends[0], "x", 1, MSG_DONTWAIT) == 1) {
        /* The loop fills the socket's buffer, so that the next write has to wait. */
    }
    struct archiver_link link = {.context = redisConnectFd(ends[0])};
    CU_ASSERT_EQUAL(redisSetTimeout(link.context, (struct timeval){0, 1000}), REDIS_OK);

    CU_ASSERT_FALSE(link_send(&link, "LOG", NULL, 0));
    CU_ASSERT_STRING_EQUAL(link.error, "timed out waiting for a reply");
    CU_ASSERT_PTR_NULL(link.context);
    (void)close(ends[1]);
}
