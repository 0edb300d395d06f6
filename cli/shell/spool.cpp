#include "cli/shell/spool.hpp"

#include <fcntl.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>

#include "core/base/check.hpp"

namespace kahuna::cli {

namespace {

// /tmp is often in memory.
std::string spool_folder() {
  const char* given = std::getenv("TMPDIR");
  return given != nullptr && *given != '\0' ? given : "/var/tmp";
}

error spool_failure(const std::string& why) {
  return {errc::unavailable,
          "a temporary file in " + spool_folder() + " can't be used: " + why + "; set TMPDIR to a folder with enough room"};
}

}  // namespace

spool::~spool() {
  if (descriptor_ >= 0) ::close(descriptor_);
  OPENSSL_cleanse(key_.data(), key_.size());
}

std::optional<error> spool::open() {
  if (RAND_bytes(key_.data(), static_cast<int>(key_.size())) != 1) return spool_failure("OpenSSL has no random numbers");
  auto path = spool_folder() + "/kahuna-cli.XXXXXX";
  descriptor_ = ::mkostemp(path.data(), O_CLOEXEC);
  if (descriptor_ < 0) return spool_failure(std::strerror(errno));
  ::unlink(path.c_str());
  return std::nullopt;
}

// In counter mode each place of the file can be read by itself. No place is written twice.
bool spool::apply_key(std::uint64_t at, std::string& bytes) const {
  constexpr std::size_t block_bytes = 16;
  std::array<unsigned char, block_bytes> counter{}, skipped{};
  for (std::size_t i = 0; i < sizeof at; ++i)
    counter[block_bytes - 1 - i] = static_cast<unsigned char>(at / block_bytes >> (8 * i));
  const std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)> cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  const auto apply = [&](unsigned char* data, std::size_t count) {
    int done = 0;
    return EVP_EncryptUpdate(cipher.get(), data, &done, data, static_cast<int>(count)) == 1;
  };
  return cipher && EVP_EncryptInit_ex(cipher.get(), EVP_aes_256_ctr(), nullptr, key_.data(), counter.data()) == 1 &&
         apply(skipped.data(), at % block_bytes) && apply(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size());
}

std::optional<error> spool::append(std::string_view bytes) {
  held_ += bytes;
  if (held_.size() <= held_bytes_max) return std::nullopt;
  if (descriptor_ < 0)
    if (auto failure = open()) return failure;
  if (!apply_key(file_bytes_, held_)) return spool_failure("OpenSSL does not encrypt");
  for (std::string_view rest = held_; !rest.empty();) {
    const auto count = ::write(descriptor_, rest.data(), rest.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return spool_failure(std::strerror(errno));
    rest.remove_prefix(static_cast<std::size_t>(count));
  }
  file_bytes_ += held_.size();
  held_.clear();
  return std::nullopt;
}

result<std::string> spool::read(std::uint64_t at, std::size_t count) const {
  KAHUNA_CHECK(at + count <= size(), at, count, size());
  std::string bytes(std::min<std::uint64_t>(count, file_bytes_ - std::min(at, file_bytes_)), '\0');
  for (std::size_t done = 0; done < bytes.size();) {
    const auto got = ::pread(descriptor_, bytes.data() + done, bytes.size() - done, static_cast<off_t>(at + done));
    if (got < 0 && errno == EINTR) continue;
    if (got <= 0) return spool_failure(got < 0 ? std::strerror(errno) : "it is cut off");
    done += static_cast<std::size_t>(got);
  }
  if (!bytes.empty() && !apply_key(at, bytes)) return spool_failure("OpenSSL does not decrypt");
  if (bytes.size() < count) bytes.append(held_, at + bytes.size() - file_bytes_, count - bytes.size());
  return bytes;
}

}  // namespace kahuna::cli
