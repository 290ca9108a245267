/*
 * Provides /usr/lib/libvoidstar.so, which every Antithesis SDK prefers to its own file output. That
 * output needs a variable and may be buffered, and the placeholder of many images discards records.
 *
 * It needs no symbol versions, and so uses the C library of the process, glibc or musl.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

/* For a process that can no longer open files, as under a limit of descriptors. */
static int spare = -1;

static int open_output(void) {
    const char *path = getenv("FAULTLINE_RECORDS");
    int output;
    do {
        /* The default serves a process whose environment was cleared. */
        output = open(path ? path : "/usr/lib/faultline-sdk/0", O_WRONLY | O_APPEND | O_CLOEXEC);
    } while (output < 0 && errno == EINTR);
    return output;
}

/* The owner has no effect on a file. It marks the descriptor, whose number a daemon may reuse. */
__attribute__((constructor)) static void open_spare(void) {
    spare = open_output();
    fcntl(spare, F_SETOWN, 1);
}

void fuzz_json_data(const char *record, size_t length) {
    struct iovec line[] = {{(void *)record, length}, {"\n", 1}};
    int opened = open_output();
    int output = opened < 0 && fcntl(spare, F_GETOWN) == 1 ? spare : opened;
    while (writev(output, line, 2) < 0 && errno == EINTR) {}
    close(opened);
}

void fuzz_flush(void) {}

uint64_t fuzz_get_random(void) {
    uint64_t value = 0;
    while (getentropy(&value, sizeof value) < 0 && errno == EINTR) {}
    return value;
}

/* Instrumented programs need these. Coverage is not used. */
size_t init_coverage_module(size_t edges, const char *symbols) { return 0; }
bool notify_coverage(size_t edge) { return false; }
void __sanitizer_cov_trace_pc_guard_init(uint32_t *start, uint32_t *stop) {}
void __sanitizer_cov_trace_pc_guard(uint32_t *guard) {}
