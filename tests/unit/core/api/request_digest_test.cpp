#define CAF_SUITE request_digest
#include "caf/test/unit_test.hpp"

#include <set>
#include <vector>

#include "core/api/request_digest.hpp"

using namespace kahuna;
using namespace kahuna::kv;

namespace {

transaction_request step_of(transaction_step step, std::uint32_t number = 2, std::uint64_t transaction = 1) {
  return {{{timestamp{9}, 7, transaction}, partition_id{0}}, number, 5, std::move(step)};
}

}  // namespace

// Leaders of different releases compare digests, so these numbers never change.
CAF_TEST(digests are the same in every release) {
  const std::vector<operation> samples{
      set_request{.key = "k", .value = "v", .if_revision = 3, .expires = std::chrono::milliseconds(5)},
      delete_request{.key = "k", .if_value = "v"},
      extend_request{.key = "k", .expires = std::chrono::milliseconds(5)},
      add_request{.key = "k", .amount = -5, .max = 3},
      attach_request{{.key = "k", .value = "v"}, {7, 1000, {}}},
      release_request{lock_key("l"), timestamp{9}},
      relock_request{lock_key("l"), timestamp{9}, 5},
      mode_request{partition_id{1}, partition_mode::read_only},
      etcd_write_request{etcd_method::put, "m"},
      restore_request{{{.key = "k", .value = "v"}}},
      step_of(commit_step{}),
      step_of(write_and_commit_step{{set_request{.key = "k"}}}),
      step_of(commit_with_receipt{"r"})};
  std::string digests;
  for (const auto& sample : samples) digests += std::to_string(digest_of(sample)) + ' ';
  CAF_CHECK_EQUAL(digests,
                  "3562709580 1841463644 3691157104 2982835141 2442055828 2341123452 3371325186 850181022 2134905338 264935728 "
                  "3563084138 3989914945 8 ");
}

CAF_TEST(requests that differ in one field have different digests) {
  const std::vector<operation> all{set_request{.key = "k", .value = "v"},
                                   set_request{.key = "l", .value = "v"},
                                   step_of(get_by_bucket_request{.bucket = "b"}),
                                   step_of(get_by_bucket_request{.bucket = "b", .before = "k"}),
                                   step_of(get_by_bucket_request{.bucket = "b", .before = "l"}),
                                   set_request{.key = "k", .value = "w"},
                                   set_request{.key = "kv", .value = ""},
                                   set_request{.key = "k", .value = "v", .space = durability::ephemeral},
                                   set_request{.key = "k", .value = "v", .if_absent = true},
                                   set_request{.key = "k", .value = "v", .if_value = ""},
                                   set_request{.key = "k", .value = "v", .expires = std::chrono::milliseconds(1)},
                                   set_request{.key = "k", .value = "v", .restored = restored_version{}},
                                   delete_request{.key = "k"},
                                   delete_request{.key = "k", .if_revision = 0},
                                   extend_request{.key = "k"},
                                   step_of(get_request{.key = "k"}),
                                   step_of(get_request{.key = "l"}),
                                   step_of(commit_step{}),
                                   step_of(commit_step{}, 3),
                                   step_of(commit_step{}, 2, 2)};
  std::set<request_digest> digests{0};
  for (const auto& one : all) CAF_CHECK(digests.insert(digest_of(one)).second);
}

CAF_TEST(what may differ between the tries of a request is not in its digest) {
  CAF_CHECK_EQUAL(digest_of(step_of(commit_with_receipt{"a"}, 1, 1)), digest_of(step_of(commit_with_receipt{"b"}, 3, 2)));
  auto optimistic = step_of(commit_step{});
  optimistic.transaction.locking = locking_mode::optimistic;
  CAF_CHECK_EQUAL(digest_of(optimistic), digest_of(step_of(commit_step{})));
  CAF_CHECK_EQUAL(digest_of(set_request{.key = "k", .expires = std::chrono::milliseconds(5)}),
                  digest_of(set_request{.key = "k", .expires = std::chrono::milliseconds(5)}));
  CAF_CHECK_EQUAL(digest_of(get_request{.key = "k"}), 0u);
}
