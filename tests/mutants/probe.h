/* probe.h -- puts all mechanical mutants into one build, where a file switches one of them on.
 *
 * mechanical.py wraps each comparison and condition of a copy of src in one of these macros. All
 * processes of a test map the file that MUTANT_PROBES names, which has one byte for each mutant.
 * A probe sets its byte to PROBE_REACHED when the mutant would have had the other value. A test
 * that never sets the byte cannot notice the mutant, so sample.py does not run it. A probe whose
 * byte is PROBE_ACTIVE returns the other value.
 */
#ifndef QUORUM_TESTS_MUTANTS_PROBE_H
#define QUORUM_TESTS_MUTANTS_PROBE_H

/* Names here must not collide with those of src. That rules out fcntl.h, which declares splice. */
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { MUTANT_PROBES_MAX = 1 << 17 };
enum { PROBE_UNREACHED, PROBE_REACHED, PROBE_ACTIVE };

/* Weak, so that all files of a program share them. */
__attribute__((weak)) unsigned char mutant_probes_unrecorded[MUTANT_PROBES_MAX];
__attribute__((weak)) unsigned char *mutant_probes = mutant_probes_unrecorded;

/* Makes system calls directly, because the storage simulator replaces open and close. */
__attribute__((constructor)) static void mutant_probes_open(void)
{
    const char *path = getenv("MUTANT_PROBES");
    if (mutant_probes != mutant_probes_unrecorded || path == NULL) {
        return;
    }
    enum { READ_AND_WRITE = 2 };
    int file = (int)syscall(SYS_openat, -1, path, READ_AND_WRITE); /* the path is absolute */
    void *mapped = mmap(NULL, MUTANT_PROBES_MAX, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    (void)syscall(SYS_close, file);
    mutant_probes = mapped == MAP_FAILED ? mutant_probes : mapped;
}

/* Records that a mutant would change a decision now, and returns whether it is switched on. */
#define PROBE_FIRES(id)                                                                            \
    (mutant_probes[id] == PROBE_UNREACHED ? (mutant_probes[id] = PROBE_REACHED, 0)                 \
                                          : mutant_probes[id] == PROBE_ACTIVE)

/* A flipped comparison differs whenever it is evaluated. */
#define PROBE_FLIP(id, comparison) ((comparison) ? !PROBE_FIRES(id) : PROBE_FIRES(id))

/* A dropped condition differs when it has the given value. */
#define PROBE_DROP(id, value, condition)                                                           \
    (!!(condition) == (value) && !PROBE_FIRES(id) ? (value) : !(value))

/* A comparison that is moved by one differs when both sides are equal. The comma turns a bit-field
 * into a value. */
#define PROBE_MOVE(id, left, sign, right)                                                          \
    ({                                                                                             \
        __auto_type probe_left_##id = ((void)0, left);                                             \
        __auto_type probe_right_##id = ((void)0, right);                                           \
        (probe_left_##id sign probe_right_##id) !=                                                 \
            (probe_left_##id == probe_right_##id && PROBE_FIRES(id));                              \
    })

#endif
