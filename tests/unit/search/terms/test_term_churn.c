/* test_term_churn.c -- random queries while documents come and go and sweeps are under way.
 *
 * Matches are compared with a plain evaluation of each document. Scores are compared, bit for bit,
 * with those of a new index that has the same documents under other numbers.
 */
#include <fnmatch.h>
#include <stdio.h>

#include "base/min_max.h"
#include "base/prng.h"
#include "lib/unit.h"
#include "search/words/stemmer.h"
#include "unit/search/terms/term_fixture.h"

enum {
    WORDS = 160,
    WORD_BYTES = 80,
    TEXT_FIELDS = 3,
    UNSTEMMED_FIELD = 2,
    TAG_FIELD = 3,
    TOKENS_MAX = 96,
    NODES_MAX = 400,
    GERMAN = 9,
};

static const char DEFINITION[] = "SCHEMA a TEXT WEIGHT 12 b TEXT c TEXT NOSTEM g TAG";

struct model_doc {
    enum { UNUSED, LIVE, DEAD } state;
    uint8_t language;
    uint32_t count;
    struct {
        uint8_t word;
        uint8_t field;
        bool begins_value; /* a further one of its field */
        uint16_t position;
    } tokens[TOKENS_MAX];
};

/* A node of a query, with the words that it matches: itself, and by their stems in two languages.
 */
struct model_node {
    struct query_node node;
    char text[WORD_BYTES];
    bool matches[WORDS];
    bool shares_stem[2][WORDS];
};

static struct prng prng;
static char words[WORDS][WORD_BYTES];
static char stems[2][WORDS][WORD_BYTES];
static struct model_doc docs[FIXTURE_DOCS];
static struct model_node nodes[NODES_MAX];
static uint32_t nodes_count;
static uint8_t query_language;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)prng_below(&prng, bound);
}

static uint8_t random_word(void)
{
    return (uint8_t)below(below(2) == 0 ? 10 : 1 + below(WORDS));
}

static void make_words(void)
{
    static const char *const ROOTS[] = {"walk", "kind", "run", "happi", "haus", "gener"};
    static const char *const ENDINGS[] = {"", "s", "ing", "er", "ern", "ed", "ness", "ly"};
    for (uint32_t i = 0; i < WORDS; i++) {
        if (i < 48) {
            (void)snprintf(words[i], WORD_BYTES, "%s%s", ROOTS[i / 4 % 6],
                           ENDINGS[i % 4 + i / 24 * 4]);
        } else {
            (void)snprintf(words[i], WORD_BYTES, "wa%0*u", i % 20 == 0 ? 70 : (int)(i % 3) * 11, i);
        }
        for (int german = 0; german < 2; german++) {
            struct buf stem = {0};
            stemmer_stem(german ? GERMAN : 0, slice_of_string(words[i]), &stem);
            (void)snprintf(stems[german][i], WORD_BYTES, "%.*s", SEARCH_SHOWN(buf_slice(&stem)));
            buf_deinit(&stem);
        }
    }
}

/* ---- Documents ---- */

static void make_doc(struct model_doc *doc)
{
    *doc = (struct model_doc){.state = LIVE, .language = below(5) == 0 ? GERMAN : 0};
    uint32_t position = 0;
    for (uint32_t field = 0; field <= TAG_FIELD; field++) {
        const bool repeats = field == 1 && below(40) == 0;
        for (uint32_t i = 0, count = repeats ? 40 + below(30) : below(5); i < count; i++) {
            doc->tokens[doc->count].begins_value = i == 2 && below(3) == 0;
            position += doc->tokens[doc->count].begins_value ? 100 : 1;
            doc->tokens[doc->count].position = (uint16_t)position;
            doc->tokens[doc->count].field = (uint8_t)field;
            doc->tokens[doc->count++].word = repeats ? 1 : random_word();
        }
    }
}

static void add_doc(struct term_fixture *fixture, uint32_t number, const struct model_doc *doc)
{
    struct buf texts[TAG_FIELD + 1] = {0};
    const char *strings[TAG_FIELD + 1];
    for (uint32_t i = 0; i < doc->count; i++) {
        buf_append_format(&texts[doc->tokens[i].field], "%s%s, ",
                          doc->tokens[i].begins_value ? "\1" : "", words[doc->tokens[i].word]);
    }
    for (int field = 0; field <= TAG_FIELD; field++) {
        buf_append_byte(&texts[field], 0);
        strings[field] = (const char *)texts[field].bytes;
    }
    term_fixture_add(fixture, number, doc->language, strings);
    for (int field = 0; field <= TAG_FIELD; field++) {
        buf_deinit(&texts[field]);
    }
}

