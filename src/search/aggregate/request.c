/* request.c -- see request.h. */
#include "search/aggregate/request.h"

#include "base/mem.h"

static bool take_alias(struct search_arguments *arguments, struct clause *clause)
{
    clause->has_alias = arguments_take_keyword(arguments, "AS");
    return !clause->has_alias || arguments_take_text(arguments, &clause->alias);
}

static bool take_load(struct search_arguments *arguments, struct clause *clause)
{
    if (arguments_take_keyword(arguments, "*")) {
        clause->kind = CLAUSE_LOAD_ALL;
        arguments->keyword = "LOAD";
        return true;
    }
    clause->kind = CLAUSE_LOAD;
    return arguments_take_list(arguments, &clause->words);
}

static bool take_clause(struct search_arguments *arguments, bool may_reduce, struct clause *clause)
{
    if (arguments_take_keyword(arguments, "LOAD")) {
        return take_load(arguments, clause);
    }
    if (arguments_take_keyword(arguments, "APPLY")) {
        clause->kind = CLAUSE_APPLY;
        return arguments_take_text(arguments, &clause->text) && take_alias(arguments, clause);
    }
    if (arguments_take_keyword(arguments, "FILTER")) {
        clause->kind = CLAUSE_FILTER;
        return arguments_take_text(arguments, &clause->text);
    }
    if (arguments_take_keyword(arguments, "GROUPBY")) {
        clause->kind = CLAUSE_GROUPBY;
        return arguments_take_list(arguments, &clause->words);
    }
    if (may_reduce && arguments_take_keyword(arguments, "REDUCE")) {
        clause->kind = CLAUSE_REDUCE;
        return arguments_take_text(arguments, &clause->text) &&
               arguments_take_list(arguments, &clause->words) && take_alias(arguments, clause);
    }
    if (arguments_take_keyword(arguments, "SORTBY")) {
        clause->kind = CLAUSE_SORTBY;
        return arguments_take_list(arguments, &clause->words) &&
               (!arguments_take_keyword(arguments, "MAX") ||
                arguments_take_integer(arguments, 0, INT64_MAX, &clause->limit));
    }
    if (arguments_take_keyword(arguments, "LIMIT")) {
        clause->kind = CLAUSE_LIMIT;
        return arguments_take_integer(arguments, 0, INT64_MAX, &clause->offset) &&
               arguments_take_integer(arguments, 0, INT64_MAX, &clause->limit);
    }
    return arguments_refuse_next(arguments);
}

void aggregate_request_insert(struct aggregate_request *request, uint32_t position,
                              struct clause clause)
{
    request->clauses = mem_grow(request->clauses, request->clauses_count,
                                &request->clauses_capacity, sizeof(clause));
    memmove(request->clauses + position + 1, request->clauses + position,
            (request->clauses_count++ - position) * sizeof(clause));
    request->clauses[position] = clause;
}

static bool add_clause(struct search_arguments *arguments, struct aggregate_request *request)
{
    const uint32_t count = request->clauses_count;
    const bool may_reduce = count > 0 && (request->clauses[count - 1].kind == CLAUSE_GROUPBY ||
                                          request->clauses[count - 1].kind == CLAUSE_REDUCE);
    struct clause clause = {0};
    if (!take_clause(arguments, may_reduce, &clause)) {
        return false;
    }
    if (count == AGGREGATE_CLAUSES_MAX) {
        return search_fail(arguments->error,
                           "ERR an aggregation may have at most %d steps and reducers",
                           AGGREGATE_CLAUSES_MAX);
    }
    aggregate_request_insert(request, count, clause);
    return true;
}

static bool take_format(struct search_arguments *arguments)
{
    struct slice format;
    if (!arguments_take_text(arguments, &format)) {
        return false;
    }
    return slice_is_word(format, "expand")
               ? search_refuse(arguments->error, "FORMAT EXPAND")
               : slice_is_word(format, "string") ||
                     search_fail(arguments->error, "FORMAT %.*s is not supported; use STRING",
                                 SEARCH_SHOWN(format));
}

bool aggregate_request_take(struct search_arguments *arguments, struct aggregate_request *request)
{
    if (arguments_take_keyword(arguments, "ADDSCORES")) {
        request->has_scores = true;
        return true;
    }
    if (arguments_take_keyword(arguments, "WITHCURSOR")) {
        request->has_cursor = true;
        return true;
    }
    if (request->has_cursor && arguments_take_keyword(arguments, "COUNT")) {
        return arguments_take_integer(arguments, 1, UINT32_MAX, &request->cursor_rows);
    }
    if (request->has_cursor && arguments_take_keyword(arguments, "MAXIDLE")) {
        return arguments_take_integer(arguments, 1, UINT32_MAX, &request->cursor_idle_ms);
    }
    if (arguments_take_keyword(arguments, "FORMAT")) {
        return take_format(arguments);
    }
    /* The count is always exact, which satisfies both. */
    if (arguments_take_keyword(arguments, "WITHCOUNT") ||
        arguments_take_keyword(arguments, "WITHOUTCOUNT")) {
        return true;
    }
    return query_take_option(arguments, &request->options) ||
           (arguments->error->text[0] == '\0' && add_clause(arguments, request));
}

bool aggregate_request_parse(struct text_list words, struct aggregate_request *out,
                             struct search_work *work, struct search_error *error)
{
    struct search_arguments arguments = {words, error, "FT.AGGREGATE"};
    *out = (struct aggregate_request){0};
    bool is_good = arguments_take_text(&arguments, &out->options.text);
    while (is_good && arguments_remain(&arguments)) {
        is_good = aggregate_request_take(&arguments, out) && search_spend(work, 50);
    }
    return is_good;
}

void aggregate_request_deinit(struct aggregate_request *request)
{
    mem_free(request->clauses);
}
