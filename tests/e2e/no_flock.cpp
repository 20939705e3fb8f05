// Preloaded by cluster_test.py to imitate a file system without flock().
#include <cerrno>

extern "C" int flock(int /*descriptor*/, int /*operation*/) {
  errno = ENOSYS;
  return -1;
}
