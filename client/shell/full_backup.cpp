#include "client/shell/full_backup.hpp"

#include <algorithm>
#include <utility>

#include "client/internal/answers.hpp"

namespace kahuna::shell {

result<std::unique_ptr<full_backup>> full_backup::begin(client::client& connection, backup::file_head& head, timestamp as_of,
                                                        std::uint32_t page_keys) {
  head.kind = backup::file_kind::full;
  head.from = {};
  auto made = std::make_unique<full_backup>();
  made->connection_ = &connection;
  made->prefix_ = head.prefix;
  made->omitted_ = head.omitted;
  made->page_keys_ = page_keys;
  made->own_ = connection.read_prefix(head.prefix, {.limit = page_keys, .as_of = as_of});
  auto keys = made->next_keys();
  if (!keys) return keys.error();
  made->first_keys_ = std::move(*keys);
  head.as_of = made->own_->moment();
  auto& of_etcd = made->of_etcd_.emplace(connection, etcd_range(head), head.as_of);
  of_etcd.change_limit(page_keys);
  auto records = of_etcd.next();
  if (!records) return records.error();
  made->first_records_ = std::move(*records);
  head.etcd_revision = of_etcd.revision();
  return made;
}

result<std::vector<kv::listed_key>> full_backup::next_keys() {
  if (auto first = std::exchange(first_keys_, std::nullopt)) return std::move(*first);
  return client::wait_for<result<std::vector<kv::listed_key>>>([&](auto done) { own_->next(std::move(done)); });
}

result<bool> full_backup::put_page(backup::file_writer& lines) {
  if (of_etcd_) {
    auto first = std::exchange(first_records_, std::nullopt);
    auto records = first ? result<std::vector<kv::etcd_record>>(std::move(*first)) : of_etcd_->next();
    if (!records) return records.error();
    for (auto& record : *records)
      if (auto failure = lines.put(backup::file_line(std::move(record)))) return std::move(*failure);
    if (!records->empty()) return true;
    of_etcd_.reset();
  }
  const auto keys = next_keys();
  if (!keys) return keys.error();
  for (const auto& key : *keys)
    if (!is_among(omitted_, key.key))
      if (auto failure = lines.put(key)) return std::move(*failure);
  if (keys->empty()) return false;
  pass_over_omitted(keys->back().key);
  return true;
}

// A reading begins after a key, and no key is the last one of a range. So the new reading may still meet some omitted keys.
void full_backup::pass_over_omitted(const std::string& last) {
  const auto range = std::ranges::find_if(omitted_, [&](const key_range& one) { return one.contains(last); });
  if (range == omitted_.end() || range->to.empty() || range->to.back() == '\1') return;
  auto after = range->to;
  after.back() = static_cast<char>(static_cast<unsigned char>(after.back()) - 1);
  after += '\xff';
  if (after > last) own_ = connection_->read_prefix(prefix_, {.limit = page_keys_, .after = after, .as_of = own_->moment()});
}

void full_backup::change_limit(std::uint32_t page_keys) {
  page_keys_ = page_keys;
  of_etcd_ ? of_etcd_->change_limit(page_keys) : own_->change_limit(page_keys);
}

}  // namespace kahuna::shell
