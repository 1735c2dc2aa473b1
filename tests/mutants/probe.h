/* probe.h -- records which mechanical mutants would have changed a decision during a test.
 *
 * mechanical.py wraps each comparison and condition of a copy of src in one of these macros. A
 * probe keeps the value of its expression. It sets the byte of a mutant in the file that
 * MUTANT_PROBES names whenever the mutant would have had the other value. A test that never sets
 * the byte cannot notice the mutant, so sample.py does not run it.
 */
#ifndef QUORUM_TESTS_MUTANTS_PROBE_H
#define QUORUM_TESTS_MUTANTS_PROBE_H

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PROBES_MAX = 1 << 17 };

/* Weak, so that all files of a program share them. */
__attribute__((weak)) unsigned char probes_unrecorded[PROBES_MAX];
__attribute__((weak)) unsigned char *probes = probes_unrecorded;

/* Makes system calls directly, because the storage simulator replaces open and close. */
__attribute__((constructor)) static void probes_open(void)
{
    const char *path = getenv("MUTANT_PROBES");
    if (probes != probes_unrecorded || path == NULL) {
        return;
    }
    int file = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDWR);
    void *mapped = mmap(NULL, PROBES_MAX, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    (void)syscall(SYS_close, file);
    probes = mapped == MAP_FAILED ? probes : mapped;
}

#define PROBE_MARK(id) (probes[id] == 0 ? probes[id] = 1 : 0)

/* A flipped comparison differs whenever it is evaluated. */
#define PROBE_REACHED(id, expression) (PROBE_MARK(id), expression)

/* A dropped condition differs when it has the given value. */
#define PROBE_VALUE(id, value, condition)                                                          \
    (!!(condition) == (value) ? (PROBE_MARK(id), (value)) : !(value))

/* A comparison that is moved by one differs when both sides are equal. The comma turns a bit-field
 * into a value. */
#define PROBE_EQUAL(id, left, sign, right)                                                         \
    ({                                                                                             \
        __auto_type probe_left_##id = ((void)0, left);                                             \
        __auto_type probe_right_##id = ((void)0, right);                                           \
        (void)(probe_left_##id == probe_right_##id && PROBE_MARK(id));                             \
        probe_left_##id sign probe_right_##id;                                                     \
    })

#endif
