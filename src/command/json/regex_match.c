/* regex_match.c -- runs a regular expression's program on a text, in all its states at once. */
#include "base/mem.h"
#include "base/utf8.h"
#include "command/json/regex_internal.h"
#include "command/meter.h"
#include "search/words/unicode.h"

/* Stands before and after the text. */
#define NO_CHARACTER UINT32_MAX

enum { POSITION_STEPS = 2, INSTRUCTION_STEPS = 2, RANGES_A_STEP = 4, WORD_STEPS = 4 };

/* The work at one position of the text. */
struct position {
    uint32_t before;
    uint32_t after;
    uint32_t *open; /* instructions that were reached here and have not run yet */
    uint32_t open_count;
    uint32_t *next; /* instructions that continue after the character */
    uint32_t next_count;
    uint64_t steps;
};

static void reach(struct regex *regex, struct position *position, uint32_t instruction)
{
    if (regex->reached[instruction] != regex->round) {
        regex->reached[instruction] = regex->round;
        position->open[position->open_count++] = instruction;
    }
}

static bool has(const struct regex *regex, struct regex_class class, uint32_t character)
{
    uint32_t categories = 0;
    for (uint32_t i = 0; regex->has_categories && i < class.count; i++) {
        categories |= class.ranges[i].first == REGEX_CATEGORIES ? class.ranges[i].last : 0;
    }
    return regex_class_has(class, character) ||
           (categories != 0 && (categories & category_of(character)) != 0);
}

static bool accepts(const struct regex *regex, const struct regex_instruction *instruction,
                    uint32_t character)
{
    if (character == NO_CHARACTER || instruction->ranges_count == 0) {
        return character != NO_CHARACTER && instruction->is_negated;
    }
    const struct regex_class class = {regex->ranges + instruction->first_range,
                                      instruction->ranges_count};
    return instruction->is_negated !=
           (has(regex, class, character) ||
            (instruction->ignores_case && has(regex, class, regex_other_case(character))));
}

static bool is_at(enum regex_operation anchor, struct position *position)
{
    if (anchor == REGEX_TEXT_START || anchor == REGEX_LINE_START) {
        return position->before == NO_CHARACTER ||
               (anchor == REGEX_LINE_START && position->before == '\n');
    }
    if (anchor == REGEX_TEXT_END || anchor == REGEX_LINE_END) {
        return position->after == NO_CHARACTER ||
               (anchor == REGEX_LINE_END && position->after == '\n');
    }
    position->steps += WORD_STEPS;
    const bool is_word_after = regex_is_word(position->after);
    if (regex_is_word(position->before) == is_word_after) {
        return anchor == REGEX_NO_BOUNDARY;
    }
    return anchor == REGEX_BOUNDARY ||
           anchor == (is_word_after ? REGEX_WORD_START : REGEX_WORD_END);
}

/* Runs every instruction that can be reached without a character. True: one is the match. */
static bool run_position(struct regex *regex, struct position *position)
{
    while (position->open_count > 0) {
        const uint32_t at = position->open[--position->open_count];
        const struct regex_instruction *instruction = &regex->program[at];
        const enum regex_operation operation = instruction->operation;
        position->steps += INSTRUCTION_STEPS + instruction->ranges_count / RANGES_A_STEP;
        if (operation == REGEX_MATCH) {
            return true;
        }
        if (operation == REGEX_CLASS) {
            position->steps +=
                instruction->ignores_case && position->after >= 0x80 ? WORD_STEPS : 0;
            if (accepts(regex, instruction, position->after)) {
                position->next[position->next_count++] = at + 1;
            }
        } else if (operation == REGEX_JUMP || operation == REGEX_FORK) {
            reach(regex, position, at + (uint32_t)instruction->jump);
            reach(regex, position, operation == REGEX_FORK ? at + 1 : at);
        } else if (is_at(operation, position)) {
            reach(regex, position, at + 1);
        }
    }
    return false;
}

bool regex_is_exact(const struct regex *regex, struct slice text)
{
    while ((regex->uses_tables || regex->ignores_case) && text.size > 0) {
        const uint32_t character = utf8_take(&text);
        if (regex->uses_tables ? !regex_is_common((struct regex_range){character, character})
                               : regex_is_rare_case(character)) {
            return false;
        }
    }
    return !regex->has_rare_cases;
}

bool regex_matches(struct regex *regex, struct slice text, const struct command_context *context)
{
    struct position position = {
        .after = NO_CHARACTER, .open = regex->lists, .next = regex->lists + regex->count};
    const bool is_anchored = regex->program[0].operation == REGEX_TEXT_START;
    do {
        position.before = position.after;
        position.after = text.size == 0 ? NO_CHARACTER : utf8_take(&text);
        position.steps = POSITION_STEPS;
        regex->round++;
        reach(regex, &position, 0);
        while (position.next_count > 0) {
            reach(regex, &position, position.next[--position.next_count]);
        }
        const bool is_match = run_position(regex, &position);
        if (!command_spend(context, position.steps) || is_match) {
            return !command_is_stopped(context);
        }
    } while (position.after != NO_CHARACTER && (!is_anchored || position.next_count > 0));
    return false;
}

void regex_free(struct regex *regex)
{
    if (regex != NULL) {
        mem_free(regex->program);
        mem_free(regex->ranges);
        mem_free(regex->reached);
        mem_free(regex->lists);
        mem_free(regex);
    }
}
