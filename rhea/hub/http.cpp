#include "rhea/hub/http.h"

#include "rhea/core/error.h"
#include "rhea/core/log.h"
#include "rhea/core/lower_case.h"
#include "rhea/core/module.h"
#include "rhea/core/stop_signal.h"
#include "rhea/core/text.h"

#include <curl/curl.h>
#include <dlfcn.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <sstream>
#include <thread>

namespace rhea {
namespace {

struct Curl {
  decltype(&curl_easy_init) init;
  decltype(&curl_easy_reset) reset;
  decltype(&curl_easy_setopt) set;
  decltype(&curl_easy_perform) perform;
  decltype(&curl_easy_getinfo) get_info;
  decltype(&curl_easy_cleanup) clean_up;
  decltype(&curl_easy_strerror) explain;
};

void* open_library() {
  for (const char* name : {"libcurl.so.4", "libcurl-gnutls.so.4"}) {
    if (void* library = ::dlopen(name, RTLD_NOW | RTLD_LOCAL)) {
      return library;
    }
  }
  if (void* bundled = load_module("curl")) {  // the wheel's copy; the system's knows where the CA certificates are
    return bundled;
  }
  fail("downloads need libcurl, which is not installed: apt-get install libcurl4 ({})", ::dlerror());
}

template <class Function>
void find(void* library, const char* name, Function& function) {
  function = reinterpret_cast<Function>(::dlsym(library, name));
  if (function == nullptr) {
    fail("the libcurl that is installed has no {}: install a newer one", name);
  }
}

Curl load_curl() {
  void* const library = open_library();
  Curl curl{};
  find(library, "curl_easy_init", curl.init);
  find(library, "curl_easy_reset", curl.reset);
  find(library, "curl_easy_setopt", curl.set);
  find(library, "curl_easy_perform", curl.perform);
  find(library, "curl_easy_getinfo", curl.get_info);
  find(library, "curl_easy_cleanup", curl.clean_up);
  find(library, "curl_easy_strerror", curl.explain);
  return curl;
}

const Curl& curl() {
  static const Curl library = load_curl();  // stays loaded
  return library;
}

bool has_sent_request(CURL* handle) {
  long bytes = 0;
  return curl().get_info(handle, CURLINFO_REQUEST_SIZE, &bytes) == CURLE_OK && bytes > 0;
}

[[noreturn]] void throw_stopped() {
  throw Stopped("stopped while downloading, as requested; run the same command to continue from there");
}

// What libcurl's callbacks work on.
struct Transfer {
  const HttpRequest& request;
  HttpReply& reply;
  std::uint64_t received = 0;
  std::exception_ptr error = nullptr;
};

// 0 for what does not begin with a number.
int to_int(const std::string& text) {
  return static_cast<int>(std::strtol(text.c_str(), nullptr, 10));
}

// Reads Retry-After, and the hub's `RateLimit: "api";r=0;t=SECONDS`, which may list several quotas with r requests remaining.
int requested_pause_seconds(const HttpReply& reply) {
  int seconds = to_int(reply.header("retry-after"));
  std::string header = reply.status == 429 ? reply.header("ratelimit") : "";
  std::erase(header, ' ');
  std::istringstream quotas(header);
  for (std::string quota; std::getline(quotas, quota, ',');) {
    const std::size_t reset = quota.find(";t=");
    if (reset != std::string::npos && quota.find(";r=0") != std::string::npos) {
      seconds = std::max({seconds, 1, to_int(quota.substr(reset + 3))});
    }
  }
  return seconds;
}

// "Content-Range: bytes 500-999/1000" -> 500.
std::uint64_t first_byte_of(const HttpReply& reply) {
  const std::string range = reply.header("content-range");
  const std::size_t digit = range.find_first_of("0123456789");
  return digit == std::string::npos ? 0 : std::strtoull(range.c_str() + digit, nullptr, 10);
}

std::size_t on_header(const char* data, std::size_t /*one*/, std::size_t size, Transfer* transfer) {
  const std::string_view line(data, size);
  HttpReply& reply = transfer->reply;
  if (line.starts_with("HTTP/")) {  // another answer begins, after a redirect
    const std::size_t space = line.find(' ');
    reply.status = space == std::string_view::npos ? 0 : to_int(std::string(line.substr(space)));
    reply.headers.clear();
  } else if (const std::size_t colon = line.find(':'); colon != std::string_view::npos) {
    reply.headers[lower_case(std::string(line.substr(0, colon)))] = trimmed(line.substr(colon + 1));
  }
  return size;
}

std::size_t on_body(const char* data, std::size_t /*one*/, std::size_t size, Transfer* transfer) {
  if (transfer->reply.status / 100 != 2 && transfer->request.json_body.empty()) {
    return size;  // a page for people
  }
  try {
    const std::uint64_t begin = transfer->reply.status == 206 ? first_byte_of(transfer->reply) : 0;
    transfer->request.receive(begin + transfer->received, {data, size});
    transfer->received += size;
    return size;
  } catch (...) {
    transfer->error = std::current_exception();
    return 0;
  }
}

int on_progress(void* transfer, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  const auto& gives_up = static_cast<const Transfer*>(transfer)->request.gives_up;
  return stop_requested() || (gives_up && gives_up()) ? 1 : 0;
}

}  // namespace

HttpClient::HttpClient() : handle_(curl().init()) {
  if (handle_ == nullptr) {
    fail("libcurl cannot start: the machine is out of memory");
  }
  survive_broken_connections();
}

HttpClient::~HttpClient() {
  curl().clean_up(handle_);
}

HttpReply HttpClient::get(const HttpRequest& request) {
  HttpReply reply;
  Transfer transfer{request, reply};
  std::array<char, CURL_ERROR_SIZE> problem{};
  const std::string range = request.bytes > 0 ? fmt::format("{}-{}", request.first_byte, request.first_byte + request.bytes - 1)
                                              : fmt::format("{}-", request.first_byte);
  const auto set = [this](CURLoption option, auto value) { curl().set(handle_, option, value); };
  curl().reset(handle_);
  set(CURLOPT_URL, request.url.c_str());
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_FOLLOWLOCATION, request.json_body.empty() ? 1L : 0L);
  set(CURLOPT_MAXREDIRS, 10L);
  set(CURLOPT_USERAGENT, "rhea");
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_ERRORBUFFER, problem.data());
  set(CURLOPT_CONNECTTIMEOUT, 10L);
  set(CURLOPT_LOW_SPEED_LIMIT, 1L);  // bytes a second, for so many seconds: the connection is dead
  set(CURLOPT_LOW_SPEED_TIME, request.silence_seconds);
  set(CURLOPT_HEADERFUNCTION, on_header);
  set(CURLOPT_HEADERDATA, &transfer);
  set(CURLOPT_WRITEFUNCTION, on_body);
  set(CURLOPT_WRITEDATA, &transfer);
  set(CURLOPT_NOPROGRESS, 0L);
  set(CURLOPT_XFERINFOFUNCTION, on_progress);
  set(CURLOPT_XFERINFODATA, &transfer);
  if (const char* certificates = std::getenv("SSL_CERT_FILE")) {  // where a company's proxy decrypts what passes
    set(CURLOPT_CAINFO, certificates);
  }
  if (request.is_internal) {
    set(CURLOPT_NOPROXY, "*");
  }
  if (request.first_byte > 0 || request.bytes > 0) {
    set(CURLOPT_RANGE, range.c_str());
  }
  if (!request.token.empty()) {
    set(CURLOPT_HTTPAUTH, static_cast<long>(CURLAUTH_BEARER));
    set(CURLOPT_XOAUTH2_BEARER, request.token.c_str());
  }
  std::string no_handshake = "Expect:";
  std::string content_type = "Content-Type: application/json";
  std::string further = request.header;
  curl_slist third_header{.data = further.data(), .next = nullptr};
  curl_slist second_header{.data = no_handshake.data(), .next = further.empty() ? nullptr : &third_header};
  curl_slist headers{.data = content_type.data(), .next = &second_header};
  if (!request.json_body.empty()) {
    set(CURLOPT_HTTPHEADER, &headers);
    set(CURLOPT_POSTFIELDS, request.json_body.c_str());
  }
  const CURLcode code = curl().perform(handle_);
  if (transfer.error != nullptr) {
    std::rethrow_exception(transfer.error);
  }
  if (code == CURLE_ABORTED_BY_CALLBACK && stop_requested()) {
    throw_stopped();
  }
  if (code != CURLE_OK) {
    reply.problem = problem[0] != '\0' ? problem.data() : curl().explain(code);
    reply.has_stalled = code == CURLE_OPERATION_TIMEDOUT && has_sent_request(handle_);
  }
  return reply;
}

