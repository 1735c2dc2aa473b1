/* fault_sweep.c -- see fault_sweep.h. */
#include "unit/storage/fault_sweep.h"

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/unit.h"
#include "storage/file/storage_fatal.h"

enum { DESCRIPTORS_MAX = 128, EXIT_CODE_OF_OK = 100, TREE_DEPTH = 4 };

/* Most sweeps fail the calls of one thread only. ThreadSanitizer runs a sample of those, and every
 * other build runs them all. */
#ifdef __SANITIZE_THREAD__
enum { ONE_THREAD_STRIDE = 4 };
#else
enum { ONE_THREAD_STRIDE = 1 };
#endif

static struct fixture original; /* as prepared */
static struct fixture copy;     /* for one run */

int sweep_open_descriptors(void)
{
    int count = 0;
    for (int i = 0; i < DESCRIPTORS_MAX; i++) {
        count += fcntl(i, F_GETFD) >= 0;
    }
    return count;
}

static int copy_one(const char *path, const struct stat *status, int type, struct FTW *place)
{
    char to[2 * FIXTURE_PATH_BYTES];
    (void)snprintf(to, sizeof(to), "%s%s", copy.directory, path + strlen(original.directory));
    if (type == FTW_D) {
        return place->level == 0 ? 0 : mkdir(to, 0700);
    }
    int in = open(path, O_RDONLY | O_CLOEXEC);
    int out = open(to, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ssize_t size = sendfile(out, in, NULL, (size_t)status->st_size);
    (void)close(in);
    (void)close(out);
    return size == status->st_size ? 0 : -1;
}

/* A stop of the process counts as RESULT_IO. */
static enum result run_in_child(const struct sweep *sweep)
{
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        int descriptors = sweep_open_descriptors();
        enum result result = sweep->run(&copy);
        _exit(descriptors == sweep_open_descriptors() ? EXIT_CODE_OF_OK + (int)result : 0);
    }
    CU_ASSERT(child > 0 && waitpid(child, &status, 0) == child && WIFEXITED(status));
    int code = WEXITSTATUS(status);
    CU_ASSERT(code == STORAGE_FATAL_EXIT_CODE || code >= EXIT_CODE_OF_OK);
    return code < EXIT_CODE_OF_OK ? RESULT_IO : (enum result)(code - EXIT_CODE_OF_OK);
}

static bool is_reported(const struct sweep *sweep, struct call_fault fault, enum result result)
{
    const struct call_report *report = call_faults_report();
    if (report->failed == NULL || fault.error < 0 || fault.error == EINTR) {
        return result == RESULT_OK;
    }
    if (result == RESULT_OK) {
        return call_faults_names(sweep->optional, report->failed);
    }
    if (result == sweep->otherwise) {
        return report->log[0] != '\0';
    }
    if (fault.error != EIO) {
        return result == RESULT_FULL;
    }
    if (!call_faults_names(CALLS_OF_SQLITE, report->failed)) {
        return result == RESULT_IO && call_faults_logged(strerror(EIO));
    }
    return result == RESULT_IO && call_faults_logged("SQLite code 10") &&
           report->calls_of_sqlite_after <= sweep->later_calls_max;
}

static void run_once(const struct sweep *sweep, struct call_fault fault, struct call_report *out)
{
    fixture_init(&copy);
    CU_ASSERT_EQUAL(nftw(original.directory, copy_one, TREE_DEPTH, FTW_PHYS), 0);
    int descriptors = sweep_open_descriptors();
    call_faults_arm(fault);
    enum result result = sweep->may_stop ? run_in_child(sweep) : sweep->run(&copy);
    call_faults_off();
    *out = *call_faults_report();
    const char *wrong = NULL;
    if (!is_reported(sweep, fault, result)) {
        wrong = "the report";
    } else if (out->bad_descriptors > 0 || out->holds_zero ||
               descriptors != sweep_open_descriptors()) {
        wrong = "the use of descriptors";
    } else if (sweep->is_right != NULL && !sweep->is_right(&copy, result == RESULT_OK)) {
        wrong = "what is left";
    }
    if (wrong != NULL) {
        (void)fprintf(stderr, "%s is wrong: call %u (%s), fault %d, result '%s'\n%s", wrong,
                      fault.skip, out->failed == NULL ? "none" : out->failed, fault.error,
                      result_text(result), call_faults_report()->log);
    }
    CU_ASSERT_PTR_NULL(wrong);
    fixture_deinit(&copy);
}

void sweep_calls(const struct sweep *sweep, const char *calls, int error)
{
    static struct call_report plan;
    static struct call_report report;
    struct call_fault fault = {.calls = calls, .in_any_thread = sweep->in_any_thread};
    unsigned failures = CU_get_number_of_failures();
    fixture_init(&original);
    if (sweep->prepare != NULL) {
        sweep->prepare(&original);
    }
    run_once(sweep, fault, &plan);
    CU_ASSERT(plan.calls <= CALL_SITES_MAX);
    fault.error = error;
    unsigned stride = sweep->in_any_thread ? 1 : ONE_THREAD_STRIDE;
    unsigned candidates = 0;
    for (; fault.skip < plan.calls && failures == CU_get_number_of_failures(); fault.skip++) {
        if ((sweep->fails_every_call || plan.is_new_site[fault.skip]) &&
            candidates++ % stride == 0) {
            run_once(sweep, fault, &report);
            CU_ASSERT_PTR_NOT_NULL(report.failed);
            CU_ASSERT(!sweep->ends_at_once || report.calls == fault.skip + 1);
        }
    }
    fixture_deinit(&original);
}

void sweep_all(const struct sweep *sweep)
{
    sweep_calls(sweep, CALLS_OF_SQLITE, EIO);
    sweep_calls(sweep, CALLS_ON_FILES, EIO);
    sweep_calls(sweep, "open openat", CALL_GETS_ZERO);
}
