/* test_matcher.c -- what the matcher finds and how it scores, by example. */
#include <math.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/min_max.h"
#include "lib/unit_text.h"
#include "search/terms/highlight.h"
#include "unit/search/terms/term_fixture.h"

static struct term_fixture fixture;
static double scores[FIXTURE_DOCS];

#define ADD(doc, ...) term_fixture_add(&fixture, doc, 0, (const char *const[]){__VA_ARGS__})

static bool run(const char *text, enum scorer scorer)
{
    const struct query_options options = {.text = slice_of_string(text), .dialect = 2};
    struct query query = {0};
    CU_ASSERT(query_parse(fixture.schema, &options, NULL, &query, &fixture.error));
    const bool is_done = query.root != NULL && term_fixture_find(&fixture, &query, scorer, scores);
    query_deinit(&query);
    return is_done;
}

/* The expected documents are digits. */
static bool finds(const char *text, const char *expected)
{
    bool is_equal = run(text, SCORER_TFIDF);
    for (int doc = 0; doc < 10; doc++) {
        is_equal &= (scores[doc] >= 0) == (strchr(expected, '0' + doc) != NULL);
    }
    return is_equal;
}

static double score(const char *text, enum scorer scorer, uint32_t doc)
{
    return run(text, scorer) ? scores[doc] : NAN;
}

/* The figures are those that go-redis expects of RediSearch. */
UNIT_TEST(matcher, scores_a_word)
{
    term_fixture_open(&fixture, "SCHEMA t TEXT");
    ADD(0, "The quick brown fox jumps over the lazy dog");
    ADD(1, "Quick alice was beginning to get very tired of sitting by her quick sister on the "
           "bank, and of having nothing to do.");
    CU_ASSERT_EQUAL(score("quick", SCORER_TFIDF, 1), 1);
    CU_ASSERT_EQUAL(score("quick", SCORER_TFIDF_DOCNORM, 0), 0.14285714285714285);
    CU_ASSERT_EQUAL(score("quick", SCORER_BM25, 1), 0.22471909420069797);
    CU_ASSERT_DOUBLE_EQUAL(score("quick", SCORER_BM25STD, 1), 0.23595, 0.00001);
    CU_ASSERT_EQUAL(score("quick", SCORER_DISMAX, 1), 2);
    CU_ASSERT_EQUAL(score("quick", SCORER_DOCSCORE, 1), 1);
    CU_ASSERT_EQUAL(score("quick", SCORER_HAMMING, 1), 0);
    CU_ASSERT(!scorer_find(SLICE_LITERAL("best"), &(enum scorer){0}, &fixture.error));
    term_fixture_close(&fixture);
}

UNIT_TEST(matcher, scores_weights_distances_and_stems)
{
    term_fixture_open(&fixture, "SCHEMA title TEXT WEIGHT 10 body TEXT");
    ADD(0, "hello world", "jumps");
    ADD(1, "hello more space world", "jumped jumps");
    ADD(2, "jumping", "hello world");
    CU_ASSERT_EQUAL(score("hello world", SCORER_TFIDF, 0), 2);
    CU_ASSERT_EQUAL(scores[1], 2.0 / 3);
    CU_ASSERT_EQUAL(scores[2], 0.2);
    CU_ASSERT_EQUAL(score("(hello=>{$weight:0.5} world)=>{$weight:4}", SCORER_TFIDF, 0), 6);
    CU_ASSERT_EQUAL(score("hello ~more", SCORER_TFIDF, 0), 1);
    CU_ASSERT_EQUAL(scores[1], 3); /* the rare word has an IDF of 2 */
    CU_ASSERT_EQUAL(score("hello|world", SCORER_DISMAX, 0), 10);
    CU_ASSERT_EQUAL(score("jumped", SCORER_TFIDF, 0), 0.1);
    CU_ASSERT_EQUAL(scores[1], 0.4); /* the word with an IDF of 2, and its stem twice */
    CU_ASSERT_EQUAL(scores[2], 0.2); /* a stem has a fifth of the weight */
    term_fixture_close(&fixture);
}

UNIT_TEST(matcher, splits_tags_and_finds_empty_values)
{
    term_fixture_open(&fixture, "SCHEMA a TAG b TAG SEPARATOR ; CASESENSITIVE INDEXEMPTY "
                                "t TEXT INDEXEMPTY");
    ADD(0, " New York ,,ÄRGER,ärger", "Red,Blue", "");
    ADD(1, "york\1new", "Red; ;Blue", "the");
    ADD(2, "", "", NULL);
    CU_ASSERT(finds("@a:{new york}", "0") && finds("@a:{NEW|none}", "1"));
    CU_ASSERT(finds("@a:{*york}", "01") && finds("@a:{w'?rger'}", "0"));
    CU_ASSERT(finds("@b:{Red}", "1") && finds("@b:{red}", "") && finds("@b:{Re*}", "01"));
    CU_ASSERT(finds("@b:{\"\"}", "12") && finds("@t:''", "0"));
    CU_ASSERT_EQUAL(term_index_figures(fixture.index).terms, 9);
    CU_ASSERT_EQUAL(term_index_figures(fixture.index).records, 10);
    term_fixture_close(&fixture);
}

