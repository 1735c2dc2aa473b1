/* main.c -- measures a text index beside SQLite's FTS5, on the synsets of WordNet.
 *
 * A document has two fields: the words of a synset, and its gloss. Both indexes stem, keep all stop
 * words and positions, and are in memory. FTS5 stores no content, and is optimized after its build
 * has been timed. A query is parsed, and returns the ten best matches.
 *
 * It prints lines of "name ours reference ratio". Times are medians of shuffled rounds, in thread
 * CPU time:
 *
 *   build           milliseconds for all documents
 *   size            bytes of terms, postings and the lengths of documents
 *   size_with_keys  bytes of the whole index, against FTS5 with a table of unique keys
 *   word, and, ...  microseconds for a query with BM25; with _tfidf, ours uses its default scorer
 *
 * The numbers of matches go to stderr. They differ a little, because the stemmers do, and because
 * FTS5 also stems phrases and prefixes.
 */
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/prng.h"
#include "search/index/search_index.h"
#include "search/words/tokenizer.h"

enum { ROUNDS = 5, QUERIES = 200, QUERY_BYTES = 160, QUERY_WORD_BYTES_MIN = 4 };
enum side { OURS, REFERENCE, OURS_TFIDF, SIDES };

struct synset {
    char key[16];
    char *words;
    char *gloss;
};

/* What stands around and between the words of a query. */
static const struct {
    const char *name;
    const char *before, *between[2], *after; /* ours and the reference's; NULL: one word */
} KINDS[] = {
    {"word", "", {NULL, NULL}, ""},    {"and", "", {" ", " AND "}, ""},
    {"or", "", {"|", " OR "}, ""},     {"phrase", "\"", {" ", " "}, "\""},
    {"prefix", "", {NULL, NULL}, "*"},
};

static struct synset *synsets;
static uint32_t synsets_count;
static struct prng prng;
static struct schema *schema;
static struct search_index *ours;
static sqlite3 *reference;

/* ---- The documents ---- */

/* A line has an offset, a file, a type, a count, that many words with a number each, and after a
 * bar the gloss. */
static void add_synset(char *line)
{
    static uint32_t capacity;
    synsets = mem_grow(synsets, synsets_count, &capacity, sizeof(synsets[0]));
    struct synset *synset = &synsets[synsets_count++];
    synset->gloss = mem_copy_string(strchr(line, '|') + 2);
    (void)snprintf(synset->key, sizeof(synset->key), "%c:%.8s", line[12], line);
    char *at;
    struct buf words = {0};
    for (long count = strtol(line + 14, &at, 16); count > 0; count--) {
        for (at++; *at != ' '; at++) {
            buf_append_byte(&words, *at == '_' ? ' ' : (uint8_t)*at);
        }
        buf_append_byte(&words, ' ');
        at = strchr(at + 1, ' ');
    }
    synset->words = mem_copy_bytes(words.bytes, buf_size(&words));
    buf_deinit(&words);
}

static void read_synsets(const char *path)
{
    FILE *file = fopen(path, "r");
    if (file == NULL) {
        (void)fprintf(stderr, "cannot read %s; install the package wordnet-base\n", path);
        exit(1);
    }
    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, file) > 0) {
        if (line[0] != ' ') { /* the licence is indented */
            add_synset(line);
        }
    }
    free(line);
    (void)fclose(file);
}

/* ---- Our index ---- */

static void build_ours(void)
{
    struct search_work work = {0};
    ours = search_index_create(schema, 1);
    for (const struct synset *synset = synsets; synset < synsets + synsets_count; synset++) {
        const union field_value values[] = {{.text = slice_of_string(synset->words)},
                                            {.text = slice_of_string(synset->gloss)}};
        const struct field_values fields[] = {{&values[0], 1, false}, {&values[1], 1, false}};
        const struct document document = {.key = slice_of_string(synset->key),
                                          .expiry_ms = INT64_MAX,
                                          .score = 1,
                                          .fields = fields};
        search_index_put(ours, &document, &work);
    }
}

