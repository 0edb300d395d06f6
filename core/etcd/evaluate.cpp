#include "core/etcd/evaluate.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "core/etcd/checks.hpp"
#include "core/etcd/errors.hpp"
#include "core/etcd/range.hpp"

namespace kahuna::etcd {

namespace {

// The other requests of its partition wait while a request is evaluated. Only a Range outside of a txn is read in pages.
constexpr std::size_t keys_looked_at_max = 100'000;
// Of keys and values that comparisons and operations read. Those that are deleted count a quarter, since they are read once.
constexpr std::size_t bytes_looked_at_max = 64 << 20;
// Of the values that puts with `ignore_value` write again, before the last of them: they go into the log entry too.
constexpr std::size_t rewritten_bytes_max = 3 << 20;
// Reading so many bytes takes about as long as finding a key, and counts as one in a slice.
constexpr std::size_t bytes_for_key = 2 << 10;

std::size_t bytes_of(const key_value& one) { return one.key.size() + one.value.size(); }

template <class Number>
int order_of(const Number& a, const Number& b) {
  return a < b ? -1 : b < a ? 1 : 0;
}

bool holds(const compare& one, const key_value& found) {
  int order = 0;
  switch (one.target) {
    case compare_target::version:
      order = order_of(found.version, one.version.value_or(0));
      break;
    case compare_target::create:
      order = order_of(found.create_revision, one.create_revision.value_or(0));
      break;
    case compare_target::mod:
      order = order_of(found.mod_revision, one.mod_revision.value_or(0));
      break;
    case compare_target::value:
      order = order_of<std::string_view>(found.value, one.value ? std::string_view(*one.value) : std::string_view());
      break;
    case compare_target::lease:
      order = order_of(found.lease, one.lease.value_or(0));
      break;
  }
  switch (one.result) {
    case compare_result::equal:
      return order == 0;
    case compare_result::greater:
      return order > 0;
    case compare_result::less:
      return order < 0;
    case compare_result::not_equal:
      return order != 0;
  }
  return true;
}

}  // namespace

// A single operation is evaluated as a txn with only that one. The functions return false after a failure, which sets `why_`,
// and at the end of a slice. In that case the same call continues at `place_`.
class sliced_evaluation::evaluator {
 public:
  evaluator(kv::etcd_method method, std::string_view message, const key_space& space)
      : method_(method), space_(space), current_(space.newest(), written_) {
    if (method == kv::etcd_method::put)
      decode(message, asked_.success.emplace_back().request_put.emplace());
    else if (method == kv::etcd_method::delete_range)
      decode(message, asked_.success.emplace_back().request_delete_range.emplace());
    else if (has_too_many_parts(message))
      fail(error_of(failure::too_many_operations));
    else
      decode(message, asked_);
  }

  std::optional<result<evaluation>> go_on(std::size_t keys) {
    keys_left_ = keys;
    const bool is_done = !why_ && choose() && run();
    if (why_) return *why_;
    if (!is_done) return std::nullopt;
    return evaluation{encoded_answer(), std::move(changes_)};
  }

 private:
  template <class Request>
  void decode(std::string_view message, Request& into) {
    auto decoded = protobuf::decode<Request>(message);
    if (const auto wrong = decoded ? why_invalid(*decoded) : std::optional(failure::malformed))
      fail(error_of(*wrong));
    else
      into = std::move(*decoded);
  }

  std::string encoded_answer() const {
    if (method_ == kv::etcd_method::txn) return protobuf::encode(answer_);
    const auto& part = answer_.responses.front();
    return part.response_put ? protobuf::encode(*part.response_put) : protobuf::encode(*part.response_delete_range);
  }

  // Chooses the branches of the txn and of the inner ones, in order, before any operation is done.
  bool choose() {
    while (!to_choose_.empty()) {
      const auto& txn = *to_choose_.back();
      bool holds_all = true;
      for (; holds_all && compared_ < txn.compare.size(); ++compared_)
        if (keys_left_ == 0 || !judge(txn.compare[compared_], holds_all)) return false;
      compared_ = 0;
      to_choose_.pop_back();
      branches_.push_back(holds_all);
      const auto& chosen = holds_all ? txn.success : txn.failure;
      for (auto op = chosen.rbegin(); op != chosen.rend(); ++op)
        if (op->request_txn) to_choose_.push_back(op->request_txn.get());
      if (to_choose_.empty()) return plan();
    }
    return true;
  }

