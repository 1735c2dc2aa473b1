/* test_kernel.c -- the distance kernels of this CPU against the scalar ones, and elements. */
#include <math.h>

#include "base/mem.h"
#include "base/prng.h"
#include "lib/unit.h"
#include "search/vector/kernel.h"

/* It covers every tail after zero, one and several rounds of the widest loop. */
enum { DIMENSION_MAX = 330, ELEMENTS = 4 };

static struct prng prng;

/* The vector ends with its allocation, so that ASan sees a read beyond it. It begins at byte 1. */
static uint8_t *make_vector(enum vector_element element, size_t dimension, bool is_exact)
{
    struct buf bytes = {0};
    buf_append_byte(&bytes, 0);
    for (size_t i = 0; i < dimension; i++) {
        const double number = (double)prng_below(&prng, 2001) / 100 - 10;
        vector_element_put(element, is_exact ? floor(number) + 0.5 : number, &bytes);
    }
    uint8_t *copy = memcpy(mem_alloc(buf_size(&bytes)), bytes.bytes, buf_size(&bytes));
    buf_deinit(&bytes);
    return copy;
}

static void compare_sets(enum vector_element element, size_t dimension, bool is_exact)
{
    const struct kernel_set *sets[KERNEL_SETS_MAX];
    const uint32_t count = kernel_sets_list(sets);
    const size_t size = dimension * vector_element_bytes(element);
    uint8_t *a = make_vector(element, dimension, is_exact);
    uint8_t *b = make_vector(element, dimension, is_exact);
    const double squares = sets[count - 1]->squares[element](a + 1, b + 1, size, INFINITY);
    const double products = sets[count - 1]->products[element](a + 1, b + 1, size, INFINITY);
    const double error =
        is_exact ? 0 : (double)dimension * (element == VECTOR_FLOAT64 ? 1e-12 : 2e-4);
    for (uint32_t i = 0; i + 1 < count; i++) {
        distance_kernel *kernel = sets[i]->squares[element];
        const double whole = kernel(a + 1, b + 1, size, INFINITY);
        CU_ASSERT(fabs(whole - squares) <= error);
        CU_ASSERT(kernel(a + 1, b + 1, size, whole) == whole);
        CU_ASSERT(kernel(a + 1, b + 1, size, NAN) == whole);
        CU_ASSERT(whole == 0 || kernel(a + 1, b + 1, size, whole / 8) > whole / 8);
        CU_ASSERT(fabs(sets[i]->products[element](a + 1, b + 1, size, -1e9) - products) <= error);
    }
    mem_free(a);
    mem_free(b);
}

/* Sums of halves of integers are exact in any order. */
UNIT_TEST(vector_kernel, every_set_agrees_with_the_scalar_one)
{
    prng_init(&prng, 1);
    for (enum vector_element element = 0; (int)element < ELEMENTS; element++) {
        for (size_t dimension = 1; dimension <= DIMENSION_MAX; dimension++) {
            compare_sets(element, dimension, true);
            compare_sets(element, dimension, false);
        }
    }
}

UNIT_TEST(vector_kernel, the_largest_sums_of_integers_are_exact)
{
    static uint8_t low[SCHEMA_DIMENSION_MAX], high[SCHEMA_DIMENSION_MAX];
    const struct kernel_set *sets[KERNEL_SETS_MAX];
    const uint32_t count = kernel_sets_list(sets);
    for (enum vector_element element = VECTOR_INT8; element <= VECTOR_UINT8; element++) {
        const int least = element == VECTOR_INT8 ? -128 : 0;
        memset(low, least, sizeof(low));
        memset(high, least + 255, sizeof(high));
        for (uint32_t i = 0; i < count; i++) {
            for (size_t size = sizeof(low) - 65; size <= sizeof(low); size += 13) {
                CU_ASSERT(sets[i]->squares[element](low, high, size, INFINITY) ==
                          255.0 * 255 * (double)size);
                CU_ASSERT(sets[i]->products[element](low, high, size, INFINITY) ==
                          least * (least + 255) * (double)size);
            }
        }
    }
}

UNIT_TEST(vector_kernel, the_widest_set_comes_first)
{
    const struct kernel_set *sets[KERNEL_SETS_MAX];
    const uint32_t count = kernel_sets_list(sets);
    CU_ASSERT_STRING_EQUAL(sets[count - 1]->name, "scalar");
#if defined(__aarch64__)
    CU_ASSERT_STRING_EQUAL(sets[0]->name, "neon");
#elif defined(__x86_64__)
    CU_ASSERT_STRING_EQUAL(sets[0]->name, __builtin_cpu_supports("avx512bw") ? "avx512"
                                          : __builtin_cpu_supports("avx2")   ? "avx2"
                                                                             : "scalar");
#endif
}

