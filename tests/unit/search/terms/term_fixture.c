/* term_fixture.c -- see term_fixture.h. */
#include "unit/search/terms/term_fixture.h"

#include "base/assert.h"
#include "lib/unit.h"
#include "lib/unit_text.h"

enum { WORDS_MAX = 32, FIELDS_MAX = 5, VALUES_MAX = 4 };

void term_fixture_open(struct term_fixture *fixture, const char *definition)
{
    struct slice words[WORDS_MAX] = {SLICE_LITERAL("index")};
    const uint32_t count = 1 + unit_text_split(definition, words + 1, WORDS_MAX - 1);
    *fixture = (struct term_fixture){0};
    fixture->schema = schema_parse((struct text_list){words, count}, &fixture->error);
    ASSERT(fixture->schema != NULL);
    fixture->index = term_index_create(fixture->schema, &fixture->memory);
}

void term_fixture_close(struct term_fixture *fixture)
{
    term_index_destroy(fixture->index, &fixture->work);
    CU_ASSERT_EQUAL(fixture->memory.bytes, 0);
    schema_destroy(fixture->schema);
}

void term_fixture_add(struct term_fixture *fixture, uint32_t doc, uint8_t language,
                      const char *const *texts)
{
    union field_value values[FIELDS_MAX][VALUES_MAX];
    struct field_values fields[FIELDS_MAX];
    for (uint32_t i = 0; i < fixture->schema->fields_count; i++) {
        fields[i] = (struct field_values){.items = values[i], .is_missing = texts[i] == NULL};
        for (const char *at = texts[i]; at != NULL;) {
            const size_t size = strcspn(at, "\1");
            values[i][fields[i].count++].text = slice_of(at, size);
            at = at[size] == '\0' ? NULL : at + size + 1;
        }
    }
    term_index_add(fixture->index, doc, &(struct document){.language = language, .fields = fields},
                   &fixture->work);
    fixture->live[doc / 64] |= (uint64_t)1 << doc % 64;
    fixture->live_count++;
}

void term_fixture_remove(struct term_fixture *fixture, uint32_t doc)
{
    term_index_remove(fixture->index, doc);
    fixture->live[doc / 64] &= ~((uint64_t)1 << doc % 64);
    fixture->live_count--;
}

static bool resolve_even(void *context, const struct query_node *node, struct doc_set *out)
{
    (void)context;
    (void)node;
    memset(out->words, 0x55, out->words_count * sizeof(out->words[0]));
    return true;
}

bool term_fixture_find(struct term_fixture *fixture, const struct query *query, enum scorer scorer,
                       double scores[FIXTURE_DOCS])
{
    const struct doc_set live = fixture_set(fixture->live);
    struct matcher *matcher = matcher_open(&(struct matcher_setup){
        .terms = fixture->index,
        .live = &live,
        .live_count = fixture->live_count,
        .query = query,
        .has_scores = true,
        .scorer = scorer,
        .resolve = resolve_even,
        .work = &fixture->work,
        .error = &fixture->error,
    });
    for (uint32_t doc = 0; doc < FIXTURE_DOCS; doc++) {
        scores[doc] = -1;
    }
    if (matcher == NULL) {
        return false;
    }
    for (uint32_t doc, next = 0; (doc = matcher_next(matcher)) != DOC_NONE; next = doc + 1) {
        ASSERT(doc >= next);
        scores[doc] = matcher_score(matcher, 1);
    }
    matcher_close(matcher);
    return !fixture->work.is_stopped;
}