  // Lists the operations that will be done, and checks them.
  bool plan() {
    std::size_t branch = 0;
    add_parts(asked_, branch, answer_);
    for (const auto& [op, answer] : parts_)
      if (op->request_put && !check_put(*op->request_put)) return false;
    for (const auto& [op, answer] : parts_)
      if (const auto wrong = op->request_range ? why_not_at(op->request_range->revision, space_) : std::nullopt)
        return fail(*wrong);
    return true;
  }

  void add_parts(const txn_request& asked, std::size_t& branch, txn_response& answer) {
    answer.succeeded = branches_[branch++];
    const auto& chosen = answer.succeeded ? asked.success : asked.failure;
    answer.responses.resize(chosen.size());
    for (std::size_t i = 0; i < chosen.size(); ++i) {
      auto& part = answer.responses[i];
      if (!chosen[i].request_txn) {
        parts_.emplace_back(&chosen[i], &part);
        continue;
      }
      part.response_txn = std::make_unique<txn_response>();
      part.response_txn->header.emplace();
      add_parts(*chosen[i].request_txn, branch, *part.response_txn);
    }
  }

  // Of two faults, etcd reports another one for a put in a txn than for one alone.
  bool check_put(const put_request& asked) {
    return method_ == kv::etcd_method::txn ? check_present(asked) && check_lease(asked)
                                           : check_lease(asked) && check_present(asked);
  }

  bool run() {
    const auto run_part = [&](const auto& asked, auto& answer) {
      if (!answer) answer.emplace();
      if (!evaluate(asked, *answer)) return false;
      if (method_ == kv::etcd_method::txn) answer->header = header();
      return true;
    };
    for (; parts_done_ < parts_.size(); ++parts_done_) {
      if (keys_left_ == 0) return false;
      const auto [op, answer] = parts_[parts_done_];
      const bool is_done =
          op->request_range ? run_part(*op->request_range, answer->response_range)
          : op->request_put ? run_part(*op->request_put, answer->response_put)
                            : !op->request_delete_range || run_part(*op->request_delete_range, answer->response_delete_range);
      if (!is_done) return false;
    }
    return true;
  }

  bool evaluate(const put_request& asked, put_response& answer) {
    auto before = find(asked.key);
    if (!before) return false;
    auto& found = *before;
    key_value made{asked.key, next_revision(), next_revision(), 1, asked.value, asked.lease};
    if (found) {
      made.create_revision = found->create_revision;
      made.version = found->version + 1;
      if (asked.ignore_value && rewritten_bytes_ > rewritten_bytes_max) return fail(error_of(failure::request_too_large));
      if (asked.ignore_value) rewritten_bytes_ += (made.value = found->value).size();
      if (asked.prev_kv && !add_to_answer(*found)) return false;
      if (asked.ignore_lease) made.lease = found->lease;
    }
    if (found) hidden_bytes_ += bytes_of(*found);
    const auto lease_before = found ? found->lease : 0;
    if (asked.prev_kv) answer.prev_kv = std::move(found);
    return change({asked.key, std::move(made), lease_before});
  }

  bool evaluate(const delete_range_request& asked, delete_range_response& answer) {
    const auto range = range_of(asked.key, asked.range_end);
    if (place_.empty() && !pass_written(range)) return false;
    return walk(current_, range, [&](key_value&& one) {
      const auto bytes = bytes_of(one);
      hidden_bytes_ += bytes;
      ++answer.deleted;
      if (!asked.prev_kv) return look(bytes / 4) && change({std::move(one.key), std::nullopt, one.lease});
      if (!add_to_answer(one) || !look(bytes / 4) || !change({one.key, std::nullopt, one.lease})) return false;
      answer.prev_kvs.push_back(std::move(one));
      return true;
    });
  }

