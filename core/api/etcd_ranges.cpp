#include "core/api/etcd_ranges.hpp"

#include "core/base/protobuf.hpp"

namespace kahuna::kv {

namespace {

using protobuf::field_reader;

// The numbers of the fields in etcd's messages.
struct range_fields {
  int first = 1;
  int range_end = 2;
  int previous = 0;  // set: the answer has the values before
  int ignore_value = 0;
  bool is_read = false;
  bool is_written = false;
};
constexpr range_fields range_message{.is_read = true};
constexpr range_fields put_message{.range_end = 0, .previous = 4, .ignore_value = 5, .is_written = true};
constexpr range_fields delete_message{.previous = 3, .is_written = true};
constexpr range_fields compare_message{.first = 3, .range_end = 64, .is_read = true};

bool add_range(std::string_view message, const range_fields& known, std::vector<named_range>& ranges) {
  named_range found{{}, {}, known.is_read, known.is_written};
  field_reader fields(message);
  while (fields.next()) {
    if (fields.number() == known.first) found.first = fields.bytes();
    if (fields.number() == known.range_end) found.range_end = fields.bytes();
    if (fields.number() == known.previous && fields.value() != 0) found.is_read = true;
    if (fields.number() == known.ignore_value && fields.value() != 0) found.keeps_value = true;
  }
  ranges.push_back(found);
  return fields.is_good();
}

bool add_txn(std::string_view message, int depth, std::vector<named_range>& ranges);

bool add_operation(std::string_view message, int depth, std::vector<named_range>& ranges) {
  field_reader fields(message);
  while (fields.next()) {
    const auto part = fields.bytes();
    if (fields.number() == 1 && !add_range(part, range_message, ranges)) return false;
    if (fields.number() == 2 && !add_range(part, put_message, ranges)) return false;
    if (fields.number() == 3 && !add_range(part, delete_message, ranges)) return false;
    if (fields.number() == 4 && !add_txn(part, depth + 1, ranges)) return false;
  }
  return fields.is_good();
}

bool add_txn(std::string_view message, int depth, std::vector<named_range>& ranges) {
  if (depth > protobuf::depth_max) return false;
  field_reader fields(message);
  while (fields.next()) {
    if (fields.number() == 1 && !add_range(fields.bytes(), compare_message, ranges)) return false;
    if ((fields.number() == 2 || fields.number() == 3) && !add_operation(fields.bytes(), depth, ranges)) return false;
  }
  return fields.is_good();
}

// The HTTP port names the keys of the lease (etcd::lease_revoke_request).
bool add_revoked(std::string_view message, std::vector<named_range>& ranges) {
  field_reader fields(message);
  while (fields.next()) {
    if (fields.number() == 1000) ranges.push_back({fields.bytes(), {}, false, true});
    if (fields.number() == 1001 && !add_range(fields.bytes(), delete_message, ranges)) return false;
  }
  return fields.is_good();
}

// The records of an etcd_replace_request.
bool add_replaced(std::string_view message, std::vector<named_range>& ranges) {
  constexpr range_fields record{.range_end = 0, .is_written = true};
  field_reader fields(message);
  while (fields.next())
    if (fields.number() == 1 && !add_range(fields.bytes(), record, ranges)) return false;
  return fields.is_good();
}

bool add_all(etcd_method method, std::string_view message, std::vector<named_range>& ranges) {
  switch (method) {
    case etcd_method::range:
    case etcd_method::state:
      return add_range(message, range_message, ranges);
    case etcd_method::put:
      return add_range(message, put_message, ranges);
    case etcd_method::delete_range:
      return add_range(message, delete_message, ranges);
    case etcd_method::txn:
      return add_txn(message, 0, ranges);
    case etcd_method::lease_revoke:
      return add_revoked(message, ranges);
    case etcd_method::replace:
      return add_replaced(message, ranges);
    default:
      return true;
  }
}

}  // namespace

std::optional<std::vector<named_range>> ranges_of(etcd_method method, std::string_view message) {
  std::vector<named_range> ranges;
  if (!add_all(method, message, ranges)) return std::nullopt;
  return ranges;
}

}  // namespace kahuna::kv
