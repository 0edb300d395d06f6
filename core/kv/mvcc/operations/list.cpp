#include "core/kv/mvcc/operations/operations.hpp"

#include <algorithm>

#include "core/routing/internal_keys.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::kv {

namespace {

using step = version_reader::step;

// Collects a page; knows when it is full and whether anything live comes after it.
class page_builder {
 public:
  page_builder(const read_view& view, std::uint32_t limit, std::size_t bytes_max, bool omits_values)
      : limit_(limit), bytes_max_(bytes_max), omits_values_(omits_values) { page_.response.view = view; }

  step offer(std::string_view key, const version* newest) {
    if (newest == nullptr) return pass(key, nullptr);
    const auto& v = *newest;
    auto& response = page_.response;
    if (!v.is_live(response.view.judged_ms)) {
      if (!v.is_tombstone) page_.expired_ms = std::max(page_.expired_ms, v.expires_at_ms);
      return pass(key, newest);
    }
    const auto omitted = static_cast<std::uint32_t>(omits_values_ ? v.value.size() + unread_bytes_ : 0);
    const auto bytes = key.size() + (omits_values_ ? 0 : v.value.size());
    if (is_full(bytes)) {
      response.has_more = true;
      response.continue_after = response.items.back().key;
      return {version_reader::walk::stop, {}};
    }
    bytes_ += bytes;
    response.items.push_back({std::string(key), omits_values_ ? shared_bytes() : v.value, v.revision, v.expires_at_ms, v.modified, v.is_of_session, omitted});
    return pass(key, newest);
  }

  // Looked at, and not in the answer or already in it.
  step pass(std::string_view key, const version* newest) {
    examined_bytes_ += key.size() + (newest != nullptr ? newest->value.size() : 0);
    if (++examined_ < page_keys_examined_max && examined_bytes_ < page_bytes_examined_max) return {};
    page_.response.continue_after = key;
    return {version_reader::walk::stop, {}};
  }

  // For key_walk::omitted_bytes.
  std::size_t* unread_bytes() { return &unread_bytes_; }

  // `cut`: of the walk.
  list_page take(std::string cut) {
    if (!cut.empty()) page_.response.continue_after = std::move(cut);
    return std::move(page_);
  }

 private:
  bool is_full(std::size_t more) const {
    const auto& items = page_.response.items;
    if (limit_ != 0 && items.size() >= limit_) return true;
    return !items.empty() && bytes_ + more > bytes_max_;
  }

  std::uint32_t limit_;
  std::size_t bytes_max_;
  bool omits_values_;
  std::size_t unread_bytes_ = 0;
  std::size_t bytes_ = 0;
  std::size_t examined_ = 0;
  std::size_t examined_bytes_ = 0;
  list_page page_;
};

template <class List, class Offer>
result<list_page> walk(const version_reader& keys, const List& request, std::size_t bytes_max, const read_view& view, Offer offer) {
  page_builder page(view, request.limit, bytes_max, request.omits_values);
  std::string cut;
  const key_walk asked{keys_between(prefix_of(request), request.after, request.before), view.visible, request.is_reversed, view.judged_ms, &cut,
                       request.omits_values, page.unread_bytes()};
  if (auto damage = keys.walk_range(asked, [&](std::string_view key, const version* newest) { return offer(page, key, newest); })) return *damage;
  return page.take(std::move(cut));
}

step skip_keys_with(std::string_view prefix, bool is_reversed) {
  auto range = range_of_prefix(std::string(prefix));
  return {version_reader::walk::skip_to, std::move(is_reversed ? range.from : range.to)};
}

}  // namespace

version_reader::step skip_reserved_keys() { return skip_keys_with(routing::reserved_prefix, false); }

std::string prefix_of(const get_by_bucket_request& request) { return request.bucket + '/'; }
std::string prefix_of(const scan_by_prefix_request& request) { return request.prefix; }

result<list_page> evaluate(const get_by_bucket_request& request, const version_reader& keys, const read_view& view) {
  const auto prefix = prefix_of(request);
  return walk(keys, request, page_bytes_max, view,
              [&](page_builder& page, std::string_view key, const version* newest) -> step {
                const auto slash = key.find('/', prefix.size());
                if (slash == std::string_view::npos) return page.offer(key, newest);
                // The key is in a bucket below this one, and so is all that starts like it: go past them at once.
                // '0' is the byte after '/'.
                const auto passed = page.pass(key, newest);
                if (passed.what == version_reader::walk::stop) return passed;
                return {version_reader::walk::skip_to, std::string(key.substr(0, slash)) + (request.is_reversed ? '/' : '0')};
              });
}

result<list_page> evaluate(const scan_by_prefix_request& request, const version_reader& keys, const read_view& view) {
  const auto bytes_max = request.page_bytes != 0 && request.page_bytes < page_bytes_max ? request.page_bytes : page_bytes_max;
  auto made = walk(keys, request, bytes_max, view,
              [&](page_builder& page, std::string_view key, const version* newest) -> step {
                const bool is_internal = request.space != durability::etcd && routing::is_hidden(key, request.prefix);
                if (!is_internal && !key.starts_with(routing::reserved_prefix)) return page.offer(key, newest);
                const auto passed = page.pass(key, newest);
                if (passed.what == version_reader::walk::stop) return passed;
                return skip_keys_with(is_internal ? routing::internal_prefix_of(key) : routing::reserved_prefix, request.is_reversed);
              });
  // The name of a reserved key is not for clients, and may be too long for their next request.
  if (made && made->response.continue_after.starts_with(routing::reserved_prefix))
    made->response.continue_after = std::string(routing::reserved_prefix) + (request.is_reversed ? "" : "\xff");
  return made;
}

}  // namespace kahuna::kv