  bool evaluate(const range_request& asked, range_response& answer) {
    const bool is_first = place_.empty();
    if (is_first && !pass_written(range_of(asked.key, asked.range_end))) return false;
    if (is_first) page_bytes_ = 0;
    // A page is cut once it has reached a limit, so each has one more than is left.
    const auto keys_allowed = keys_looked_at_max - std::min(looked_at_, keys_looked_at_max);
    const auto bytes_allowed = bytes_looked_at_max - bytes_looked_at_ + 1;
    const page_limits limits{std::min(keys_allowed, keys_left_), answer_bytes_max - answer_bytes_ - page_bytes_ + 1,
                             std::min(bytes_allowed, std::min(keys_left_, keys_looked_at_max) * bytes_for_key)};
    std::unique_ptr<key_state> then;
    if (asked.revision > 0 && asked.revision != space_.revision()) {
      auto found = space_.at(asked.revision);
      if (!found) return fail(found.error());
      then = std::move(*found);
    }
    const key_state& present = asked.revision > 0 ? space_.newest() : current_;
    auto page = evaluate_range(asked, then ? *then : present, place_, limits, 0, nullptr);
    if (!page) return fail(page.error());
    place_ = std::move(page->next);
    const bool is_at_limit =
        page->keys_looked_at == keys_allowed || page->bytes >= limits.bytes || page->bytes_looked_at >= bytes_allowed;
    if (!place_.empty() && is_at_limit) return fail(error_of(failure::answer_too_large));
    page_bytes_ += page->bytes;
    spend(page->keys_looked_at, page->bytes_looked_at);
    std::ranges::move(page->answer.kvs, std::back_inserter(answer.kvs));
    answer.more = answer.more || page->answer.more;
    answer.count = page->answer.count;
    if (!look_at(page->keys_looked_at, page->bytes_looked_at) || !place_.empty()) return false;
    if (!is_first && is_sorted(asked)) finish_range(asked, answer);
    return std::ranges::all_of(answer.kvs, [&](const key_value& one) { return add_to_answer(one); });
  }

  // Visits the keys of the range, as long as `visit` returns true.
  template <class Visit>
  bool walk(const key_state& state, key_range range, const Visit& visit) {
    const bool is_one_key = range.is_one_key();
    if (!place_.empty()) range.from = std::exchange(place_, {}) + '\0';
    const auto visit_in_slice = [&](key_value&& found) {
      spend(1, bytes_of(found));
      auto last = keys_left_ == 0 && !is_one_key ? found.key : std::string();
      if (!visit(std::move(found))) return false;
      place_ = std::move(last);
      return place_.empty();
    };
    if (const auto damage = state.walk(range, visit_in_slice, &place_)) fail(*damage);
    return !why_ && place_.empty();
  }

  // A put that keeps the value or the lease needs a key that has them.
  bool check_present(const put_request& asked) {
    if (!asked.ignore_value && !asked.ignore_lease) return true;
    const auto found = find(asked.key);
    return found && (*found || fail(error_of(failure::key_not_found)));
  }

  bool check_lease(const put_request& asked) {
    return asked.lease == 0 || space_.has_lease(asked.lease) || fail(error_of(failure::lease_not_found));
  }

  std::int64_t next_revision() const { return space_.revision() + 1; }
  // The revision after the operations so far.
  std::int64_t revision() const { return changes_.empty() ? space_.revision() : next_revision(); }
  response_header header() const { return {.revision = revision()}; }

  bool fail(error reason) {
    why_ = std::move(reason);
    return false;
  }

  void spend(std::size_t keys, std::size_t bytes) { keys_left_ -= std::min(keys_left_, keys + bytes / bytes_for_key); }

