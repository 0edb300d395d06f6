#include "persistence/backup/backup_file.hpp"

#include <zstd.h>
#include <zstd_errors.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <system_error>
#include <utility>

#include "core/base/test_hooks/planted_bug.hpp"
#include "messages/codec/class_versions.hpp"
#include "messages/codec/enum_maximum.hpp"
#include "messages/codec/portable_archive.hpp"
#include "messages/json/answers.hpp"
#include "messages/json/cluster.hpp"
#include "messages/json/elements.hpp"
#include "messages/json/key_text.hpp"

namespace kahuna::backup {

namespace {

constexpr std::uint64_t file_version = 1;
constexpr std::size_t frame_text_bytes = 1 << 20;
constexpr int packing_level = 1;  // the higher ones cost more time than the disk saves

constexpr std::string_view frame_mark = "\x28\xB5\x2F\xFD";
constexpr std::array<std::string_view, 3> leader_words{"auto", "spread", "gather"};  // by routing::leader_choice

error foreign(const std::string& what) { return {errc::invalid_argument, what}; }

std::string text_or_empty(const json::element_list& fields, std::string_view name) {
  const auto* field = fields.find(name);
  return field != nullptr && field->text ? *field->text : std::string();
}

// Returns the number of a field, which JSON has in quotes if it is too long for a double; 0 if the field is missing.
template <class Number>
bool take_number(const json::element_list& fields, std::string_view name, Number& number) {
  const auto* field = fields.find(name);
  if (field == nullptr) return true;
  const auto digits = field->text ? std::string_view(*field->text) : field->raw;
  const auto* end = digits.data() + digits.size();
  const auto [stop, code] = std::from_chars(digits.data(), end, number);
  return code == std::errc{} && stop == end;
}

bool take_limit(const json::element_list& fields, std::string_view name, std::optional<std::uint64_t>& limit) {
  return fields.find(name) == nullptr || take_number(fields, name, limit.emplace());
}

bool is_true(const json::element_list& fields, std::string_view name) {
  const auto* field = fields.find(name);
  return field != nullptr && field->raw == "true";
}

std::optional<json::element_list> object_in(std::string_view text) {
  auto read = json::read_elements(text);
  auto* fields = std::get_if<json::element_list>(&read);
  return fields != nullptr && fields->is_object ? std::optional(std::move(*fields)) : std::nullopt;
}

// Reads an array of objects, which may be missing. `take` returns whether it has understood an object.
template <class Row, class Take>
bool take_rows(const json::element_list& fields, std::string_view name, std::vector<Row>& found, Take take) {
  const auto* field = fields.find(name);
  if (field == nullptr) return true;
  const auto read = json::read_elements(field->raw);
  const auto* rows = std::get_if<json::element_list>(&read);
  return rows != nullptr && !rows->is_object && std::ranges::all_of(rows->items, [&](const json::element& item) {
           const auto row = object_in(item.raw);
           return row && take(*row, found.emplace_back());
         });
}

bool take_log(const json::element_list& row, log_end& log) {
  return take_number(row, "partition", log.partition) && take_number(row, "term", log.term) &&
         take_number(row, "index", log.index) && take_number(row, "modified", log.stamp.value) &&
         take_limit(row, "needed", log.needed);
}

bool take_rule(const json::element_list& row, routing::history_rule& rule) {
  rule.prefix = row.bytes_of("prefix").value_or("");
  rule.is_in_backups = is_true(row, "backups");
  const bool is_whole = !rule.prefix.empty() && take_number(row, "max_age_ms", rule.age_ms_max) &&
                        take_number(row, "max_revisions", rule.revisions_max);
  // Files from before format level 10 lack the field.
  rule.may_give_way = row.find("or_less") != nullptr ? is_true(row, "or_less") : rule.has_default_limits();
  return is_whole;
}

bool take_ranges(const json::element_list& fields, std::string_view name, range_set& ranges) {
  const auto take = [](const json::element_list& row, key_range& range) {
    range = {row.bytes_of("from").value_or(""), row.bytes_of("to").value_or("")};
    return range.contains(range.from);
  };
  const auto is_unordered = [](const key_range& one, const key_range& next) { return one.to.empty() || one.to >= next.from; };
  return take_rows(fields, name, ranges, take) && std::ranges::adjacent_find(ranges, is_unordered) == ranges.end();
}

void put_ranges(json::value& line, const char* name, const range_set& ranges) {
  for (const auto& range : ranges) {
    json::value row;
    json::put_bytes(row, "from", range.from);
    json::put_bytes(row, "to", range.to);
    line[name].push_back(std::move(row));
  }
}

json::value fields_of(const file_head& head) {
  json::value line;
  line["kahuna"] = "backup";
  line["version"] = file_version;
  line["needs"] = json::value::array();
  if (!head.omitted.empty()) line["needs"].push_back("omitted");
  line["kind"] = to_string(head.kind);
  line["cluster"] = head.cluster;
  line["program"] = head.program;
  json::put_bytes(line, "prefix", head.prefix);
  line["partitions"] = head.partitions;
  line["as_of"] = std::to_string(head.as_of.value);
  if (head.kind == file_kind::changes) line["from"] = std::to_string(head.from.value);
  if (head.is_read_only) line["read_only"] = true;
  if (head.etcd_revision != 0) line["etcd_revision"] = head.etcd_revision;
  if (head.formed_at_ms != 0) line["formed"] = head.formed_at_ms;
  if (head.restored_from != timestamp{}) line["restored_from"] = std::to_string(head.restored_from.value);
  if (head.users_version != 0) line["users_version"] = head.users_version;
  if (head.lacks_users) line["lacks_users"] = true;
  if (head.is_secured || head.lacks_users || head.users_version != 0) line["secured"] = head.is_secured;
  if (head.history.may_give_way) line["history_or_less"] = *head.history.may_give_way;
  if (head.history.age_ms_max) line["history_max_age_ms"] = *head.history.age_ms_max;
  if (head.history.revisions_max) line["history_max_revisions"] = *head.history.revisions_max;
  json::put_history_rules(line, head.history.rules);
  put_ranges(line, "omitted", head.omitted);
  put_ranges(line, "compared", head.compared);
  if (head.is_etcd_compared) line["etcd_compared"] = true;
  if (head.leaders != routing::leader_choice::automatic)
    line["leaders"] = leader_words.at(static_cast<std::size_t>(head.leaders));
  if (head.node != 0) line["node"] = head.node;
  if (head.logs.empty()) return line;
  auto logs = json::value::array();
  for (const auto& log : head.logs) {
    json::value row;
    row["partition"] = log.partition;
    row["term"] = log.term;
    row["index"] = log.index;
    if (log.stamp != timestamp{}) row["modified"] = std::to_string(log.stamp.value);
    if (log.needed) row["needed"] = *log.needed;
    logs.push_back(std::move(row));
  }
  line["logs"] = std::move(logs);
  return line;
}

result<file_head> head_of(std::string_view text) {
  const auto fields = object_in(text);
  if (!fields || fields->bytes_of("kahuna") != "backup")
    return foreign("this is no backup; name a file that \"backup\" has written");
  std::uint64_t version = 0;
  const auto* needs = fields->find("needs");
  const bool has_known_needs = needs != nullptr && (needs->raw == "[]" || needs->raw == R"(["omitted"])");
  if (!take_number(*fields, "version", version) || version != file_version || !has_known_needs)
    return foreign("the backup was written by a later release (" + printable(fields->bytes_of("program").value_or("")) +
                   "), which this one can't read; use that one");
  file_head head;
  const auto kind = fields->bytes_of("kind");
  const auto kinds = {file_kind::full, file_kind::changes, file_kind::rescue};
  const auto* known = std::find_if(kinds.begin(), kinds.end(), [&](file_kind k) { return kind == to_string(k); });
  if (known == kinds.end() || !take_rows(*fields, "logs", head.logs, take_log) ||
      !take_rows(*fields, "history_rules", head.history.rules, take_rule) || !take_ranges(*fields, "omitted", head.omitted) ||
      !take_ranges(*fields, "compared", head.compared) || !take_number(*fields, "partitions", head.partitions) ||
      !take_number(*fields, "as_of", head.as_of.value) || !take_number(*fields, "from", head.from.value) ||
      !take_number(*fields, "etcd_revision", head.etcd_revision) || !take_number(*fields, "formed", head.formed_at_ms) ||
      !take_number(*fields, "restored_from", head.restored_from.value) ||
      !take_number(*fields, "users_version", head.users_version) || !take_number(*fields, "node", head.node) ||
      !take_limit(*fields, "history_max_age_ms", head.history.age_ms_max) ||
      !take_limit(*fields, "history_max_revisions", head.history.revisions_max))
    return foreign("the first line of the backup can't be understood; use another copy");
  head.kind = *known;
  head.is_etcd_compared = is_true(*fields, "etcd_compared");
  head.cluster = text_or_empty(*fields, "cluster");
  head.program = fields->bytes_of("program").value_or("");
  head.prefix = fields->bytes_of("prefix").value_or("");
  head.is_read_only = is_true(*fields, "read_only");
  head.lacks_users = is_true(*fields, "lacks_users");
  // Before format level 10, only the users tell that a cluster was secured.
  head.is_secured =
      fields->find("secured") != nullptr ? is_true(*fields, "secured") : head.lacks_users || head.users_version != 0;
  if (fields->find("history_or_less") != nullptr) head.history.may_give_way = is_true(*fields, "history_or_less");
  const auto* leaders = std::find(leader_words.begin(), leader_words.end(), text_or_empty(*fields, "leaders"));
  if (leaders != leader_words.end()) head.leaders = static_cast<routing::leader_choice>(leaders - leader_words.begin());
  return head;
}

json::value fields_of(const key_record& record) {
  const auto put_promise = [&](json::value& line) {
    if (record.promised.empty()) return;
    line["promised"] = record.promised;
    line["decided_in"] = record.decided_in;
  };
  if (record.what == key_event::set) {
    auto line = json::item_of(listed(record));
    put_promise(line);
    return line;
  }
  json::value line;
  json::put_bytes(line, "key", record.key);
  line[record.what == key_event::deleted ? "deleted" : "extended"] = true;
  line["revision"] = record.revision;
  if (record.what == key_event::extended) line["expires"] = record.expires_at_ms;
  json::put_modified(line, record.modified);
  put_promise(line);
  return line;
}

json::value fields_of(const kv::etcd_record& record) {
  json::value line;
  json::put_bytes(line, "etcd_key", record.key);
  if (record.is_deleted()) {
    line["deleted"] = true;
    line["mod_revision"] = record.mod_revision;
  } else {
    json::put_bytes(line, "value", record.value);
    line["create_revision"] = record.create_revision;
    line["mod_revision"] = record.mod_revision;
    line["version"] = record.version;
    if (record.lease != 0) line["lease"] = record.lease;
    if (record.lease_ttl != 0) line["lease_ttl"] = record.lease_ttl;
  }
  json::put_modified(line, timestamp{record.modified});
  return line;
}

json::value fields_of(const access::access_record& record) {
  json::value line;
  line["access_base64"] = json::to_base64(messages::encode(record, format_level_min));
  return line;
}

json::value fields_of(const decision_record& record) {
  json::value line;
  line["decided"] = record.transaction;
  line["partition"] = record.partition;
  json::put_modified(line, record.committed);
  return line;
}

std::optional<kv::etcd_record> etcd_record_of(std::string key, const json::element_list& fields) {
  kv::etcd_record record;
  if (key.empty() || !take_number(fields, "create_revision", record.create_revision) ||
      !take_number(fields, "mod_revision", record.mod_revision) || !take_number(fields, "version", record.version) ||
      !take_number(fields, "lease", record.lease) || !take_number(fields, "lease_ttl", record.lease_ttl) ||
      !take_number(fields, "modified", record.modified) || record.is_deleted() != is_true(fields, "deleted"))
    return std::nullopt;
  record.key = std::move(key);
  if (record.is_deleted())
    return kv::etcd_record{.key = std::move(record.key), .mod_revision = record.mod_revision, .modified = record.modified};
  auto value = fields.bytes_of("value");
  if (!value) return std::nullopt;
  record.value = std::move(*value);
  return record;
}

// nullopt: the line can't be understood.
std::optional<file_line> line_of(const json::element_list& fields) {
  if (fields.find("access_base64") != nullptr) {
    const auto bytes = fields.bytes_of("access");
    if (!bytes) return std::nullopt;
    auto record = messages::decode<access::access_record>(*bytes);
    return record ? std::optional<file_line>(std::move(*record)) : std::nullopt;
  }
  if (auto transaction = fields.bytes_of("decided")) {
    decision_record decided{std::move(*transaction), {}, 0};
    const bool is_understood =
        take_number(fields, "modified", decided.committed.value) && take_number(fields, "partition", decided.partition);
    return is_understood ? std::optional<file_line>(std::move(decided)) : std::nullopt;
  }
  if (auto key = fields.bytes_of("etcd_key")) {
    auto record = etcd_record_of(std::move(*key), fields);
    return record ? std::optional<file_line>(std::move(*record)) : std::nullopt;
  }
  key_record record;
  auto key = fields.bytes_of("key");
  if (!key || key->empty() || !take_number(fields, "revision", record.revision) ||
      !take_number(fields, "expires", record.expires_at_ms) || !take_number(fields, "modified", record.modified.value) ||
      !take_number(fields, "decided_in", record.decided_in))
    return std::nullopt;
  record.key = std::move(*key);
  record.promised = fields.bytes_of("promised").value_or("");
  if (record.promised.empty()) record.decided_in = 0;
  record.is_of_session = is_true(fields, "session");
  if (is_true(fields, "deleted")) record.what = key_event::deleted;
  if (is_true(fields, "extended")) record.what = key_event::extended;
  // Ignores fields that such a line does not have.
  if (record.what == key_event::deleted) record.expires_at_ms = 0;
  if (record.what != key_event::set) record.is_of_session = false;
  if (record.what != key_event::set) return record;
  auto value = fields.bytes_of("value");
  if (!value) return std::nullopt;
  record.value = shared_bytes(std::move(*value));
  return record;
}

// Whether the text of a frame begins with the head of a file.
bool begins_file(ZSTD_DCtx* context, std::string_view frame) {
  constexpr std::string_view begin = R"({"kahuna":)";
  std::array<char, begin.size()> text{};
  ZSTD_DCtx_reset(context, ZSTD_reset_session_only);
  ZSTD_inBuffer in{frame.data(), frame.size(), 0};
  ZSTD_outBuffer out{text.data(), text.size(), 0};
  return ZSTD_isError(ZSTD_decompressStream(context, &out, &in)) == 0 && std::string_view(text.data(), out.pos) == begin;
}

}  // namespace

bool is_same_cluster(const file_head& one, const file_head& other) {
  if (!one.cluster.empty() && !other.cluster.empty() && one.cluster != other.cluster) return false;
  if (KAHUNA_PLANTED("backup.formation_ignored")) return true;
  if (one.formed_at_ms == 0) return unix_ms(one.as_of) >= other.formed_at_ms;
  if (other.formed_at_ms == 0) return unix_ms(other.as_of) >= one.formed_at_ms;
  // The time is part of the partition map's version, so it advances by a millisecond with every 2048 changes of the map.
  constexpr std::uint64_t drift_ms_max = 64;
  return std::max(one.formed_at_ms, other.formed_at_ms) - std::min(one.formed_at_ms, other.formed_at_ms) <= drift_ms_max;
}

bool has_last_line(std::string_view tail) {
  // The mark of a frame may also occur within one.
  for (auto at = tail.rfind(frame_mark); at != std::string_view::npos;
       at = at == 0 ? std::string_view::npos : tail.rfind(frame_mark, at - 1)) {
    const auto frame = tail.substr(at);
    const auto size = ZSTD_getFrameContentSize(frame.data(), frame.size());
    if (size > file_reader::frame_text_bytes_max || ZSTD_findFrameCompressedSize(frame.data(), frame.size()) != frame.size())
      continue;
    std::string text(size, '\0');
    if (ZSTD_decompress(text.data(), text.size(), frame.data(), frame.size()) != size || !text.ends_with('\n')) continue;
    text.pop_back();
    const auto fields = object_in(std::string_view(text).substr(text.rfind('\n') + 1));
    return fields && is_true(*fields, "end");
  }
  return false;
}

void file_splitter::take(std::string_view more) {
  if (is_lost_) return;
  pending_ += more;
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(ZSTD_createDCtx(), ZSTD_freeDCtx);
  std::string_view rest = pending_;
  while (!rest.empty()) {
    const auto size = ZSTD_findFrameCompressedSize(rest.data(), rest.size());
    if (ZSTD_isError(size) != 0) {
      is_lost_ = ZSTD_getErrorCode(size) != ZSTD_error_srcSize_wrong ||
                 rest.size() > ZSTD_compressBound(file_reader::frame_text_bytes_max);
      break;
    }
    if (offset_ != 0 && begins_file(context.get(), rest.substr(0, size))) offsets_.push_back(offset_);
    offset_ += size;
    rest.remove_prefix(size);
  }
  pending_.erase(0, is_lost_ ? pending_.size() : pending_.size() - rest.size());
}

std::string printable(std::string_view text) {
  std::string shown(text);
  std::replace_if(shown.begin(), shown.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return shown;
}

std::string_view to_string(file_kind kind) {
  return kind == file_kind::full ? "full" : kind == file_kind::changes ? "changes" : "rescue";
}

key_record record_of(kv::listed_key item) {
  return {key_event::set,
          std::move(item.key),
          std::move(item.value),
          item.revision,
          item.expires_at_ms,
          item.modified,
          item.is_of_session,
          {},
          0};
}

key_record record_of(const kv::key_change& change) {
  auto what = key_event::set;
  if (change.is_extension) what = key_event::extended;
  if (change.kind == kv::change_kind::deleted || change.kind == kv::change_kind::expired) what = key_event::deleted;
  return {what, change.key, change.value, change.revision, change.expires_at_ms, change.modified, change.is_of_session, {}, 0};
}

kv::listed_key listed(key_record record) {
  return {std::move(record.key), std::move(record.value), record.revision,
          record.expires_at_ms,  record.modified,         record.is_of_session};
}

// --- writing ------------------------------------------------------------------------------------------------------

struct file_writer::packer {
  ZSTD_CCtx* context = ZSTD_createCCtx();
  std::string packed;

  packer() {
    ZSTD_CCtx_setParameter(context, ZSTD_c_compressionLevel, packing_level);
    ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1);
  }
  packer(const packer&) = delete;
  packer& operator=(const packer&) = delete;
  ~packer() { ZSTD_freeCCtx(context); }
};

file_writer::file_writer(const file_head& head, sink take)
    : packer_(std::make_unique<packer>()), take_(std::move(take)), text_(json::to_line(fields_of(head)) + "\n") {}

file_writer::~file_writer() = default;

std::optional<error> file_writer::put(const kv::listed_key& item) {
  json::append_key(text_, item);
  return end_line();
}

std::optional<error> file_writer::put(const file_line& line) {
  const auto* key = std::get_if<key_record>(&line);
  if (key != nullptr && key->what == key_event::set && key->promised.empty()) return put(listed(*key));
  text_ += std::visit([](const auto& record) { return json::to_line(fields_of(record)); }, line);
  return end_line();
}

std::optional<error> file_writer::finish() {
  json::value line;
  line["end"] = true;
  line["lines"] = lines_;
  text_ += json::to_line(line) + "\n";
  return pack();
}

std::optional<error> file_writer::end_line() {
  ++lines_;
  text_ += '\n';
  return text_.size() < frame_text_bytes ? std::nullopt : pack();
}

std::optional<error> file_writer::pack() {
  auto& packed = packer_->packed;
  packed.resize(ZSTD_compressBound(text_.size()));
  const auto size = ZSTD_compress2(packer_->context, packed.data(), packed.size(), text_.data(), text_.size());
  if (ZSTD_isError(size) != 0) return error{errc::internal, std::string("zstd: ") + ZSTD_getErrorName(size)};
  text_.clear();
  bytes_ += size;
  return take_(std::string_view(packed).substr(0, size));
}

// --- reading ------------------------------------------------------------------------------------------------------

struct file_reader::unpacker {
  ZSTD_DCtx* context = ZSTD_createDCtx();
  std::string room = std::string(ZSTD_DStreamOutSize(), '\0');