static void check_sums(enum vector_element element, size_t position, const double row[4])
{
    enum { DIMENSION = 83 };
    const struct kernel_set *sets[KERNEL_SETS_MAX];
    struct buf a = {0};
    struct buf b = {0};
    for (size_t i = 0; i < DIMENSION; i++) {
        vector_element_put(element, i == position ? row[0] : 0, &a);
        vector_element_put(element, i == position ? row[1] : 0, &b);
    }
    for (uint32_t i = kernel_sets_list(sets); i-- > 0;) {
        const double squares = sets[i]->squares[element](a.bytes, b.bytes, buf_size(&a), INFINITY);
        const double products = sets[i]->products[element](a.bytes, b.bytes, buf_size(&a), 0);
        CU_ASSERT(isnan(row[2]) ? isnan(squares) : squares == row[2]);
        CU_ASSERT(isnan(row[3]) ? isnan(products) : products == row[3]);
    }
    buf_deinit(&a);
    buf_deinit(&b);
}

UNIT_TEST(vector_kernel, known_and_special_values)
{
    static const double rows[][4] = {
        /* a, b, squares, products */
        {3, -2, 25, -6},
        {0x1p-24, 0x1p-23, 0x1p-48, 0x1p-47},
        {-INFINITY, 2, INFINITY, -INFINITY},
        {INFINITY, INFINITY, NAN, INFINITY},
        {INFINITY, 0, INFINITY, NAN},
        {NAN, 1, NAN, NAN},
    };
    for (enum vector_element element = 0; (int)element < ELEMENTS; element++) {
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
            check_sums(element, 5, rows[i]);
            check_sums(element, 82, rows[i]);
        }
    }
}

static uint32_t round_to_bits(enum vector_element element, double number)
{
    struct buf out = {0};
    vector_element_put(element, number, &out);
    const uint32_t bits = out.bytes[0] | (uint32_t)out.bytes[1] << 8;
    buf_deinit(&out);
    return bits;
}

static double value_of_bits(enum vector_element element, uint32_t bits)
{
    return vector_element_get(element, (const uint8_t[]){(uint8_t)bits, (uint8_t)(bits >> 8)});
}

UNIT_TEST(vector_element, rounds_to_the_nearest_with_ties_to_even)
{
    for (enum vector_element element = VECTOR_BFLOAT16; element <= VECTOR_FLOAT16; element++) {
        const uint32_t infinity = element == VECTOR_FLOAT16 ? 0x7c00 : 0x7f80;
        uint32_t wrong = 0;
        for (uint32_t bits = 0; bits + 1 < infinity; bits++) {
            const double low = value_of_bits(element, bits);
            const double middle = (low + value_of_bits(element, bits + 1)) / 2;
            wrong += round_to_bits(element, -low) != (bits | 0x8000);
            wrong += round_to_bits(element, nextafter(middle, 0)) != bits;
            wrong += round_to_bits(element, middle) != bits + bits % 2;
            wrong += round_to_bits(element, nextafter(middle, INFINITY)) != bits + 1;
        }
        CU_ASSERT_EQUAL(wrong, 0);
        CU_ASSERT_EQUAL(round_to_bits(element, 1e300), infinity);
        CU_ASSERT_EQUAL(round_to_bits(element, 1e-300), 0);
        CU_ASSERT(isnan(value_of_bits(element, round_to_bits(element, NAN))));
    }
    CU_ASSERT_EQUAL(round_to_bits(VECTOR_BFLOAT16, 1), 0x3f80);
    CU_ASSERT_EQUAL(round_to_bits(VECTOR_FLOAT16, 1), 0x3c00);
    CU_ASSERT_EQUAL(round_to_bits(VECTOR_FLOAT16, 65519), 0x7bff);
    CU_ASSERT_EQUAL(round_to_bits(VECTOR_FLOAT16, 65520), 0x7c00);
}

UNIT_TEST(vector_element, normalizes_at_any_magnitude)
{
    static const double scales[] = {1, 0x1p1020, 0x1p-1074};
    for (size_t i = 0; i < sizeof(scales) / sizeof(scales[0]); i++) {
        const double vector[2] = {3 * scales[i], -4 * scales[i]};
        double unit[2];
        vector_normalize(VECTOR_FLOAT64, slice_of(vector, sizeof(vector)), (uint8_t *)unit);
        CU_ASSERT(unit[0] == 0.6 && unit[1] == -0.8);
    }
    const float special[3] = {1, INFINITY, NAN};
    CU_ASSERT(vector_is_finite(VECTOR_FLOAT32, slice_of(special, 4)));
    CU_ASSERT(!vector_is_finite(VECTOR_FLOAT32, slice_of(special, 8)));
    CU_ASSERT(!vector_has_nan(VECTOR_FLOAT32, slice_of(special, 8)));
    CU_ASSERT(vector_has_nan(VECTOR_FLOAT32, slice_of(special, 12)));
}
