/* query_expand.c -- adds synonyms, sounds and the characters of Chinese words to a parsed query. */
#include "search/query/query_internal.h"

#include "base/min_max.h"
#include "search/words/synonyms.h"
#include "search/words/tokenizer.h"

struct expansion {
    struct parser *parser;
    bool has_synonyms;
};

/* Every node of the tree is the beginning of a clause. */
static struct clause *clause_of(const struct query_node *node)
{
    return (struct clause *)(uintptr_t)node;
}

static bool expands(const struct parser *parser, enum query_expander expander)
{
    return parser->options->expander == EXPAND_ALL || parser->options->expander == expander;
}

/* Makes a clause match something else too, without moving it within the tree. */
static void add_alternative(struct parser *parser, struct clause *clause, struct clause *other)
{
    if (other == NULL) {
        return;
    }
    if (clause->node.kind != QUERY_OR) {
        struct clause *former = parser_create(parser, QUERY_OR);
        const struct clause either = *former;
        *former = *clause;
        *clause = either;
        clause->node.next = former->node.next;
        clause->node.weight = former->node.weight;
        former->node.next = NULL;
        former->node.weight = 1;
        parser_add_child(parser, clause, former);
    }
    parser_add_child(parser, clause, other);
}

/* ---- Chinese ---- */

static bool has_parts(const struct parser *parser, struct slice word)
{
    struct slice rest = word;
    return word.size > 0 &&
           word_take_chinese(&rest, schema_folds_width(parser->schema)).size < word.size;
}

/* The next part of a word that is no stop word; empty at the end. */
static struct slice take_part(struct parser *parser, struct slice *rest)
{
    while (rest->size > 0 && !parser_has_failed(parser)) {
        const struct slice part = word_take_chinese(rest, schema_folds_width(parser->schema));
        if (!parser_is_stop_word(parser, part)) {
            return part;
        }
        (void)parser_count_node(parser);
    }
    return SLICE_LITERAL("");
}

static struct clause *add_parts(struct parser *parser, struct clause *phrase, struct slice word)
{
    for (struct slice part; (part = take_part(parser, &word)).size > 0;) {
        phrase = parser_extend_phrase(parser, phrase, QUERY_WORD, part);
    }
    return phrase;
}

static struct clause *create_pair(struct parser *parser, struct slice first, struct slice second)
{
    return parser_extend_phrase(parser, parser_extend_phrase(parser, NULL, QUERY_WORD, first),
                                QUERY_WORD, second);
}

/* The stars of a prefix, suffix or infix apply to its outer parts, unless those are Han. */
static struct clause *create_part(struct parser *parser, const struct query_node *word,
                                  struct slice part)
{
    const bool may_grow =
        word->kind >= QUERY_PREFIX && word->kind <= QUERY_INFIX && word_han_size(part) == 0;
    const bool is_first = part.bytes == word->text.bytes;
    const bool is_last = part.bytes + part.size == word->text.bytes + word->text.size;
    const enum query_kind kind = may_grow && is_first && word->kind != QUERY_PREFIX  ? QUERY_SUFFIX
                                 : may_grow && is_last && word->kind != QUERY_SUFFIX ? QUERY_PREFIX
                                                                                     : QUERY_WORD;
    return parser_extend_phrase(parser, NULL, kind, part);
}

/* Adds a clause that may match anywhere in the document. Either may be NULL. */
static struct clause *require(struct parser *parser, struct clause *all, struct clause *clause)
{
    if (clause != NULL) {
        all = parser_join(parser, QUERY_AND, all, clause);
        all->node.slop = -1;
        all->node.is_in_order = false;
    }
    return all;
}

/* A run of Han characters may be several words, even of one character, which a document can have
 * anywhere. So the document needs all the characters, but only one pair of them side by side. Each
 * further pair raises its score. A run of two is just that pair. */
