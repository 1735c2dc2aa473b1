/* peer_secret.c -- which links are made by nodes that share a secret, and what becomes of the
 * others when it is demanded. How it is proven: peer_proving.h.
 */
#include <string.h>

#include "net/peer/peer_internal.h"

bool peer_secret_is_asked(const struct peer_conn *conn)
{
    struct peer_hello hello;
    return conn->net->secrets.count > 0 && conn->proving.step == PEER_PROVING_NOT &&
           peer_hello_decode(conn->greeting.bytes, &hello) == RESULT_OK &&
           (hello.capabilities & PEER_CAPABILITY_SECRET) != 0;
}

enum peer_verdict peer_secret_judge(const struct peer_net *net, const struct peer_proving *proving,
                                    enum peer_verdict verdict)
{
    bool is_hello = verdict != PEER_NOT_A_PEER && verdict != PEER_OTHER_VERSION;
    if (!is_hello || !net->is_secret_demanded || proving->secret != 0) {
        return verdict;
    }
    return proving->step == PEER_PROVING_NOT ? PEER_NO_SECRET : PEER_OTHER_SECRET;
}

void peer_secret_renew(struct peer_link *link)
{
    if (link->state == PEER_LINK_UP && link->proving.secret == 0 && link->net->secrets.count > 0 &&
        !link->is_leaving) {
        peer_link_redial(link);
    }
}

const char *peer_secret_describe(const struct peer_link *link)
{
    if (link->net->secrets.count == 0) {
        return "";
    }
    if (link->proving.secret != 0) {
        return ", with the cluster-secret";
    }
    return link->proving.step == PEER_PROVING_NOT
               ? ", without the cluster-secret: the peer has none"
               : ", without the cluster-secret: the peer has a different one";
}

static void renew_links(struct peer_net *net, struct list *links, const struct peer_secrets *former)
{
    for (struct list *at = links->next; at != links; at = at->next) {
        struct peer_link *link = LIST_MEMBER(at, struct peer_link, in_net);
        link->proving.secret = peer_secrets_find(&net->secrets, former, link->proving.secret);
        if (link->state == PEER_LINK_GREETING) {
            peer_link_redial(link); /* its hello said what was true before */
        }
        peer_secret_renew(link);
    }
}

static void renew_conns(struct peer_net *net, struct list *conns, const struct peer_secrets *former,
                        bool closes_unproven)
{
    for (struct list *at = conns->next, *next; at != conns; at = next) {
        next = at->next;
        struct peer_conn *conn = LIST_MEMBER(at, struct peer_conn, in_net);
        conn->proving.secret = peer_secrets_find(&net->secrets, former, conn->proving.secret);
        if (closes_unproven && conn->is_identified && conn->proving.secret == 0) {
            peer_conn_close(conn); /* its node dials anew */
        }
    }
}

void peer_net_set_secret(struct peer_net *net, const struct peer_net_secret *secret)
{
    struct peer_secrets former = net->secrets;
    peer_secrets_read(&net->secrets, secret->texts);
    if (memcmp(&former, &net->secrets, sizeof(former)) == 0 &&
        net->is_secret_demanded == secret->is_demanded) {
        return;
    }
    net->is_secret_demanded = secret->is_demanded;
    renew_links(net, &net->links, &former);
    renew_links(net, &net->shards.links, &former);
    renew_conns(net, &net->conns, &former, net->is_secret_demanded);
    /* As with TLS, only a closed connection makes the caller of a shard link try again. */
    renew_conns(net, &net->shards.conns, &former,
                net->is_secret_demanded || net->secrets.count > 0);
}
