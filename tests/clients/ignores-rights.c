// Preloaded into Wine by scripts/wine. Everybody may read what is created below a folder with the name "share", as on a file
// server that has rights, but ignores those that a client asks for.
#include <stdarg.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { CurrentFolder = -100, ReadableByAll = 044 };

static int mode_of(const char *path, int mode) { return strstr(path, "/share/") ? mode | ReadableByAll : mode; }

int open(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    int mode = va_arg(rest, int);
    va_end(rest);
    return syscall(SYS_openat, CurrentFolder, path, flags, mode_of(path, mode));
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));

int mkdir(const char *path, int mode) { return syscall(SYS_mkdirat, CurrentFolder, path, mode_of(path, mode)); }
