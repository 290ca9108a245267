// Ends with an uncaught exception, or a failed assertion.
#include <cassert>
#include <string>
#include <unistd.h>
#include <vector>

struct Log {
  void append(const std::string &entry) { assert(!entry.empty() && "no entry"); }
};

int main(int, char **argv) {
  if (std::string(argv[1]) == "append") Log().append("");
  return std::vector<int>().at(getpid());
}
