/* absences.c -- see absences.h. */
#include "client/absences.h"

#include "base/mem.h"
#include "client/executor_internal.h"
#include "kv/keyspace_peek.h"

struct absence {
    struct list link;     /* in the places of its key */
    struct absence *next; /* of the same transaction */
    struct transaction *transaction;
    struct blocked_key *key;
    struct blocked_key_table *keys; /* the table that has it */
};

void absences_watch(struct executor *executor, struct transaction *transaction, uint32_t database,
                    struct slice name)
{
    struct absence *absence = mem_alloc(sizeof(*absence));
    *absence = (struct absence){.next = transaction->absences,
                                .transaction = transaction,
                                .key = blocked_key_table_add(&executor->absent, database, name),
                                .keys = &executor->absent};
    list_init(&absence->link);
    list_push_back(&absence->key->places, &absence->link);
    transaction->absences = absence;
}

void absences_forget(struct transaction *transaction)
{
    while (transaction->absences != NULL) {
        struct absence *absence = transaction->absences;
        transaction->absences = absence->next;
        list_remove(&absence->link);
        blocked_key_table_settle(absence->keys, absence->key);
        mem_free(absence);
    }
}

static void note(struct blocked_key *key)
{
    for (struct list *link = key->places.next; link != &key->places; link = link->next) {
        LIST_MEMBER(link, struct absence, link)->transaction->has_changed = true;
    }
}

void absences_note_added(struct executor *executor, uint32_t database, struct slice name)
{
    struct blocked_key *key = blocked_key_table_find(&executor->absent, database, name);
    if (key != NULL) {
        note(key);
    }
}

void absences_look_again(struct executor *executor, uint32_t database)
{
    struct keyspace *keyspace = replica_keyspace(executor->replica);
    for (uint32_t i = 0; i < executor->absent.buckets_count; i++) {
        for (struct blocked_key *key = executor->absent.buckets[i]; key != NULL; key = key->next) {
            if (key->database == database && keyspace_peek(keyspace, database, key->name) != NULL) {
                note(key);
            }
        }
    }
}

void absences_note_gap(struct transaction *transaction)
{
    transaction->has_changed |= transaction->absences != NULL;
}
