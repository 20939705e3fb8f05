// Serves a lighthouse by torchft's protocol (gRPC), and its status page (HTTP).
#pragma once

#include <memory>
#include <string>

namespace rhea::ft {

class HttpServer;
class Lighthouse;

class LighthouseServer {
 public:
  // `address`: "host:port", "[::]:port" for all networks; port 0 lets the kernel choose. Throws Error if it is taken.
  LighthouseServer(Lighthouse& lighthouse, const std::string& address);
  ~LighthouseServer();  // ends all calls

  int port() const;

 private:
  class Service;
  struct Running;
  std::unique_ptr<Running> running_;
};

class StatusServer {
 public:
  // /, /status.json, /metrics, and /end, which ends a group. Throws Error if the port is taken; 0 lets the kernel choose.
  StatusServer(Lighthouse& lighthouse, const std::string& host, int port);
  ~StatusServer();

  int port() const;

 private:
  std::unique_ptr<HttpServer> server_;
};

}  // namespace rhea::ft
