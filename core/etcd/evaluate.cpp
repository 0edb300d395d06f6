#include "core/etcd/evaluate.hpp"

#include <algorithm>
#include <utility>

#include "core/etcd/checks.hpp"
#include "core/etcd/errors.hpp"
#include "core/etcd/range.hpp"

namespace kahuna::etcd {

namespace {

// A request is evaluated in one step, which blocks its partition meanwhile. Only a Range outside of a txn is read in pages.
constexpr std::size_t keys_looked_at_max = 100'000;
// Of keys and values that comparisons and operations read. Those that are deleted count a quarter, since they are read once.
constexpr std::size_t bytes_looked_at_max = 64 << 20;
// Of the values that puts with `ignore_value` write again, before the last of them: they go into the log entry too.
constexpr std::size_t rewritten_bytes_max = 3 << 20;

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

// Evaluates one request. After a failure the functions return false, and the evaluation ends.
class evaluator {
 public:
  explicit evaluator(const key_space& space) : space_(space), current_(space.newest(), written_) {}

  std::optional<error> why{};
  std::vector<key_change> changes{};

  bool put(const put_request& asked, put_response& answer) {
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

  bool erase(const delete_range_request& asked, delete_range_response& answer) {
    const auto range = range_of(asked.key, asked.range_end);
    if (!pass_written(range)) return false;
    std::vector<key_value> found;
    std::size_t name_bytes = 0;
    const auto damage = current_.walk(range, [&](key_value&& one) {
      const auto bytes = bytes_of(one);
      hidden_bytes_ += bytes;
      if (asked.prev_kv && !add_to_answer(one)) return false;
      if (!asked.prev_kv) std::string().swap(one.value);
      if ((name_bytes += one.key.size()) > space_.changed_bytes_max()) return fail(error_of(failure::request_too_large));
      found.push_back(std::move(one));
      return look(bytes / 4);
    });
    if (damage) return fail(*damage);
    if (why) return false;
    answer.deleted = static_cast<std::int64_t>(found.size());
    for (const auto& one : found)
      if (!change({one.key, std::nullopt, one.lease})) return false;
    if (asked.prev_kv) answer.prev_kvs = std::move(found);
    return true;
  }

  bool read(const range_request& asked, range_response& answer) {
    if (!pass_written(range_of(asked.key, asked.range_end))) return false;
    // A page is cut once it has reached a limit, so each has one more than is left.
    const page_limits limits{keys_looked_at_max - std::min(looked_at_, keys_looked_at_max),
                             answer_bytes_max - answer_bytes_ + 1, bytes_looked_at_max - bytes_looked_at_ + 1};
    result<range_page> page{range_page{}};
    if (asked.revision <= 0) {
      page = evaluate_range(asked, current_, {}, limits, 0, nullptr);
    } else if (asked.revision == space_.revision()) {
      page = evaluate_range(asked, space_.newest(), {}, limits, 0, nullptr);
    } else {
      const auto then = space_.at(asked.revision);
      if (!then) return fail(then.error());
      page = evaluate_range(asked, **then, {}, limits, 0, nullptr);
    }
    if (!page) return fail(page.error());
    if (!page->next.empty()) return fail(error_of(failure::answer_too_large));
    answer = std::move(page->answer);
    looked_at_ += static_cast<std::size_t>(answer.count);
    return std::ranges::all_of(answer.kvs, [&](const key_value& one) { return add_to_answer(one); }) &&
           look_at(0, page->bytes_looked_at);
  }

  // Chooses the branches of this txn and of the inner ones, in order, before any operation is done.
  bool choose(const txn_request& asked, std::vector<bool>& branches) {
    const auto place = branches.size();
    branches.push_back(true);
    for (const auto& one : asked.compare) {
      const auto is_true = judge(one);
      if (!is_true) return false;
      if (!*is_true) {
        branches[place] = false;
        break;
      }
    }
    for (const auto& op : branches[place] ? asked.success : asked.failure)
      if (op.request_txn && !choose(*op.request_txn, branches)) return false;
    return true;
  }

  // Calls `check(op)` for each operation that will be done.
  template <class Check>
  bool check_each(const txn_request& asked, const std::vector<bool>& branches, std::size_t& next, Check check) {
    for (const auto& op : branches[next++] ? asked.success : asked.failure)
      if (op.request_txn ? !check_each(*op.request_txn, branches, next, check) : !check(op)) return false;
    return true;
  }

  bool check_puts(const txn_request& asked, const std::vector<bool>& branches) {
    std::size_t next = 0;
    return check_each(asked, branches, next, [&](const request_op& op) {
      if (!op.request_put) return true;
      return check_present(*op.request_put) && check_lease(*op.request_put);
    });
  }

  bool check_ranges(const txn_request& asked, const std::vector<bool>& branches) {
    std::size_t next = 0;
    return check_each(asked, branches, next, [&](const request_op& op) {
      if (!op.request_range) return true;
      const auto wrong = why_not_at(op.request_range->revision, space_);
      return !wrong || fail(*wrong);
    });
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

  bool run(const txn_request& asked, const std::vector<bool>& branches, std::size_t& next, txn_response& answer) {
    answer.succeeded = branches[next++];
    for (const auto& op : answer.succeeded ? asked.success : asked.failure) {
      auto& part = answer.responses.emplace_back();
      if (!run_part(op, branches, next, part)) return false;
    }
    return true;
  }

 private:
  std::int64_t next_revision() const { return space_.revision() + 1; }
  // The revision after the operations so far.
  std::int64_t revision() const { return changes.empty() ? space_.revision() : next_revision(); }
  response_header header() const { return {.revision = revision()}; }

  bool fail(error reason) {
    why = std::move(reason);
    return false;
  }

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
    if (!found) why = found.error();
    if (found && *found && !look_at(0, bytes_of(**found))) return *why;
    return found;
  }

  bool change(key_change one) {
    changed_bytes_ += entry_bytes_of(one);
    if (one.key.size() > key_bytes_max || changed_bytes_ > space_.changed_bytes_max())
      return fail(error_of(failure::request_too_large));
    written_[one.key] = one.put;
    changes.push_back(std::move(one));
    return true;
  }

  std::optional<bool> judge(const compare& one) {
    bool is_any = false, is_true = true;
    const auto damage = space_.newest().walk(range_of(one.key, one.range_end), [&](key_value&& found) {
      is_any = true;
      is_true = holds(one, found);
      return look(bytes_of(found)) && is_true;
    });
    if (damage) fail(*damage);
    if (why) return std::nullopt;
    // An absent key has no value to compare with, and 0 for everything else.
    return is_any ? is_true : one.target != compare_target::value && holds(one, {});
  }

  bool run_part(const request_op& op, const std::vector<bool>& branches, std::size_t& next, response_op& part) {
    if (op.request_range) {
      auto& answer = part.response_range.emplace();
      if (!read(*op.request_range, answer)) return false;
      answer.header = header();
    } else if (op.request_put) {
      auto& answer = part.response_put.emplace();
      if (!put(*op.request_put, answer)) return false;
      answer.header = header();
    } else if (op.request_delete_range) {
      auto& answer = part.response_delete_range.emplace();
      if (!erase(*op.request_delete_range, answer)) return false;
      answer.header = header();
    } else if (op.request_txn) {
      part.response_txn = std::make_unique<txn_response>();
      part.response_txn->header.emplace();
      return run(*op.request_txn, branches, next, *part.response_txn);
    }
    return true;
  }

  const key_space& space_;
  layered_state::changes written_;
  const layered_state current_;
  std::size_t changed_bytes_ = 0;
  std::size_t rewritten_bytes_ = 0;
  std::size_t hidden_bytes_ = 0;  // of the former versions of the keys in written_
  std::size_t looked_at_ = 0;
  std::size_t bytes_looked_at_ = 0;
  std::size_t answer_bytes_ = 0;
};

template <class Request, class Run>
result<evaluation> evaluate_as(std::string_view message, const key_space& space, Run run) {
  const auto asked = protobuf::decode<Request>(message);
  if (!asked) return error_of(failure::malformed);
  if (const auto wrong = check(*asked)) return error_of(*wrong);
  evaluator one(space);
  evaluation made;
  if (!run(one, *asked, made.answer)) return *one.why;
  made.changes = std::move(one.changes);
  return made;
}

}  // namespace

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

result<evaluation> evaluate(kv::etcd_method method, std::string_view message, const key_space& space) {
  if (method == kv::etcd_method::put)
    return evaluate_as<put_request>(message, space, [](evaluator& one, const put_request& asked, std::string& out) {
      put_response answer;
      if (!one.check_lease(asked) || !one.check_present(asked) || !one.put(asked, answer)) return false;
      out = protobuf::encode(answer);
      return true;
    });
  if (method == kv::etcd_method::delete_range)
    return evaluate_as<delete_range_request>(message, space,
                                             [](evaluator& one, const delete_range_request& asked, std::string& out) {
                                               delete_range_response answer;
                                               if (!one.erase(asked, answer)) return false;
                                               out = protobuf::encode(answer);
                                               return true;
                                             });
  if (has_too_many_parts(message)) return error_of(failure::too_many_operations);
  return evaluate_as<txn_request>(message, space, [](evaluator& one, const txn_request& asked, std::string& out) {
    std::vector<bool> branches;
    if (!one.choose(asked, branches)) return false;
    if (!is_read_only(asked) && !one.check_puts(asked, branches)) return false;
    if (!one.check_ranges(asked, branches)) return false;
    txn_response answer;
    std::size_t next = 0;
    if (!one.run(asked, branches, next, answer)) return false;
    out = protobuf::encode(answer);
    return true;
  });
}

}  // namespace kahuna::etcd
