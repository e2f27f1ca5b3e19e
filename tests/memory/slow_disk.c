// With LD_PRELOAD, makes each flush of a file take as long as on a slow SD card.
#include <sys/syscall.h>
#include <unistd.h>

#ifndef MILLISECONDS
#define MILLISECONDS 200
#endif

int fsync(int file) {
    usleep(MILLISECONDS * 1000);
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    return fsync(file);
}
