#include "persistence/index_row.hpp"

#include <cstdint>

#include "core/base/protobuf.hpp"
#include "persistence/record.hpp"

namespace kahuna::persistence {

namespace {

constexpr std::uint64_t of_session_flag = 1, extended_flag = 2, expiry_flag = 4;
constexpr int flag_bits = 3;

}  // namespace

index_row index_row_of(const kv::version& v) {
  return {{v.revision, v.is_tombstone, v.created, v.modified, v.expires_at_ms, {}, v.is_of_session}, v.value.size()};
}

std::string encode_index_row(std::string_view stored_key, const index_row& row) {
  const auto& v = row.version;
  const auto flags = (v.is_of_session ? of_session_flag : 0) | (v.modified != v.created ? extended_flag : 0) |
                     (v.expires_at_ms != 0 ? expiry_flag : 0);
  std::string record;
  append_be64(record, v.created.value);
  protobuf::append_varint(record, row.value_bytes << flag_bits | flags);
  protobuf::append_varint(record, static_cast<std::uint64_t>(v.revision));
  if ((flags & extended_flag) != 0) protobuf::append_varint(record, v.modified.value - v.created.value);
  if ((flags & expiry_flag) != 0) protobuf::append_varint(record, v.expires_at_ms - unix_ms(v.created));
  seal(stored_key, record);
  return record;
}

result<index_row> decode_index_row(std::string_view stored_key, std::string_view record) {
  const auto body = unseal(stored_key, record);
  if (!body) return body.error();
  if (body->size() < sizeof(timestamp)) return error{errc::data_corrupted, "the row is too short"};
  auto rest = body->substr(sizeof(timestamp));
  bool is_whole = true;
  const auto take = [&] {
    std::uint64_t number = 0;
    is_whole = is_whole && protobuf::field_reader::take_varint(rest, number);
    return number;
  };
  index_row row;
  auto& v = row.version;
  v.created = v.modified = timestamp{read_be64(body->data())};
  const auto flags = take();
  row.value_bytes = flags >> flag_bits;
  v.is_of_session = (flags & of_session_flag) != 0;
  v.revision = static_cast<std::int64_t>(take());
  if ((flags & extended_flag) != 0) v.modified = v.created + take();
  if ((flags & expiry_flag) != 0) v.expires_at_ms = unix_ms(v.created) + take();
  if (!is_whole || !rest.empty()) return error{errc::data_corrupted, "the row has a wrong length"};
  return row;
}

}  // namespace kahuna::persistence
