#define CAF_SUITE backup_file
#include "persistence/backup/backup_file.hpp"

#include <zstd.h>

#include "caf/test/unit_test.hpp"

#include <fstream>
#include <iterator>

#include "tests/unit/persistence/backup/backup_files_in_memory.hpp"

using namespace kahuna;
using namespace kahuna::backup;
using kahuna::testing::read_whole;
using kahuna::testing::reader_of;
using kahuna::testing::written;

namespace {

file_head some_head() {
  file_head head;
  head.cluster = "530d1dd70db5968b";
  head.program = "0.1.0";
  head.partitions = 16;
  head.as_of = timestamp{117669005913030658};
  head.etcd_revision = 5;
  return head;
}

std::vector<file_line> some_lines() {
  access::access_record users;
  users.version = 3;
  users.users.push_back({.name = "ann", .login = access::verifier{"salt", 14, "stored", "server"}});
  return {
      kv::etcd_record{.key = "a",
                      .value = std::string("\x00\xfe", 2),
                      .create_revision = 2,
                      .mod_revision = 4,
                      .version = 2,
                      .lease = 77,
                      .lease_ttl = 60,
                      .modified = 60},
      kv::etcd_record{.key = "b", .mod_revision = 5, .modified = 61},
      key_record{.key = "a", .value = "1", .revision = 3, .expires_at_ms = 1763860000123, .modified = timestamp{65}},
      key_record{.key = std::string("b\xff"),
                 .value = std::string("\x00\xfe\n", 3),
                 .revision = 0,
                 .modified = timestamp{~std::uint64_t{0} >> 1},
                 .is_of_session = true},
      key_record{.what = key_event::deleted, .key = "c", .revision = 7, .modified = timestamp{70}},
      key_record{
          .what = key_event::extended, .key = "d", .revision = 1, .expires_at_ms = 1763860000999, .modified = timestamp{71}},
      key_record{.key = "e", .value = "2", .revision = 9, .promised = "117669005913030000-1f-2"},
      decision_record{"117669005913030000-1f-2", timestamp{117669005913030100}},
      users};
}

}  // namespace

