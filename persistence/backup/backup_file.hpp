// The file of a backup: JSON lines, packed with zstd.
//
//   {"kahuna":"backup","version":1,"needs":[],"kind":"full","cluster":"530d1dd70db5968b","program":"0.1.0","prefix":"",
//    "partitions":16,"as_of":"117669005913030658"}
//   {"key":"services/auth/i1","value":"10.0.0.7:8080","revision":3,"expires":1763860000123,"modified":"117669005913030600"}
//   {"access_base64":"…"}                                       the users and roles, in a backup of all keys
//   {"end":true,"lines":1206}                                   the number of lines before this one
//
// A file of changes has `from` in its head, and besides keys:
//
//   {"key":"services/auth/i2","deleted":true,"revision":4,"modified":"…"}               deleted or expired
//   {"key":"services/auth/i1","extended":true,"revision":3,"expires":1763860900000,"modified":"…"}
//
// It has the users and roles if they have changed since the previous file. The head may also have the time at which the cluster
// was formed, the version of its users, its settings, and the ranges of keys that are `omitted` or `compared` (file_head). A
// file that omits keys needs "omitted", since an older reader would take these keys for deleted.
//
// The changes of one key are in the order of their commits. The file of a stopped node's data directory (kind `rescue`) also
// has the end of each partition's log, in its head; keys that a transaction was about to write, with the transaction's name;
// and a line for each commit that was decided:
//
//   {"key":"a","value":"1","revision":7,"modified":"0","promised":"117669005913030000-1f-2","decided_in":3}
//   {"decided":"117669005913030000-1f-2","partition":3,"modified":"117669005913030100"}
//
// Keys of etcd's clients (core/api/etcd_state.hpp) come before all others; in a file of changes, in the order of their
// revisions. The head has the revision of their key space:
//
//   {"etcd_key":"a","value":"1","create_revision":2,"mod_revision":4,"version":2,"lease":77,"lease_ttl":60,"modified":"…"}
//   {"etcd_key":"b","deleted":true,"mod_revision":5,"modified":"…"}
//
// The text is cut into zstd frames of about a MiB, each of whole lines and with a checksum: so `zstdcat` shows it, and damage
// is found before a line is used. A reader ignores unknown fields, and refuses a file whose `needs` names something unknown. A
// file without its last line is incomplete, and refused.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/access/access_record.hpp"
#include "core/api/etcd_state.hpp"
#include "core/api/operation.hpp"
#include "core/base/errc.hpp"
#include "core/base/range_set.hpp"
#include "core/routing/history_setting.hpp"
#include "core/routing/leader_setting.hpp"

namespace kahuna::backup {

enum class file_kind : std::uint8_t {
  full,     // every key as of a moment
  changes,  // what has changed from one moment to another
  rescue,   // the data directory of a stopped node
};

// The last entry of a replica's log.
struct log_end {
  std::uint32_t partition = 0;
  std::uint64_t term = 0;
  std::uint64_t index = 0;
  timestamp stamp{};  // of the last write; 0 in files of earlier releases
  // Any this many replicas together have every acknowledged write; 0: this copy is no replica. Earlier releases do not say.
  std::optional<std::uint64_t> needed{};

  friend bool operator==(const log_end&, const log_end&) = default;
};

struct file_head {
  file_kind kind = file_kind::full;
  std::string cluster{};  // its id, hexadecimal
  std::string program{};  // the version that wrote the file
  std::string prefix{};   // of all keys in it; empty: it is a backup of everything
  std::uint32_t partitions = 0;
  timestamp as_of{};               // the file has everything up to here
  timestamp from{};                // of changes: everything after this
  bool is_read_only = false;       // the cluster took no writes from `as_of` on
  std::vector<log_end> logs{};     // of `rescue`
  std::int64_t etcd_revision = 0;  // of the keys of etcd's clients; 0: there were never any

  // Files of earlier releases have none of the following fields.
  std::uint64_t formed_at_ms = 0;   // Unix time at which the cluster was formed; 0: unknown
  timestamp restored_from{};        // the moment of the backup that was restored into the cluster; 0: none is known
  std::uint64_t users_version = 0;  // of the users and roles, which are in this file or an earlier one; 0: none were read
  bool lacks_users = false;         // the cluster has logins, but the user who made the backup was no administrator
  bool is_secured = false;          // the cluster has logins
  routing::history_setting history{};
  routing::leader_choice leaders = routing::leader_choice::automatic;
  std::uint32_t node = 0;  // of `rescue`: the member's number
  range_set omitted{};     // the state at `as_of` lacks these keys, because their rules leave them out of backups
  // Of changes: the file does not have the history of these keys, but only how they differ from the previous file
  // (derived_changes.hpp).
  range_set compared{};
  bool is_etcd_compared = false;

