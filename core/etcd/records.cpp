#include "core/etcd/records.hpp"

#include <set>

#include "core/base/text/formatted.hpp"
#include "core/base/text/units.hpp"

namespace kahuna::etcd {

namespace {

void append_escaped(std::string& out, std::string_view key) {
  if (key.find('\0') == key.npos && key.find('\1') == key.npos) {
    out += key;
    return;
  }
  for (const char c : key) {
    if (c != '\0' && c != '\1') {
      out.push_back(c);
      continue;
    }
    out.push_back('\1');
    out.push_back(static_cast<char>(c + 1));
  }
}

std::string digits_of(std::int64_t id) { return formatted("{:016x}", static_cast<std::uint64_t>(id)); }

}  // namespace

std::string stored_name(std::string_view key) {
  std::string name;
  name.reserve(key_prefix.size() + key.size());
  name.append(key_prefix);
  append_escaped(name, key);
  return name;
}

key_range stored_range(std::string_view first, std::string_view end) {
  return {stored_name(first), end.empty() ? range_of_prefix(std::string(key_prefix)).to : stored_name(end)};
}

std::string key_of_stored(std::string_view stored) {
  if (stored.find('\1') == stored.npos) return std::string(stored);
  std::string key;
  key.reserve(stored.size());
  for (std::size_t i = 0; i < stored.size(); ++i) {
    if (stored[i] == '\1' && i + 1 < stored.size())
      key.push_back(static_cast<char>(stored[++i] - 1));
    else
      key.push_back(stored[i]);
  }
  return key;
}

std::string lease_name(std::int64_t id) { return std::string(lease_prefix) + digits_of(id); }
std::string leased_names(std::int64_t id) { return std::string(leased_prefix) + digits_of(id) + '/'; }
std::string leased_name(std::int64_t id, std::string_view key) {
  auto name = leased_names(id);
  append_escaped(name, key);
  return name;
}

std::optional<std::int64_t> lease_of_name(std::string_view digits) {
  const auto id = parse_whole<std::uint64_t>(digits, 16);
  return id ? std::optional(static_cast<std::int64_t>(*id)) : std::nullopt;
}

std::vector<bool> put_again(const std::vector<logged_change>& changes) {
  std::vector<bool> are_put(changes.size());
  std::set<std::string_view> later;
  for (auto i = changes.size(); i-- > 0;) {
    are_put[i] = later.contains(changes[i].key);
    if (!changes[i].is_delete) later.insert(changes[i].key);
  }
  return are_put;
}

kv::version version_of(const std::optional<key_value>& put, std::int64_t revision, timestamp stamp) {
  kv::version made;
  made.revision = revision;
  made.is_tombstone = !put;
  made.created = made.modified = stamp;
  if (!put) return made;
  std::string value;
  value.reserve(put->value.size() + 30);
  protobuf::append_varint(value, static_cast<std::uint64_t>(put->create_revision));
  protobuf::append_varint(value, static_cast<std::uint64_t>(put->version));
  protobuf::append_varint(value, static_cast<std::uint64_t>(put->lease));
  value += put->value;
  made.value = std::move(value);
  return made;
}

std::optional<key_value> key_value_of(std::string key, const kv::version& stored) {
  auto rest = stored.value.view();
  std::uint64_t created = 0, version = 0, lease = 0;
  using reader = protobuf::field_reader;
  if (!reader::take_varint(rest, created) || !reader::take_varint(rest, version) || !reader::take_varint(rest, lease))
    return std::nullopt;
  return key_value{std::move(key),    static_cast<std::int64_t>(created), stored.revision, static_cast<std::int64_t>(version),
                   std::string(rest), static_cast<std::int64_t>(lease)};
}

kv::version unversioned(std::string value, timestamp stamp) {
  kv::version made;
  made.revision = 0;
  made.created = made.modified = stamp;
  made.value = std::move(value);
  return made;
}

}  // namespace kahuna::etcd
