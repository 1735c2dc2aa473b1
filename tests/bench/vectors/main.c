/* main.c -- measures vector indexes within one process, beside hnswlib, on Fashion-MNIST.
 *
 *     bench-vectors [VECTORS [REPLACEMENTS]]      the defaults are 60000 and 1
 *
 * It prints lines of "name ours reference ratio". Times are the thread's CPU time. Query times are
 * medians of rounds in which the two sides run in a shuffled order. The two builds take turns in
 * the same way, and their times are sums.
 *
 * Queries ask for 10 neighbours. Recalls are measured at the default EF_RUNTIME, at the lowest one
 * that gives 0.99 without a filter, and at twice that. The reference of a recall is 1, and that of
 * a filtered query's time is our exact scan. The filter "class" allows one kind of clothing, which
 * is far from most queries. Each replacement exchanges a random half of the documents for their
 * mirror images.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/min_max.h"
#include "base/prng.h"
#include "bench/vectors/reference.h"
#include "search/document.h"
#include "search/vector/vector_index.h"

#define DATA "/usr/share/datasets/fashion-mnist/"

enum { VECTORS_MAX = 60000, QUERIES = 1000, SCANS = 30, ROUNDS = 7, BUILD_TURN = 1000, SIDE = 28 };
enum { EF_DEFAULT = 10, EF_MAX = 1000, EXACT = 0 };

/* One of the first two members is set. */
struct subject {
    struct vector_index *index;
    struct reference *reference;
    uint32_t ef;
};

static struct prng prng;
static struct search_work work;
static uint32_t count;
static float (*vectors)[DIMENSION];
static float (*queries)[DIMENSION];
static float *distances;       /* from each document to each query */
static float kth[QUERIES];     /* the distance of the last true neighbour */
static struct doc_set allowed; /* without words, there is no filter */
static uint32_t allowed_count;

static uint8_t *read_data(const char *command, size_t header, size_t size)
{
    FILE *pipe = popen(command, "r");
    ASSERT(pipe != NULL);
    uint8_t *bytes = mem_alloc(header + size);
    if (fread(bytes, 1, header, pipe) != header || fread(bytes, 1, size, pipe) != size) {
        (void)fputs("bench-vectors: install the package dataset-fashion-mnist\n", stderr);
        exit(1);
    }
    (void)pclose(pipe);
    return bytes;
}

static void *read_images(const char *command, size_t images)
{
    uint8_t *pixels = read_data(command, 16, images * DIMENSION);
    float *numbers = mem_alloc(images * DIMENSION * sizeof(float));
    for (size_t i = 0; i < images * DIMENSION; i++) {
        numbers[i] = pixels[i];
    }
    mem_free(pixels);
    return numbers;
}

static double cpu_seconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void report(const char *name, double ours, double reference)
{
    printf("%s %.4g %.4g %.4g\n", name, ours, reference, ours / reference);
    (void)fflush(stdout);
}

static struct slice slice_of_vector(const float *vector)
{
    return slice_of(vector, DIMENSION * sizeof(float));
}

static void put(const struct subject *subject, uint32_t old_doc, uint32_t doc)
{
    if (subject->index == NULL) {
        reference_add(subject->reference, doc, vectors[doc]);
        return;
    }
    const union field_value value = {.vector = slice_of_vector(vectors[doc])};
    vector_index_replace(subject->index, old_doc, doc,
                         &(struct field_values){.items = &value, .count = 1}, &work);
    while (vector_index_maintain(subject->index, &work)) {
    }
}

static bool precedes(const void *context, uint32_t a, uint32_t b)
{
    (void)context;
    return a < b;
}

static void find(const struct subject *subject, uint32_t query, uint32_t out[K])
{
    if (subject->index == NULL) {
        reference_find(subject->reference, queries[query], subject->ef, out);
        return;
    }
    const struct vector_search search = {
        .query = &(struct vector_query){.vector = slice_of_vector(queries[query]),
                                        .count = K,
                                        .ef_runtime = subject->ef,
                                        .is_exact = subject->ef == EXACT},
        .allowed = allowed.words == NULL ? NULL : &allowed,
        .allowed_count = allowed_count,
        .precedes = precedes,
        .work = &work,
    };
    struct neighbors found;
    const bool is_done = vector_index_find_nearest(subject->index, &search, &found);
    ASSERT(is_done && found.count == K);
    for (uint32_t i = 0; i < K; i++) {
        out[i] = found.items[i].doc;
    }
    mem_free(found.items);
}

