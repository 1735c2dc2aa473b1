/* archiver_presence.c -- notices that the archive was emptied under a running archiver. */
#include "cli/archive/archiver_internal.h"

#include "base/mem.h"
#include "cli/archive/archive_snapshot.h"

enum { CHECK_EVERY_MS = 3000 };

/* The former ID is put back, because the nodes would report a lag for an abandoned one. */
static bool check_id(struct archiver *archiver, struct archive *archive)
{
    const uint64_t own = archiver->archive_id; /* Only this thread changes it. */
    uint64_t id;
    if (!archive_read_id(archive, &id)) {
        id = own;
        if (archive->outcome != STORE_MISSING || !archive_put_id(archive, &id)) {
            return false;
        }
        archiver_warn("the object " ARCHIVE_ID_NAME " has vanished from %s, so the archiver has "
                      "written it again",
                      archive->location);
    }
    if (id != own) {
        archiver_warn("%s has become another archive, which the archiver continues. Run quorumctl "
                      "backup --forget, or the nodes report a lag for the former one",
                      archive->location);
        archiver_lock(archiver);
        archiver->archive_id = id;
        archiver_unlock(archiver);
    }
    return true;
}

/* It lists the files of the part's snapshot, and reads none of them. */
static bool check_snapshot(struct archive *archive, const struct archive_part *part, uint64_t set)
{
    struct archive_object object;
    struct archive_snapshot snapshot = {.files = NULL};
    bool is_there = archive_snapshot_find(archive, &part->group, part->cut, set, &object) &&
                    ((object.key != 0 && object.key >= part->snapshot) ||
                     archive_snapshot_lacks(archive, &part->group, part->snapshot)) &&
                    archive_snapshot_load(archive, &part->group, &object, &snapshot);
    if (is_there) {
        bool *is_present = mem_alloc_zeroed(snapshot.count, sizeof(*is_present));
        is_there = archive_snapshot_find_files(archive, &part->group, &snapshot, is_present);
        for (uint32_t i = 0; i < snapshot.count && is_there; i++) {
            is_there =
                is_present[i] || archive_snapshot_lacks(archive, &part->group, snapshot.index);
        }
        mem_free(is_present);
    }
    mem_free(snapshot.files);
    return is_there;
}

void archiver_check_presence(struct archiver *archiver, struct archive *archive,
                             struct presence *presence)
{
    struct archiver_session *session = &archiver->session;
    const struct archive_point *point = &session->published;
    if (point->number != presence->point) {
        presence->point = point->number;
        presence->unchecked = point->count;
    }
    if (presence->unchecked == 0 || !archiver_has_point(session) || session->is_emptied ||
        archiver_now_ms() < presence->due_ms) {
        return;
    }
    const struct archive_part part = point->parts[presence->turn % point->count];
    const uint64_t set = point->set;
    archiver_unlock(archiver);
    const bool has_id = check_id(archiver, archive);
    const bool is_there = has_id && check_snapshot(archive, &part, set);
    const bool is_emptied = has_id && !is_there && archive_is_damaged(archive);
    if (is_emptied) {
        archiver_warn("THE ARCHIVE CANNOT BE RELIED ON: the newest snapshot of shard %u has "
                      "vanished from %s, or is damaged. The archiver starts afresh with a full set "
                      "of snapshots. Find out what deleted it, and run quorumctl verify",
                      part.group.number, archive->location);
    } else if (is_there) {
        archiver_relieve(&presence->complaint, "the archive can be checked again");
    } else if (archive->outcome != STORE_STOPPED && archive->outcome != STORE_UNAVAILABLE) {
        archiver_complain(&presence->complaint, 0, "cannot check the archive: %s", archive->error);
    }
    presence->turn += is_there;
    presence->unchecked -= is_there;
    presence->due_ms = archiver_now_ms() + CHECK_EVERY_MS;
    archiver_lock(archiver);
    session->is_emptied = is_emptied;
}
