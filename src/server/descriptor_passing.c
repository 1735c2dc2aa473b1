/* descriptor_passing.c -- see descriptor_passing.h. */
#include "server/descriptor_passing.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* A descriptor can only travel beside a byte of data. */
struct parcel {
    char byte;
    struct iovec data;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    struct msghdr message;
};

static void parcel_init(struct parcel *parcel)
{
    *parcel = (struct parcel){.data = {&parcel->byte, 1},
                              .message = {.msg_iov = &parcel->data,
                                          .msg_iovlen = 1,
                                          .msg_control = parcel->control,
                                          .msg_controllen = sizeof(parcel->control)}};
}

int descriptor_passing_offer(int descriptor)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        return -1;
    }
    struct parcel parcel;
    parcel_init(&parcel);
    struct cmsghdr *header = CMSG_FIRSTHDR(&parcel.message);
    header->cmsg_level = SOL_SOCKET;
    header->cmsg_type = SCM_RIGHTS;
    header->cmsg_len = CMSG_LEN(sizeof(descriptor));
    memcpy(CMSG_DATA(header), &descriptor, sizeof(descriptor));
    int error = sendmsg(ends[0], &parcel.message, 0) == 1 ? 0 : errno;
    (void)close(ends[0]);
    if (error != 0) {
        (void)close(ends[1]);
        errno = error;
        return -1;
    }
    return ends[1];
}

int descriptor_passing_take(int socket)
{
    struct parcel parcel;
    parcel_init(&parcel);
    if (recvmsg(socket, &parcel.message, MSG_CMSG_CLOEXEC) < 0) {
        return -1;
    }
    const struct cmsghdr *header = CMSG_FIRSTHDR(&parcel.message);
    if (header == NULL || header->cmsg_type != SCM_RIGHTS) {
        errno = EBADMSG;
        return -1;
    }
    int descriptor;
    memcpy(&descriptor, CMSG_DATA(header), sizeof(descriptor));
    return descriptor;
}
