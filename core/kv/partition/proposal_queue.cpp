#include "core/kv/partition/proposal_queue.hpp"

#include <utility>

#include "core/base/check.hpp"

namespace kahuna::kv {

const std::shared_ptr<write_batch>& proposal_queue::open(timestamp stamp) {
  if (!is_open()) open_ = std::make_shared<write_batch>();
  open_->stamp = stamp;
  return open_;
}

proposal_number proposal_queue::reach(timestamp moment, timestamp stamp) {
  if (is_open() || closed_.empty() || closed_.back().batch->stamp < moment) open(stamp);
  return last();
}

version* proposal_queue::replaceable_version(const std::string& key) {
  const auto [place, is_new] = replaceable_.try_emplace(key, open_->mutations.size());
  return is_new ? nullptr : &open_->mutations[place->second].version;
}

std::shared_ptr<const write_batch> proposal_queue::close() {
  closed_bytes_ += open_bytes_;
  closed_.push_back({std::exchange(open_, nullptr), std::exchange(open_bytes_, 0)});
  replaceable_.clear();
  return closed_.back().batch;
}

const std::shared_ptr<const write_batch>& proposal_queue::first() const {
  KAHUNA_CHECK(!closed_.empty(), applied_);
  return closed_.front().batch;
}

std::shared_ptr<const write_batch> proposal_queue::take_first() {
  auto batch = first();
  closed_bytes_ -= closed_.front().bytes;
  closed_.pop_front();
  ++applied_;
  return batch;
}

}  // namespace kahuna::kv
