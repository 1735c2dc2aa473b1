/* s3_list.c -- see s3_list.h. */
#include "cli/store/s3_list.h"

#include "base/mem.h"
#include "base/number.h"
#include "cli/store/store_text.h"

struct lister {
    struct s3_client *client;
    const struct object_listing *listing;
    const char *prefix; /* of the folder's keys */
    char *token;        /* for the next page; NULL: there is none */
    char *last;         /* the last child that was visited, or "" */
};

static void append_query(struct buf *query, const struct lister *lister)
{
    if (lister->token != NULL) {
        s3_append_parameter(query, "continuation-token", lister->token);
    }
    s3_append_parameter(query, "delimiter", "/");
    /* XML cannot express every key that others may have stored here. */
    s3_append_parameter(query, "encoding-type", "url");
    s3_append_parameter(query, "list-type", "2");
    s3_append_parameter(query, "prefix", lister->prefix);
    if (lister->token == NULL && lister->listing->after[0] != '\0') {
        struct buf key = {0};
        buf_append_format(&key, "%s%s", lister->prefix, lister->listing->after);
        s3_append_parameter(query, "start-after", store_text_string(&key));
        buf_deinit(&key);
    }
}

/* False: the key is not in the folder. */
static bool add_child(const struct lister *lister, const char *text, uint64_t bytes,
                      bool is_encoded, struct store_children *children)
{
    char *copy = mem_copy_string(text);
    for (char *plus = copy; is_encoded && (plus = strchr(plus, '+')) != NULL;) {
        *plus = ' ';
    }
    char *decoded = is_encoded ? curl_easy_unescape(lister->client->curl, copy, 0, NULL) : NULL;
    const char *key = is_encoded ? decoded : copy;
    size_t size = strlen(lister->prefix);
    bool is_inside = key != NULL && key[0] != '\0' && strncmp(key, lister->prefix, size) == 0;
    const char *slash = is_inside ? strchr(key + size, '/') : NULL;
    is_inside = is_inside && (slash == NULL || slash[1] == '\0');
    if (is_inside && strcmp(key + size, lister->listing->after) > 0) {
        store_children_add(children, key + size, bytes);
    }
    curl_free(decoded);
    mem_free(copy);
    return is_inside;
}

static uint64_t size_of(const struct s3_xml *child)
{
    uint64_t size;
    return number_parse_uint64(slice_of_string(s3_xml_text(child, "Size")), &size)
               ? size
               : STORE_SIZE_UNKNOWN;
}

/* Collects the children in order, and takes the next token. False: the page makes no sense. */
static bool read_page(struct lister *lister, const struct s3_xml *page,
                      struct store_children *children)
{
    bool is_encoded = strcmp(s3_xml_text(page, "EncodingType"), "url") == 0;
    for (const struct s3_xml *child = page->first_child; child != NULL; child = child->next) {
        const char *field = s3_xml_is(child, "Contents")         ? "Key"
                            : s3_xml_is(child, "CommonPrefixes") ? "Prefix"
                                                                 : NULL;
        if (field != NULL &&
            !add_child(lister, s3_xml_text(child, field), size_of(child), is_encoded, children)) {
            return false;
        }
    }
    store_children_sort(children);
    if (children->count > 0 && strcmp(children->items[0].name, lister->last) < 0) {
        return false;
    }
    const char *is_truncated = s3_xml_text(page, "IsTruncated");
    const char *token = s3_xml_text(page, "NextContinuationToken");
    bool has_more = strcmp(is_truncated, "true") == 0 && token[0] != '\0' &&
                    (lister->token == NULL || strcmp(token, lister->token) != 0);
    mem_free(lister->token);
    lister->token = has_more ? mem_copy_string(token) : NULL;
    return has_more || strcmp(is_truncated, "false") == 0;
}

static enum store_outcome list_page(struct lister *lister)
{
    struct buf query = {0};
    append_query(&query, lister);
    struct s3_request request = {
        .method = "GET",
        .verb = "list",
        .name = lister->listing->folder,
        .is_for_bucket = true,
        .query = store_text_string(&query),
        .root = "ListBucketResult",
    };
    struct s3_reply reply;
    struct store_children children = {0};
    enum store_outcome outcome = s3_request_send(lister->client, &request, &reply);
    /* NoSuchKey means that the server took the bucket's name for a key. */
    if (outcome == STORE_MISSING ||
        (outcome == STORE_OK && !read_page(lister, reply.xml, &children))) {
        outcome = s3_request_malformed(lister->client, &request);
    }
    s3_xml_free(reply.xml);
    buf_deinit(&query);
    for (uint32_t i = 0; outcome == STORE_OK && i < children.count; i++) {
        /* Some servers repeat a folder on the next page. */
        if (strcmp(children.items[i].name, lister->last) == 0) {
            continue;
        }
        mem_free(lister->last);
        lister->last = mem_copy_string(children.items[i].name);
        if (!lister->listing->visit(lister->listing->context, children.items[i].name,
                                    children.items[i].size)) {
            outcome = STORE_STOPPED;
        }
    }
    store_children_truncate(&children, 0);
    return outcome;
}

enum store_outcome s3_list(struct s3_client *client, const struct object_listing *listing)
{
    struct buf prefix = {0};
    buf_append_format(&prefix, "%s%s", client->address.prefix, listing->folder);
    struct lister lister = {client, listing, store_text_string(&prefix), NULL, mem_copy_string("")};
    enum store_outcome outcome = list_page(&lister);
    while (outcome == STORE_OK && lister.token != NULL) {
        outcome = list_page(&lister);
    }
    mem_free(lister.token);
    mem_free(lister.last);
    buf_deinit(&prefix);
    return outcome;
}
