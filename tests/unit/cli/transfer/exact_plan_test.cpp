#define CAF_SUITE exact_plan
#include "cli/transfer/exact_plan.hpp"

#include "caf/test/unit_test.hpp"

using namespace kahuna;
using namespace kahuna::cli;

namespace {

constexpr std::uint64_t plan_time_ms = 1'000'000;

key_line file_line(std::string key, std::string value = "v", std::uint64_t expires_at_ms = 0) {
  return {.key = std::move(key), .value = std::move(value), .expires_at_ms = expires_at_ms};
}

kv::listed_key cluster_key(std::string key, std::string value = "v", std::uint64_t expires_at_ms = 0,
                           bool is_of_session = false) {
  return {.key = std::move(key), .value = value, .revision = 7, .expires_at_ms = expires_at_ms, .is_of_session = is_of_session};
}

// "set 1 3, delete b c"
std::string planned(const std::vector<key_line>& lines, const std::vector<kv::listed_key>& keys) {
  const auto source_of = [](const std::vector<kv::listed_key>& all) {
    return [&all, at = std::size_t{0}]() mutable -> result<const kv::listed_key*> {
      return at == all.size() ? nullptr : &all[at++];
    };
  };
  std::vector<kv::listed_key> listed;
  listed.reserve(lines.size());
  for (const auto& line : lines) listed.push_back(listed_line(listed.size() + 1, line));
  const auto plan = plan_exactly(source_of(listed), source_of(keys), plan_time_ms);
  CAF_REQUIRE(plan.has_value());
  std::string text = "set";
  for (const auto line : plan->lines) text += " " + std::to_string(line);
  text += ", delete";
  for (const auto& deletion : plan->deletions) {
    CAF_CHECK_EQUAL(deletion.if_revision.value_or(-1), 7);
    text += " " + deletion.key;
  }
  return text;
}

std::string why_not_whole(const std::vector<key_line>& lines) {
  whole_export_check check;
  for (const auto& line : lines)
    if (const auto wrong = check.take(line)) return wrong->message;
  const auto found = check.finish();
  return found ? "" : found.error();
}

key_line marked(key_line line, std::uint64_t keys, std::string prefix = "") {
  line.mark = export_mark{std::move(prefix), keys};
  return line;
}

}  // namespace

CAF_TEST(what differs is set and what the file lacks is deleted) {
  CAF_CHECK_EQUAL(planned({file_line("b"), file_line("c"), file_line("d", "new")},
                          {cluster_key("a"), cluster_key("b"), cluster_key("d"), cluster_key("e")}),
                  "set 2 3, delete a e");
  CAF_CHECK_EQUAL(planned({file_line("a")}, {}), "set 1, delete");
  CAF_CHECK_EQUAL(planned({file_line("a")}, {cluster_key("a")}), "set, delete");
  // Ordered by bytes, as in the cluster.
  CAF_CHECK_EQUAL(planned({file_line("z"), file_line("\xc3\xa9")}, {cluster_key("z"), cluster_key("\xc3\xa9")}), "set, delete");
}

CAF_TEST(an expiry is equal within a second) {
  CAF_CHECK_EQUAL(planned({file_line("a", "v", plan_time_ms + 5'000)}, {cluster_key("a", "v", plan_time_ms + 5'900)}),
                  "set, delete");
  CAF_CHECK_EQUAL(planned({file_line("a", "v", plan_time_ms + 5'000)}, {cluster_key("a", "v", plan_time_ms + 9'000)}),
                  "set 1, delete");
  CAF_CHECK_EQUAL(planned({file_line("a", "v", plan_time_ms + 5'000)}, {cluster_key("a")}), "set 1, delete");
  CAF_CHECK_EQUAL(planned({file_line("a")}, {cluster_key("a", "v", plan_time_ms + 500)}), "set 1, delete");
}

CAF_TEST(keys of sessions and those that had expired stay as they are) {
  auto of_session = file_line("a");
  of_session.is_of_session = true;
  CAF_CHECK_EQUAL(planned({of_session, file_line("b", "v", plan_time_ms)},
                          {cluster_key("a"), cluster_key("b"), cluster_key("c", "v", 0, true)}),
                  "set, delete");
}

CAF_TEST(a line replaces the key of a session) {
  CAF_CHECK_EQUAL(planned({file_line("a")}, {cluster_key("a", "v", 0, true)}), "set 1, delete");
}

CAF_TEST(an incomplete export is refused) {
  CAF_CHECK_EQUAL(why_not_whole({file_line("a"), marked(file_line("b"), 2)}), "");
  const auto begins = [&](const std::vector<key_line>& lines, const std::string& words) {
    CAF_CHECK_EQUAL(why_not_whole(lines).substr(0, words.size()), words);
  };
  begins({}, "the file has no key");
  begins({file_line("a"), file_line("b")}, "the file does not end like a whole export");
  begins({file_line("b"), marked(file_line("c"), 3)}, "the export had 3 keys, and the file has 2");
  begins({file_line("b"), marked(file_line("a"), 2)}, "the key does not follow");
  begins({file_line("a"), marked(file_line("a"), 2)}, "the key does not follow");
  begins({marked(file_line("a"), 1), marked(file_line("b"), 2)}, "another export begins here");
}

CAF_TEST(only keys that the export covers are compared) {
  CAF_CHECK(common_prefix("", "a/") == "a/");
  CAF_CHECK(common_prefix("a/", "") == "a/");
  CAF_CHECK(common_prefix("a/", "a/b/") == "a/b/");
  CAF_CHECK(common_prefix("a/b/", "a/") == "a/b/");
  CAF_CHECK(!common_prefix("a/", "b/"));
}