static struct clause *split_word(struct parser *parser, const struct query_node *word)
{
    struct clause *all = NULL;
    struct clause *pairs = NULL;
    struct slice rest = word->text;
    struct slice part = take_part(parser, &rest);
    struct slice after = take_part(parser, &rest);
    for (bool is_pair = false; part.size > 0;) {
        const struct slice beyond = take_part(parser, &rest);
        const bool has_after = word_han_size(part) > 0 && word_han_size(after) > 0;
        is_pair = pairs == NULL ? has_after && word_han_size(beyond) == 0 : is_pair;
        if (!is_pair) {
            all = require(parser, all, create_part(parser, word, part));
        }
        if (has_after) {
            pairs = parser_join(parser, QUERY_OR, pairs, create_pair(parser, part, after));
        } else {
            all = require(parser, all, pairs);
            pairs = NULL;
        }
        part = after;
        after = beyond;
    }
    return all;
}

/* The parts that are not omitted have to be in order, with at most one other word for each edit. */
static struct clause *create_misspelling(struct parser *parser, struct text_list parts,
                                         uint32_t omitted, uint32_t edits)
{
    struct clause *all = NULL;
    for (uint32_t i = 0; i < parts.count; i++) {
        if ((omitted >> i & 1) == 0) {
            const bool is_han = word_han_size(parts.items[i]) > 0;
            struct clause *part = parser_extend_phrase(
                parser, NULL, is_han ? QUERY_WORD : QUERY_FUZZY, parts.items[i]);
            part->node.edits = is_han ? 0 : edits;
            all = require(parser, all, part);
        }
    }
    if (all != NULL && !parser->schema->has_no_offsets) {
        all->node.slop = (int32_t)edits;
        all->node.is_in_order = true;
    }
    return all;
}

/* Lets a fuzzy word match although a Han character is wrong for each edit, as long as two parts
 * remain. A longer text is a sentence, for which there would be too many combinations. */
static void add_misspellings(struct parser *parser, struct clause *clause,
                             const struct query_node *word)
{
    enum { PARTS_MAX = 10 };
    struct slice items[PARTS_MAX];
    struct text_list parts = {items, 0};
    uint32_t han = 0; /* a bit for each part */
    struct slice rest = word->text;
    for (struct slice part; (part = take_part(parser, &rest)).size > 0;) {
        if (parts.count == PARTS_MAX) {
            return;
        }
        han |= (uint32_t)(word_han_size(part) > 0) << parts.count;
        items[parts.count++] = part;
    }
    const uint32_t wrong = min_u32(min_u32(word->edits, (uint32_t)__builtin_popcount(han)),
                                   (uint32_t)minus_u64(parts.count, 2));
    search_charge(parser->host.work, han);
    for (uint32_t omitted = 0; omitted <= han && !parser_has_failed(parser); omitted++) {
        if ((omitted & ~han) == 0 && (uint32_t)__builtin_popcount(omitted) == wrong) {
            add_alternative(parser, clause,
                            create_misspelling(parser, parts, omitted, word->edits));
        }
    }
}

static void split_phrase(struct parser *parser, struct clause *clause)
{
    bool is_split = false;
    for (const struct query_node *word = clause->node.child; word != NULL; word = word->next) {
        is_split |= word->kind == QUERY_WORD && has_parts(parser, word->text);
    }
    struct clause *phrase = NULL;
    for (const struct query_node *word = clause->node.child; is_split && word != NULL;
         word = word->next) {
        phrase = add_parts(parser, phrase, word->text);
    }
    add_alternative(parser, clause, phrase);
}

/* ---- Synonyms ---- */

static struct synonyms find_synonyms(const struct parser *parser)
{
    const struct query_host *host = &parser->host;
    return host->find_synonyms == NULL
               ? (struct synonyms){0}
               : synonyms_of(host->find_synonyms(host->context, parser->schema->name));
}

