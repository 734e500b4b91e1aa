// A library for LD_PRELOAD that adds READ_DELAY_US microseconds to each positional read, as a network disk would.
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pread64(int file, void *buffer, size_t length, off64_t offset) {
    const char *delay = getenv("READ_DELAY_US");
    if (delay && atoi(delay) > 0) {
        usleep(atoi(delay));
    }
    return syscall(SYS_pread64, file, buffer, length, offset);
}