/* ---- Queries ---- */

static uint32_t edit_distance(const char *a, const char *b)
{
    uint32_t row[WORD_BYTES] = {0};
    const size_t size = strlen(b);
    for (uint32_t j = 0; j <= size; j++) {
        row[j] = j;
    }
    for (; *a != '\0'; a++) {
        uint32_t diagonal = row[0]++;
        for (size_t j = 1; j <= size; j++) {
            const uint32_t best =
                min_u32(diagonal + (*a != b[j - 1]), min_u32(row[j], row[j - 1]) + 1);
            diagonal = row[j];
            row[j] = best;
        }
    }
    return row[size];
}

static struct model_node *make_node(enum query_kind kind)
{
    struct model_node *model = &nodes[nodes_count++];
    *model = (struct model_node){.node = {.kind = kind,
                                          .weight = below(4) == 0 ? 0.3 : 1,
                                          .fields = TEXT_MASK_ALL,
                                          .field = TAG_FIELD,
                                          .slop = -1}};
    return model;
}

static struct model_node *make_word(enum query_kind kind, bool may_stem)
{
    struct model_node *model = make_node(kind);
    const uint8_t word = random_word();
    const int cut =
        kind == QUERY_PREFIX || kind == QUERY_INFIX ? 2 + (int)below(3) : WORD_BYTES - 4;
    const bool has_star = kind == QUERY_SUFFIX || kind == QUERY_INFIX;
    (void)snprintf(model->text, WORD_BYTES, "%.*s", cut, words[word] + has_star * below(3));
    for (size_t i = 0; kind == QUERY_WILDCARD && model->text[i] != '\0'; i++) {
        model->text[i] = (char)(below(3) == 0 ? "*?"[below(2)] : model->text[i]);
    }
    char pattern[WORD_BYTES + 2];
    (void)snprintf(pattern, sizeof(pattern), "%s%s%s", has_star ? "*" : "", model->text,
                   kind == QUERY_PREFIX || kind == QUERY_INFIX ? "*" : "");
    model->node.text = slice_of_string(model->text);
    model->node.fields = below(3) == 0 ? 1 + below(7) : TEXT_MASK_ALL;
    model->node.is_verbatim = !may_stem || below(4) == 0;
    model->node.edits = 1 + below(3);
    const char *stem = stems[query_language == GERMAN][word];
    for (uint32_t i = 0; i < WORDS; i++) {
        model->matches[i] = kind == QUERY_FUZZY
                                ? edit_distance(model->text, words[i]) <= model->node.edits
                                : fnmatch(pattern, words[i], 0) == 0;
        for (int german = 0; german < 2 && kind == QUERY_WORD && !model->node.is_verbatim;
             german++) {
            model->shares_stem[german][i] =
                strcmp(stem, stems[german][i]) == 0 || strcmp(stem, words[i]) == 0;
        }
    }
    return model;
}

static enum query_kind random_word_kind(void)
{
    return below(2) == 0 ? QUERY_WORD : QUERY_WORD + below(QUERY_FUZZY - QUERY_WORD + 1);
}

static struct model_node *make_query(uint32_t depth)
{
    static const enum query_kind KINDS[] = {
        QUERY_AND,    QUERY_AND,    QUERY_AND, QUERY_OR,  QUERY_OR,  QUERY_NOT,     QUERY_OPTIONAL,
        QUERY_PHRASE, QUERY_PHRASE, QUERY_TAG, QUERY_TAG, QUERY_ALL, QUERY_NOTHING, QUERY_NUMERIC};
    if (depth == 0 || below(4) == 0) {
        return make_word(random_word_kind(), true);
    }
    const enum query_kind kind = KINDS[below(sizeof(KINDS) / sizeof(KINDS[0]))];
    struct model_node *model = make_node(kind);
    uint32_t count = kind == QUERY_NOT || kind == QUERY_OPTIONAL                           ? 1
                     : kind == QUERY_ALL || kind == QUERY_NOTHING || kind == QUERY_NUMERIC ? 0
                     : kind == QUERY_OR && depth == 1 && below(2) == 0                     ? 12
                                                                       : 2 + below(2);
    if (kind == QUERY_AND && below(2) == 0) {
        model->node.slop = below(8) == 0 ? 99 : (int32_t)below(4) - 1;
        model->node.is_in_order = below(2) == 0;
    }
    for (; count > 0; count--) {
        struct model_node *child = kind == QUERY_PHRASE ? make_word(QUERY_WORD, false)
                                   : kind == QUERY_TAG  ? make_word(random_word_kind(), false)
                                                        : make_query(depth - 1);
        child->node.next = model->node.child;
        model->node.child = &child->node;
    }
    return model;
}