/* It must not pause, because it borrows the synonyms. */
static void add_synonyms(struct parser *parser, struct query_node *word)
{
    const struct synonyms synonyms = find_synonyms(parser);
    const struct synonym_range groups = synonyms_find(&synonyms, SYNONYMS_BY_WORD, word->text);
    for (uint32_t rank = groups.end; rank > groups.first; rank--) {
        const struct slice name = synonyms_at(&synonyms, SYNONYMS_BY_WORD, rank - 1).group;
        const struct synonym_range members = synonyms_find(&synonyms, SYNONYMS_BY_GROUP, name);
        const uint32_t count = members.end > members.first ? members.end - members.first : 0;
        parser->nodes_count += count;
        if (parser->nodes_count > QUERY_NODES_MAX || !parser_count_bytes(parser, name.size)) {
            return;
        }
        struct slice *words = parser_alloc(parser, count * sizeof(*words));
        for (uint32_t i = 0; i < count; i++) {
            words[i] = synonyms_at(&synonyms, SYNONYMS_BY_GROUP, members.first + i).word;
            if (!parser_count_bytes(parser, words[i].size)) {
                return;
            }
            words[i] = parser_copy(parser, words[i]);
        }
        struct query_synonyms *group = parser_alloc(parser, sizeof(*group));
        *group = (struct query_synonyms){parser_copy(parser, name), {words, count}, word->synonyms};
        word->synonyms = group;
    }
}

/* ---- The tree ---- */

static void expand_chinese(struct parser *parser, struct clause *clause, bool is_exact)
{
    const struct query_node word = clause->node;
    if (has_parts(parser, word.text)) {
        add_alternative(parser, clause,
                        is_exact ? add_parts(parser, NULL, word.text) : split_word(parser, &word));
        if (word.kind == QUERY_FUZZY) {
            add_misspellings(parser, clause, &word);
        }
    }
    for (const struct query_synonyms *group = word.synonyms; group != NULL; group = group->next) {
        for (uint32_t i = 0; i < group->words.count; i++) {
            if (has_parts(parser, group->words.items[i])) {
                add_alternative(parser, clause, add_parts(parser, NULL, group->words.items[i]));
            }
        }
    }
}

static void expand_word(const struct expansion *expansion, struct clause *clause,
                        enum phonetic_choice phonetic)
{
    struct parser *parser = expansion->parser;
    struct query_node *word = &clause->node;
    const bool is_exact = word->kind == QUERY_WORD && word->is_verbatim;
    if (word->kind == QUERY_WORD && !is_exact) {
        const bool has_sounds = (word->fields & parser->schema->phonetic_fields) != 0;
        if (phonetic == PHONETIC_ON && !has_sounds) {
            search_fail(parser->error,
                        "field does not support phonetics: `%.*s` is in no field with PHONETIC; "
                        "leave $phonetic out",
                        SEARCH_SHOWN(word->text));
        }
        word->is_phonetic =
            has_sounds && phonetic != PHONETIC_OFF && expands(parser, EXPAND_SOUNDS);
        word->is_verbatim = !expands(parser, EXPAND_STEMS);
        if (expansion->has_synonyms) {
            add_synonyms(parser, word);
            (void)parser_count_node(parser); /* this reports too many synonyms */
        }
    }
    if (parser->query->is_chinese && !parser_has_failed(parser)) {
        expand_chinese(parser, clause, is_exact);
    }
}

static void expand(const struct expansion *expansion, struct clause *clause,
                   enum phonetic_choice phonetic)
{
    struct parser *parser = expansion->parser;
    const enum query_kind kind = clause->node.kind;
    phonetic = clause->phonetic != PHONETIC_UNSPECIFIED ? clause->phonetic : phonetic;
    parser->fields = clause->node.fields;
    search_charge(parser->host.work, 4);
    if ((kind >= QUERY_WORD && kind <= QUERY_INFIX) || kind == QUERY_FUZZY) {
        expand_word(expansion, clause, phonetic);
    } else if (kind == QUERY_PHRASE && parser->query->is_chinese) {
        split_phrase(parser, clause);
    } else if (kind >= QUERY_AND && kind <= QUERY_OPTIONAL) {
        for (const struct query_node *child = clause->node.child;
             child != NULL && !parser_has_failed(parser); child = child->next) {
            expand(expansion, clause_of(child), phonetic);
        }
    }
}

void expand_words(struct parser *parser, struct clause *root)
{
    const text_mask fields = parser->fields;
    const struct expansion expansion = {parser, expands(parser, EXPAND_SYNONYMS) &&
                                                    find_synonyms(parser).count > 0};
    expand(&expansion, root, PHONETIC_UNSPECIFIED);
    parser->fields = fields;
}
