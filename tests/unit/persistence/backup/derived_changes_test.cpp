#define CAF_SUITE derived_changes
#include "persistence/backup/derived_changes.hpp"

#include <memory>
#include <string>
#include <vector>

#include "caf/test/unit_test.hpp"
#include "core/routing/history_rules.hpp"
#include "persistence/backup/etcd_keys.hpp"
#include "persistence/backup/saved_state.hpp"
#include "persistence/backup/shortfall.hpp"
#include "tests/unit/persistence/backup/backup_files_in_memory.hpp"

using namespace kahuna;
using namespace kahuna::backup;

namespace {

key_source source_of_keys(std::vector<kv::listed_key> keys) {
  return [keys = std::move(keys), at = std::make_shared<std::size_t>(0)]() -> result<const kv::listed_key*> {
    return *at < keys.size() ? &keys[(*at)++] : nullptr;
  };
}

// A full backup at 1 s, and files of changes that each end one second later.
struct growing_chain {
  std::vector<std::string> files;

  file_head next_head() const {
    return {.kind = files.empty() ? file_kind::full : file_kind::changes,
            .as_of = timestamp_at(1000 * (files.size() + 1)),
            .from = timestamp_at(1000 * files.size())};
  }

  void add(const std::vector<file_line>& lines) { files.push_back(testing::written(next_head(), lines)); }

  void derive(std::vector<kv::listed_key> present, saved_keys which = saved_keys::own) {
    std::string file;
    const auto head = next_head();
    file_writer lines(head, [&](std::string_view bytes) {
      file += bytes;
      return std::nullopt;
    });
    const auto keys = source_of_keys(std::move(present));
    CAF_REQUIRE(!(which == saved_keys::own ? put_derived_changes(lines, head, state(0, which), keys)
                                           : put_derived_etcd_changes(lines, head, state(0, which), keys)));
    derived = lines.lines();
    lines.finish();
    files.push_back(file);
  }

  key_source state(std::uint64_t at_ms, saved_keys which) const {
    const auto open = [this](std::size_t number) -> result<std::unique_ptr<file_reader>> {
      auto reader = testing::reader_of(files[number]);
      CAF_REQUIRE(static_cast<bool>(reader->read_head()));
      return reader;
    };
    return [all = std::make_shared<saved_state>(open, files.size(), timestamp_at(at_ms), "", which)] { return all->next(); };
  }

  std::string text_at(std::uint64_t at_ms, saved_keys which = saved_keys::own) const {
    const auto keys = which == saved_keys::own ? state(at_ms, which) : with_values(state(at_ms, which));
    std::string text;
    for (auto key = keys(); key && *key != nullptr; key = keys())
      text += (*key)->key + '=' + (*key)->value.str() + ((*key)->is_of_session ? "s" : "") +
              ((*key)->expires_at_ms != 0 ? '@' + std::to_string((*key)->expires_at_ms) : "") + ' ';
    return text;
  }

  std::uint64_t derived = 0;
};

kv::listed_key key_with(std::string key, std::string value, std::int64_t revision = 0, std::uint64_t expires_at_ms = 0,
                        bool is_of_session = false) {
  return {std::move(key), shared_bytes(std::move(value)), revision, expires_at_ms, timestamp_at(1), is_of_session};
}

kv::etcd_record etcd_key_with(std::string key, std::string value, std::int64_t revision) {
  return {.key = std::move(key), .value = std::move(value), .create_revision = 2, .mod_revision = revision, .version = 1};
}

}  // namespace

CAF_TEST(derived changes take effect together at the moment of their file) {
  growing_chain chain;
  chain.add({record_of(key_with("a", "1")), record_of(key_with("b", "1")), record_of(key_with("c", "1", 0, 9000)),
             record_of(key_with("d", "1")), record_of(key_with("e", "1"))});
  chain.derive({key_with("a", "2", 1), key_with("c", "1", 0, 9500), key_with("d", "1", 0, 0, true), key_with("e", "1"),
                key_with("f", "1")});
  CAF_CHECK_EQUAL(chain.derived, 5u);
  CAF_CHECK_EQUAL(chain.text_at(1999), "a=1 b=1 c=1@9000 d=1 e=1 ");
  CAF_CHECK_EQUAL(chain.text_at(2000), "a=2 c=1@9500 d=1s e=1 f=1 ");
}

CAF_TEST(a key that counts its revisions anew does not get an old extension) {
  growing_chain chain;
  chain.add({record_of(key_with("a", "1", 0, 1500))});
  chain.add({key_record{.what = key_event::extended, .key = "a", .revision = 0, .expires_at_ms = 2500}});
  chain.derive({key_with("a", "2")});
  CAF_CHECK_EQUAL(chain.text_at(2200), "a=1@2500 ");
  CAF_CHECK_EQUAL(chain.text_at(3000), "a=2 ");
}

CAF_TEST(changes are derived for the keys of etcd too and only once) {
  growing_chain chain;
  chain.add({etcd_key_with("a", "1", 2), etcd_key_with("b", "1", 3)});
  for (const auto lines : {2u, 0u}) {
    chain.derive({listed_record(etcd_key_with("a", "2", 4))}, saved_keys::etcd);
    CAF_CHECK_EQUAL(chain.derived, lines);
  }
  CAF_CHECK_EQUAL(chain.text_at(1999, saved_keys::etcd), "a=1 b=1 ");
  CAF_CHECK_EQUAL(chain.text_at(2000, saved_keys::etcd), "a=2 ");
}

CAF_TEST(a head has the rules and the ranges and says what each moment lacks) {
  const std::vector<routing::history_rule> rules{{"a/", 0, 1000, false}, {"a/b/", 3, 0, true}, {"\xff", 0, 5, true}};
  const file_head full{
      .as_of = timestamp_at(1000), .history = {.rules = rules}, .omitted = routing::keys_without_backups(rules)};
  const file_head changes{.kind = file_kind::changes,
                          .as_of = timestamp_at(2000),
                          .from = full.as_of,
                          .compared = union_of(full.omitted, {range_of_prefix("\xff")}),
                          .is_etcd_compared = true};
  for (const auto& head : {full, changes}) {
    const auto read = testing::reader_of(testing::written(head, {}))->read_head();
    CAF_CHECK(read && *read == head);
  }
  const archive found({{"full", full}, {"changes", changes}});
  const auto notes = [&](std::uint64_t at_ms, const std::string& prefix) {
    std::string text;
    for (const auto& note : notes_on(shortfall_at(found, {0, 1}, timestamp_at(at_ms)), {range_of_prefix(prefix)}, false))
      text += note.substr(0, note.find(", ")) + "; ";
    return text;
  };
  const std::string lacks = "the backup lacks the keys under a/ (but not a/b/); ";
  CAF_CHECK_EQUAL(notes(1000, ""), lacks);
  CAF_CHECK_EQUAL(notes(1500, ""), lacks + "the keys under ? are as of the previous backup; ");
  CAF_CHECK_EQUAL(notes(1500, "a/b/"), "");
  CAF_CHECK_EQUAL(notes(2000, ""), "");
  CAF_CHECK_EQUAL(notes_on(found).size(), 2u);
}