CAF_TEST(a backup is read the same in pieces of any size) {
  auto head = some_head();
  head.kind = file_kind::changes;
  head.from = timestamp{117669005913000000};
  head.prefix = std::string("p\xff/");
  head.is_read_only = true;
  head.logs = {{0, 5, 100}, {3, 6, 1}};
  const auto file = written(head, some_lines());
  for (const std::size_t step : {1u, 7u, 100'000u}) {
    const auto found = read_whole(*reader_of(file, step));
    CAF_REQUIRE(found.has_value());
    CAF_CHECK(found->head == head);
    CAF_CHECK(found->lines == some_lines());
  }
}

CAF_TEST(a file with many frames and a large value is read whole) {
  std::vector<file_line> lines;
  for (int i = 0; i < 3'000; ++i)
    lines.push_back(key_record{.key = "k" + std::to_string(10'000 + i),
                               .value = std::string(i == 1'500 ? 2 << 20 : 1'000, static_cast<char>('a' + i % 26))});
  const auto found = read_whole(*reader_of(written(some_head(), lines), 10'000));
  CAF_REQUIRE(found.has_value());
  CAF_CHECK(found->lines == lines);
}

CAF_TEST(each flipped bit is noticed or changes nothing) {
  const auto file = written(some_head(), some_lines());
  const auto whole = read_whole(*reader_of(file));
  for (std::size_t at = 0; at < file.size(); ++at)
    for (int bit = 0; bit < 8; ++bit) {
      auto damaged = file;
      damaged[at] = static_cast<char>(damaged[at] ^ (1 << bit));
      const auto found = read_whole(*reader_of(damaged));
      if (found && !(found->head == whole->head && found->lines == whole->lines)) CAF_FAIL("byte " << at << " bit " << bit);
    }
}

CAF_TEST(each file that is cut short is refused) {
  const auto file = written(some_head(), some_lines());
  for (std::size_t size = 0; size < file.size(); ++size)
    if (read_whole(*reader_of(file.substr(0, size)))) CAF_FAIL("a backup of " << size << " bytes of " << file.size());
  // Whole frames without the last one.
  std::string pieces;
  file_writer writer(some_head(), [&](std::string_view bytes) {
    pieces.append(bytes);
    return std::nullopt;
  });
  writer.put(kv::listed_key{"k", std::string(2 << 20, 'v'), 0, 0, {}, false});
  CAF_CHECK(!pieces.empty());
  const auto found = read_whole(*reader_of(pieces));
  CAF_REQUIRE(!found.has_value());
  CAF_CHECK_EQUAL(found.error().code, errc::data_corrupted);
  CAF_CHECK(read_whole(*reader_of(file + file)).has_value() == false);
}

CAF_TEST(a file that is no backup is refused as invalid and not as damaged) {
  for (const std::string text : {"", "hello", "{\"key\":\"a\",\"value\":\"1\"}\n"}) {
    const auto found = read_whole(*reader_of(text));
    CAF_REQUIRE(!found.has_value());
    CAF_CHECK_EQUAL(found.error().code, errc::invalid_argument);
  }
}

// KAHUNA_REWRITE=1 writes the files of this release again.
CAF_TEST(later releases read the files of this release) {
  const std::string path = KAHUNA_SOURCE_DIR "/tests/golden/level-5/backup.zst";
  if (std::getenv("KAHUNA_REWRITE") != nullptr) std::ofstream(path, std::ios::binary) << written(some_head(), some_lines());
  std::ifstream in(path, std::ios::binary);
  const std::string file((std::istreambuf_iterator<char>(in)), {});
  const auto found = read_whole(*reader_of(file));
  CAF_REQUIRE(found.has_value());
  CAF_CHECK(found->head == some_head());
  CAF_CHECK(found->lines == some_lines());
}

CAF_TEST(the head keeps the identity and the settings of the cluster) {
  file_head head;
  head.formed_at_ms = 1'777'636'800'000;
  head.restored_from = timestamp{7};
  head.users_version = 3;
  head.lacks_users = head.is_secured = true;
  head.history = {0, 60'000, {{"a/", 0, 5, true, true}}, true};
  head.leaders = routing::leader_choice::gather;
  head.logs = {{1, 2, 3, timestamp{4}}};
  const auto read = testing::read_whole(*testing::reader_of(testing::written(head, {})));
  CAF_CHECK(read && read->head == head);
}

CAF_TEST(the end of a file is found without reading the rest) {
  const key_record large{.key = "k", .value = std::string(1 << 20, 'v'), .revision = 0};
  const auto file = testing::written({}, {large, large, key_record{.key = "l", .revision = 0}});
  CAF_CHECK(has_last_line(file));
  CAF_CHECK(has_last_line(std::string_view(file).substr(10)));
  for (std::size_t size = 0; size < file.size(); ++size) CAF_REQUIRE(!has_last_line(std::string_view(file).substr(0, size)));
  const auto small = testing::written({}, {});
  const auto joined = small + file + small + "rest";
  for (const std::size_t step : {std::size_t{3}, std::size_t{1000}, joined.size()}) {
    file_splitter splitter;
    for (std::size_t at = 0; at < joined.size(); at += step) splitter.take(std::string_view(joined).substr(at, step));
    CAF_CHECK((splitter.offsets() == std::vector<std::uint64_t>{0, small.size(), small.size() + file.size()}));
  }
}

CAF_TEST(control characters of a file are not printed) {
  const std::string text = R"({"kahuna":"backup","version":2,"program":"9\u001b[2J\u009b"})"
                           "\n";
  std::string file(ZSTD_compressBound(text.size()), '\0');
  file.resize(ZSTD_compress(file.data(), file.size(), text.data(), text.size(), 1));
  const auto head = testing::reader_of(file)->read_head();
  CAF_REQUIRE(!head.has_value());
  CAF_CHECK(head.error().message.find("(9?[2J" + std::string(2, '?') + ")") != std::string::npos);
}
