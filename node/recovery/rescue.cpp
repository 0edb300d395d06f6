#include "node/recovery/rescue.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <sstream>

#include "config/version.hpp"
#include "core/base/text/formatted.hpp"
#include "core/routing/membership/formation.hpp"
#include "node/recovery/stopped_node.hpp"
#include "persistence/backup/backup_file.hpp"

namespace kahuna::node {

namespace {

std::string text_of(const txn::transaction_id& id) {
  std::ostringstream text;
  text << id;
  return text.str();
}

std::optional<error> write_all(int output, std::string_view bytes) {
  while (!bytes.empty()) {
    const auto count = ::write(output, bytes.data(), bytes.size());
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return error{errc::unavailable, std::string("cannot write the output: ") + std::strerror(errno)};
    bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return std::nullopt;
}

// While a partition's replicas change, a write may have been acknowledged by a majority of the old ones or of the new ones.
std::uint64_t copies_needed(const stopped_node& node, partition_id partition) {
  const auto replicas = routing::replicas_of(node.map(), partition);
  if (!std::ranges::binary_search(replicas, node.id())) return 0;
  const auto& placed = node.map().placements.at(partition.value);
  return replicas.size() - std::min(placed.voters.size(), placed.assigned().size()) / 2;
}

backup::file_head head_of(const stopped_node& node) {
  backup::file_head head;
  head.kind = backup::file_kind::rescue;
  head.cluster = formatted("{:016x}", node.map().cluster_id);
  head.program = config::version;
  head.partitions = node.map().partitions;
  head.formed_at_ms = routing::formed_at_ms(node.map().version);
  head.node = node.id().value;
  head.history = node.map().history;
  head.leaders = node.map().leaders.choice;
  for (const auto& partition : node.partitions()) {
    head.as_of = std::max(head.as_of, partition.stamp);
    head.logs.push_back({partition.id.value, partition.end.term.value, partition.end.index.value, partition.stamp,
                         copies_needed(node, partition.id)});
  }
  return head;
}

std::optional<error> write_promised(const std::vector<kv::intended_write>& writes, const std::string& transaction,
                                    partition_id anchor, backup::file_writer& file) {
  for (const auto& write : writes) {
    if (write.space != kv::durability::persistent) continue;
    const auto& v = write.version;
    const backup::key_record line{v.is_tombstone ? backup::key_event::deleted : backup::key_event::set,
                                  write.key,
                                  v.value,
                                  v.revision,
                                  v.expires_at_ms,
                                  v.modified,
                                  v.is_of_session,
                                  transaction,
                                  anchor.value};
    if (auto failure = file.put(line)) return failure;
  }
  return std::nullopt;
}

// Written before the keys, because transactions may replace some of them.
std::optional<error> write_transactions(const stopped_node& node, backup::file_writer& file) {
  for (const auto& partition : node.partitions()) {
    for (const auto& record : partition.transactions.records) {
      const auto name = text_of(record.id);
      if (auto failure = file.put(backup::decision_record{name, record.committed, partition.id.value})) return failure;
      if (auto failure = write_promised(record.reserved_writes, backup::decided_mark + name, partition.id, file))
        return failure;
    }
    for (auto promise : partition.transactions.prepared) {
      if (promise.is_reservation)
        for (auto& write : promise.writes) {
          write.version.revision = 0;
          write.version.modified = promise.prepared;
        }
      const auto name = (promise.is_reservation ? backup::reserved_mark : "") + text_of(promise.id);
      if (auto failure = write_promised(promise.writes, name, promise.anchor, file)) return failure;
    }
  }
  return std::nullopt;
}

std::optional<start_failure> tell_damage(const stopped_node& node) {
  if (node.damaged().empty()) return std::nullopt;
  std::string numbers;
  for (const auto& [partition, why] : node.damaged()) {
    std::fprintf(stderr, "kahuna-node: %s\n", why.message.c_str());
    numbers += (numbers.empty() ? "" : ", ") + std::to_string(partition.value);
  }
  return start_failure{4, "the output has all partitions but these damaged ones: " + numbers +
                              "; restore it together with the files of other nodes or with a backup"};
}

}  // namespace

std::optional<start_failure> rescue(const std::string& data_dir, int output) {
  if (::isatty(output) == 1) return start_failure{2, "--rescue writes binary data; redirect it to a file: > n1.rescue"};
  const auto opened = stopped_node::open(data_dir);
  if (!opened) return opened.error();
  const auto& node = *opened.value();
  const auto failed = [](const error& e) { return start_failure{e.code == errc::data_corrupted ? 4 : 1, e.message}; };
  auto of_etcd = node.read_etcd();
  if (!of_etcd) return failed(of_etcd.error());
  auto head = head_of(node);
  head.etcd_revision = of_etcd->revision;
  backup::file_writer file(head, [output](std::string_view bytes) { return write_all(output, bytes); });
  for (auto& record : of_etcd->records)
    if (const auto failure = file.put(backup::file_line(std::move(record)))) return failed(*failure);
  if (const auto failure = write_transactions(node, file)) return failed(*failure);
  std::optional<error> unwritten;
  std::uint64_t keys = of_etcd->records.size();
  const auto damage = node.read([&](std::string_view key, const kv::version& v) {
    unwritten = file.put(kv::listed_key{std::string(key), v.value, v.revision, v.expires_at_ms, v.modified, v.is_of_session});
    ++keys;
    return !unwritten;
  });
  if (damage) return failed(*damage);
  if (unwritten) return failed(*unwritten);
  if (const auto failure = file.put(node.access())) return failed(*failure);
  if (const auto failure = file.finish()) return failed(*failure);
  std::fprintf(stderr, "kahuna-node: %llu key%s of %zu partition%s\n", static_cast<unsigned long long>(keys),
               keys == 1 ? "" : "s", node.partitions().size(), node.partitions().size() == 1 ? "" : "s");
  return tell_damage(node);
}

}  // namespace kahuna::node
