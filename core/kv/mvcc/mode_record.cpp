#include "core/kv/mvcc/mode_record.hpp"

#include "core/kv/mvcc/record_bytes.hpp"

namespace kahuna::kv {

namespace {

constexpr std::uint64_t first_mode_record = 1;
// Only requests of format level 6 set the fields that it adds, and it is written only if one of them is set.
constexpr std::uint64_t extended_mode_record = 2;

void apply_standby_step(mode_record& record, const standby_order& order, std::uint64_t client) {
  auto& standby = record.standby;
  switch (order.step) {
    case standby_step::none:
      return;
    case standby_step::begin:
    case standby_step::take_over:
      record.mode = partition_mode::restoring;
      record.guest = client;
      standby.is_standby = true;
      return;
    case standby_step::want_promotion:
    case standby_step::withdraw_promotion:
      standby.is_promotion_wanted = order.step == standby_step::want_promotion;
      return;
    case standby_step::write:
      standby.target = order.moment;
      standby.source = order.source;
      return;
    case standby_step::finish:
      standby.reached = standby.target;
      return;
    case standby_step::open:
      record.mode = partition_mode::open;
      record.guest = 0;
      standby = {};
      return;
  }
}

}  // namespace

std::string encode_mode_record(const mode_record& record) {
  const bool is_extended = record != mode_record{record.mode, record.guest, record.backups};
  std::string out;
  protobuf::append_varint(out, is_extended ? extended_mode_record : first_mode_record);
  protobuf::append_varint(out, static_cast<std::uint64_t>(record.mode));
  protobuf::append_varint(out, record.guest);
  protobuf::append_varint(out, record.backups.saved_until.value);
  protobuf::append_varint(out, record.backups.saved_before.value);
  if (!is_extended) return out;
  protobuf::append_varint(out, record.verification.value);
  protobuf::append_varint(out, record.verified.of.value);
  protobuf::append_varint(out, record.verified.differing.size());
  for (const auto node : record.verified.differing) protobuf::append_varint(out, node.value);
  const auto& standby = record.standby;
  for (const std::uint64_t number : {std::uint64_t{standby.is_standby}, standby.reached.value, standby.target.value,
                                     standby.source, std::uint64_t{standby.is_promotion_wanted}})
    protobuf::append_varint(out, number);
  return out;
}

std::optional<mode_record> decode_mode_record(std::string_view bytes) {
  record_reader in(bytes);
  const auto form = in.number();
  if (form != first_mode_record && form != extended_mode_record) return std::nullopt;
  mode_record record;
  const auto mode = in.number();
  if (mode > enum_maximum(partition_mode{})) return std::nullopt;
  record.mode = static_cast<partition_mode>(mode);
  record.guest = in.number();
  record.backups.saved_until = timestamp{in.number()};
  record.backups.saved_before = timestamp{in.number()};
  if (form == extended_mode_record) {
    record.verification = timestamp{in.number()};
    record.verified.of = timestamp{in.number()};
    const auto count = in.number();
    if (count > verification_result::differing_max) return std::nullopt;
    record.verified.differing.resize(count);
    for (auto& node : record.verified.differing) node = node_id{static_cast<std::uint32_t>(in.number())};
    record.standby = {in.number() != 0, timestamp{in.number()}, timestamp{in.number()}, in.number(), in.number() != 0};
  }
  if (!in.is_at_end()) return std::nullopt;
  return record;
}

result<mode_record> mode_record_of(const std::optional<version>& newest) {
  if (!newest || newest->is_tombstone) return mode_record{};
  auto record = decode_mode_record(newest->value.view());
  if (!record) return error{errc::data_corrupted, "the record of the partition's mode is damaged"};
  return *record;
}

std::optional<error> refusal_of(const mode_record& record, const mode_request& asked, std::uint64_t client) {
  const auto step = asked.standby.step;
  const bool reopens = step == standby_step::begin || (asked.mode && asked.mode != partition_mode::closed);
  if (record.mode == partition_mode::closed && reopens && client != record.guest)
    return error{errc::invalid_argument, "the cluster is closed for a move; to open it again: kahuna-cli cluster move cancel"};
  if (step == standby_step::none || step == standby_step::begin) return std::nullopt;
  if (!record.standby.is_standby) return error{errc::invalid_argument, "the cluster is no standby any more; see \"status\""};
  if (step < standby_step::write || client == record.guest) return std::nullopt;
  return error{errc::invalid_argument, "another command has taken the standby over; run only one at a time"};
}

mode_record changed_by(mode_record record, const mode_request& asked, std::uint64_t client, timestamp stamp) {
  if (asked.mode) {
    record.mode = *asked.mode;
    record.guest = has_guest(record.mode) ? client : 0;
    record.standby = {};
  }
  apply_standby_step(record, asked.standby, client);
  if (asked.saved_until > record.backups.saved_until) record.backups = {asked.saved_until, record.backups.saved_until};
  if (asked.verified && asked.verified->of >= record.verified.of && asked.verified->of <= record.verification)
    record.verified = *asked.verified;
  if (asked.begins_verification) record.verification = stamp;
  return record;
}

}  // namespace kahuna::kv