  unpacker() = default;
  unpacker(const unpacker&) = delete;
  unpacker& operator=(const unpacker&) = delete;
  ~unpacker() { ZSTD_freeDCtx(context); }
};

file_reader::file_reader(source next, std::size_t text_bytes_max)
    : unpacker_(std::make_unique<unpacker>()), next_(std::move(next)), text_bytes_max_(text_bytes_max) {}

file_reader::~file_reader() = default;

error file_reader::damaged(const std::string& what) const {
  // A checksum covers a whole frame, so only the beginning of that frame is known.
  const auto where = offset_ == 0 ? "" : " after byte " + std::to_string(offset_);
  return {errc::data_corrupted, "the backup is damaged" + where + ": " + what};
}

// Unpacks the next frame. Returns false at the end of the file.
result<bool> file_reader::unpack() {
  text_.clear();
  text_at_ = 0;
  offset_ = next_offset_;
  for (bool has_begun = false;;) {
    if (packed_at_ == packed_.size()) {
      auto more = next_();
      if (!more) return more.error();
      if (more->empty()) return has_begun ? result<bool>(damaged("it ends too early")) : result<bool>(false);
      packed_ = std::move(*more);
      packed_at_ = 0;
    }
    has_begun = true;
    ZSTD_inBuffer in{packed_.data(), packed_.size(), packed_at_};
    ZSTD_outBuffer out{unpacker_->room.data(), unpacker_->room.size(), 0};
    const auto left = ZSTD_decompressStream(unpacker_->context, &out, &in);
    next_offset_ += in.pos - packed_at_;
    packed_at_ = in.pos;
    if (ZSTD_isError(left) != 0) {
      if (offset_ == 0 && lines_ == 0 && ZSTD_getErrorCode(left) == ZSTD_error_prefix_unknown)
        return foreign("this is no backup; name a file that \"backup\" has written");
      return damaged(ZSTD_getErrorName(left));
    }
    if (text_.size() + out.pos > text_bytes_max_) return damaged("a part of it is larger than any that is written");
    text_.append(unpacker_->room.data(), out.pos);
    if (left == 0) return true;
  }
}

// Returns the next line without its end; nullopt at the end of the file.
result<std::optional<std::string_view>> file_reader::next_text() {
  while (text_at_ == text_.size()) {
    const auto is_there = unpack();
    if (!is_there) return is_there.error();
    if (!*is_there) return std::optional<std::string_view>();
  }
  const auto end = text_.find('\n', text_at_);
  if (end == std::string::npos) return damaged("a line has no end");
  const auto line = std::string_view(text_).substr(text_at_, end - text_at_);
  text_at_ = end + 1;
  return std::optional(line);
}

result<file_head> file_reader::read_head() {
  const auto text = next_text();
  if (!text) return text.error();
  if (!*text) return foreign("the file is empty; name one that \"backup\" has written");
  return head_of(**text);
}

result<std::optional<file_line>> file_reader::next() {
  if (has_ended_) return std::optional<file_line>();
  const auto text = next_text();
  if (!text) return text.error();
  if (!*text) {
    has_ended_ = KAHUNA_PLANTED("backup.end_not_checked");
    if (has_ended_) return std::optional<file_line>();
    return damaged("its last line is missing; the backup was cut short");
  }
  if (auto key = json::read_key(**text); key && !key->key.empty()) {
    ++lines_;
    return std::optional<file_line>(record_of(std::move(*key)));
  }
  const auto fields = object_in(**text);
  if (!fields) return damaged("a line is no JSON object");
  if (!is_true(*fields, "end")) {
    auto line = line_of(*fields);
    if (!line) return damaged("line " + std::to_string(lines_ + 2) + " can't be understood");
    ++lines_;
    return line;
  }
  std::uint64_t lines = 0;
  if (!take_number(*fields, "lines", lines) || lines != lines_)
    return damaged("it has " + std::to_string(lines_) + " lines, and had " + std::to_string(lines));
  const auto more = next_text();
  if (!more) return more.error();
  if (*more) return damaged("something follows its last line");
  has_ended_ = true;
  return std::optional<file_line>();
}

}  // namespace kahuna::backup
