#include "core/redis/folders.hpp"

#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"

namespace kahuna::redis {

bool is_in_database(std::string_view key) {
  constexpr std::string_view beginning = "redis";
  const auto colon = key.starts_with(beginning) ? key.find(':') : std::string_view::npos;
  if (colon == std::string_view::npos) return false;
  return is_database(integer_in(key.substr(beginning.size(), colon - beginning.size())).value_or(-1));
}

std::string_view top_folder_of(std::string_view key) {
  if (!is_in_database(key)) return {};
  const auto database_end = key.find(':');
  // A part is never empty, because names such as Django's ":1:page" begin with a colon.
  const auto part_end = key.find(':', database_end + 2);
  return key.substr(0, (part_end != std::string_view::npos ? part_end : database_end) + 1);
}

}  // namespace kahuna::redis