static uint64_t query_ours(const char *text, const char *scorer)
{
    const struct query_options options = {.text = slice_of_string(text), .dialect = 2};
    struct search_error error = {0};
    struct query query = {0};
    struct hits hits = {0};
    const struct index_search search = {
        .query = &query, .scorer = slice_of_string(scorer), .order = HIT_ORDER_SCORE, .limit = 10};
    ASSERT(query_parse(schema, &options, NULL, &query, &error));
    ASSERT(search_index_find(ours, &search, &hits, &(struct search_work){0}, &error));
    const uint64_t total = hits.total;
    hits_deinit(&hits);
    query_deinit(&query);
    return total;
}

/* ---- FTS5 ---- */

static void execute(const char *sql)
{
    ASSERT(sqlite3_exec(reference, sql, NULL, NULL, NULL) == SQLITE_OK);
}

static sqlite3_stmt *prepare(const char *sql)
{
    sqlite3_stmt *statement;
    ASSERT(sqlite3_prepare_v2(reference, sql, -1, &statement, NULL) == SQLITE_OK);
    return statement;
}

/* Returns the first column of the last row. The texts may be NULL. */
static int64_t run(sqlite3_stmt *statement, const char *first, const char *second)
{
    ASSERT(first == NULL || sqlite3_bind_text(statement, 1, first, -1, SQLITE_STATIC) == SQLITE_OK);
    ASSERT(second == NULL ||
           sqlite3_bind_text(statement, 2, second, -1, SQLITE_STATIC) == SQLITE_OK);
    int64_t value = 0;
    while (sqlite3_step(statement) == SQLITE_ROW) {
        value = sqlite3_column_int64(statement, 0);
    }
    ASSERT(sqlite3_reset(statement) == SQLITE_OK);
    return value;
}

static void build_reference(void)
{
    ASSERT(sqlite3_open(":memory:", &reference) == SQLITE_OK);
    execute("CREATE VIRTUAL TABLE t USING fts5(words, gloss, content='', tokenize='porter ascii');"
            "BEGIN");
    sqlite3_stmt *insert = prepare("INSERT INTO t VALUES (?, ?)");
    for (uint32_t i = 0; i < synsets_count; i++) {
        (void)run(insert, synsets[i].words, synsets[i].gloss);
    }
    (void)sqlite3_finalize(insert);
    execute("COMMIT");
}

static double reference_bytes(void)
{
    execute("VACUUM");
    sqlite3_stmt *size =
        prepare("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");
    const int64_t bytes = run(size, NULL, NULL);
    (void)sqlite3_finalize(size);
    return (double)bytes;
}

/* ---- Measurements ---- */

static double cpu_microseconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static double median(double times[ROUNDS])
{
    for (int sorted = 1; sorted < ROUNDS; sorted++) {
        for (int i = sorted; i > 0 && times[i] < times[i - 1]; i--) {
            const double lower = times[i];
            times[i] = times[i - 1];
            times[i - 1] = lower;
        }
    }
    return times[ROUNDS / 2];
}

static void print(const char *name, const char *suffix, double our, double other)
{
    printf("%s%s %.1f %.1f %.3f\n", name, suffix, our, other, our / other);
}

static void measure_builds(void)
{
    double times[SIDES][ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
        if (round > 0) {
            search_index_destroy(ours, &(struct search_work){0});
            (void)sqlite3_close(reference);
        }
        const uint64_t first = prng_below(&prng, 2);
        for (uint64_t i = 0; i < 2; i++) {
            const double begin = cpu_microseconds();
            ((i ^ first) == OURS ? build_ours : build_reference)();
            times[i ^ first][round] = (cpu_microseconds() - begin) / 1000;
        }
    }
    print("build", "", median(times[OURS]), median(times[REFERENCE]));
}

static void measure_sizes(void)
{
    const struct index_figures figures = search_index_figures(ours, NULL);
    execute("INSERT INTO t(t) VALUES ('optimize')");
    print("size", "", (double)figures.term_bytes, reference_bytes());
    execute("CREATE TABLE keys(key TEXT UNIQUE)");
    sqlite3_stmt *insert = prepare("INSERT INTO keys VALUES (?)");
    for (uint32_t i = 0; i < synsets_count; i++) {
        (void)run(insert, synsets[i].key, NULL);
    }
    (void)sqlite3_finalize(insert);
    print("size_with_keys", "", (double)figures.bytes, reference_bytes());
}