std::string HttpReply::failure() const {
  return problem.empty() ? fmt::format("the server answers with status {}", status) : problem;
}

std::chrono::milliseconds HttpReply::requested_pause() const {
  if (const int milliseconds = to_int(header("retry-after-ms")); milliseconds > 0) {
    return std::chrono::milliseconds(milliseconds);
  }
  return std::chrono::seconds(std::max(0, requested_pause_seconds(*this)));
}

bool Retries::wait(const HttpReply& reply, const std::stop_token& stop) {
  using Clock = std::chrono::steady_clock;
  constexpr int kLongestWish = 300;  // seconds
  if (tried_ >= most_ || !reply.is_temporary()) {
    return false;
  }
  const int wish = std::clamp(requested_pause_seconds(reply), 0, kLongestWish);
  const std::chrono::milliseconds pause(std::max(wish * 1000, 100 << (2 * tried_++)));
  if (pause > std::chrono::seconds(5)) {
    log_info("{}: trying again in {} s{}", reply.failure(), pause.count() / 1000,
             reply.status == 429 ? " (rate limit; it is higher with HF_TOKEN than without)" : "");
  }
  for (const auto end = Clock::now() + pause; Clock::now() < end;) {
    if (stop_requested() || stop.stop_requested()) {
      throw_stopped();
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return true;
}

}  // namespace rhea
