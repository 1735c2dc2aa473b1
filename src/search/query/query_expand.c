/* query_expand.c -- adds synonyms, sounds and the characters of Chinese words to a parsed query. */
#include "search/query/query_internal.h"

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

static bool has_parts(struct slice word)
{
    struct slice rest = word;
    return word.size > 0 && word_take_chinese(&rest).size < word.size;
}

/* The next part of a word that is no stop word; empty at the end. */
static struct slice take_part(struct parser *parser, struct slice *rest)
{
    while (rest->size > 0 && !parser_has_failed(parser)) {
        const struct slice part = word_take_chinese(rest);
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
    const bool may_grow = word->kind != QUERY_WORD && word_han_size(part) == 0;
    const bool is_first = part.bytes == word->text.bytes;
    const bool is_last = part.bytes + part.size == word->text.bytes + word->text.size;
    const enum query_kind kind = may_grow && is_first && word->kind != QUERY_PREFIX  ? QUERY_SUFFIX
                                 : may_grow && is_last && word->kind != QUERY_SUFFIX ? QUERY_PREFIX
                                                                                     : QUERY_WORD;
    return parser_extend_phrase(parser, NULL, kind, part);
}

/* A run of Han characters may be several words, which a document can have anywhere. So each
 * character only needs one of its neighbours next to it. The second and the last but one have such
 * a neighbour already, because the outer ones have no choice. */
static struct clause *split_word(struct parser *parser, const struct query_node *word)
{
    struct clause *all = NULL;
    struct slice rest = word->text;
    struct slice before = SLICE_LITERAL("");
    struct slice part = take_part(parser, &rest);
    struct slice after = take_part(parser, &rest);
    for (uint32_t position = 0; part.size > 0;) {
        const struct slice beyond = take_part(parser, &rest);
        const bool has_before = word_han_size(part) > 0 && word_han_size(before) > 0;
        const bool has_after = word_han_size(part) > 0 && word_han_size(after) > 0;
        position = has_before ? position + 1 : 0;
        struct clause *clause = NULL;
        if (!has_before) {
            clause = has_after ? create_pair(parser, part, after) : create_part(parser, word, part);
        } else if (position > 1 && !has_after) {
            clause = create_pair(parser, before, part);
        } else if (position > 1 && word_han_size(beyond) > 0) {
            clause = create_pair(parser, before, part);
            clause = parser_join(parser, QUERY_OR, clause, create_pair(parser, part, after));
        }
        if (clause != NULL) {
            all = parser_join(parser, QUERY_AND, all, clause);
            all->node.slop = -1;
            all->node.is_in_order = false;
        }
        before = part;
        part = after;
        after = beyond;
    }
    return all;
}

static void split_phrase(struct parser *parser, struct clause *clause)
{
    bool is_split = false;
    for (const struct query_node *word = clause->node.child; word != NULL; word = word->next) {
        is_split |= word->kind == QUERY_WORD && has_parts(word->text);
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
    if (has_parts(word.text)) {
        add_alternative(parser, clause,
                        is_exact ? add_parts(parser, NULL, word.text) : split_word(parser, &word));
    }
    for (const struct query_synonyms *group = word.synonyms; group != NULL; group = group->next) {
        for (uint32_t i = 0; i < group->words.count; i++) {
            if (has_parts(group->words.items[i])) {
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
    if (kind >= QUERY_WORD && kind <= QUERY_INFIX) {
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
