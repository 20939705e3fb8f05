#include "rhea/hub/checksum.h"

#include "rhea/core/error.h"

#include <fmt/ranges.h>
#include <openssl/evp.h>

#include <array>
#include <utility>

namespace rhea {
namespace {

constexpr std::size_t kSha1Digits = 40, kSha256Digits = 64;

void require_digest(bool succeeded) {
  if (!succeeded) {
    fail("OpenSSL cannot compute the checksum of a download: check that its configuration allows SHA-1 and SHA-256");
  }
}

}  // namespace

bool is_checksum(std::string_view text) {
  return (text.size() == kSha1Digits || text.size() == kSha256Digits) &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

Checksum::Checksum(std::string expected, std::uint64_t size)
    : expected_(std::move(expected)), context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  const bool is_git_blob = expected_.size() != kSha256Digits;
  require_digest(context_ && EVP_DigestInit_ex(context_.get(), is_git_blob ? EVP_sha1() : EVP_sha256(), nullptr) == 1);
  if (is_git_blob) {
    const std::string header = fmt::format("blob {}", size);
    update({header.c_str(), header.size() + 1});  // with the zero after it
  }
}

void Checksum::update(std::string_view bytes) {
  require_digest(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1);
}

std::string Checksum::finish() {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned int size = 0;
  require_digest(EVP_DigestFinal_ex(context_.get(), digest.data(), &size) == 1);
  return fmt::format("{:02x}", fmt::join(digest.begin(), digest.begin() + size, ""));
}

}  // namespace rhea
