// The first process of each pod. It holds the pod's namespaces, and collects orphaned processes.
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static void quit(int number) {
  _exit(0);
}

static void collect(int number) {
  while (waitpid(-1, 0, WNOHANG) > 0) {
  }
}

int main(void) {
  signal(SIGINT, quit);
  signal(SIGTERM, quit);
  signal(SIGCHLD, collect);
  for (;;) pause();
}
