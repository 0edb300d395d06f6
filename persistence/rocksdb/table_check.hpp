// Reads one table file of RocksDB from the disk, and checks the checksums of all its blocks.
//
// It bypasses the store's block cache, and the page cache where the file system allows that. A cached copy would hide damage on
// the disk, and the check would push out what clients read.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "core/base/errc.hpp"

namespace kahuna::persistence {

// `go_on` is called with the size of each read, and may wait; false ends the check. Errors: data_corrupted (the file is damaged
// or missing, or the disk cannot read it), unavailable (the check was ended, or failed for another reason).
std::optional<error> check_table(const std::string& path, const std::function<bool(std::size_t bytes)>& go_on);

}  // namespace kahuna::persistence
