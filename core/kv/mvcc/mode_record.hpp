// The replicated mode of a partition: the newest version of kv::mode_key.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "core/api/mode_operation.hpp"
#include "core/api/version.hpp"
#include "core/base/errc.hpp"

namespace kahuna::kv {

struct mode_record {
  partition_mode mode = partition_mode::open;
  std::uint64_t guest = 0;  // the client that restores or moves the cluster
  backup_times backups{};
  timestamp verification{};  // the newest one that was begun
  verification_result verified{};
  standby_state standby{};

  friend bool operator==(const mode_record&, const mode_record&) = default;
};

std::string encode_mode_record(const mode_record& record);
// nullopt: not a record.
std::optional<mode_record> decode_mode_record(std::string_view bytes);

// Without a version the partition is open. Error: data_corrupted.
result<mode_record> mode_record_of(const std::optional<version>& newest);

// Returns why the request is refused; then nothing of it is done.
std::optional<error> refusal_of(const mode_record& record, const mode_request& asked, std::uint64_t client);
// `stamp`: of the version that will hold the record.
mode_record changed_by(mode_record record, const mode_request& asked, std::uint64_t client, timestamp stamp);

}  // namespace kahuna::kv
