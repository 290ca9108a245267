// Crashes in the way that its argument names.
#include <glog/logging.h>
#include <unistd.h>

#include <string>

void append(int index) { CHECK_EQ(index, 0) << "entry follows a gap"; }

void vote(int *leader) { CHECK(leader != nullptr); }

int read_term(int *entry) { return *entry; }

int main(int, char **arguments) {
  FLAGS_logtostderr = true;
  google::InitGoogleLogging(arguments[0]);
  google::InstallFailureSignalHandler();
  std::string bug = arguments[1];
  if (bug == "append") append(getpid());
  if (bug == "vote") vote(nullptr);
  return read_term(nullptr);
}
