/* query_words.c -- parses words, phrases, patterns and tags. */
#include "search/query/query_internal.h"

#include <stdlib.h>

#include "base/sort.h"
#include "search/words/tokenizer.h"

/* The result is valid until the next call. */
static struct slice fold(struct parser *parser, struct slice text)
{
    buf_clear(&parser->folded);
    word_fold(text, &parser->folded);
    if (!parser->is_in_tags && schema_folds_width(parser->schema)) {
        word_fold_width(&parser->folded);
    }
    return buf_slice(&parser->folded);
}

static int compare_words(const void *left, const void *right)
{
    return slice_compare(*(const struct slice *)left, *(const struct slice *)right);
}

static void sort_stop_words(struct parser *parser)
{
    const struct text_list words = parser->schema->stop_words;
    struct buf folded = {0};
    parser->stop_words = parser_alloc(parser, words.count * sizeof(struct slice));
    for (uint32_t i = 0; i < words.count; i++) {
        buf_clear(&folded);
        word_fold(words.items[i], &folded);
        parser->stop_words[i] = parser_copy(parser, buf_slice(&folded));
    }
    buf_deinit(&folded);
    sort_stable(parser->stop_words, words.count, sizeof(struct slice), compare_words);
}

/* word_is_stop_word scans the schema's own list, which is too slow for each word of a long query.
 */
bool parser_is_stop_word(struct parser *parser, struct slice word)
{
    enum { SCANNED_WORDS_MAX = 16 };
    const struct schema *schema = parser->schema;
    if (schema_folds_width(schema) && word_is_full_width_separator(word)) {
        return true;
    }
    if (parser->options->keeps_stop_words) {
        return false;
    }
    if (!schema->has_own_stop_words || parser->nodes_count < SCANNED_WORDS_MAX) {
        return word_is_stop_word(schema, word);
    }
    if (parser->stop_words == NULL) {
        sort_stop_words(parser);
    }
    return bsearch(&word, parser->stop_words, schema->stop_words.count, sizeof(struct slice),
                   compare_words) != NULL;
}

static void refuse_empty(struct parser *parser)
{
    search_fail(parser->error,
                "Use `INDEXEMPTY` in field creation in order to index and query for empty strings");
}

static bool allows_empty_text(const struct parser *parser)
{
    for (uint32_t i = 0; parser->fields != TEXT_MASK_ALL && i < parser->schema->fields_count; i++) {
        const struct schema_field *field = &parser->schema->fields[i];
        if (field->type == FIELD_TEXT && field->indexes_empty &&
            (parser->fields >> field->text_id & 1) != 0) {
            return true;
        }
    }
    return parser->fields == TEXT_MASK_ALL;
}

struct clause *parser_create_word(struct parser *parser, enum query_kind kind, struct slice text)
{
    struct clause *clause = parser_create(parser, kind);
    clause->node.text = parser_copy(parser, text);
    clause->node.is_verbatim = parser->options->is_verbatim;
    return clause;
}

struct clause *parser_extend_phrase(struct parser *parser, struct clause *phrase,
                                    enum query_kind kind, struct slice text)
{
    struct clause *word = parser_create_word(parser, kind, text);
    word->node.is_verbatim = true;
    phrase = parser_join(parser, parser->schema->has_no_offsets ? QUERY_AND : QUERY_PHRASE, phrase,
                         word);
    phrase->node.slop = -1;
    phrase->node.is_in_order = false;
    return phrase;
}

static enum query_kind choose_kind(bool has_star_before, bool has_star_after)
{
    return has_star_before ? (has_star_after ? QUERY_INFIX : QUERY_SUFFIX)
                           : (has_star_after ? QUERY_PREFIX : QUERY_WORD);
}

static bool has_pieces(struct slice word)
{
    struct slice rest = word;
    return word_take_piece(&rest).size < word.size;
}

/* The lexer keeps punctuation beyond ASCII within a word, but documents are split there. */
static struct clause *join_pieces(struct parser *parser, const struct lexeme *lexeme,
                                  struct slice word)
{
    struct clause *all = NULL;
    for (struct slice rest = word; rest.size > 0 && !parser_has_failed(parser);) {
        const struct slice piece = word_take_piece(&rest);
        const enum query_kind kind =
            choose_kind(lexeme->has_star_before && piece.bytes == word.bytes,
                        lexeme->has_star_after && rest.size == 0);
        if (piece.size == 0 || (kind == QUERY_WORD && parser_is_stop_word(parser, piece))) {
            (void)parser_count_node(parser);
        } else {
            all = parser_join(parser, QUERY_AND, all, parser_create_word(parser, kind, piece));
        }
    }
    return all;
}