/* ---- The plain evaluation ---- */

/* A bit for each token of a document. */
typedef text_mask token_set;

static token_set tokens_of(const struct query_node *node, const struct model_doc *doc, bool is_tag)
{
    const struct model_node *model = (const struct model_node *)node;
    token_set found = 0;
    for (uint32_t i = 0; i < doc->count; i++) {
        const uint8_t field = doc->tokens[i].field;
        const uint8_t word = doc->tokens[i].word;
        if ((model->matches[word] ||
             (field != UNSTEMMED_FIELD && model->shares_stem[doc->language == GERMAN][word])) &&
            (is_tag ? field == TAG_FIELD
                    : field < TEXT_FIELDS && (node->fields >> field & 1) != 0)) {
            found |= (token_set)1 << i;
        }
    }
    return found;
}

struct choice {
    const struct model_doc *doc;
    token_set sets[12];
    uint32_t count;
    uint32_t width;
    bool is_in_order;
};

/* Tries every choice of one token from each set. */
static bool can_choose(const struct choice *choice, uint32_t set, uint32_t first, uint32_t last)
{
    if (set == choice->count) {
        return first < last;
    }
    for (uint32_t i = 0; i < choice->doc->count; i++) {
        const uint32_t position = choice->doc->tokens[i].position;
        const uint32_t low = min_u32(first, position);
        const uint32_t high = max_u32(last, position);
        if ((choice->sets[set] >> i & 1) != 0 && (!choice->is_in_order || position > last) &&
            high - low <= choice->width && can_choose(choice, set + 1, low, high)) {
            return true;
        }
    }
    return false;
}

/* Adds the tokens that take part in the match. */
static bool evaluate(const struct query_node *node, uint32_t number, token_set *out)
{
    const enum query_kind kind = node->kind;
    struct choice choice = {.doc = &docs[number],
                            .is_in_order = kind == QUERY_PHRASE || node->is_in_order};
    if (kind >= QUERY_WORD && kind <= QUERY_FUZZY) {
        *out = tokens_of(node, choice.doc, false);
        return *out != 0;
    }
    token_set all = 0;
    bool has_all = true;
    bool has_any = false;
    for (const struct query_node *child = node->child; child != NULL; child = child->next) {
        token_set tokens = 0;
        const bool matches = kind == QUERY_TAG ? tokens_of(child, choice.doc, true) != 0
                                               : evaluate(child, number, &tokens);
        has_all &= matches;
        has_any |= matches;
        all |= tokens;
        choice.sets[choice.count] = tokens;
        choice.count += tokens != 0;
    }
    const int32_t slop = kind == QUERY_PHRASE ? 0 : node->slop;
    choice.width = slop < 0 ? UINT32_MAX : (uint32_t)slop + choice.count - 1;
    const bool needs_choice = choice.count > 1 && (slop >= 0 || choice.is_in_order);
    const bool matches = kind == QUERY_AND || kind == QUERY_PHRASE
                             ? has_all && (!needs_choice || can_choose(&choice, 0, UINT32_MAX, 0))
                         : kind == QUERY_NOT ? !has_any
                         : kind == QUERY_NUMERIC
                             ? number % 2 == 0
                             : has_any || kind == QUERY_ALL || kind == QUERY_OPTIONAL;
    *out = matches ? all : 0;
    return matches;
}

/* ---- The test ---- */

/* Another number, which is even if this one is. */
static uint32_t renumber(uint32_t doc)
{
    return doc * 37 % FIXTURE_DOCS;
}

