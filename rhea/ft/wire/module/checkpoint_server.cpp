#include "rhea/core/error.h"
#include "rhea/ft/lighthouse/job_token.h"
#include "rhea/ft/wire/http_server.h"
#include "rhea/ft/wire/module/module.h"

#include <atomic>
#include <chrono>
#include <fstream>
#include <thread>

namespace rhea::ft {
namespace {

namespace fs = std::filesystem;

// "BYTES NAME", each on a line.
void list_files(const fs::path& checkpoint, httplib::Response& response) {
  std::string names;
  std::error_code error;
  for (const auto& entry : fs::recursive_directory_iterator(checkpoint, error)) {
    if (entry.is_regular_file()) {
      names += fmt::format("{} {}\n", entry.file_size(error), fs::relative(entry.path(), checkpoint).string());
    }
  }
  response.status = names.empty() ? 404 : 200;
  response.set_content(names, "text/plain");
}

// Piece by piece, so that a file need not fit into memory. It stays readable when the folder is removed meanwhile.
void send_file(const fs::path& path, httplib::Response& response) {
  const auto file = std::make_shared<std::ifstream>(path, std::ios::binary);
  std::error_code error;
  const std::uintmax_t size = fs::file_size(path, error);
  if (!*file || error) {
    response.status = 404;
    return;
  }
  if (size == 0) {  // the library would wait for a byte
    response.set_content("", "application/octet-stream");
    return;
  }
  response.set_content_provider(
      size, "application/octet-stream", [file](std::size_t offset, std::size_t length, httplib::DataSink& sink) {
        constexpr std::size_t kPiece = std::size_t{1} << 20;
        std::string piece(std::min(length, kPiece), '\0');
        file->seekg(static_cast<std::streamoff>(offset));
        return file->read(piece.data(), static_cast<std::streamsize>(piece.size())) && sink.write(piece.data(), piece.size());
      });
}

// torchft's groups ask only once, and may do so before this one has heard that it is to make a copy.
void wait_for(const fs::path& path) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);  // as long as they
  while (!fs::exists(path) && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

class Server final : public CheckpointServer {
 public:
  Server(const std::string& host, const fs::path& folder) {
    server_.routes().set_pre_routing_handler(
        [allowed = job_token()](const httplib::Request& request, httplib::Response& response) {
          if (allowed.empty() || request.get_header_value("Authorization") == "Bearer " + allowed) {
            return httplib::Server::HandlerResponse::Unhandled;
          }
          response.status = 403;
          return httplib::Server::HandlerResponse::Handled;
        });
    server_.routes().Get(R"(/(step-\d+))", [this, folder](const httplib::Request& request, httplib::Response& response) {
      list_files(folder / request.matches[1].str(), response);
      if (response.status == 404 && request.matches[1].str() == fmt::format("step-{}", failed_step_.load())) {
        response.status = 507;
      }
    });
    server_.routes().Get(R"(/(step-\d+)/((?:[\w-][\w.-]*/)*[\w-][\w.-]*))",
                         [folder](const httplib::Request& request, httplib::Response& response) {
                           send_file(folder / request.matches[1].str() / request.matches[2].str(), response);
                         });
    server_.routes().Get(R"(/torchft/(\d+)/full)", [folder](const httplib::Request& request, httplib::Response& response) {
      const fs::path state = folder / ("step-" + request.matches[1].str()) / "full";
      wait_for(state);
      send_file(state, response);
    });
    if (!server_.start(host)) {
      fail("cannot listen at {}", host);
    }
  }

  int port() const override { return server_.port(); }
  void set_failed_step(std::int64_t step) override { failed_step_ = step; }

 private:
  std::atomic<std::int64_t> failed_step_ = -1;
  HttpServer server_ = HttpServer(4);
};

}  // namespace

CheckpointServer* new_checkpoint_server(const std::string& host, const fs::path& folder) {
  return new Server(host, folder);
}

}  // namespace rhea::ft
