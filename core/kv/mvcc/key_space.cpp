#include "core/kv/mvcc/key_space.hpp"

#include <utility>

#include "core/kv/mvcc/operations/operations.hpp"

namespace kahuna::kv {

namespace {

template <class Request>
read_outcome evaluate_newest(key_space& keys, const Request& request, std::uint64_t now_ms) {
  const auto found = keys.readable(request.key, value_bytes_wanted(request), now_ms);
  if (!found) return {found.error()};
  return {kv::evaluate(request, found->newest, found->judged_ms), passed_expiry_ms(found->newest, found->judged_ms)};
}

template <class Request>
read_outcome evaluate_list(key_space& keys, const Request& request, std::uint64_t now_ms) {
  const auto prefix = prefix_of(request);
  const auto view = keys.open_view(prefix, request.view, now_ms);
  if (!view) return {view.error()};
  if (request.view.visible != timestamp{})
    if (auto lost = keys.why_view_is_lost(keys_read_by(request), *view)) return {std::move(*lost)};
  auto page = kv::evaluate(request, keys.versions(), *view);
  if (!page) return {page.error()};
  const auto& response = page->response;
  const auto& needed_after = request.is_reversed ? request.after : response.continue_after;
  if (needs_next_page(response, request.limit))
    if (auto refusal = keys.keep_view(keys_read_by(request), prefix, needed_after, *view, now_ms)) return {std::move(*refusal)};
  return {std::move(page->response), page->expired_ms};
}

}  // namespace

read_keys keys_read_by(const get_by_bucket_request& request) {
  return {keys_between(prefix_of(request), request.after, request.before), request.bucket.size() + 1};
}

read_keys keys_read_by(const scan_by_prefix_request& request) {
  return {keys_between(request.prefix, request.after, request.before)};
}

read_outcome evaluate_read(key_space& keys, const get_request& request, std::uint64_t now_ms) {
  if (!request.at_revision) return evaluate_newest(keys, request, now_ms);
  const auto found = keys.at_revision(request.key, *request.at_revision);
  if (!found) return {found.error()};
  return {answer_from_history(*found)};
}

read_outcome evaluate_read(key_space& keys, const exists_request& request, std::uint64_t now_ms) {
  return evaluate_newest(keys, request, now_ms);
}

read_outcome evaluate_read(key_space& keys, const get_by_bucket_request& request, std::uint64_t now_ms) {
  return evaluate_list(keys, request, now_ms);
}

read_outcome evaluate_read(key_space& keys, const scan_by_prefix_request& request, std::uint64_t now_ms) {
  return evaluate_list(keys, request, now_ms);
}

}  // namespace kahuna::kv