/* Returns the number of matches. */
static uint32_t compare_queries(struct term_fixture *used)
{
    struct term_fixture fresh;
    term_fixture_open(&fresh, DEFINITION);
    for (uint32_t doc = 0; doc < FIXTURE_DOCS; doc++) {
        if (docs[doc].state == LIVE) {
            add_doc(&fresh, renumber(doc), &docs[doc]);
        }
    }
    uint32_t matches = 0;
    for (int i = 0; i < 40; i++) {
        static double scores[2][FIXTURE_DOCS];
        nodes_count = 0;
        query_language = below(4) == 0 ? GERMAN : 0;
        const struct query query = {.root = &make_query(1 + below(3))->node,
                                    .language = query_language};
        const enum scorer scorer = below(SCORER_DOCSCORE + 1);
        CU_ASSERT(term_fixture_find(used, &query, scorer, scores[0]));
        CU_ASSERT(term_fixture_find(&fresh, &query, scorer, scores[1]));
        uint32_t wrong_matches = 0;
        uint32_t wrong_scores = 0;
        for (uint32_t doc = 0; doc < FIXTURE_DOCS; doc++) {
            const bool expected =
                docs[doc].state == LIVE && evaluate(query.root, doc, &(token_set){0});
            wrong_matches += expected != (scores[0][doc] >= 0);
            wrong_scores += scores[0][doc] != scores[1][renumber(doc)];
            matches += expected;
        }
        CU_ASSERT_EQUAL(wrong_matches, 0);
        CU_ASSERT_EQUAL(wrong_scores, 0);
    }
    term_fixture_close(&fresh);
    return matches;
}

static uint64_t swept[FIXTURE_DOCS / 64];

/* Continues the sweep at a cursor, or begins one. */
static uint64_t sweep(struct term_fixture *fixture, uint64_t cursor)
{
    struct doc_set dead = fixture_set(swept);
    for (uint32_t doc = 0; doc < FIXTURE_DOCS && cursor == 0; doc++) {
        (docs[doc].state == DEAD ? doc_set_add : doc_set_remove)(&dead, doc);
    }
    cursor = term_index_sweep(fixture->index, &dead, cursor, &fixture->work);
    for (uint32_t doc = 0; doc < FIXTURE_DOCS && cursor == 0; doc++) {
        docs[doc].state = doc_set_has(&dead, doc) ? UNUSED : docs[doc].state;
    }
    return cursor;
}

static void change_doc(struct term_fixture *fixture, uint32_t doc, bool removes)
{
    if (docs[doc].state == UNUSED && !removes) {
        make_doc(&docs[doc]);
        add_doc(fixture, doc, &docs[doc]);
    } else if (docs[doc].state == LIVE && removes) {
        term_fixture_remove(fixture, doc);
        docs[doc].state = DEAD;
    }
}

UNIT_TEST(term_churn, results_depend_only_on_live_documents)
{
    struct term_fixture fixture;
    prng_init(&prng, 1);
    make_words();
    term_fixture_open(&fixture, DEFINITION);
    const uint64_t empty_bytes = fixture.memory.bytes;
    for (uint32_t doc = 0; doc < FIXTURE_DOCS * 3 / 4; doc++) {
        change_doc(&fixture, doc, false);
    }
    uint64_t cursor = 0;
    uint32_t matches = 0;
    for (uint32_t round = 0; round < 12; round++) {
        matches += compare_queries(&fixture);
        for (int i = 0; i < 1500; i++) {
            change_doc(&fixture, below(FIXTURE_DOCS), below(10) < (round % 4 == 2 ? 9 : 3));
            cursor = below(100) == 0 ? sweep(&fixture, cursor) : cursor;
        }
    }
    CU_ASSERT(matches > 10000);
    for (uint32_t doc = 0; doc < FIXTURE_DOCS; doc++) {
        change_doc(&fixture, doc, true);
    }
    for (int finished = 0; finished < 2; finished += cursor == 0) {
        cursor = sweep(&fixture, cursor);
    }
    const struct term_figures figures = term_index_figures(fixture.index);
    CU_ASSERT(figures.terms == 0 && figures.records == 0);
    CU_ASSERT(fixture.memory.bytes < empty_bytes + 500);
    term_fixture_close(&fixture);
}
