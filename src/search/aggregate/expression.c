/* expression.c -- evaluates the code of an expression. */
#include "search/aggregate/expression.h"

#include <math.h>

#include "base/elementary.h"
#include "base/mem.h"
#include "search/aggregate/expression_code.h"

void expression_destroy(struct expression *expression)
{
    if (expression != NULL) {
        datum_store_deinit(&expression->results, NULL);
        mem_free(expression->stack);
        mem_free(expression->properties);
        mem_free(expression->code);
        mem_free(expression->text);
        mem_free(expression);
    }
}

struct text_list expression_properties(const struct expression *expression)
{
    return (struct text_list){expression->properties, expression->properties_count};
}

void expression_take_empty_as_zero(struct expression *expression)
{
    expression->takes_empty_as_zero = true;
}

void expression_allow_unknown(struct expression *expression)
{
    expression->allows_unknown = true;
}

/* Replaces the first of two values with the result. */
static bool calculate(struct datum *values, uint32_t sign, datum_converter *to_number,
                      struct search_work *work, struct search_error *error)
{
    double a;
    double b;
    if (!to_number(&values[0], &a, work) || !to_number(&values[1], &b, work)) {
        return search_fail(error, "Could not convert value to a number for operator %c", (int)sign);
    }
    search_charge(work, sign == '^' ? 400 : sign == '%' ? 40 : 0);
    values[0] = datum_of_number(sign == '+'   ? a + b
                                : sign == '-' ? a - b
                                : sign == '*' ? a * b
                                : sign == '/' ? a / b
                                : sign == '%' ? fmod(a, b)
                                              : elementary_pow(a, b));
    return true;
}

/* A text is converted if the other value is a number. Null is less than every other value. */
static bool compare(struct datum *values, uint32_t wanted, datum_converter *to_number,
                    struct search_work *work, struct search_error *error)
{
    uint32_t outcome = OUTCOME_UNORDERED;
    double a;
    double b;
    if ((values[0].kind != DATUM_NUMBER && values[1].kind != DATUM_NUMBER) ||
        values[0].kind == DATUM_NULL || values[1].kind == DATUM_NULL) {
        const int order = datum_compare(&values[0], &values[1], work);
        outcome = order < 0 ? OUTCOME_LESS : order > 0 ? OUTCOME_GREATER : OUTCOME_EQUAL;
    } else if (to_number(&values[0], &a, work) && to_number(&values[1], &b, work)) {
        outcome = a < b ? OUTCOME_LESS : a > b ? OUTCOME_GREATER : a == b ? OUTCOME_EQUAL : outcome;
    } else if (wanted != OUTCOME_EQUAL && (wanted & OUTCOME_UNORDERED) == 0) {
        return search_fail(error, "Error converting string to number: only a number can be less "
                                  "or greater than a number");
    }
    values[0] = datum_of_number((outcome & wanted) != 0);
    return true;
}

static bool fail_missing(struct slice name, struct search_error *error)
{
    return search_fail(error,
                       "Could not find the value for a parameter name, consider using EXISTS if "
                       "applicable for %.*s",
                       SEARCH_SHOWN(name));
}

static bool has_unknown(const struct expression *expression, const struct datum *values,
                        uint32_t count)
{
    for (uint32_t i = 0; expression->allows_unknown && i < count; i++) {
        if (values[i].kind == DATUM_MISSING) {
            return true;
        }
    }
    return false;
}

static bool is_known_as(const struct expression *expression, const struct datum *value, bool truth)
{
    return !has_unknown(expression, value, 1) && datum_is_true(value) == truth;
}

/* Replaces the first of two values, which has not decided && or ||, with the result. */
static bool combine(const struct expression *expression, struct datum *values, bool deciding)
{
    const bool decides = is_known_as(expression, &values[1], deciding);
    const bool is_known = decides || !has_unknown(expression, values, 2);
    values[0] = datum_of_number(decides == deciding);
    return is_known;
}

bool expression_evaluate(struct expression *expression, const struct datum *properties,
                         struct datum *out, struct search_work *work, struct search_error *error)
{
    struct datum *top = expression->stack; /* after the last value */
    datum_converter *to_number =
        expression->takes_empty_as_zero ? datum_to_operand : datum_to_number;
    uint64_t bytes = 0;
    bool is_good = true;
    datum_store_clear(&expression->results);
    for (uint32_t next = 0; is_good && next < expression->code_count;) {
        const struct instruction *instruction = &expression->code[next++];
        const enum operation operation = instruction->operation;
        const uint32_t operand = instruction->operand;
        switch (operation) {
        case OPERATION_CONSTANT:
            *top++ = instruction->constant;
            break;
        case OPERATION_PROPERTY:
        case OPERATION_OPTIONAL_PROPERTY:
            *top++ = properties[operand];
            is_good = top[-1].kind != DATUM_MISSING || operation == OPERATION_OPTIONAL_PROPERTY ||
                      (!expression->allows_unknown &&
                       fail_missing(expression->properties[operand], error));
            break;
        case OPERATION_CALL: {
            top -= operand;
            struct function_call call = {.function = instruction->function,
                                         .arguments = top,
                                         .count = operand,
                                         .to_number = to_number,
                                         .store = &expression->results,
                                         .bytes = &bytes,
                                         .work = work,
                                         .error = error};
            is_good = (!has_unknown(expression, top, operand) ||
                       instruction[-1].operation == OPERATION_OPTIONAL_PROPERTY) &&
                      function_run(&call);
            *top++ = call.result;
            break;
        }
        case OPERATION_NOT:
            is_good = !has_unknown(expression, top - 1, 1);
            top[-1] = datum_of_number(!datum_is_true(&top[-1]));
            break;
        case OPERATION_AND:
        case OPERATION_OR:
            if (is_known_as(expression, top - 1, operation == OPERATION_OR)) {
                top[-1] = datum_of_number(operation == OPERATION_OR);
                next = operand;
            }
            break;
        case OPERATION_TRUTH:
            is_good = combine(expression, --top - 1, operand != 0);
            break;
        case OPERATION_COMPARE:
        case OPERATION_ARITHMETIC:
            is_good = !has_unknown(expression, --top - 1, 2) &&
                      (operation == OPERATION_COMPARE ? compare : calculate)(
                          top - 1, operand, to_number, work, error);
            break;
        }
        top[-1].kind = is_good ? top[-1].kind : DATUM_MISSING;
        is_good = (is_good || expression->allows_unknown) && search_spend(work, 2);
    }
    *out = expression->stack[0];
    return is_good;
}
