// A library for LD_PRELOAD that makes the disk and the name service of a process slow or sick. See SlowMachine.cs.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

// The test changes these values while the process runs. The order is that of MachineSetting.
static volatile struct {
    int sync_us, hangs_in_syncs, hangs_in_reads, lookup_ms, fails_lookups, has_dead_address, affected_calls;
} *machine;

static dev_t data_disk;

__attribute__((constructor)) static void map_settings(void) {
    struct stat disk;
    int file = open(getenv("SLOW_MACHINE_SETTINGS"), O_RDWR);
    if (file < 0 || syscall(SYS_newfstatat, AT_FDCWD, getenv("SLOW_MACHINE_DISK"), &disk, 0) != 0) abort();
    data_disk = disk.st_dev;
    machine = mmap(NULL, sizeof *machine, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    close(file);
}

static void *next_symbol(void *library, const char *name) {
    void *(*real)(void *, const char *) = dlvsym(RTLD_NEXT, "dlsym", "GLIBC_2.34");
    return real(library, name);
}

static void count(void) { __atomic_add_fetch(&machine->affected_calls, 1, __ATOMIC_RELAXED); }

static void hang_while(volatile int *setting, int file) {
    struct stat status;
    if (!*setting || syscall(SYS_fstat, file, &status) != 0 || status.st_dev != data_disk) return;
    count();
    while (*setting) usleep(20000);
}

static int sync_slowly(long call, int file) {
    hang_while(&machine->hangs_in_syncs, file);
    usleep(machine->sync_us);
    return syscall(call, file);
}

int fsync(int file) { return sync_slowly(SYS_fsync, file); }

int fdatasync(int file) { return sync_slowly(SYS_fdatasync, file); }

ssize_t pread64(int file, void *buffer, size_t length, off64_t offset) {
    if (machine) hang_while(&machine->hangs_in_reads, file);
    return syscall(SYS_pread64, file, buffer, length, offset);
}

ssize_t pread(int file, void *buffer, size_t length, off_t offset) { return pread64(file, buffer, length, offset); }

// .NET looks the sync functions up in libc itself, which would bypass the two above.
void *dlsym(void *library, const char *name) {
    if (strcmp(name, "fsync") == 0) return fsync;
    if (strcmp(name, "fdatasync") == 0) return fdatasync;
    return next_symbol(library, name);
}

// Resolves nodeN.test to 10.77.1.N. No machine has the address 10.77.9.9, so a connection to it gets no reply.
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
    typeof(getaddrinfo) *real = next_symbol(RTLD_NEXT, "getaddrinfo");
    unsigned char node;
    if (!name || sscanf(name, "node%hhu.test", &node) != 1) return real(name, service, hints, found);

    if (machine->lookup_ms || machine->fails_lookups || machine->has_dead_address) count();
    usleep(1000 * machine->lookup_ms);
    if (machine->fails_lookups) return EAI_AGAIN;

    struct addrinfo **end = found;
    if (machine->has_dead_address && real("10.77.9.9", service, hints, end) == 0) {
        while (*end) end = &(*end)->ai_next;
    }

    char address[16];
    snprintf(address, sizeof address, "10.77.1.%d", node);
    return real(address, service, hints, end);
}
