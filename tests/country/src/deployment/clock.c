// Sets the time of day of a process ahead by CLOCK_LEAD_SECONDS. Rust reads all clocks with this function.
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    const char *lead = clock == CLOCK_REALTIME ? getenv("CLOCK_LEAD_SECONDS") : NULL;
    if (result == 0 && lead) time->tv_sec += atoll(lead);
    return result;
}
