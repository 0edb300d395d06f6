#include "persistence/index/index_row.hpp"

#include <utility>

#include "core/base/protobuf.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::uint64_t of_session_flag = 1, extended_flag = 2, expiry_flag = 4;
constexpr int flag_bits = 3;

// The fields before the value, and the seal after it.
constexpr std::size_t overhead_bytes_max = 1 + 8 + 4 * 10 + 4;

bool is_of_absent_key(std::string_view stored_key) {
  return stored_key.size() >= rows_prefix_bytes && presence{stored_key[rows_prefix_bytes - 1]} == presence::absent;
}

}  // namespace

bool index_row::describes(const kv::version& stored) const { return *this == index_row_of(stored, version.value.size()); }

index_row index_row_of(const kv::version& v, std::size_t value_bytes_max) {
  auto value = v.value.size() <= value_bytes_max ? v.value : shared_bytes();
  return {{v.revision, v.is_tombstone, v.created, v.modified, v.expires_at_ms, std::move(value), v.is_of_session},
          v.value.size()};
}

std::string rows_prefix(std::string_view prefix, presence kind) { return std::string(prefix) + static_cast<char>(kind); }

std::string row_key(std::string_view prefix, presence kind, std::string_view key) {
  std::string stored;
  stored.reserve(rows_prefix_bytes + key.size() + 1);
  stored.append(prefix).append(1, static_cast<char>(kind)).append(key).push_back('\0');
  return stored;
}

std::string encode_index_row(std::string_view stored_key, const index_row& row) {
  const auto& v = row.version;
  const auto flags = (v.is_of_session ? of_session_flag : 0) | (v.modified != v.created ? extended_flag : 0) |
                     (v.expires_at_ms != 0 ? expiry_flag : 0);
  std::string record;
  record.reserve(overhead_bytes_max + v.value.size());
  if (is_of_absent_key(stored_key)) record.push_back(v.is_tombstone ? 0 : 1);
  append_be64(record, v.created.value);
  protobuf::append_varint(record, row.value_bytes << flag_bits | flags);
  protobuf::append_varint(record, static_cast<std::uint64_t>(v.revision));
  if ((flags & extended_flag) != 0) protobuf::append_varint(record, v.modified.value - v.created.value);
  if ((flags & expiry_flag) != 0) protobuf::append_varint(record, v.expires_at_ms - unix_ms(v.created));
  record.append(v.value.view());
  seal(stored_key, record);
  return record;
}

result<index_row> decode_index_row(std::string_view stored_key, std::string_view record, std::size_t value_bytes_max) {
  const auto body = unseal(stored_key, record);
  if (!body) return body.error();
  const std::size_t start = is_of_absent_key(stored_key) ? 1 : 0;
  if (body->size() < start + sizeof(timestamp)) return error{errc::data_corrupted, "the row is too short"};
  auto rest = body->substr(start + sizeof(timestamp));
  bool is_whole = true;
  const auto take = [&] {
    std::uint64_t number = 0;
    is_whole = is_whole && protobuf::field_reader::take_varint(rest, number);
    return number;
  };
  index_row row;
  auto& v = row.version;
  v.is_tombstone = start != 0 && body->front() == 0;
  v.created = v.modified = timestamp{read_be64(body->data() + start)};
  const auto flags = take();
  row.value_bytes = flags >> flag_bits;
  v.is_of_session = (flags & of_session_flag) != 0;
  v.revision = static_cast<std::int64_t>(take());
  if ((flags & extended_flag) != 0) v.modified = v.created + take();
  if ((flags & expiry_flag) != 0) v.expires_at_ms = unix_ms(v.created) + take();
  if (!is_whole || (!rest.empty() && rest.size() != row.value_bytes))
    return error{errc::data_corrupted, "the row has a wrong length"};
  if (rest.size() <= value_bytes_max) v.value = shared_bytes::copy_of(rest);
  return row;
}

}  // namespace kahuna::persistence
