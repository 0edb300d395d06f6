// What backups lack because of the cluster's rules of history, and the sentences that say so. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "core/base/range_set.hpp"
#include "persistence/backup/archive.hpp"

namespace kahuna::backup {

// How the keys that are restored for a moment differ from those that the cluster had then.
struct shortfall {
  range_set omitted{};  // these keys are missing
  range_set older{};    // these keys are as of `older_as_of`
  bool is_etcd_older = false;
  timestamp older_as_of{};
};

// `chain`: the result of archive::files_for() for the moment.
shortfall shortfall_at(const archive& found, const std::vector<std::size_t>& chain, timestamp as_of);

// Returns the sentences that concern these keys, and the keys of etcd's clients if `with_etcd` is set.
std::vector<std::string> notes_on(const shortfall& lacking, const range_set& keys, bool with_etcd);
// Returns the sentences that concern any moment of the archive.
std::vector<std::string> notes_on(const archive& found);

// "the keys under app/ (but not app/config/), redis0:". At least one of the two arguments must select keys.
std::string name_keys(const range_set& keys, bool with_etcd = false);

}  // namespace kahuna::backup
