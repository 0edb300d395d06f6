#include "ports/api/list_rows.hpp"

#include <utility>

#include "core/api/validation.hpp"
#include "core/redis/folders.hpp"
#include "messages/json/answers.hpp"

namespace kahuna::ports::api {

std::string past_all_of(std::string prefix) {
  prefix.resize(std::max(prefix.size(), kv::key_bytes_max), '\xFF');
  return prefix;
}

std::string_view list_form::separators_in(std::string_view name) const {
  return with_colons && kahuna::redis::is_in_database(name) ? "/:" : "/";
}

// Returns the key up to the first separator after the prefix; empty: it is not in a folder.
std::string list_rows::folder_of(const std::string& key) const {
  if (!form_.with_folders) return {};
  const auto end = key.find_first_of(form_.separators_in(key), form_.prefix.size());
  return end == key.npos ? std::string() : key.substr(0, end + 1);
}

std::vector<std::string> list_rows::take(const std::vector<kv::listed_key>& keys) {
  std::vector<std::string> rows;
  for (const auto& key : keys) {
    auto folder = folder_of(key.key);
    if (!folder.empty() && (folder == folder_ || folder == form_.after)) {
      folder_ = std::move(folder);
      continue;
    }
    if (!form_.contains.empty() && key.key.find(form_.contains) == key.key.npos) continue;
    if (form_.limit != 0 && count_ == form_.limit) {
      has_more_ = true;
      break;
    }
    ++count_;
    folder_ = std::move(folder);
    json::value row;
    if (folder_.empty())
      row = json::item_of(key, form_.names_only ? json::item_values::hidden : json::item_values::shown);
    else
      json::put_bytes(row, "folder", folder_);
    rows.push_back(json::to_line(row));
  }
  return rows;
}

}  // namespace kahuna::ports::api
