#include "core/etcd/checks.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/etcd/key_state.hpp"

namespace kahuna::etcd {

namespace {

std::optional<failure> check_operations(const txn_request& asked, std::size_t allowed);

std::optional<failure> check_operation(const request_op& op, std::size_t allowed) {
  if (op.request_range) return why_invalid(*op.request_range);
  if (op.request_put) return why_invalid(*op.request_put);
  if (op.request_delete_range) return why_invalid(*op.request_delete_range);
  if (op.request_txn) return check_operations(*op.request_txn, allowed);
  return failure::key_not_found;
}

std::optional<failure> check_operations(const txn_request& asked, std::size_t allowed) {
  const auto most = std::max({asked.compare.size(), asked.success.size(), asked.failure.size()});
  if (most > allowed) return failure::too_many_operations;
  for (const auto& one : asked.compare)
    if (one.key.empty()) return failure::key_not_provided;
  for (const auto* branch : {&asked.success, &asked.failure})
    for (const auto& op : *branch)
      if (const auto wrong = check_operation(op, allowed - most)) return wrong;
  return std::nullopt;
}

// The keys that a branch's operations write, inner txns included. As in etcd, a range with the end "\0" counts as empty: a txn
// may delete all keys from some key on, and put one of them.
struct written {
  std::set<std::string> puts{};
  std::map<std::string, std::string> deletes{};  // ranges that do not overlap: the end by the first key

  bool deletes_key(const std::string& key) const {
    const auto after = deletes.upper_bound(key);
    return after != deletes.begin() && key < std::prev(after)->second;
  }
  void add_delete(std::string first, std::string end) {
    if (end <= first) return;
    auto at = deletes.upper_bound(first);
    if (at != deletes.begin() && std::prev(at)->second >= first) first = (--at)->first;
    for (; at != deletes.end() && at->first <= end; at = deletes.erase(at)) end = std::max(end, at->second);
    deletes.emplace(std::move(first), std::move(end));
  }
  // Returns false if the key would be written twice.
  bool add_put(const std::string& key) { return !deletes_key(key) && puts.insert(key).second; }
};

// A txn may put each key once, and may not delete it before that. The two branches of an inner txn exclude each other.
std::optional<written> written_by(const std::vector<request_op>& branch) {
  written all;
  for (const auto& op : branch)
    if (const auto& gone = op.request_delete_range)
      all.add_delete(gone->key, gone->range_end.empty() ? gone->key + '\0' : gone->range_end);
  for (const auto& op : branch) {
    if (!op.request_txn) continue;
    auto then = written_by(op.request_txn->success), otherwise = written_by(op.request_txn->failure);
    if (!then || !otherwise) return std::nullopt;
    // Each level of a chain of inner txns would copy everything again.
    if (then->puts.size() + then->deletes.size() < otherwise->puts.size() + otherwise->deletes.size()) then.swap(otherwise);
    if (all.puts.empty() && all.deletes.empty()) {
      all = std::move(*then);
      all.puts.merge(otherwise->puts);
      for (const auto& [first, end] : otherwise->deletes) all.add_delete(first, end);
      continue;
    }
    for (const auto& key : then->puts)
      if (!all.add_put(key)) return std::nullopt;
    for (const auto& key : otherwise->puts) {
      if (all.deletes_key(key)) return std::nullopt;
      if (!all.puts.insert(key).second && !then->puts.contains(key)) return std::nullopt;
    }
    for (const auto* inner : {&*then, &*otherwise})
      for (const auto& [first, end] : inner->deletes) all.add_delete(first, end);
  }
  for (const auto& op : branch)
    if (op.request_put && !all.add_put(op.request_put->key)) return std::nullopt;
  return all;
}

// Limits comparisons and operations, inner ones included: more than any program needs, and few enough to be decoded.
constexpr std::size_t parts_max = operations_max * operations_max;

// Returns false if there are more than `left`.
bool count_parts(std::string_view txn, int depth, std::size_t& left) {
  protobuf::field_reader parts(txn);
  while (parts.next()) {
    if (left-- == 0) return false;
    if (parts.number() == 1 || depth == protobuf::depth_max) continue;
    protobuf::field_reader operation(parts.bytes());
    while (operation.next())
      if (operation.number() == 4 && !count_parts(operation.bytes(), depth + 1, left)) return false;
  }
  return true;
}

}  // namespace

bool has_too_many_parts(std::string_view txn) {
  auto left = parts_max;
  return !count_parts(txn, 0, left);
}

std::optional<failure> why_invalid(const range_request& asked) {
  return asked.key.empty() ? std::optional(failure::key_not_provided) : std::nullopt;
}

std::optional<failure> why_invalid(const put_request& asked) {
  if (asked.key.empty()) return failure::key_not_provided;
  if (asked.ignore_value && !asked.value.empty()) return failure::value_provided;
  if (asked.ignore_lease && asked.lease != 0) return failure::lease_provided;
  return std::nullopt;
}

std::optional<failure> why_invalid(const delete_range_request& asked) {
  return asked.key.empty() ? std::optional(failure::key_not_provided) : std::nullopt;
}

std::optional<failure> why_invalid(const txn_request& asked) {
  if (const auto wrong = check_operations(asked, operations_max)) return wrong;
  if (!written_by(asked.success) || !written_by(asked.failure)) return failure::duplicate_key;
  return std::nullopt;
}

}  // namespace kahuna::etcd