/* Lets a wildcard or fuzzy word also match adjacent words, one for each of its pieces. */
static struct clause *add_pieces(struct parser *parser, struct clause *whole)
{
    const struct query_node *node = &whole->node;
    struct clause *phrase = NULL;
    if (!has_pieces(node->text)) {
        return whole;
    }
    for (struct slice rest = node->text; rest.size > 0 && parser_count_node(parser);) {
        const struct slice piece = word_take_piece(&rest);
        if (piece.size > 0 && !parser_is_stop_word(parser, piece)) {
            phrase = parser_extend_phrase(parser, phrase, node->kind, piece);
            (phrase->last_child != NULL ? phrase->last_child : phrase)->node.edits = node->edits;
        }
    }
    struct clause *either = parser_join(parser, QUERY_OR, whole, phrase);
    either->is_closed = true;
    return either;
}

/* The punctuation around a number, as in "since 2020." or "C++11", is not part of a text's word. */
static struct slice trim_number(struct slice number)
{
    while (number.bytes[0] == '+' || number.bytes[0] == '.') {
        number = slice_of(number.bytes + 1, number.size - 1);
    }
    return slice_of(number.bytes, number.size - (number.bytes[number.size - 1] == '.'));
}

/* Takes a word, a number or a parameter. */
static struct clause *parse_word(struct parser *parser)
{
    struct lexeme lexeme = parser_take(parser);
    if (lexeme.kind == LEXEME_NUMBER) {
        lexeme.text = trim_number(lexeme.text);
    }
    const struct slice word =
        fold(parser, parser_unescape(parser, parser_resolve(parser, &lexeme)));
    if (has_pieces(word)) {
        return join_pieces(parser, &lexeme, word);
    }
    if (lexeme.kind == LEXEME_WORD && parser_is_stop_word(parser, word)) {
        (void)parser_count_node(parser);
        return NULL;
    }
    if (word.size == 0 && !allows_empty_text(parser)) {
        refuse_empty(parser);
    }
    return parser_create_word(parser, QUERY_WORD, word);
}

static bool is_at_searched_word(struct parser *parser)
{
    return parser_is_at(parser, LEXEME_WORD) &&
           !parser_is_stop_word(parser,
                                fold(parser, parser_unescape(parser, parser->lexer.current.text)));
}

/* In dialect 1, adjacent words are one operand of a field, a negation or a union. As in RediSearch,
 * a stop word ends the run, and so does a number after the second word. */
static struct clause *parse_run(struct parser *parser)
{
    struct clause *run = parse_word(parser);
    if (run != NULL && parser_is_at(parser, LEXEME_NUMBER)) {
        run = parser_join(parser, QUERY_AND, run, parse_word(parser));
    }
    while (run != NULL && is_at_searched_word(parser)) {
        run = parser_join(parser, QUERY_AND, run, parse_word(parser));
    }
    return run;
}

static struct clause *parse_phrase(struct parser *parser)
{
    struct tokenizer tokenizer = {.text = parser_take(parser).text,
                                  .folds_width = schema_folds_width(parser->schema)};
    if (tokenizer.text.size == 0) {
        if (!allows_empty_text(parser)) {
            refuse_empty(parser);
        }
        return parser_create_word(parser, QUERY_WORD, tokenizer.text);
    }
    struct clause *phrase = NULL;
    struct token token;
    while (!parser_has_failed(parser) && tokenizer_next(&tokenizer, &token)) {
        if (parser_is_stop_word(parser, token.word)) {
            (void)parser_count_node(parser);
            continue;
        }
        struct clause *word = parser_create_word(parser, QUERY_WORD, token.word);
        word->node.is_verbatim = true;
        phrase = parser_join(parser, QUERY_PHRASE, phrase, word);
    }
    tokenizer_deinit(&tokenizer);
    return phrase != NULL ? phrase : parser_create(parser, QUERY_NOTHING);
}

