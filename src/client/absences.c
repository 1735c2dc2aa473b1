/* absences.c -- see absences.h. */
#include "client/absences.h"

#include "base/mem.h"
#include "client/blocking/blocked_key_table.h"
#include "client/executor_internal.h"
#include "client/pubsub/fanout.h"
#include "client/pubsub/held_news.h"
#include "client/transaction.h"
#include "kv/keyspace/keyspace_peek.h"

/* The price of looking at a key of the table. */
enum { KEY_STEPS = 20 };

struct absence {
    struct list link;     /* in the places of its key */
    struct absence *next; /* of the same transaction */
    struct transaction *transaction;
    struct blocked_key *key;        /* NULL: the transaction knows of a change */
    struct blocked_key_table *keys; /* the table that has it */
};

void absences_watch(struct executor *executor, struct transaction *transaction, uint32_t database,
                    struct slice name)
{
    struct absence *absence = mem_alloc(sizeof(*absence));
    *absence = (struct absence){.next = transaction->absences,
                                .transaction = transaction,
                                .key = blocked_key_table_add(executor->absent, database, name),
                                .keys = executor->absent};
    list_init(&absence->link);
    list_push_back(&absence->key->places, &absence->link);
    transaction->absences = absence;
}

void absences_forget(struct transaction *transaction)
{
    while (transaction->absences != NULL) {
        struct absence *absence = transaction->absences;
        transaction->absences = absence->next;
        if (absence->key != NULL) {
            list_remove(&absence->link);
            blocked_key_table_settle(absence->keys, absence->key);
        }
        mem_free(absence);
    }
}

/* Frees the key, so that further changes of it cost nothing. */
static void note(struct executor *executor, struct blocked_key *key)
{
    struct list *link;
    while ((link = list_pop_front(&key->places)) != NULL) {
        struct absence *absence = LIST_MEMBER(link, struct absence, link);
        absence->transaction->has_changed = true;
        absence->key = NULL;
    }
    blocked_key_table_settle(executor->absent, key);
}

/* Frees the key, unless the news is held. */
static void give(struct executor *executor, struct blocked_key *key)
{
    const struct news news = {
        .kind = NEWS_ADDED, .number = key->database, .key = blocked_key_name(key)};
    if (!held_news_hold(executor->held_news, &news)) {
        note(executor, key);
    }
}

void absences_note_added(struct executor *executor, uint32_t database, struct slice name)
{
    struct blocked_key *key = blocked_key_table_find(executor->absent, database, name);
    if (key != NULL) {
        give(executor, key);
    }
}

void absences_take_added(struct executor *executor, uint32_t database, struct slice name)
{
    struct blocked_key *key = blocked_key_table_find(executor->absent, database, name);
    if (key != NULL) {
        note(executor, key);
    }
}

/* Returns the steps that it took. */
static uint64_t look_through(struct executor *executor, uint32_t database, bool assumes_change)
{
    struct keyspace *keyspace = replica_keyspace(executor->replica);
    uint64_t steps = 0;
    const struct list *all = &executor->absent->all;
    for (struct list *link = all->next; link != all;) {
        struct blocked_key *key = LIST_MEMBER(link, struct blocked_key, link);
        const struct slice name = blocked_key_name(key);
        link = link->next;
        steps += KEY_STEPS + name.size / 8;
        if (assumes_change ||
            (key->database == database && keyspace_peek(keyspace, database, name) != NULL)) {
            give(executor, key);
        }
    }
    return steps;
}

void absences_look_again(struct executor *executor, uint32_t database)
{
    bool assumes_change = fanout_is_used_up(executor->fanout, FANOUT_WATCHES);
    if (!assumes_change ||
        !held_news_hold(executor->held_news, &(struct news){.kind = NEWS_ALL_ADDED})) {
        fanout_charge(executor->fanout, FANOUT_WATCHES,
                      look_through(executor, database, assumes_change));
    }
}

void absences_note_all_added(struct executor *executor)
{
    (void)look_through(executor, 0, true);
}

void absences_note_gap(struct transaction *transaction)
{
    transaction->has_changed |= transaction->absences != NULL;
}
