// The changes of keys whose history does not reach back to the previous backup. They are derived from a comparison of that
// backup with the cluster. Pure.
//
// All derived changes have the moment of their file. So an earlier moment of that file has these keys exactly as the previous
// backup has them, and never has a part of a transaction on them.
#pragma once

#include <functional>
#include <optional>

#include "core/base/range_set.hpp"
#include "persistence/backup/backup_file.hpp"
#include "persistence/backup/difference.hpp"

namespace kahuna::backup {

// Returns those keys of the source that are in the ranges.
key_source keys_among(key_source keys, range_set ranges);

// Writes the lines that turn the saved keys into the present ones. Errors: those of the sources and of the file.
std::optional<error> put_derived_changes(file_writer& lines, const file_head& head, const key_source& saved,
                                         const key_source& present);
// The same for keys of etcd's clients, as listed_record() returns them.
std::optional<error> put_derived_etcd_changes(file_writer& lines, const file_head& head, key_source saved, key_source present);

}  // namespace kahuna::backup
