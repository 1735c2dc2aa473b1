/* query_parser.c -- see query_parser.h. */
#include "search/query/query_parser.h"

#include <stdalign.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/sort.h"

/* The memory of a query is a list of blocks, with the newest first. */
struct block {
    struct block *next;
    size_t used;
    size_t size;
    alignas(struct clause) uint8_t bytes[];
};

enum { FIRST_BLOCK_BYTES = 960, BLOCK_BYTES = 16 << 10, NODE_STEPS = 20 };

void *parser_alloc(struct parser *parser, size_t size)
{
    const size_t unit = alignof(struct clause);
    const size_t needed = (size + unit - 1) / unit * unit;
    struct block *block = parser->query->storage;
    if (block == NULL || block->size - block->used < needed) {
        const size_t usual = block == NULL ? FIRST_BLOCK_BYTES : BLOCK_BYTES;
        const size_t capacity = needed > usual ? needed : usual;
        /* The limits bound the rest of the tree. The search after it notices a lack of memory. */
        const bool has_room = search_reserve(parser->host.work, capacity);
        (void)has_room;
        block = mem_alloc(sizeof(*block) + capacity);
        *block = (struct block){.next = parser->query->storage, .size = capacity};
        parser->query->storage = block;
    }
    block->used += needed;
    return block->bytes + block->used - needed;
}

void query_deinit(struct query *query)
{
    while (query->storage != NULL) {
        struct block *block = query->storage;
        query->storage = block->next;
        mem_free(block);
    }
    *query = (struct query){0};
}

struct slice parser_copy(struct parser *parser, struct slice text)
{
    if (text.size == 0) {
        return SLICE_LITERAL("");
    }
    return slice_of(memcpy(parser_alloc(parser, text.size), text.bytes, text.size), text.size);
}

bool parser_count_bytes(struct parser *parser, size_t size)
{
    parser->bytes += size;
    return parser->bytes <= QUERY_BYTES_MAX ||
           search_fail(parser->error,
                       "ERR the query has more than %d bytes with its parameters; split it",
                       QUERY_BYTES_MAX);
}

static int compare_names(const void *left, const void *right)
{
    return slice_compare(**(const struct slice *const *)left, **(const struct slice *const *)right);
}

static void sort_parameters(struct parser *parser)
{
    const struct text_list parameters = parser->options->parameters;
    const uint32_t count = parameters.count / 2;
    if (count > QUERY_PARAMETERS_MAX) {
        search_fail(parser->error, "ERR a query is limited to %d parameters; split it",
                    QUERY_PARAMETERS_MAX);
        return;
    }
    parser->by_name = parser_alloc(parser, count * sizeof(const struct slice *));
    for (size_t i = 0; i < count; i++) {
        parser->by_name[i] = &parameters.items[2 * i];
        if (!parser_count_bytes(parser, parser->by_name[i]->size)) {
            return;
        }
    }
    sort_stable(parser->by_name, count, sizeof(const struct slice *), compare_names);
    for (uint32_t i = 1; i < count; i++) {
        if (slice_equals(*parser->by_name[i - 1], *parser->by_name[i])) {
            search_fail(parser->error, "Duplicate parameter `%.*s`",
                        SEARCH_SHOWN(*parser->by_name[i]));
            return;
        }
    }
}

void parser_init(struct parser *parser)
{
    const struct query_options *options = parser->options;
    parser->fields = TEXT_MASK_ALL;
    const uint32_t dialect = query_dialect(options, &parser->host);
    parser->lexer = (struct lexer){
        .text = options->text, .is_first_dialect = dialect < 2, .work = parser->host.work};
    if (parser_count_bytes(parser, options->text.size)) {
        sort_parameters(parser);
        lexer_advance(&parser->lexer);
    }
}

void parser_deinit(struct parser *parser)
{
    buf_deinit(&parser->unescaped);
    buf_deinit(&parser->folded);
}

struct lexeme parser_take(struct parser *parser)
{
    const struct lexeme taken = parser->lexer.current;
    lexer_advance(&parser->lexer);
    return taken;
}

bool parser_accept(struct parser *parser, int kind)
{
    if (!parser_is_at(parser, kind)) {
        return false;
    }
    lexer_advance(&parser->lexer);
    return true;
}

bool parser_expect(struct parser *parser, int kind)
{
    return parser_accept(parser, kind) || parser_fail(parser);
}

static const char *suggest_remedy(const struct parser *parser, const struct lexeme *lexeme)
{
    if (parser->lexer.is_first_dialect &&
        (lexeme->is_parameter || lexeme->kind == LEXEME_KNN_ARROW)) {
        return "; parameters and vector queries need DIALECT 2";
    }
    if (parser->is_in_tags) {
        return "; in a tag, put a backslash before punctuation, or put the tag in double quotes";
    }
    if (lexeme->follows_field && lexeme->kind >= LEXEME_WORD && lexeme->kind <= LEXEME_PARAMETER) {
        return "; write a field as @name:value, and text that contains @ in double quotes. "
               "Comparisons need DIALECT 2";
    }
    return "";
}

bool parser_fail_at(struct parser *parser, const char *problem, const struct lexeme *lexeme)
{
    return search_fail(parser->error, "%s at offset %zu near %.*s%s", problem, lexeme->offset,
                       SEARCH_SHOWN(lexeme->text), suggest_remedy(parser, lexeme));
}

