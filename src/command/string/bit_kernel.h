/* bit_kernel.h -- the inner loops of bitmaps and HyperLogLogs, for each instruction set.
 *
 * All sets give the same results, accept any alignment, and touch only the bytes that they are
 * given. Private to this directory.
 */
#ifndef QUORUM_COMMAND_STRING_BIT_KERNEL_H
#define QUORUM_COMMAND_STRING_BIT_KERNEL_H

#include <stddef.h>
#include <stdint.h>

enum bit_operator { BIT_AND, BIT_OR, BIT_XOR, BIT_LEFT_ONLY, BIT_RIGHT_ONLY, BIT_NOT_RIGHT };

enum { BIT_KERNEL_SETS_MAX = 3, BIT_REGISTER_VALUES = 64 };

struct bit_kernels {
    /* Returns the number of 1 bits. */
    uint64_t (*count)(const uint8_t *bytes, size_t size);
    /* Applies an operator to two strings. The output may be the left one. */
    void (*combine)(enum bit_operator how, uint8_t *out, const uint8_t *left, const uint8_t *right,
                    size_t size);
    /* Sets each one-byte register to the maximum of itself and its packed 6-bit counterpart. The
     * count is a multiple of 4. */
    void (*merge)(uint8_t *registers, const uint8_t *packed, size_t count);
    /* Adds to each total the number of registers with that value. All values are below 64. */
    void (*tally)(const uint8_t *registers, size_t count, uint32_t totals[BIT_REGISTER_VALUES]);
};

/* Lists the sets that this CPU can run, the fastest first, and returns their number. */
uint32_t bit_kernels_list(const struct bit_kernels *out[BIT_KERNEL_SETS_MAX]);

const struct bit_kernels *bit_kernels_fastest(void);

#endif
