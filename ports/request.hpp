// An HTTP request as doors see it, for any version of HTTP.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "messages/security/tls_channel.hpp"

namespace kahuna::ports {

// Compares the names of header fields, ignoring the case of ASCII letters.
bool is_same_name(std::string_view a, std::string_view b);

struct field {
  std::string name;
  std::string value;

  friend bool operator==(const field&, const field&) = default;
};

// Header fields in their order.
class fields {
 public:
  fields() = default;
  fields(std::initializer_list<field> all) : all_(all) {}

  void add(std::string name, std::string value);
  // Constant lines of an answer, each with its CR LF, sent unchanged. They replace earlier ones; find() does not see them.
  void set_lines(std::string_view constant) { lines_ = constant; }
  std::string_view lines() const { return lines_; }
  // Returns the first value with this name.
  std::optional<std::string_view> find(std::string_view name) const;

  // Overwrites the values with this name, which are secrets.
  void wipe(std::string_view name);

  auto begin() const { return all_.begin(); }
  auto end() const { return all_.end(); }
  std::size_t size() const { return all_.size(); }

  friend bool operator==(const fields&, const fields&) = default;

 private:
  std::vector<field> all_;
  std::string_view lines_;
};

// The target of the request line. Decoded once: `%2F` in a path is an ordinary slash, and `//` and `..` stay.
struct target {
  std::string path;          // begins with '/'
  std::vector<field> query;  // `?a=1&b` is {a, 1}, {b, ""}; '+' is a space there, as in forms and URLSearchParams

  std::optional<std::string_view> find(std::string_view name) const;  // case-sensitive

  friend bool operator==(const target&, const target&) = default;
};

// The caller, as far as its connection identifies it.
struct caller {
  // Everything is allowed: on an open node, or in clear text while a cluster is being secured (--also-plain).
  bool is_trusted = true;
  bool is_private = true;  // by TLS or loopback: passwords may be sent
  std::optional<security::shown_certificate> certificate{};
  std::string distrust{};  // why the given certificate is not trusted
  std::string address{};   // without the port
  bool is_over_tls = false;
};

struct request {
  std::string method;  // "GET"
  target asks_for;
  fields head;
  std::string body;
  caller from;

  const std::string& path() const { return asks_for.path; }
};

}  // namespace kahuna::ports
