// Secret bytes: a private key, a password, and data derived from them. Overwritten when destroyed, compared in constant time,
// and impossible to log.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace kahuna::security {

class secret_bytes {
 public:
  secret_bytes() = default;
  explicit secret_bytes(std::size_t size) : bytes_(size) {}
  // The caller wipes the original.
  static secret_bytes copy_of(std::string_view original);
  secret_bytes(secret_bytes&& other) noexcept : bytes_(std::move(other.bytes_)) { other.bytes_.clear(); }
  secret_bytes& operator=(secret_bytes&& other) noexcept;
  ~secret_bytes() { wipe(); }

  char* data() { return bytes_.data(); }
  const char* data() const { return bytes_.data(); }
  std::size_t size() const { return bytes_.size(); }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

  friend bool operator==(const secret_bytes& a, const secret_bytes& b);

 private:
  void wipe();

  std::vector<char> bytes_;  // never grows, since that would leave a copy in memory
};

// Overwrites the string's buffer, and empties the string.
void wipe(std::string& text);

// Takes the same time for all values of a length.
bool is_same(std::string_view a, std::string_view b);

}  // namespace kahuna::security
