// The checksums by which the hub names its files.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

struct evp_md_ctx_st;  // OpenSSL's EVP_MD_CTX

namespace rhea {

// 40 or 64 hexadecimal digits.
bool is_checksum(std::string_view text);

class Checksum {
 public:
  // 64 digits are the SHA-256 of a file, 40 the SHA-1 that git gives to a file of this size.
  Checksum(std::string expected, std::uint64_t size);
  void update(std::string_view bytes);
  // The digits for all bytes so far. Only once.
  std::string finish();
  const std::string& expected() const { return expected_; }

 private:
  std::string expected_;
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

}  // namespace rhea
