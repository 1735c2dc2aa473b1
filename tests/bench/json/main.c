/* main.c -- measures JSON documents within one process, beside RapidJSON.
 *
 * It prints one JSON object a line for each shape and size. Times are nanoseconds of CPU time for
 * one document, as medians of shuffled rounds:
 *
 *   rapidjson  builds and frees RapidJSON's DOM
 *   parse      parses into a new buffer, and frees it
 *   store      parses, stores the result in a new container, and frees both
 *   print      prints the stored document
 *   change     finds a random field of the stored document and replaces it
 *
 * "parse_speed" is the median ratio of rapidjson to parse. "memory" is the bytes of the container.
 */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/number.h"
#include "base/prng.h"
#include "kv/json/json_change.h"
#include "kv/json/json_pack.h"
#include "kv/json/json_parse.h"
#include "kv/json/json_print.h"
#include "kv/types/container_types.h"
#include "unit/kv/json/json_samples.h"

bool rapidjson_parse(const char *text);

/* Small documents take turns, so that the branch predictor cannot learn one by heart. */
enum { ROUNDS = 7, ROUND_BYTES = 2 * 1000 * 1000, VARIANTS_MAX = 200, CHANGES = 5000 };
enum measure { RAPIDJSON, PARSE, STORE, PRINT, CHANGE, MEASURES };

struct subject {
    struct buf text; /* followed by a NUL */
    struct container *document;
};

static struct prng prng;

/* Goes to a random scalar as a path would: by index in arrays, and by name in objects. */
static bool change_field(struct subject *subject, enum sample_shape shape, struct buf *scratch)
{
    static const char *const prefixes[SAMPLE_SHAPES] = {
        [SAMPLE_MAP] = "user:", [SAMPLE_COUNTERS] = "counter:"};
    uint32_t positions[3];
    struct json_location location = {positions, 0};
    struct json_child child = {.value = json_root(subject->document)};
    bool is_found = true;
    if (shape == SAMPLE_RECORDS) {
        is_found = json_find(child.value, SLICE_LITERAL("orders"), &child);
        positions[location.depth++] = child.position;
    }
    const uint32_t index = (uint32_t)prng_below(&prng, json_count(child.value));
    if (prefixes[shape] != NULL) {
        buf_append_slice(scratch, slice_of_string(prefixes[shape]));
        buf_commit(scratch,
                   number_format_uint64(index, (char *)buf_reserve(scratch, NUMBER_INT64_BYTES)));
        is_found &= json_find(child.value, buf_slice(scratch), &child);
    } else {
        is_found &= json_child_at(child.value, index, &child);
    }
    positions[location.depth++] = child.position;
    if (shape == SAMPLE_RECORDS || shape == SAMPLE_MAP) {
        is_found &= json_find(child.value,
                              slice_of_string(shape == SAMPLE_MAP ? "visits" : "price"), &child);
        positions[location.depth++] = child.position;
    }
    buf_clear(scratch);
    if (shape == SAMPLE_PROSE || shape == SAMPLE_VECTOR) {
        json_pack_node(scratch, child.value); /* an integer would change the shape over time */
    } else {
        json_pack_unsigned(scratch, prng_below(&prng, 1000000) >> prng_below(&prng, 16));
    }
    subject->document = container_open(subject->document, 1);
    json_replace(subject->document, location, buf_slice(scratch));
    subject->document = container_close(subject->document);
    return is_found;
}

static bool run(enum measure measure, struct subject *subject, enum sample_shape shape,
                struct buf *out)
{
    struct buf packed = {0};
    bool is_done = true;
    buf_clear(out);
    if (measure == RAPIDJSON) {
        is_done = rapidjson_parse((const char *)subject->text.bytes);
    } else if (measure == PARSE) {
        is_done = json_parse(buf_slice(&subject->text), &packed, &(struct json_parsed){0});
        buf_deinit(&packed);
    } else if (measure == STORE) {
        container_free(container_close(sample_store(buf_slice(&subject->text))));
    } else if (measure == PRINT) {
        is_done = json_print(&(struct json_printer){.out = out, .size_max = SIZE_MAX},
                             json_root(subject->document));
    } else {
        is_done = change_field(subject, shape, out);
    }
    return is_done;
}

static double cpu_nanoseconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e9 + (double)now.tv_nsec;
}

static int compare_doubles(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static double median(double values[ROUNDS])
{
    qsort(values, ROUNDS, sizeof(values[0]), compare_doubles);
    return values[ROUNDS / 2];
}

static void print_times(struct subject *subjects, size_t count, enum sample_shape shape,
                        size_t size)
{
    static const char *const names[MEASURES] = {"rapidjson", "parse", "store", "print", "change"};
    double times[MEASURES][ROUNDS];
    double speeds[ROUNDS];
    struct buf out = {0};
    for (int round = 0; round < ROUNDS; round++) {
        enum measure order[MEASURES] = {0};
        for (enum measure measure = 0; measure < MEASURES; measure++) {
            const uint64_t other = prng_below(&prng, measure + 1);
            order[measure] = order[other];
            order[other] = measure;
        }
        for (int i = 0; i < MEASURES; i++) {
            const size_t repeats = order[i] == CHANGE ? CHANGES : 1 + ROUND_BYTES / size;
            const double begin = cpu_nanoseconds();
            for (size_t repeat = 0; repeat < repeats; repeat++) {
                const bool is_done = run(order[i], &subjects[repeat % count], shape, &out);
                ASSERT(is_done);
            }
            times[order[i]][round] = (cpu_nanoseconds() - begin) / (double)repeats;
        }
        speeds[round] = times[RAPIDJSON][round] / times[PARSE][round];
    }
    for (int i = 0; i < MEASURES; i++) {
        printf(", \"%s\": %.0f", names[i], median(times[i]));
    }
    printf(", \"parse_speed\": %.2f}\n", median(speeds));
    buf_deinit(&out);
}

static void measure_shape(enum sample_shape shape, size_t size)
{
    struct subject subjects[VARIANTS_MAX] = {0};
    const size_t count = size <= 1000 ? VARIANTS_MAX : 1;
    uint64_t text_bytes = 0;
    uint64_t memory = 0;
    for (size_t i = 0; i < count; i++) {
        sample_write(shape, size, i + 1, &subjects[i].text);
        *buf_reserve(&subjects[i].text, 1) = '\0';
        subjects[i].document = container_close(sample_store(buf_slice(&subjects[i].text)));
        text_bytes += buf_size(&subjects[i].text);
        memory += container_memory(subjects[i].document);
    }
    printf("{\"shape\": \"%s\", \"size\": %zu, \"text\": %zu, \"memory\": %zu", sample_names[shape],
           size, (size_t)(text_bytes / count), (size_t)(memory / count));
    print_times(subjects, count, shape, size);
    for (size_t i = 0; i < count; i++) {
        container_free(subjects[i].document);
        buf_deinit(&subjects[i].text);
    }
}

int main(void)
{
    static const size_t sizes[] = {100, 1000, 100000, 10000000};
    prng_init(&prng, 1);
    for (enum sample_shape shape = 0; shape < SAMPLE_SHAPES; shape++) {
        for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
            measure_shape(shape, sizes[i]);
        }
    }
    return 0;
}
