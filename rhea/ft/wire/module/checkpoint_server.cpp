#include "rhea/core/error.h"
#include "rhea/ft/lighthouse/job_token.h"
#include "rhea/ft/wire/http_server.h"
#include "rhea/ft/wire/module/module.h"

#include <atomic>
#include <chrono>
#include <fstream>
#include <future>
#include <thread>

namespace rhea::ft {
namespace {

namespace fs = std::filesystem;

// "BYTES NAME", each on a line. An I/O error throws, which answers with status 500.
void list_files(const fs::path& checkpoint, httplib::Response& response) {
  std::string names;
  if (!fs::exists(checkpoint)) {
    response.status = 404;
    return;
  }
  for (const auto& entry : fs::recursive_directory_iterator(checkpoint)) {
    if (entry.is_regular_file()) {
      names += fmt::format("{} {}\n", entry.file_size(), fs::relative(entry.path(), checkpoint).string());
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
    response.status = fs::is_regular_file(path, error) ? 500 : 404;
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

// What the routes read. They may outlive the Server.
struct CopyStatus {
  std::atomic<std::int64_t> failed_step = -1;
  std::atomic<std::chrono::seconds> timeout = std::chrono::seconds(60);  // torchft's default

  bool has_failed(const std::string& name) const { return name == fmt::format("step-{}", failed_step.load()); }
};

// torchft's groups ask only once, and may do so before this one has heard that it is to make a copy.
void wait_for(const fs::path& path, const CopyStatus& status) {
  const auto deadline = std::chrono::steady_clock::now() + status.timeout.load();
  while (!fs::exists(path) && !status.has_failed(path.parent_path().filename()) && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

class Server final : public CheckpointServer {
 public:
  Server(const std::string& host, const fs::path& folder) {
    server_->routes().set_pre_routing_handler(
        [allowed = job_token()](const httplib::Request& request, httplib::Response& response) {
          if (allowed.empty() || request.get_header_value("Authorization") == "Bearer " + allowed) {
            return httplib::Server::HandlerResponse::Unhandled;
          }
          response.status = 403;
          return httplib::Server::HandlerResponse::Handled;
        });
    server_->routes().Get(R"(/(step-\d+))",
                          [status = status_, folder](const httplib::Request& request, httplib::Response& response) {
                            list_files(folder / request.matches[1].str(), response);
                            if (response.status == 404 && status->has_failed(request.matches[1].str())) {
                              response.status = 507;
                            }
                          });
    server_->routes().Get(R"(/(step-\d+)/((?:[\w-][\w.-]*/)*[\w-][\w.-]*))",
                          [folder](const httplib::Request& request, httplib::Response& response) {
                            send_file(folder / request.matches[1].str() / request.matches[2].str(), response);
                          });
    server_->routes().Get(R"(/torchft/(\d+)/full)",
                          [status = status_, folder](const httplib::Request& request, httplib::Response& response) {
                            const fs::path state = folder / ("step-" + request.matches[1].str()) / "full";
                            wait_for(state, *status);
                            send_file(state, response);
                          });
    if (!server_->start(host)) {
      fail("cannot listen at {}", host);
    }
  }

  // A slow download would hold up the end of this replica, so the server stops on a thread of its own.
  ~Server() override {
    std::packaged_task<void()> stop([server = std::move(server_)]() mutable { server.reset(); });
    const std::future<void> stopped = stop.get_future();
    std::thread(std::move(stop)).detach();
    stopped.wait_for(std::chrono::seconds(1));
  }

  int port() const override { return server_->port(); }
  void set_failed_step(std::int64_t step) override { status_->failed_step = step; }

  void set_timeout(std::chrono::seconds timeout) override {
    status_->timeout = timeout;
    server_->routes().set_write_timeout(timeout);
  }

 private:
  std::shared_ptr<CopyStatus> status_ = std::make_shared<CopyStatus>();
  std::unique_ptr<HttpServer> server_ = std::make_unique<HttpServer>(8);  // a dead connection holds a thread until the timeout
};

}  // namespace

CheckpointServer* new_checkpoint_server(const std::string& host, const fs::path& folder) {
  return new Server(host, folder);
}

}  // namespace rhea::ft
