/* A preloaded library that records what a replicated volume would keep: the data of a file at its last sync, and the entries
   of a directory at its last sync. testing/acceptance/tests/replicated_volume.py builds the surviving files from that record.

   Unlike shim.c it needs no notice of the failure, and any number of processes can share the record.

   For the files below $SYNOD_VOLUME, the directory $SYNOD_REPLICA has:
       INODE       a file's data, or a line "INODE MODE NAME" for each entry of a directory
       INODE.pin   a link to a file, so that its number is not reused and a failover can keep it */
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

/* A record that is wrong must not pass for lost data. */
static int require(int result) {
    if (result < 0) {
        perror("replica");
        _exit(99);
    }
    return result;
}

static int is_on_volume(const char *link) {
    const char *volume = getenv("SYNOD_VOLUME");
    char path[PATH_MAX] = {0};
    if (!volume || readlink(link, path, sizeof path - 1) < 0) return 0;
    size_t length = strlen(volume);
    return strncmp(path, volume, length) == 0 && (path[length] == '/' || path[length] == 0);
}

/* Returns 0 if the file is deleted and has no pin. */
static int pin(int fd, ino_t inode, int replica) {
    char link[32], pinned[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    snprintf(pinned, sizeof pinned, "%ju.pin", (uintmax_t)inode);
    return linkat(AT_FDCWD, link, replica, pinned, AT_SYMLINK_FOLLOW) == 0 || errno != ENOENT;
}

/* Returns 0 if the name is gone. A file that is replaced meanwhile is looked up again. */
static int pin_entry(int directory, const char *name, struct stat *status, int replica) {
    for (int is_pinned = 0; !is_pinned;) {
        /* Closing a descriptor of this kind releases no locks. */
        int fd = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0) return 0;
        require(fstat(fd, status));
        is_pinned = !S_ISREG(status->st_mode) || pin(fd, status->st_ino, replica);
        close(fd);
    }
    return 1;
}

static void copy_entries(const char *link, int target, int replica) {
    DIR *directory = fdopendir(require(open(link, O_RDONLY | O_CLOEXEC)));
    for (struct dirent *entry; (entry = readdir(directory));) {
        struct stat status;
        if (!pin_entry(dirfd(directory), entry->d_name, &status, replica)) continue;
        require(dprintf(target, "%ju %u %s\n", (uintmax_t)status.st_ino, status.st_mode, entry->d_name));
    }
    closedir(directory);
}

/* Closing another descriptor of a database would release SQLite's locks, but SQLite can read its own. */
static void copy_data(int fd, const char *link, int target) {
    int is_readable = (fcntl(fd, F_GETFL) & O_ACCMODE) != O_WRONLY;
    int source = is_readable ? fd : require(open(link, O_RDONLY | O_CLOEXEC));
    off_t offset = 0;
    while (require((int)sendfile(target, source, &offset, 1 << 30)) > 0) {}
    if (!is_readable) close(source);
}

static int replicate(int fd, const char *function) {
    char link[32], name[32];
    struct stat status;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (!is_on_volume(link)) return ((int (*)(int))dlsym(RTLD_NEXT, function))(fd);
    int replica = require(open(getenv("SYNOD_REPLICA"), O_RDONLY | O_CLOEXEC));
    require(flock(replica, LOCK_EX));
    require(fstat(fd, &status));
    int target = require(openat(replica, "new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
    if (S_ISDIR(status.st_mode)) {
        copy_entries(link, target, replica);
    } else {
        pin(fd, status.st_ino, replica);
        copy_data(fd, link, target);
    }
    close(target);
    snprintf(name, sizeof name, "%ju", (uintmax_t)status.st_ino);
    require(renameat(replica, "new", replica, name));
    close(replica);
    return 0;
}

int fsync(int fd) { return replicate(fd, "fsync"); }
int fdatasync(int fd) { return replicate(fd, "fdatasync"); }