/* Picks two neighbouring words of a random gloss, so frequent words are asked for more often. */
static void pick_words(char words[2][QUERY_BYTES / 4])
{
    int count = 0;
    while (count < 2) {
        struct tokenizer tokenizer = {
            .text = slice_of_string(synsets[prng_below(&prng, synsets_count)].gloss)};
        struct token token;
        uint64_t skipped = prng_below(&prng, 12);
        for (count = 0; count < 2 && tokenizer_next(&tokenizer, &token); skipped -= skipped > 0) {
            if (skipped > 0 || token.word.size < QUERY_WORD_BYTES_MIN ||
                token.word.bytes[0] < 'a') {
                count = 0;
            } else {
                (void)snprintf(words[count++], sizeof(words[0]), "%.*s", SEARCH_SHOWN(token.word));
            }
        }
        tokenizer_deinit(&tokenizer);
    }
}

static void write_queries(size_t kind, char texts[2][QUERIES][QUERY_BYTES])
{
    for (int i = 0; i < QUERIES; i++) {
        char words[2][QUERY_BYTES / 4];
        pick_words(words);
        if (KINDS[kind].after[0] == '*') {
            words[0][3 + i % 2] = '\0';
        }
        for (int side = OURS; side <= REFERENCE; side++) {
            const char *between = KINDS[kind].between[side];
            (void)snprintf(texts[side][i], QUERY_BYTES, "%s%s%s%s%s", KINDS[kind].before, words[0],
                           between == NULL ? "" : between, between == NULL ? "" : words[1],
                           KINDS[kind].after);
        }
    }
}

static void measure_queries(size_t kind)
{
    static char texts[2][QUERIES][QUERY_BYTES];
    write_queries(kind, texts);
    sqlite3_stmt *count = prepare("SELECT count(*) FROM t WHERE t MATCH ?");
    sqlite3_stmt *best = prepare("SELECT rowid FROM t WHERE t MATCH ? ORDER BY bm25(t) LIMIT 10");
    double matches[2] = {0};
    for (int i = 0; i < QUERIES; i++) {
        matches[OURS] += (double)query_ours(texts[OURS][i], "");
        matches[REFERENCE] += (double)run(count, texts[REFERENCE][i], NULL);
    }
    (void)fprintf(stderr, "%s: %.0f and %.0f matches on average\n", KINDS[kind].name,
                  matches[OURS] / QUERIES, matches[REFERENCE] / QUERIES);
    double times[SIDES][ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
        const uint64_t first = prng_below(&prng, SIDES);
        const uint64_t stride = 1 + prng_below(&prng, SIDES - 1);
        for (uint64_t turn = 0; turn < SIDES; turn++) {
            const uint64_t side = (first + turn * stride) % SIDES;
            const double begin = cpu_microseconds();
            for (int i = 0; i < QUERIES; i++) {
                if (side == REFERENCE) {
                    (void)run(best, texts[REFERENCE][i], NULL);
                } else {
                    (void)query_ours(texts[OURS][i], side == OURS ? "BM25STD" : "TFIDF");
                }
            }
            times[side][round] = (cpu_microseconds() - begin) / QUERIES;
        }
    }
    print(KINDS[kind].name, "", median(times[OURS]), median(times[REFERENCE]));
    print(KINDS[kind].name, "_tfidf", median(times[OURS_TFIDF]), median(times[REFERENCE]));
    (void)sqlite3_finalize(count);
    (void)sqlite3_finalize(best);
}

int main(void)
{
    struct slice definition = SLICE_LITERAL("wordnet STOPWORDS 0 SCHEMA words TEXT gloss TEXT");
    struct slice words[8];
    for (size_t i = 0; i < 8; i++) {
        words[i] = slice_take_word(&definition);
    }
    schema = schema_parse((struct text_list){words, 8}, &(struct search_error){0});
    ASSERT(schema != NULL);
    prng_init(&prng, 1);
    read_synsets("/usr/share/wordnet/data.noun");
    read_synsets("/usr/share/wordnet/data.verb");
    read_synsets("/usr/share/wordnet/data.adj");
    read_synsets("/usr/share/wordnet/data.adv");
    measure_builds();
    measure_sizes();
    for (size_t kind = 0; kind < sizeof(KINDS) / sizeof(KINDS[0]); kind++) {
        measure_queries(kind);
    }
    return 0;
}