/* Takes a LEXEME_AFFIX or a LEXEME_WILDCARD. */
static struct clause *parse_pattern(struct parser *parser, bool is_tag, bool keeps_case)
{
    const struct lexeme lexeme = parser_take(parser);
    const enum query_kind kind = lexeme.kind == LEXEME_WILDCARD
                                     ? QUERY_WILDCARD
                                     : choose_kind(lexeme.has_star_before, lexeme.has_star_after);
    buf_clear(&parser->unescaped);
    lexer_unescape(parser_resolve(parser, &lexeme), kind == QUERY_WILDCARD ? "*?\\" : "",
                   &parser->unescaped);
    const struct slice text = buf_slice(&parser->unescaped);
    if (text.size == 0) {
        return parser_create(parser, QUERY_NOTHING);
    }
    if (!is_tag && kind != QUERY_WILDCARD && has_pieces(text)) {
        return join_pieces(parser, &lexeme, fold(parser, text));
    }
    struct clause *clause =
        parser_create_word(parser, kind, keeps_case ? text : fold(parser, text));
    return is_tag ? clause : add_pieces(parser, clause);
}

static struct clause *parse_fuzzy(struct parser *parser)
{
    uint32_t edits = 0;
    while (edits < 3 && parser_accept(parser, '%')) {
        edits++;
    }
    struct slice word;
    if (!parser_take_value(parser, &word)) {
        return NULL;
    }
    struct clause *clause = parser_create_word(parser, word.size > 0 ? QUERY_FUZZY : QUERY_NOTHING,
                                               fold(parser, parser_unescape(parser, word)));
    clause->node.edits = edits;
    while (edits > 0 && parser_expect(parser, '%')) {
        edits--;
    }
    return add_pieces(parser, clause);
}

struct clause *parse_words(struct parser *parser)
{
    switch (parser->lexer.current.kind) {
    case LEXEME_WORD:
    case LEXEME_NUMBER:
    case LEXEME_PARAMETER:
        return parser->lexer.is_first_dialect ? parse_run(parser) : parse_word(parser);
    case LEXEME_QUOTED:
        return parse_phrase(parser);
    case LEXEME_AFFIX:
    case LEXEME_WILDCARD:
        return parse_pattern(parser, false, false);
    case '%':
        return parse_fuzzy(parser);
    default:
        (void)parser_fail(parser);
        return NULL;
    }
}

/* The words of a tag are joined with single spaces, whatever separates them in the query. */
static struct clause *parse_tag(struct parser *parser, const struct schema_field *field)
{
    const bool keeps_case = field != NULL && field->is_case_sensitive;
    if (parser_is_at(parser, LEXEME_AFFIX) || parser_is_at(parser, LEXEME_WILDCARD)) {
        return parse_pattern(parser, true, keeps_case);
    }
    buf_clear(&parser->unescaped);
    struct slice word;
    while (parser_take_value(parser, &word)) {
        lexer_unescape(word, "", &parser->unescaped);
        if (!parser_is_at_value(parser)) {
            break;
        }
        buf_append_byte(&parser->unescaped, ' ');
    }
    const struct slice tag = buf_slice(&parser->unescaped);
    if (tag.size == 0 && field != NULL && !field->indexes_empty) {
        refuse_empty(parser);
    }
    return parser_create_word(parser, QUERY_WORD, keeps_case ? tag : fold(parser, tag));
}

struct clause *parse_tags(struct parser *parser, const struct lexeme *name)
{
    const struct schema_field *field = parser_find_field(parser, name, FIELD_TAG);
    struct clause *tags = parser_create_for_field(parser, QUERY_TAG, field);
    parser->is_in_tags = true;
    do {
        struct clause *tag = parse_tag(parser, field);
        if (tags->node.kind == QUERY_TAG && tag->node.kind != QUERY_NOTHING) {
            tag->node.field = tags->node.field;
            tag->node.is_verbatim = true;
            parser_add_child(parser, tags, tag);
        }
    } while (parser_accept(parser, '|'));
    if (tags->last_child == NULL) {
        tags->node.kind = QUERY_NOTHING;
    }
    const bool is_closed = parser_expect(parser, '}');
    parser->is_in_tags = false;
    return is_closed ? tags : NULL;
}