bool parser_fail(struct parser *parser)
{
    return parser_fail_at(parser, "Syntax error", &parser->lexer.current);
}

bool parser_count_node(struct parser *parser)
{
    search_charge(parser->host.work, NODE_STEPS);
    return ++parser->nodes_count <= QUERY_NODES_MAX ||
           search_fail(parser->error,
                       "ERR the query has more than %d terms and operators; split it",
                       QUERY_NODES_MAX);
}

struct clause *parser_create(struct parser *parser, enum query_kind kind)
{
    (void)parser_count_node(parser);
    const struct query_options *options = parser->options;
    struct clause *clause = parser_alloc(parser, sizeof(*clause));
    *clause = (struct clause){
        .node = {.kind = kind,
                 .weight = 1,
                 .fields = parser->fields,
                 .slop = options->has_slop ? options->slop : -1,
                 .is_in_order = options->is_in_order},
        .height = 1,
    };
    return clause;
}

void parser_add_child(struct parser *parser, struct clause *parent, struct clause *child)
{
    if (parent->last_child == NULL) {
        parent->node.child = &child->node;
    } else {
        parent->last_child->node.next = &child->node;
    }
    parent->last_child = child;
    parent->height = child->height < parent->height ? parent->height : child->height + 1;
    if (parent->height > QUERY_DEPTH_MAX) {
        (void)parser_fail_at(parser, "Syntax error: the query is nested too deeply",
                             &parser->lexer.current);
    }
}

struct clause *parser_wrap(struct parser *parser, enum query_kind kind, struct clause *child)
{
    if (child == NULL) {
        return NULL;
    }
    struct clause *parent = parser_create(parser, kind);
    parser_add_child(parser, parent, child);
    return parent;
}

struct clause *parser_join(struct parser *parser, enum query_kind kind, struct clause *left,
                           struct clause *right)
{
    if (left == NULL || right == NULL) {
        return left == NULL ? right : left;
    }
    if (left->node.kind != kind || left->is_closed) {
        left = parser_wrap(parser, kind, left);
    }
    parser_add_child(parser, left, right);
    return left;
}

/* The value's size, divided by the divisor, counts towards QUERY_BYTES_MAX. */
static struct slice resolve(struct parser *parser, const struct lexeme *lexeme, size_t divisor)
{
    if (!lexeme->is_parameter) {
        return lexeme->text;
    }
    if (parser->lexer.is_first_dialect || parser_has_failed(parser)) {
        (void)parser_fail_at(parser, "Syntax error", lexeme);
        return SLICE_LITERAL("");
    }
    const struct slice *name = &lexeme->text;
    const struct slice *const *found =
        bsearch(&name, parser->by_name, parser->options->parameters.count / 2,
                sizeof(const struct slice *), compare_names);
    if (found == NULL) {
        search_fail(parser->error, "No such parameter `%.*s`; pass it in PARAMS, without the $",
                    SEARCH_SHOWN(*name));
        return SLICE_LITERAL("");
    }
    const struct slice value = (*found)[1];
    return parser_count_bytes(parser, value.size / divisor) ? value : SLICE_LITERAL("");
}

struct slice parser_resolve(struct parser *parser, const struct lexeme *lexeme)
{
    return resolve(parser, lexeme, 1);
}

bool parser_take_vector(struct parser *parser, struct slice *out)
{
    const struct lexeme lexeme = parser->lexer.current;
    *out =
        parser_expect(parser, LEXEME_PARAMETER) ? resolve(parser, &lexeme, 16) : SLICE_LITERAL("");
    return !parser_has_failed(parser);
}

bool parser_is_at_value(const struct parser *parser)
{
    const int kind = parser->lexer.current.kind;
    return !parser_has_failed(parser) && kind >= LEXEME_WORD && kind <= LEXEME_PARAMETER;
}

bool parser_take_value(struct parser *parser, struct slice *out)
{
    *out = SLICE_LITERAL("");
    if (!parser_is_at_value(parser)) {
        return parser_fail(parser);
    }
    const struct lexeme lexeme = parser_take(parser);
    *out = parser_resolve(parser, &lexeme);
    return !parser_has_failed(parser);
}

struct slice parser_unescape(struct parser *parser, struct slice text)
{
    buf_clear(&parser->unescaped);
    lexer_unescape(text, "", &parser->unescaped);
    return buf_slice(&parser->unescaped);
}

const struct schema_field *parser_find_field(struct parser *parser, const struct lexeme *name,
                                             enum field_type type)
{
    const struct schema_field *field =
        schema_find_field(parser->schema, parser_unescape(parser, name->text));
    if (field != NULL && field->type == type) {
        return field;
    }
    if (parser->lexer.is_first_dialect) {
        return NULL;
    }
    if (field == NULL) {
        (void)parser_fail_at(parser, "Unknown field", name);
    } else {
        search_fail(parser->error, "Expected a %s field at offset %zu near %.*s",
                    field_type_name(type), name->offset, SEARCH_SHOWN(name->text));
    }
    return NULL;
}

struct clause *parser_create_for_field(struct parser *parser, enum query_kind kind,
                                       const struct schema_field *field)
{
    if (field == NULL || field->is_unindexed) {
        return parser_create(parser, QUERY_NOTHING);
    }
    struct clause *clause = parser_create(parser, kind);
    clause->node.field = (uint32_t)(field - parser->schema->fields);
    return clause;
}
