// With LD_PRELOAD, makes each flush of a file take as long as on a slow SD card.
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int file) {
    usleep(200 * 1000);
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    return fsync(file);
}
