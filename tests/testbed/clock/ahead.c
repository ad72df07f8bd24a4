/* A process whose clock is wrong, while the machine's is right: loaded by LD_PRELOAD, it
   is ahead by as many seconds as the file named in CLOCK_AHEAD says, a long, at any moment.
   Clocks that nobody can set stay as they are. It takes no lock, so that a fork at any
   moment leaves a clock that works; libfaketime 0.9.10 does not, and fails each sleep. */

#define _GNU_SOURCE
#include <fcntl.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const long nothing = 0;
static const volatile long *ahead = &nothing;

__attribute__((constructor)) static void share_the_offset(void) {
    const char *path = getenv("CLOCK_AHEAD");
    int file = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0)
        return;
    void *page = mmap(NULL, sizeof *ahead, PROT_READ, MAP_SHARED, file, 0);
    if (page != MAP_FAILED)
        ahead = page;
    close(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int failed = (int)syscall(SYS_clock_gettime, clock, now);
    if (!failed && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
        now->tv_sec += *ahead;
    return failed;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
    int failed = (int)syscall(SYS_gettimeofday, now, zone);
    if (!failed)
        now->tv_sec += *ahead;
    return failed;
}

time_t time(time_t *kept) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (kept)
        *kept = now.tv_sec;
    return now.tv_sec;
}

/* The kernel compares this deadline with the machine's clock. A Python that was built for
   glibc before 2.30 calls it in every wait with a timeout. */
int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict deadline) {
    struct timespec corrected = {deadline->tv_sec - *ahead, deadline->tv_nsec};
    return sem_clockwait(semaphore, CLOCK_REALTIME, &corrected);
}