  // These count what a request costs while it is evaluated. They return false beyond the limits.
  bool look_at(std::size_t keys, std::size_t bytes) {
    looked_at_ += keys;
    bytes_looked_at_ += bytes;
    return (looked_at_ <= keys_looked_at_max && bytes_looked_at_ <= bytes_looked_at_max) ||
           fail(error_of(failure::request_too_large));
  }
  bool look(std::size_t bytes) { return look_at(1, bytes); }
  bool add_to_answer(const key_value& one) {
    answer_bytes_ += bytes_of(one);
    return answer_bytes_ <= answer_bytes_max || fail(error_of(failure::answer_too_large));
  }
  // A walk over the range also reads the former versions of the keys that this request has written, without showing them.
  bool pass_written(const key_range& range) {
    for (auto at = written_.lower_bound(range.from); at != written_.end() && range.contains(at->first); ++at)
      if (!look(hidden_bytes_ / written_.size())) return false;
    return true;
  }

  result<std::optional<key_value>> find(const std::string& key) {
    auto found = current_.find(key);
    if (!found) why_ = found.error();
    if (found && *found) spend(0, bytes_of(**found));
    if (found && *found && !look_at(0, bytes_of(**found))) return *why_;
    return found;
  }

  bool change(key_change one) {
    changed_bytes_ += entry_bytes_of(one);
    if (one.key.size() > key_bytes_max || changed_bytes_ > space_.changed_bytes_max())
      return fail(error_of(failure::request_too_large));
    if (parts_done_ + 1 < parts_.size()) written_[one.key] = one.put;
    changes_.push_back(std::move(one));
    return true;
  }

  bool judge(const compare& one, bool& is_true) {
    if (place_.empty()) has_compared_key_ = false;
    const bool is_done = walk(space_.newest(), range_of(one.key, one.range_end), [&](key_value&& found) {
      has_compared_key_ = true;
      is_true = holds(one, found);
      return look(bytes_of(found)) && is_true;
    });
    // An absent key has no value to compare with, and 0 for everything else.
    if (!has_compared_key_) is_true = one.target != compare_target::value && holds(one, {});
    return is_done;
  }

  const kv::etcd_method method_;
  const key_space& space_;
  txn_request asked_;
  txn_response answer_;
  std::vector<key_change> changes_;
  std::optional<error> why_;

  std::vector<const txn_request*> to_choose_{&asked_};  // the next one is the last
  std::size_t compared_ = 0;                            // of its comparisons
  bool has_compared_key_ = false;
  std::vector<bool> branches_;
  std::vector<std::pair<const request_op*, response_op*>> parts_;
  std::size_t parts_done_ = 0;
  std::string place_;  // not empty: where the last slice has ended in a range
  std::size_t keys_left_ = 0;
  std::size_t page_bytes_ = 0;  // of the present range's pages

  layered_state::changes written_;
  const layered_state current_;
  std::size_t changed_bytes_ = 0;
  std::size_t rewritten_bytes_ = 0;
  std::size_t hidden_bytes_ = 0;  // of the former versions of the keys in written_
  std::size_t looked_at_ = 0;
  std::size_t bytes_looked_at_ = 0;
  std::size_t answer_bytes_ = 0;
};

sliced_evaluation::sliced_evaluation(kv::etcd_method method, std::string_view message, const key_space& space)
    : evaluator_(std::make_unique<evaluator>(method, message, space)) {}

sliced_evaluation::~sliced_evaluation() = default;

std::optional<result<evaluation>> sliced_evaluation::go_on(std::size_t keys) { return evaluator_->go_on(keys); }

std::size_t entry_bytes_of(const key_change& change) {
  constexpr std::size_t record_bytes = 64;  // besides its name and value
  const auto escapes =
      static_cast<std::size_t>(std::ranges::count_if(change.key, [](char c) { return c == '\0' || c == '\1'; }));
  const auto lease = change.put ? change.put->lease : 0;
  const std::size_t marks = lease == change.lease_before ? 0u : lease == 0 || change.lease_before == 0 ? 1u : 2u;
  return (1 + marks) * (record_bytes + change.key.size() + escapes) + change.key.size() +
         (change.put ? change.put->value.size() : 0);
}

std::optional<error> why_not_at(std::int64_t revision, const key_space& space) {
  if (revision == 0) return std::nullopt;
  if (revision > space.revision()) return error_of(failure::future_revision);
  if (revision < space.compacted()) return error_of(failure::compacted);
  return std::nullopt;
}

}  // namespace kahuna::etcd
