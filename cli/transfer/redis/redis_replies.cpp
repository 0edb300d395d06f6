#include "cli/transfer/redis/redis_replies.hpp"

#include <algorithm>

#include "core/base/text/units.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"

namespace kahuna::cli {

namespace {

constexpr std::size_t reply_line_bytes_max = 4096;
constexpr int reply_depth_max = 2;                          // the reply to SCAN has an array within an array
constexpr std::uint64_t skipped_reply_bytes_max = 1 << 30;  // Redis's longest string has half as many

error no_reply() { return {errc::data_corrupted, "it does not speak Redis's protocol"}; }

error endless_reply() { return {errc::data_corrupted, "its reply is longer than 1 GiB"}; }

// Returns the number after "NAME=" in a line of INFO, or 0.
std::uint64_t figure_in(std::string_view line, std::string_view name) {
  const auto at = line.find(name);
  if (at == std::string_view::npos) return 0;
  line.remove_prefix(at + name.size());
  return parse_whole<std::uint64_t>(line.substr(0, line.find_first_of(",\r"))).value_or(0);
}

// Returns the rest of the line of INFO that begins with "NAME:". INFO begins with a heading.
std::string_view info_field(std::string_view info, const std::string& name) {
  const auto at = info.find('\n' + name + ':');
  if (at == std::string_view::npos) return {};
  info.remove_prefix(at + name.size() + 2);
  return info.substr(0, info.find_first_of("\r\n"));
}

}  // namespace

std::optional<error> reply_reader::receive() {
  const auto bytes = more_();
  if (!bytes) return bytes.error();
  buffer_.erase(0, std::exchange(at_, 0)).append(*bytes);
  return std::nullopt;
}

result<std::string> reply_reader::read_line() {
  for (;;) {
    const auto window = std::string_view(buffer_).substr(at_, reply_line_bytes_max);
    if (const auto end = window.find("\r\n"); end != std::string_view::npos) {
      at_ += end + 2;
      return std::string(window.substr(0, end));
    }
    if (window.size() == reply_line_bytes_max) return no_reply();
    if (auto failure = receive()) return std::move(*failure);
  }
}

result<redis::reply> reply_reader::read_bulk(std::uint64_t size) {
  const auto kept = std::min<std::uint64_t>(size, text_bytes_max_);
  const auto whole = static_cast<std::int64_t>(kept < size ? size : 0);
  reply_bytes_ += kept;
  cut_bytes_ += size - kept;
  if (reply_bytes_ + cut_bytes_ > skipped_reply_bytes_max) return endless_reply();
  std::string text;
  for (;;) {
    const auto part = std::string_view(buffer_).substr(at_, size);
    if (reply_bytes_ <= bytes_max_) text += part.substr(0, kept - text.size());
    at_ += part.size();
    size -= part.size();
    if (size == 0) break;
    if (auto failure = receive()) return std::move(*failure);
  }
  const auto rest = read_line();
  if (!rest) return rest.error();
  if (!rest->empty()) return no_reply();
  return redis::reply{redis::reply_kind::bulk, whole, std::move(text)};
}

result<redis::reply> reply_reader::read_array(std::int64_t count, int depth) {
  if (depth == reply_depth_max) return no_reply();
  if (static_cast<std::uint64_t>(count) > skipped_reply_bytes_max / sizeof(redis::reply)) return endless_reply();
  redis::reply all{redis::reply_kind::array};
  for (; count != 0; --count) {
    auto item = read_reply(depth + 1);
    if (!item) return item;
    if (reply_bytes_ <= bytes_max_) all.items.push_back(std::move(*item));
  }
  return all;
}

result<redis::reply> reply_reader::read_reply(int depth) {
  const auto line = read_line();
  if (!line) return line.error();
  reply_bytes_ += sizeof(redis::reply) + line->size();
  if (reply_bytes_ + cut_bytes_ > skipped_reply_bytes_max) return endless_reply();
  if (line->starts_with('+')) return redis::status(line->substr(1));
  if (line->starts_with('-')) return redis::failure(line->substr(1));
  const auto number = line->empty() ? std::nullopt : redis::integer_in(std::string_view(*line).substr(1));
  if (!number) return no_reply();
  const char mark = line->front();
  if (mark == ':') return redis::integer(*number);
  if ((mark != '$' && mark != '*') || *number < -1) return no_reply();
  if (*number == -1) return redis::reply{};
  return mark == '$' ? read_bulk(static_cast<std::uint64_t>(*number)) : read_array(*number, depth);
}

result<redis::reply> reply_reader::next(std::size_t text_bytes_max) {
  text_bytes_max_ = text_bytes_max;
  reply_bytes_ = cut_bytes_ = 0;
  auto found = read_reply(0);
  if (found && reply_bytes_ > bytes_max_) return redis::failure(std::string(too_long));
  return found;
}

redis_overview overview_in(std::string_view info) {
  const auto figure = [&](const std::string& name) { return parse_whole<std::uint64_t>(info_field(info, name)); };
  const auto used = figure("used_memory").value_or(0);
  const auto policy = info_field(info, "maxmemory_policy");
  redis_overview found{.is_in_cluster = info_field(info, "cluster_enabled") == "1",
                       .run_id = std::string(info_field(info, "run_id")),
                       .is_replica = info_field(info, "role") == "slave" || info_field(info, "role") == "replica",
                       .is_link_down = info_field(info, "master_link_status") == "down",
                       .replica_offset = figure("slave_repl_offset"),
                       .memory_bytes = used - std::min(used, figure("mem_not_counted_for_evict").value_or(0)),
                       .memory_bytes_max = figure("maxmemory").value_or(0),
                       .evicts = !policy.empty() && policy != "noeviction",
                       .evicted_keys = figure("evicted_keys").value_or(0)};
  while (!info.empty()) {
    const auto line = info.substr(0, info.find('\n'));
    info.remove_prefix(std::min(line.size() + 1, info.size()));
    const auto number = line.starts_with("db") ? parse_whole<std::uint32_t>(line.substr(2, line.find(':') - 2)) : std::nullopt;
    // Redis and Valkey have different names for the number of hashes whose fields expire.
    if (const auto keys = figure_in(line, ":keys="); number && keys != 0)
      found.databases[*number] = {keys,
                                  figure_in(line, ",subexpiry=") != 0 || figure_in(line, ",keys_with_volatile_items=") != 0};
  }
  return found;
}

std::optional<shared_bytes> stored_form_of(const redis::reply& value) {
  if (value.kind == redis::reply_kind::bulk) return redis::stored_string(value.text);
  std::map<std::string_view, std::string_view> sorted;
  for (std::size_t i = 0; i + 1 < value.items.size(); i += 2)
    sorted[value.items[i].text.view()] = value.items[i + 1].text.view();
  if (sorted.empty()) return std::nullopt;
  return redis::stored_hash(redis::hash_fields(sorted.begin(), sorted.end()));
}

}  // namespace kahuna::cli
