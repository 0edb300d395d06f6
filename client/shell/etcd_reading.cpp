#include "client/shell/etcd_reading.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "client/internal/answers.hpp"
#include "core/base/key_range.hpp"
#include "core/base/protobuf.hpp"
#include "core/routing/hash_slices.hpp"
#include "persistence/backup/etcd_keys.hpp"

namespace kahuna::shell {

namespace {

const std::string all_from_there(1, '\0');

// One final slash of a bucket's name is optional.
key_selection without_slash(key_selection range) {
  if (range.kind == kv::watched_kind::bucket && range.name.ends_with('/')) range.name.pop_back();
  return range;
}

kv::etcd_state_request request_for(const key_selection& range, timestamp as_of, timestamp after) {
  kv::etcd_state_request wanted{.key = range.name, .as_of = as_of.value, .after = after.value};
  if (range.kind == kv::watched_kind::key) return wanted;
  if (range.kind == kv::watched_kind::bucket) wanted.key += '/';
  wanted.range_end = range_of_prefix(wanted.key).to;
  if (wanted.range_end.empty()) wanted.range_end = all_from_there;
  if (wanted.key.empty()) wanted.key = all_from_there;
  return wanted;
}

}  // namespace

etcd_reading::etcd_reading(client::client& connection, const key_selection& range, timestamp as_of, timestamp after)
    : connection_(connection), range_(without_slash(range)), wanted_(request_for(range_, as_of, after)) {}

result<std::vector<kv::etcd_record>> etcd_reading::next() {
  while (!has_ended_) {
    auto answer = client::answer_as<kv::etcd_response>(client::wait_for<kv::operation_response>([&](auto done) {
      connection_.submit(kv::etcd_read_request{kv::etcd_method::state, protobuf::encode(wanted_), 0, after_}, std::move(done));
    }));
    if (!answer) return answer.error();
    auto page = protobuf::decode<kv::etcd_state_page>(answer->message.view());
    if (!page) return error{errc::internal, "cannot decode a page of keys of etcd's clients; upgrade this program"};
    // Revision 1 means that no key was written yet.
    revision_ = answer->revision > 1 ? answer->revision : 0;
    after_ = std::move(answer->next);
    has_ended_ = after_.empty();
    if (range_.kind == kv::watched_kind::bucket)
      std::erase_if(page->records, [&](const auto& record) { return routing::bucket_of(record.key) != range_.name; });
    if (!page->records.empty()) return std::move(page->records);
  }
  return std::vector<kv::etcd_record>();
}

backup::key_source etcd_records(client::client& connection, const key_selection& range, timestamp moment) {
  struct place {
    etcd_reading reading;
    std::vector<kv::etcd_record> page{};
    std::size_t at = 0;
    kv::listed_key found{};
  };
  const auto of = std::make_shared<place>(place{etcd_reading(connection, range, moment)});
  return [of]() -> result<const kv::listed_key*> {
    if (of->at == of->page.size()) {
      auto page = of->reading.next();
      if (!page) return page.error();
      if (page->empty()) return nullptr;
      of->page = std::move(*page);
      of->at = 0;
    }
    of->found = backup::listed_record(of->page[of->at++]);
    return &of->found;
  };
}

}  // namespace kahuna::shell
