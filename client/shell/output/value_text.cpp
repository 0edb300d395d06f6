#include "client/shell/output/value_text.hpp"

#include <utility>
#include <vector>

#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/output.hpp"
#include "core/redis/storage.hpp"

namespace kahuna::shell {

std::string quoted_text(std::string_view bytes) {
  std::string text = "\"";
  for (const char c : escape_text(bytes)) text += c == '"' ? "\\\"" : std::string(1, c);
  return text + '"';
}

std::optional<std::string> hash_text(const shared_bytes& value) {
  const auto fields = redis::is_hash(value) ? redis::hash_in(value) : std::nullopt;
  if (!fields) return std::nullopt;
  std::vector<std::string> pairs;
  for (const auto& [name, content] : *fields) pairs.push_back(quoted_text(name) + ": " + quoted_text(content));
  return "hash {" + joined(pairs) + "}";
}

}  // namespace kahuna::shell
