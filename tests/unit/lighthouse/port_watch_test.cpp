#include "rhea/ft/lighthouse/port_watch.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <future>

namespace rhea::ft {
namespace {

using std::chrono::milliseconds, std::chrono::seconds;

std::string address_of(const Socket& listener) {
  return "http://127.0.0.1:" + std::to_string(port_of(listener));
}

TEST(PortWatch, ReportsAPortThatCloses) {
  Socket first = listen_at("127.0.0.1"), second = listen_at("127.0.0.1");
  std::promise<std::string> promise;
  auto ended = promise.get_future();
  PortWatch watch([&](const std::string& name) { promise.set_value(name); });
  watch.watch("first", address_of(first));
  watch.watch("second", address_of(second));
  const Socket from_watch = accept_from(second, seconds(5));
  ASSERT_TRUE(from_watch);
  EXPECT_EQ(ended.wait_for(milliseconds(50)), std::future_status::timeout);
  second = Socket();
  EXPECT_EQ(ended.wait_for(milliseconds(50)), std::future_status::timeout);  // the connection lives: so does the process
  shutdown(from_watch.get(), SHUT_RDWR);
  ASSERT_EQ(ended.wait_for(seconds(5)), std::future_status::ready);
  EXPECT_EQ(ended.get(), "second");
}

TEST(PortWatch, ConnectsAgainToAServerThatHangsUp) {
  const Socket listener = listen_at("127.0.0.1");
  PortWatch watch([](const std::string& name) { FAIL() << name << " lives"; });
  watch.watch("it", address_of(listener));
  for (int i = 0; i < 4; ++i) {
    EXPECT_TRUE(accept_from(listener, seconds(5)));  // and closes the connection at once
  }
}

TEST(PortWatch, SaysNothingOfWhatItNeverReached) {
  const Socket closed = reserve_port();
  PortWatch watch([](const std::string& name) { FAIL() << name << " was never there"; });
  watch.watch("closed", address_of(closed));
  watch.watch("nonsense", "nonsense");
  std::this_thread::sleep_for(milliseconds(50));
}

}  // namespace
}  // namespace rhea::ft