static void note_distances(uint32_t doc)
{
    for (uint32_t query = 0; query < QUERIES; query++) {
        distances[(size_t)query * count + doc] = reference_distance(vectors[doc], queries[query]);
    }
}

static void find_true_neighbors(void)
{
    for (uint32_t query = 0; query < QUERIES; query++) {
        float nearest[K + 1] = {0};
        uint32_t known = 0;
        for (uint32_t doc = 0; doc < count; doc++) {
            if (allowed.words == NULL || doc_set_has(&allowed, doc)) {
                const float distance = distances[(size_t)query * count + doc];
                uint32_t at = known;
                for (; at > 0 && nearest[at - 1] > distance; at--) {
                    nearest[at] = nearest[at - 1];
                }
                nearest[at] = distance;
                known = min_u32(known + 1, K);
            }
        }
        ASSERT(known == K);
        kth[query] = nearest[K - 1];
    }
}

static double measure_recall(const struct subject *subject, uint32_t queries_count)
{
    uint32_t hits = 0;
    for (uint32_t query = 0; query < queries_count; query++) {
        uint32_t docs[K];
        find(subject, query, docs);
        for (uint32_t i = 0; i < K; i++) {
            ASSERT(allowed.words == NULL || doc_set_has(&allowed, docs[i]));
            hits += distances[(size_t)query * count + docs[i]] <= kth[query];
        }
    }
    return (double)hits / (queries_count * K);
}

static void report_recalls(const char *situation, struct subject subject)
{
    const uint32_t efs[] = {EF_DEFAULT, subject.ef, 2 * subject.ef};
    for (size_t i = efs[0] == efs[1]; i < sizeof(efs) / sizeof(efs[0]); i++) {
        char name[64];
        subject.ef = efs[i];
        (void)snprintf(name, sizeof(name), "recall_%s_ef_%u", situation, subject.ef);
        report(name, measure_recall(&subject, QUERIES), 1);
    }
}

