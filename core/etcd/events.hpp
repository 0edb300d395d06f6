// Reads the events of a range for a watch, from the log of changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/api/etcd_operation.hpp"
#include "core/etcd/stored_state.hpp"

namespace kahuna::etcd {

struct events_page {
  shared_bytes message{};  // encoded events, as in watch_response
  std::int64_t upto = 0;   // all events up to this revision are in the pages so far
  bool is_cut = false;     // more may follow
  // Not 0: the events are only a part of revision `upto` + 1, and the rest begins at this position.
  std::uint32_t position = 0;
};

// Keeps the last page of events, so that watches of the same range share one reading and one copy of it.
class last_events {
 public:
  // Returns the events of revisions `from` to `upto`, which must be stored. The request's position applies to its own first
  // revision.
  result<events_page> read(const kv::partition_store& store, const kv::etcd_watch_request& asked, std::int64_t from,
                           std::int64_t upto);
  // To be called whenever the store has changed, and regularly to free the page.
  void forget() { known_.reset(); }

 private:
  struct reading {
    kv::etcd_watch_request selection;
    std::int64_t upto = 0;
    events_page page;
  };

  std::optional<reading> known_;
};

}  // namespace kahuna::etcd
