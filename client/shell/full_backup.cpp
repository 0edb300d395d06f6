#include "client/shell/full_backup.hpp"

#include <utility>

#include "client/internal/answers.hpp"

namespace kahuna::cli {

result<std::unique_ptr<full_backup>> full_backup::begin(client::client& connection, backup::file_head& head, timestamp as_of,
                                                        std::uint32_t page_keys) {
  head.kind = backup::file_kind::full;
  head.from = {};
  auto made = std::make_unique<full_backup>();
  made->own_ = connection.read_prefix(head.prefix, {.limit = page_keys, .as_of = as_of, .is_as_of_now = as_of == timestamp{}});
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
    if (auto failure = lines.put(key)) return std::move(*failure);
  return !keys->empty();
}

void full_backup::change_limit(std::uint32_t page_keys) {
  of_etcd_ ? of_etcd_->change_limit(page_keys) : own_->change_limit(page_keys);
}

}  // namespace kahuna::cli