static int compare_doubles(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static void compare_queries(const char *name, const struct subject sides[2], uint32_t queries_count)
{
    double times[2][ROUNDS];
    for (uint32_t round = 0; round < ROUNDS; round++) {
        const uint64_t first = prng_below(&prng, 2);
        for (uint64_t turn = 0; turn < 2; turn++) {
            const double begin = cpu_seconds();
            for (uint32_t i = 0; i < queries_count; i++) {
                find(&sides[turn ^ first], (round * queries_count + i) % QUERIES, (uint32_t[K]){0});
            }
            times[turn ^ first][round] = (cpu_seconds() - begin) * 1e6 / queries_count;
        }
    }
    qsort(times[0], ROUNDS, sizeof(double), compare_doubles);
    qsort(times[1], ROUNDS, sizeof(double), compare_doubles);
    report(name, times[0][ROUNDS / 2], times[1][ROUNDS / 2]);
}

static void build(enum vector_algorithm algorithm, struct search_memory *memory,
                  struct subject sides[2], double times[2])
{
    const struct vector_options options = {
        .algorithm = algorithm, .dimension = DIMENSION, .m = M, .ef_construction = EF_CONSTRUCTION};
    sides[0] = (struct subject){.index = vector_index_create(&options, memory, 1), .ef = K};
    sides[1] = (struct subject){.reference = reference_create(algorithm == VECTOR_HNSW, count)};
    for (uint32_t from = 0; from < count; from += BUILD_TURN) {
        const uint64_t first = prng_below(&prng, 2);
        for (uint64_t turn = 0; turn < 2; turn++) {
            const double begin = cpu_seconds();
            for (uint32_t doc = from; doc < min_u32(from + BUILD_TURN, count); doc++) {
                put(&sides[turn ^ first], DOC_NONE, doc);
            }
            times[turn ^ first] += cpu_seconds() - begin;
        }
    }
}

static void measure_flat(void)
{
    struct search_memory memory = {0};
    struct subject sides[2];
    build(VECTOR_FLAT, &memory, sides, (double[2]){0});
    report("flat_recall", measure_recall(&sides[0], SCANS), measure_recall(&sides[1], SCANS));
    compare_queries("flat_query_us", sides, SCANS);
    vector_index_destroy(sides[0].index, &work);
    reference_destroy(sides[1].reference);
}

/* Allows a random percentage of the documents or, with 0, one class. */
static void measure_filter(struct subject subject, uint32_t percent, const uint8_t *classes)
{
    uint64_t words[VECTORS_MAX / 64 + 1] = {0};
    allowed = (struct doc_set){words, count / 64 + 1};
    allowed_count = 0;
    for (uint32_t doc = 0; doc < count; doc++) {
        if (percent == 0 ? classes[doc] == 0 : prng_below(&prng, 100) < percent) {
            doc_set_add(&allowed, doc);
            allowed_count++;
        }
    }
    char situation[32] = "filter_class";
    if (percent > 0) {
        (void)snprintf(situation, sizeof(situation), "filter_%u_percent", percent);
    }
    char name[64];
    (void)snprintf(name, sizeof(name), "%s_query_us", situation);
    find_true_neighbors();
    report_recalls(situation, subject);
    compare_queries(name, (struct subject[]){subject, {.index = subject.index, .ef = EXACT}},
                    SCANS);
    allowed = (struct doc_set){0};
}

/* Returns the seconds that the index took. */
static double replace_half(const struct subject *subject)
{
    double seconds = 0;
    for (uint32_t doc = 0, left = count / 2; left > 0; doc++) {
        if (prng_below(&prng, count - doc) >= left) {
            continue;
        }
        left--;
        float old[DIMENSION];
        memcpy(old, vectors[doc], sizeof(old));
        for (uint32_t i = 0; i < DIMENSION; i++) {
            vectors[doc][i] = old[i - i % SIDE + (SIDE - 1 - i % SIDE)];
        }
        const double begin = cpu_seconds();
        put(subject, doc, doc);
        seconds += cpu_seconds() - begin;
        note_distances(doc);
    }
    return seconds;
}

static void measure_graph(uint32_t replacements)
{
    struct search_memory memory = {0};
    struct subject sides[2];
    double times[2] = {0};
    build(VECTOR_HNSW, &memory, sides, times);
    report("hnsw_build_s", times[0], times[1]);
    const double built_mb = (double)memory.bytes / 1e6;
    report("hnsw_mb_beside_vectors", built_mb, (double)(count * sizeof(vectors[0])) / 1e6);
    double recalls[2];
    for (int i = 0; i < 2; i++) {
        for (sides[i].ef = K; (recalls[i] = measure_recall(&sides[i], QUERIES)) < 0.99;) {
            sides[i].ef += 1 + sides[i].ef / 32;
            ASSERT(sides[i].ef < EF_MAX);
        }
    }
    report("hnsw_ef", sides[0].ef, sides[1].ef);
    report("hnsw_recall", recalls[0], recalls[1]);
    compare_queries("hnsw_query_us", sides, QUERIES);
    reference_destroy(sides[1].reference);

    static const uint32_t percents[] = {90, 50, 10, 2, 0};
    uint8_t *classes = read_data("gzip -dc " DATA "train-labels-idx1-ubyte.gz", 8, count);
    for (size_t i = 0; i < sizeof(percents) / sizeof(percents[0]); i++) {
        measure_filter(sides[0], percents[i], classes);
    }
    mem_free(classes);

    for (uint32_t i = 0; i < replacements; i++) {
        report("replace_half_s_beside_build", replace_half(&sides[0]), times[0]);
        report("replaced_mb_beside_built", (double)memory.bytes / 1e6, built_mb);
        find_true_neighbors();
        report_recalls("replaced", sides[0]);
    }
    vector_index_destroy(sides[0].index, &work);
}

int main(int argc, char **argv)
{
    count = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : VECTORS_MAX;
    if (count < 2000 || count > VECTORS_MAX || argc > 3) {
        (void)fputs("usage: bench-vectors [VECTORS [REPLACEMENTS]], with 2000 to 60000 vectors\n",
                    stderr);
        return 2;
    }
    prng_init(&prng, 1);
    vectors = read_images("gzip -dc " DATA "train-images-idx3-ubyte.gz", count);
    queries = read_images("gzip -dc " DATA "t10k-images-idx3-ubyte.gz", QUERIES);
    distances = mem_alloc((size_t)QUERIES * count * sizeof(float));
    for (uint32_t doc = 0; doc < count; doc++) {
        note_distances(doc);
    }
    find_true_neighbors();
    measure_flat();
    measure_graph(argc > 2 ? (uint32_t)strtoul(argv[2], NULL, 10) : 1);
    return 0;
}
