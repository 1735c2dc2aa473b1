/* test_socket_batch.c -- transfers made together do what they do one by one; also when the kernel
 * forbids the ring, or begins to. */
#include "net/socket_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/unit.h"

enum { PAIRS = SOCKET_BATCH_MAX + 7 };

struct pairs {
    int ours[PAIRS];
    int theirs[PAIRS];
    struct socket_batch *batch;
};

static void open_pairs(struct pairs *pairs, struct socket_batch *batch)
{
    pairs->batch = batch;
    for (int i = 0; i < PAIRS; i++) {
        int pair[2];
        CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
        pairs->ours[i] = pair[0];
        pairs->theirs[i] = pair[1];
    }
}

static void close_pairs(struct pairs *pairs)
{
    socket_batch_destroy(pairs->batch);
    for (int i = 0; i < PAIRS; i++) {
        (void)close(pairs->ours[i]);
        (void)close(pairs->theirs[i]);
    }
}

static void check_bytes(struct socket_batch *batch)
{
    struct pairs pairs;
    struct socket_transfer transfers[PAIRS];
    uint8_t bytes[PAIRS];
    open_pairs(&pairs, batch);
    for (int i = 0; i < PAIRS; i++) {
        bytes[i] = (uint8_t)i;
        transfers[i] = (struct socket_transfer){pairs.ours[i], &bytes[i], 1, 0};
    }
    socket_batch_send(pairs.batch, transfers, PAIRS);
    for (int i = 0; i < PAIRS; i++) {
        CU_ASSERT_EQUAL_FATAL(transfers[i].done, 1);
        transfers[i] = (struct socket_transfer){pairs.theirs[i], &bytes[PAIRS - 1 - i], 1, 0};
    }
    socket_batch_receive(pairs.batch, transfers, PAIRS);
    for (int i = 0; i < PAIRS; i++) {
        CU_ASSERT_EQUAL_FATAL(transfers[i].done, 1);
        CU_ASSERT_EQUAL_FATAL(bytes[PAIRS - 1 - i], i);
    }
    close_pairs(&pairs);
}

/* Three sockets of many: one that is full, one whose peer is gone, one that has nothing to read. */
static void check_refusals(struct socket_batch *batch)
{
    static uint8_t much[16 * 1024 * 1024];
    struct pairs pairs;
    open_pairs(&pairs, batch);
    (void)close(pairs.theirs[1]);
    pairs.theirs[1] = dup(pairs.theirs[0]);
    struct socket_transfer sends[] = {
        {pairs.ours[0], much, sizeof(much), 0},
        {pairs.ours[1], much, 1, 0},
        {pairs.ours[2], much, 1, 0},
        {pairs.ours[3], much, 0, 0},
        {pairs.ours[4], much, 1, 0},
    };
    socket_batch_send(pairs.batch, sends, 5);
    CU_ASSERT(sends[0].done > 0);
    CU_ASSERT(sends[0].done < (ssize_t)sizeof(much));
    CU_ASSERT_EQUAL(sends[1].done, -EPIPE);
    CU_ASSERT_EQUAL(sends[2].done, 1);
    CU_ASSERT_EQUAL(sends[3].done, 0);
    CU_ASSERT_EQUAL(sends[4].done, 1);
    socket_batch_send(pairs.batch, sends, 2);
    CU_ASSERT_EQUAL(sends[0].done, -EAGAIN);
    struct socket_transfer receives[] = {
        {pairs.theirs[3], much, 1, 0},
        {pairs.ours[1], much, 1, 0},
        {pairs.theirs[2], much, 9, 0},
    };
    socket_batch_receive(pairs.batch, receives, 3);
    CU_ASSERT_EQUAL(receives[0].done, -EAGAIN);
    CU_ASSERT_EQUAL(receives[1].done, 0);
    CU_ASSERT_EQUAL(receives[2].done, 1);
    close_pairs(&pairs);
}

/* The ring of this process; without one the test is skipped. */
static struct socket_batch *open_ring(void)
{
    struct socket_batch *batch = socket_batch_create();
    if (batch == NULL) {
        unit_skip("this process may not use io_uring; give a container --privileged");
    }
    return batch;
}

UNIT_TEST(socket_batch, one_by_one_brings_each_socket_its_own_bytes)
{
    check_bytes(NULL);
}

UNIT_TEST(socket_batch, together_brings_each_socket_its_own_bytes)
{
    struct socket_batch *batch = open_ring();
    if (batch != NULL) {
        check_bytes(batch);
    }
}

UNIT_TEST(socket_batch, one_by_one_neither_waits_nor_fails_for_the_others_when_a_socket_refuses)
{
    check_refusals(NULL);
}

UNIT_TEST(socket_batch, together_neither_waits_nor_fails_for_the_others_when_a_socket_refuses)
{
    struct socket_batch *batch = open_ring();
    if (batch != NULL) {
        check_refusals(batch);
    }
}

/* ---- A kernel that forbids the use of a ring, as some containers' profiles do ---- */

/* For this process, and for ever. */
static bool forbid_enter(void)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, __NR_io_uring_enter, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {sizeof(filter) / sizeof(filter[0]), filter};
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

enum { CHILD_FAILED = 1, CHILD_SKIPPED = 77 };

/* Runs a check in a process of its own, which may forbid itself something. */
static void run_in_child(int (*check)(void))
{
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        _exit(check());
    }
    CU_ASSERT_EQUAL_FATAL(waitpid(child, &status, 0), child);
    if (WIFEXITED(status) && WEXITSTATUS(status) == CHILD_SKIPPED) {
        unit_skip("this process may not use io_uring, or not filter its own calls");
        return;
    }
    CU_ASSERT_EQUAL(status, 0);
}

static int begin_forbidden(void)
{
    struct socket_batch *before = socket_batch_create();
    bool can_test = before != NULL && forbid_enter();
    socket_batch_destroy(before);
    if (!can_test) {
        return CHILD_SKIPPED;
    }
    return socket_batch_create() == NULL ? 0 : CHILD_FAILED;
}

UNIT_TEST(socket_batch, is_none_where_a_ring_can_be_made_and_not_used)
{
    run_in_child(begin_forbidden);
}

static int end_forbidden(void)
{
    struct socket_batch *batch = socket_batch_create();
    if (batch == NULL || !forbid_enter()) {
        return CHILD_SKIPPED;
    }
    unsigned failures = CU_get_number_of_failures();
    check_bytes(batch);
    return CU_get_number_of_failures() == failures ? 0 : CHILD_FAILED;
}

UNIT_TEST(socket_batch, goes_on_one_by_one_when_the_ring_is_forbidden_later)
{
    run_in_child(end_forbidden);
}
