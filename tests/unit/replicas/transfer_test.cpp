#include "rhea/ft/replicas/transfer.h"

#include "rhea/core/error.h"
#include "rhea/core/files.h"
#include "rhea/core/socket.h"

#include <gtest/gtest.h>

#include <thread>

namespace rhea {
namespace {

std::string http_reply(int status, std::size_t length, std::string_view body, std::string_view header = "") {
  return fmt::format("HTTP/1.1 {} X\r\nConnection: close\r\nContent-Length: {}\r\n{}\r\n{}", status, length, header, body);
}

class StateTransfer : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(file_); }

  // Answers each request with the next reply, and hangs up. After the last one, the donor is silent.
  void serve(std::vector<std::string> replies) {
    donor_ = std::jthread([this, all = std::move(replies)](const std::stop_token& stop) {
      while (requests_.size() < all.size() && !stop.stop_requested()) {
        if (const Socket connection = accept_from(listener_, std::chrono::milliseconds(10))) {
          answer(connection, all[requests_.size()]);
        }
      }
    });
  }

  void answer(const Socket& connection, const std::string& reply) {
    std::string& request = requests_.emplace_back();
    for (char byte = 0; !request.ends_with("\r\n\r\n") && receive_all(connection, &byte, 1);) {
      request += byte;
    }
    send_all(connection, reply.data(), reply.size());
  }

  static PeerTransfer transfer(std::chrono::milliseconds timeout = std::chrono::minutes(1)) {
    return PeerTransfer({.timeout = timeout, .gives_up = [] { return false; }, .on_progress = [] {}});
  }

  Socket listener_ = listen_at("127.0.0.1");
  std::string url_ = fmt::format("http://127.0.0.1:{}/step-1", port_of(listener_));
  std::filesystem::path file_ = std::filesystem::temp_directory_path() / fmt::format("rhea-transfer-{}", getpid());
  std::vector<std::string> requests_;
  std::jthread donor_;
};

TEST_F(StateTransfer, ResumesAtTheFirstMissingByte) {
  write_file(file_, "..........");
  serve({http_reply(206, 6, "23", "Content-Range: bytes 2-7/10\r\n"), http_reply(500, 0, ""),
         http_reply(206, 4, "4567", "Content-Range: bytes 4-7/10\r\n")});
  transfer().fetch_range(url_, file_, /*first=*/2, /*bytes=*/6);
  ASSERT_EQ(read_file(file_), "..234567..");
  donor_.join();
  EXPECT_NE(requests_.back().find("Range: bytes=4-7"), std::string::npos);
}

TEST_F(StateTransfer, StartsAgainIfTheDonorIgnoresRanges) {
  serve({http_reply(200, 6, "012"), http_reply(200, 6, "012345")});
  transfer().fetch_range(url_, file_, /*first=*/0, /*bytes=*/0);
  EXPECT_EQ(read_file(file_), "012345");
}

TEST_F(StateTransfer, WaitsForTheCopyAndForAWholeList) {
  serve({http_reply(404, 0, ""), http_reply(200, 4, "1 "), http_reply(200, 4, "1 a\n")});
  EXPECT_EQ(transfer().fetch_list(url_), "1 a\n");
}

TEST_F(StateTransfer, GivesUpOnADonorThatCannotSave) {
  serve({http_reply(507, 0, ""), http_reply(200, 4, "1 a\n")});
  EXPECT_THROW(transfer().fetch_list(url_), Error);
}

TEST_F(StateTransfer, GivesUpOnASilentDonor) {
  EXPECT_THROW(transfer(std::chrono::milliseconds(1)).fetch_range(url_, file_, /*first=*/0, /*bytes=*/0), Error);
}

}  // namespace
}  // namespace rhea