  friend bool operator==(const file_head&, const file_head&) = default;
};

// Whether nothing shows that two files are from different clusters. A cluster that is formed again with the same members has
// the id of its predecessor, so only the time of formation tells them apart.
bool is_same_cluster(const file_head& one, const file_head& other);

enum class key_event : std::uint8_t { set, deleted, extended };

struct key_record {
  key_event what = key_event::set;
  std::string key{};
  shared_bytes value{};  // of `set`
  std::int64_t revision = kv::no_revision;
  std::uint64_t expires_at_ms = 0;  // of `set` and `extended`: Unix time; 0 = never
  timestamp modified{};
  bool is_of_session = false;
  std::string promised{};        // the transaction that was about to do this; empty: the change is done
  std::uint32_t decided_in = 0;  // of `promised`: the partition that knows whether the transaction committed

  friend bool operator==(const key_record&, const key_record&) = default;
};

// The commit of a transaction was decided.
struct decision_record {
  std::string transaction{};
  timestamp committed{};
  std::uint32_t partition = 0;  // whose log has the decision

  friend bool operator==(const decision_record&, const decision_record&) = default;
};

// These begin key_record::promised for a transaction that has reserved its keys. The participant's line only names the key,
// and has the time of the reservation. The anchor's line has the write.
inline constexpr const char* reserved_mark = "reserved:";
inline constexpr const char* decided_mark = "decided:";

using file_line = std::variant<key_record, access::access_record, decision_record, kv::etcd_record>;

key_record record_of(kv::listed_key item);
key_record record_of(const kv::key_change& change);
kv::listed_key listed(key_record record);

// Writes a file in order. After an error the file is of no use.
class file_writer {
 public:
  // Stores the next bytes of the file; returns the error if it can't.
  using sink = std::function<std::optional<error>(std::string_view bytes)>;

  file_writer(const file_head& head, sink take);
  ~file_writer();

  std::optional<error> put(const kv::listed_key& item);
  std::optional<error> put(const file_line& line);
  // Gives the sink all lines so far.
  std::optional<error> end_frame() { return text_.empty() ? std::nullopt : pack(); }
  // Adds the last line. Nothing may follow.
  std::optional<error> finish();

  std::uint64_t lines() const { return lines_; }  // without the first and the last one
  std::uint64_t bytes() const { return bytes_; }  // given to the sink

 private:
  std::optional<error> end_line();
  std::optional<error> pack();

  struct packer;
  std::unique_ptr<packer> packer_;
  sink take_;
  std::string text_;
  std::uint64_t lines_ = 0;
  std::uint64_t bytes_ = 0;
};

// Reads a file in order. Errors: data_corrupted (damaged or cut short), invalid_argument (no backup, or one of a later
// release); those of the source.
class file_reader {
 public:
  // Returns the next bytes of the file, in any number; empty: the file has ended.
  using source = std::function<result<std::string>()>;

  static constexpr std::size_t frame_text_bytes_max = 256 << 20;

  explicit file_reader(source next, std::size_t text_bytes_max = frame_text_bytes_max);
  ~file_reader();

  // To be called first.
  result<file_head> read_head();
  // Returns the next line; nullopt after the last one.
  result<std::optional<file_line>> next();

  std::uint64_t lines() const { return lines_; }  // read so far, without the first and the last one

 private:
  result<bool> unpack();
  result<std::optional<std::string_view>> next_text();
  error damaged(const std::string& what) const;

  struct unpacker;
  std::unique_ptr<unpacker> unpacker_;
  source next_;
  std::size_t text_bytes_max_;
  std::string packed_;         // read and not unpacked
  std::size_t packed_at_ = 0;  // of these, the number that are unpacked
  std::uint64_t offset_ = 0;   // of the frame in `text_`, in the file
  std::uint64_t next_offset_ = 0;
  std::string text_;  // of one frame
  std::size_t text_at_ = 0;
  std::uint64_t lines_ = 0;
  bool has_ended_ = false;
};

// Whether these bytes from the end of a file have its last line. It is much cheaper than reading the file. The answer is also
// false if the bytes begin after the start of the last frame.
bool has_last_line(std::string_view tail);

// Finds where files begin that were written one after another, as into a pipe. It holds one frame at a time. Bytes that are no
// frame stay with the file before them, and so does everything after them.
class file_splitter {
 public:
  void take(std::string_view more);
  const std::vector<std::uint64_t>& offsets() const { return offsets_; }

 private:
  std::vector<std::uint64_t> offsets_{0};
  std::string pending_;       // the beginning of a frame
  std::uint64_t offset_ = 0;  // of that frame
  bool is_lost_ = false;
};

// Replaces each byte that is not printable ASCII by a question mark, so that a terminal does not obey text from a file.
std::string printable(std::string_view text);

// "full", "changes", "rescue".
std::string_view to_string(file_kind kind);

}  // namespace kahuna::backup
