// Immutable bytes shared by reference: a value is decoded once, and log, cache, store and reply hold the same bytes.
#pragma once

#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace kahuna {

class shared_bytes {
 public:
  shared_bytes() = default;
  shared_bytes(std::string bytes) : size_(bytes.size()) {
    if (size_ == 0) return;
    const auto owner = std::make_shared<const std::string>(std::move(bytes));
    bytes_ = {owner, owner->data()};
  }
  shared_bytes(const char* text) : shared_bytes(std::string(text)) {}

  // Takes one allocation, where a string would take two.
  static shared_bytes copy_of(std::string_view bytes) {
    shared_bytes made;
    if (bytes.empty()) return made;
    auto owner = std::make_shared_for_overwrite<char[]>(bytes.size());
    bytes.copy(owner.get(), bytes.size());
    made.bytes_ = std::move(owner);
    made.size_ = bytes.size();
    return made;
  }
  // Shares these bytes, and keeps all of them. `part` lies within view().
  shared_bytes share(std::string_view part) const {
    shared_bytes made;
    if (part.empty()) return made;
    made.bytes_ = {bytes_, part.data()};
    made.size_ = part.size();
    return made;
  }

  std::string_view view() const { return {bytes_.get(), size()}; }
  std::string str() const { return std::string(view()); }
  std::size_t size() const { return bytes_ ? size_ : 0; }
  bool empty() const { return size() == 0; }

  friend bool operator==(const shared_bytes& a, const shared_bytes& b) { return a.view() == b.view(); }

  // A template, so that an operator of a program's own is preferred.
  template <class Traits>
  friend std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, const shared_bytes& bytes) {
    return out << bytes.view();
  }

 private:
  std::shared_ptr<const char[]> bytes_;  // null stands for no bytes
  std::size_t size_ = 0;
};

}  // namespace kahuna
