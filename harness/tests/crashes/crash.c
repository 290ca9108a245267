/* Crashes in the way that its argument names. */
#include <assert.h>
#include <execinfo.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <pthread.h>

int counter;

void append(int *entry) { assert(entry != NULL); }
void truncate_log(int *entry) { assert(entry != NULL); }
void read_entry(int *entry) { counter = *entry; }
void send_entry(int *entry) { counter = *entry; }
int descend(int depth) { return descend(depth + 1) + 1; }
void *count(void *unused) { counter++; return unused; }

void handler(int number) {
  void *frames[32];
  fputs("Segmentation fault\n", stderr);
  backtrace_symbols_fd(frames, backtrace(frames, 32), 2);
  signal(number, SIG_DFL);
}

int main(int argc, char **argv) {
  int *freed = malloc(sizeof(int));
  free(freed);
  if (!strcmp(argv[1], "append")) append(NULL);
  if (!strcmp(argv[1], "truncate")) truncate_log(NULL);
  if (!strcmp(argv[1], "free")) free(freed);
  if (!strcmp(argv[1], "read")) read_entry(freed);
  if (!strcmp(argv[1], "send")) send_entry(freed);
  if (!strcmp(argv[1], "recursion")) descend(0);
  if (!strcmp(argv[1], "overflow")) counter = 2147483647 + argc;
  if (!strcmp(argv[1], "handler")) signal(SIGSEGV, handler);
  if (!strcmp(argv[1], "race")) {
    pthread_t threads[2];
    for (int i = 0; i < 2; i++) pthread_create(&threads[i], NULL, count, NULL);
    for (int i = 0; i < 2; i++) pthread_join(threads[i], NULL);
  }
  read_entry(NULL);
}