UNIT_TEST(matcher, counts_characters_in_patterns)
{
    term_fixture_open(&fixture, "STOPWORDS 1 UND SCHEMA t TEXT");
    ADD(0, "größe und the");
    ADD(1, "a\\*b a\\\\");
    ADD(2, "axb");
    CU_ASSERT(finds("%%grose%%", "0") && finds("%grose%", "") && finds("w'gr??e'", "0"));
    CU_ASSERT(finds("w'a*b'", "12") && finds("\"größe the\"", "0") && finds("un*", ""));
    const struct query_node escaped = {.kind = QUERY_WILDCARD,
                                       .weight = 1,
                                       .fields = TEXT_MASK_ALL,
                                       .text = SLICE_LITERAL("*\\**")};
    CU_ASSERT(term_fixture_find(&fixture, &(struct query){.root = &escaped}, SCORER_TFIDF, scores));
    CU_ASSERT(scores[1] > 0 && scores[2] < 0);
    term_fixture_close(&fixture);
}

UNIT_TEST(matcher, keeps_the_values_of_a_field_apart)
{
    term_fixture_open(&fixture, "SCHEMA t TEXT");
    ADD(0, "one\1two");
    CU_ASSERT(finds("(one two)=>{$slop:98}", "") && finds("(one two)=>{$slop:99}", "0"));
    term_fixture_close(&fixture);
}

UNIT_TEST(matcher, refuses_positions_without_offsets)
{
    term_fixture_open(&fixture, "NOOFFSETS NOFREQS NOFIELDS SCHEMA a TEXT b TEXT");
    ADD(0, "one two two", "three");
    CU_ASSERT(finds("one three", "0") && finds("\"one\"", "0"));
    CU_ASSERT_EQUAL(score("two", SCORER_DISMAX, 0), 1);
    CU_ASSERT(!run("\"one two\"", SCORER_TFIDF) && strstr(fixture.error.text, "NOOFFSETS") != NULL);
    fixture.error.text[0] = '\0';
    CU_ASSERT(!run("(one two)=>{$slop:1}", SCORER_TFIDF) && fixture.error.text[0] != '\0');
    term_fixture_close(&fixture);
}

static uint64_t longest_stretch;

static void note_stretch(struct search_work *work)
{
    longest_stretch = max_u64(longest_stretch, work->steps - work->look_at);
    work->look_at = work->steps;
}

UNIT_TEST(matcher, pauses_within_huge_words_and_documents)
{
    enum { BYTES = 400 * 1000 };
    char *word = mem_alloc_zeroed(BYTES + 1, 1);
    char *words = mem_alloc_zeroed(BYTES + 1, 1);
    for (size_t i = 0; i < BYTES; i++) {
        word[i] = i == BYTES - 1 ? 'Z' : 'X';
        words[i] = "go "[i % 3];
    }
    term_fixture_open(&fixture, "SCHEMA t TEXT g TAG");
    fixture.work.look = note_stretch;
    ADD(1, word, word);
    ADD(0, word, NULL);
    CU_ASSERT(fixture.work.steps > 4 * BYTES);
    ADD(2, words, NULL);
    CU_ASSERT(finds("xx*", "01") && finds("*xz", "01") && finds("*xz*", "01") && finds("*zx*", ""));
    CU_ASSERT(finds("@g:{w'*x?'}", "1") && finds("%%xxx%%", "") && finds("\"go g\"", "2"));
    CU_ASSERT_EQUAL(score("go", SCORER_DISMAX, 2), (BYTES - 1) / 3.0);
    CU_ASSERT(longest_stretch < BYTES / 20);
    term_fixture_close(&fixture);
    mem_free(word);
    mem_free(words);
}

static void stop(struct search_work *work)
{
    work->is_stopped = true;
}

UNIT_TEST(matcher, expands_completely_within_its_budget)
{
    term_fixture_open(&fixture, "SCHEMA t TEXT");
    for (uint32_t doc = 0; doc < FIXTURE_DOCS; doc++) {
        char text[64];
        (void)snprintf(text, sizeof(text), "word%u all runs word%ux", doc, doc);
        ADD(doc, text);
    }
    fixture.work.bytes_max = 64 * 1024;
    CU_ASSERT(run("word*", SCORER_TFIDF) && scores[0] == 10 && scores[FIXTURE_DOCS - 1] == 10);
    CU_ASSERT(!run("word* all", SCORER_TFIDF) && fixture.work.lacks_memory);
    for (uint64_t steps = 1; steps < 100000; steps += 1 + steps / 8) {
        fixture.work = (struct search_work){.look = stop, .look_at = steps};
        CU_ASSERT(!run("running (word*|-all) ~\"all runs\"", SCORER_BM25STD));
        CU_ASSERT(fixture.work.steps < steps + 5000 && fixture.work.bytes == 0);
    }
    fixture.work = (struct search_work){0};
    CU_ASSERT(run("word* all", SCORER_TFIDF) && scores[0] == 11 && scores[FIXTURE_DOCS - 1] == 11);
    term_fixture_close(&fixture);
}

UNIT_TEST(matcher, clauses_without_words_highlight_nothing)
{
    static const char *const texts[] = {"fox @n:[0 0]", "fox @p:[0 0 1 km]", "fox | ismissing(@t)",
                                        "fox @g:{red}", "fox -red"};
    term_fixture_open(&fixture, "SCHEMA t TEXT INDEXMISSING n NUMERIC p GEO g TAG");
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const struct query_options options = {.text = slice_of_string(texts[i]), .dialect = 2};
        struct query query;
        struct buf out = {0};
        CU_ASSERT_FATAL(query_parse(fixture.schema, &options, NULL, &query, &fixture.error));
        struct highlight highlight = {highlight_defaults(), fixture.schema, &query,
                                      &fixture.schema->fields[0], &fixture.work};
        highlight.options.marks = true;
        CU_ASSERT(highlight_text(&highlight, SLICE_LITERAL("red fox 0"), &out));
        EXPECT_TEXT(unit_text_take(&out), "red <b>fox</b> 0");
        query_deinit(&query);
    }
    term_fixture_close(&fixture);
}
