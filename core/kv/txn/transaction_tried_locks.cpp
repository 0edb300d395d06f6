// Takes the locks of a step in few rounds, however many keys it has.
//
// A step that locks ahead waits only for the first of its keys that it lacks. Then it tries all others at once. It keeps those
// before the first one that is not free, and gives the later ones back before it waits again. So it never waits out of order.
#include <algorithm>
#include <iterator>
#include <utility>

#include "core/kv/txn/transaction_manager_core.hpp"

namespace kahuna::kv {

void transaction_manager_core::ask_each(transaction& t, const std::deque<participant_read>& reads, reserve_mode mode) {
  std::map<partition_id, participant_reserve> parts;
  for (const auto& read : reads) parts[routing::partition_of_key(options_.slices, read.key)].reads.push_back(read);
  for (auto& [partition, part] : parts) {
    part.mode = mode;
    part.may_restart = false;
    t.touched.insert(partition);
    call c(purpose::read, t.header.id, partition, t.deadline);
    c.op = about(t, partition, std::move(part));
    send(std::move(c));
  }
}

void transaction_manager_core::took_tried(transaction& t, const participant_reserve& asked, std::vector<read_answer> found) {
  for (std::size_t i = 0; i < std::min(found.size(), asked.reads.size()); ++i)
    t.tried[{asked.reads[i].space, asked.reads[i].key}] = std::move(found[i]);
  if (std::ranges::any_of(t.calls, [&](std::uint64_t token) { return calls_.at(token).what == purpose::read; })) return;

  // Those that have wanted these locks have them now. Any other waiter is reported again.
  if (asked.mode == reserve_mode::given_back) {
    t.wounded_at.reset();
    t.is_wanted = t.must_not_wait = false;
  }
  auto& line = t.lines.front();
  while (!line.empty()) {
    auto got = t.tried.extract({line.front().space, line.front().key});
    if (got.empty()) break;
    const auto read = std::move(line.front());
    line.pop_front();
    if (read.lock != lock_demand::none) note_locked(t, got.key());
    if (!keep_key(t, routing::partition_of_key(options_.slices, read.key), read, std::move(got.mapped()))) return;
    --t.missing;
  }
  if (t.missing == 0) return run(t);
  // A key that an earlier step has locked stays locked.
  std::deque<participant_read> later;
  std::ranges::copy_if(line, std::back_inserter(later), [&](const participant_read& read) {
    const auto known = t.keys.find({read.space, read.key});
    return t.tried.contains({read.space, read.key}) && (known == t.keys.end() || known->second.lock == lock_demand::none);
  });
  t.tried.clear();
  later.empty() ? ask_next(t, 0) : ask_each(t, later, reserve_mode::given_back);
}

}  // namespace kahuna::kv
