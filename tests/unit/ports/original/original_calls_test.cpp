// The original Kahuna's calls: their messages, what the cluster is asked for them, and random ones against a simple model.
#define CAF_SUITE original_calls
#include "caf/test/unit_test.hpp"

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/base/prng.hpp"
#include "messages/json/bytes.hpp"
#include "ports/common/json_messages.hpp"
#include "ports/original/calls.hpp"
#include "ports/original/messages.hpp"
#include "tests/support/memory_backend.hpp"

using namespace kahuna;
using namespace kahuna::ports::original;
using kahuna::testing::memory_backend;

namespace {

struct fixture {
  const std::shared_ptr<memory_backend> cluster = std::make_shared<memory_backend>();

  // Also checks that there is one answer.
  std::string ask(const call* what, form how, std::string message) {
    CAF_REQUIRE(what != nullptr);
    std::vector<std::string> answers;
    what->serve(cluster, how, std::move(message),
                [&](const result<std::string>& answer) { answers.push_back(answer ? *answer : answer.error().message); });
    CAF_REQUIRE_EQUAL(answers.size(), 1u);
    return answers.front();
  }

  std::string post(const std::string& path, std::string body) {
    return ask(find_rest("/v1/" + path), form::json, std::move(body));
  }

  // In the form that is drawn.
  template <class Answer, class Request>
  Answer ask(const std::string& path, const Request& request, prng& dice) {
    const auto* what = find_rest("/v1/" + path);
    if (dice.chance(1, 2)) {
      Answer told;
      told.type = {};  // 0 is not on the wire
      std::size_t items_left = 1 << 20;
      CAF_REQUIRE(protobuf::reader(ask(what, form::protobuf, protobuf::encode(request)), 0, items_left).read(told));
      return told;
    }
    const auto asked = ports::common::json_of<ports::common::json_style::whole>(request);
    const auto told = ports::common::from_json<Answer>(ask(what, form::json, asked));
    CAF_REQUIRE(told.has_value());
    return *told;
  }
};

std::string bytes(std::initializer_list<int> all) {
  std::string text;
  for (const auto one : all) text += static_cast<char>(one);
  return text;
}

}  // namespace

CAF_TEST_FIXTURE_SCOPE(original_calls_tests, fixture)

CAF_TEST(REST answers have numbers and base64 as in the original) {
  CAF_CHECK_EQUAL(
      post("kv/try-set", R"({"key":"my-config","value":"c29tZS12YWx1ZQ==","expiresMs":10000,"flags":1,"durability":1})"),
      R"({"servedFrom":"","type":0,"revision":0,"lastModified":{"n":0,"l":1000000,"c":0}})");
  CAF_CHECK_EQUAL(post("kv/try-get", R"({"key":"my-config","revision":-1,"durability":1})"),
                  R"({"servedFrom":"","type":3,"value":"c29tZS12YWx1ZQ==","revision":0,)"
                  R"("expires":{"n":0,"l":1010000,"c":0},"lastModified":{"n":0,"l":1000000,"c":0}})");
  CAF_CHECK_EQUAL(
      post("kv/try-exists", R"({"key":"nothing","durability":1})"),
      R"({"servedFrom":"","type":103,"revision":0,"expires":{"n":0,"l":0,"c":0},"lastModified":{"n":0,"l":0,"c":0}})");
  // Without a durability it is an ephemeral key.
  CAF_CHECK(post("kv/try-get", R"({"key":"my-config"})").contains("\"type\":103"));
  CAF_CHECK(post("kv/try-set", R"({"key":"","value":"","durability":1})").contains("\"type\":100"));
  // The original's null is an empty value.
  CAF_CHECK(post("kv/try-set", R"({"key":"a","value":null,"durability":1})").contains("\"type\":0,"));
  CAF_CHECK(post("kv/try-get", R"({"key":"a","durability":1})").contains(R"("type":3,"value":"",)"));
  CAF_CHECK(post("kv/try-set", "{").contains("\"type\":100"));
  CAF_CHECK(post("kv/snapshot-hold/acquire", "{}").contains(R"("type":99,"reason":)"));
  const auto open = post("kv/try-set", R"({"key":"a","value":"","durability":1,"transactionId":{"n":1,"l":5,"c":0}})");
  CAF_CHECK(open.contains("\"type\":102"));
}

CAF_TEST(gRPC has the fields of the original) {
  const auto* set = find_grpc("/KeyValuer/TrySetKeyValue");
  // Key 4, Value 5, ExpiresMs 9, Durability 10.
  CAF_CHECK_EQUAL(ask(set, form::protobuf, bytes({0x22, 1, 'k', 0x2a, 1, 'v', 0x48, 5, 0x50, 1})),
                  bytes({0x28, 0xc0, 0x84, 0x3d}));
  CAF_CHECK_EQUAL(ask(set, form::protobuf, bytes({0x22, 1, 'k', 0x2a, 1, 'w', 0x50, 1})),
                  bytes({0x18, 1, 0x28, 0xc0, 0x84, 0x3d, 0x30, 1}));
  // Revision 0 is not on the wire; -1 has ten bytes.
  const auto* get = find_grpc("/KeyValuer/TryGetKeyValue");
  const auto oldest = protobuf::decode<get_answer>(ask(get, form::protobuf, bytes({0x22, 1, 'k', 0x30, 1})));
  CAF_CHECK_EQUAL(oldest->value.value_or(""), "v");
  const auto newest = protobuf::decode<get_answer>(
      ask(get, form::protobuf, bytes({0x22, 1, 'k', 0x28, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1, 0x30, 1})));
  CAF_CHECK_EQUAL(newest->value.value_or(""), "w");
  CAF_CHECK(find_grpc("") == nullptr && find_rest("") == nullptr && find_grpc("/KeyValuer/AcquireSnapshotHold") == nullptr);
}

CAF_TEST(a write that may have been applied is not to be repeated) {
  const auto type_after = [&](errc code, const std::string& path, const std::string& body) {
    cluster->failure = error{code, "x"};
    return json::value::parse(post(path, body))["type"].get<int>();
  };
  const std::string set = R"({"key":"a","value":"","durability":1})", lock = R"({"resource":"a","owner":"bWU=","expiresMs":1})";
  CAF_CHECK_EQUAL(type_after(errc::timeout, "kv/try-set", set), 99);
  CAF_CHECK_EQUAL(type_after(errc::internal, "kv/try-set", set), 99);
  CAF_CHECK_EQUAL(type_after(errc::permission_denied, "kv/try-set", set), 99);
  CAF_CHECK_EQUAL(type_after(errc::unavailable, "kv/try-set", set), 101);
  CAF_CHECK_EQUAL(type_after(errc::overloaded, "kv/get-by-bucket", R"({"prefixKey":"a","durability":1})"), 101);
  // An owner gets the same lock again.
  CAF_CHECK_EQUAL(type_after(errc::timeout, "locks/try-lock", lock), 101);
  CAF_CHECK_EQUAL(type_after(errc::permission_denied, "locks/try-lock", lock), 99);
}

CAF_TEST(a long lock is claimed briefly and then prolonged) {
  const std::string hour = R"({"resource":"l","owner":"bWU=","expiresMs":3600000,"durability":1})";
  const auto held = json::value::parse(post("locks/try-lock", hour));
  CAF_CHECK_EQUAL(held["type"].get<int>(), 0);
  const auto expiry = [&] {
    return json::value::parse(post("locks/get-info", R"({"resource":"l"})"))["expires"]["l"].get<std::uint64_t>();
  };
  CAF_CHECK_EQUAL(expiry(), cluster->now_ms + 3'600'000);
  CAF_CHECK(json::value::parse(post("locks/try-lock", hour)) == held);
  CAF_CHECK_EQUAL(post("locks/try-unlock", R"({"resource":"l","owner":"eW91"})"),
                  R"({"servedFrom":"","type":103,"fencingToken":0})");
  // A caller that hangs up meanwhile blocks others for ten seconds.
  post("locks/try-unlock", hour);
  cluster->before_next = [&] { cluster->has_left = true; };
  post("locks/try-lock", hour);
  CAF_CHECK_EQUAL(expiry(), cluster->now_ms + 10'000);
}

CAF_TEST(a lock needs an owner and an expiry) {
  CAF_CHECK(post("locks/try-lock", R"({"resource":"l","owner":"","expiresMs":5})").contains("\"type\":100"));
  CAF_CHECK(post("locks/try-lock", R"({"resource":"l","owner":"bWU="})").contains("\"type\":100"));
  // Others may have the same words as their note.
  cluster->submit(kv::claim_request{.key = kv::lock_key("l"),
                                    .session = {1},
                                    .number = 1,
                                    .mode = kv::claim_mode::shared,
                                    .expires_ms = 50,
                                    .note = "me"},
                  [](const kv::operation_response&) {});
  CAF_CHECK(post("locks/try-lock", R"({"resource":"l","owner":"bWU=","expiresMs":5})").find("\"type\":1,") !=
            std::string::npos);
}

CAF_TEST(several keys are answered in their order) {
  const auto set = json::value::parse(
      post("kv/try-set-many", R"({"items":[{"key":"b","value":"MQ==","durability":1},{"key":"","value":"","durability":1},)"
                              R"({"key":"a","value":"Mg==","durability":1}]})"));
  CAF_CHECK_EQUAL(set["type"].get<int>(), 0);
  CAF_CHECK_EQUAL(set["items"][0]["key"].get<std::string>() + set["items"][2]["key"].get<std::string>(), "ba");
  CAF_CHECK_EQUAL(set["items"][1]["type"].get<int>(), 100);
  const auto got = json::value::parse(post(
      "kv/try-get-many", R"({"items":[{"key":"a","durability":1},{"key":"x","durability":1},{"key":"b","durability":1}]})"));
  CAF_CHECK_EQUAL(got["items"][0]["value"].get<std::string>() + got["items"][2]["value"].get<std::string>(), "Mg==MQ==");
  CAF_CHECK_EQUAL(got["items"][1]["type"].get<int>(), 103);
  CAF_CHECK_EQUAL(post("kv/try-set-many", "{}"), R"({"type":0,"items":[],"timeElapsedMs":0})");
  const auto erased = json::value::parse(post("kv/try-delete-many", R"({"items":[{"key":"a","durability":1}]})"));
  CAF_CHECK_EQUAL(erased["items"][0]["type"].get<int>(), 4);
  const auto left =
      json::value::parse(post("kv/try-exists-many", R"({"items":[{"key":"a","durability":1},{"key":"b","durability":1}]})"));
  CAF_CHECK_EQUAL(left["items"][0]["type"].get<int>() + left["items"][1]["type"].get<int>(), 103 + 10);
}

CAF_TEST(keys whose turn comes after the deadline are not written) {
  cluster->asked_in_time = 1;
  const auto set = json::value::parse(
      post("kv/try-set-many", R"({"items":[{"key":"a","value":"","durability":1},{"key":"b","value":"","durability":1}]})"));
  CAF_CHECK_EQUAL(set["items"][0]["type"].get<int>(), 0);
  CAF_CHECK_EQUAL(set["items"][1]["type"].get<int>(), 101);
  CAF_CHECK_EQUAL(cluster->asked, 1u);
}

CAF_TEST(calls about many keys share the operations that are under way) {
  std::string body = R"({"items":[{"key":"k","durability":1})";
  for (int item = 1; item < 100; ++item) body += R"(,{"key":"k","durability":1})";
  std::vector<std::function<void(kv::operation_response)>> under_way;
  cluster->is_silent = true;
  cluster->unanswered = &under_way;
  const auto begin_call = [&] {
    const auto before = under_way.size();
    find_rest("/v1/kv/try-get-many")->serve(cluster, form::json, body + "]}", [](const result<std::string>&) {});
    return under_way.size() - before;
  };
  CAF_CHECK_EQUAL(begin_call(), 64u);
  for (int call = 2; call < 16; ++call) begin_call();
  CAF_CHECK_EQUAL(begin_call(), 8u);
  under_way.clear();
  CAF_CHECK_EQUAL(begin_call(), 64u);
}

// --- random calls ---------------------------------------------------------------------------------------------------

namespace {

// What the original does, but for revisions after deletions.
class key_model {
 public:
  std::uint64_t now_ms = 1'000'000;

  std::string set(const set_request& asked) {
    auto& key = find(asked.space, asked.key.value);
    if (asked.key.value.empty() || (asked.flags & 12) == 12) return "100";
    const bool is_refused =
        ((asked.flags & 4) != 0 && !key.is_live) || ((asked.flags & 8) != 0 && key.is_live) ||
        ((asked.flags & 16) != 0 && !(key.is_live && key.values.back() == asked.compared_value.value_or(""))) ||
        ((asked.flags & 32) != 0 && revision_of(key) != asked.compared_revision);
    if (is_refused) return "1 r" + std::to_string(revision_of(key));
    key.is_live = true;
    key.values.push_back(*asked.value);
    key.ends_ms = asked.expires_ms != 0 ? now_ms + static_cast<std::uint64_t>(asked.expires_ms) : 0;
    return "0 r" + std::to_string(revision_of(key));
  }

  std::string get(const get_request& asked) {
    const auto& key = find(asked.space, asked.key.value);
    if (asked.key.value.empty()) return "100";
    const auto revision = asked.revision.value_or(0);
    if (revision < 0) return key.is_live ? told(key, revision_of(key)) : "103";
    return static_cast<std::size_t>(revision) < key.values.size() ? told(key, revision) : "103";
  }

  template <class Request>
  std::string change(const Request& asked) {
    auto& key = find(asked.space, asked.key.value);
    if (asked.key.value.empty()) return "100";
    if (!key.is_live) return "103";
    const auto revision = std::to_string(revision_of(key));
    if constexpr (requires { asked.expires_ms; }) {
      key.ends_ms = asked.expires_ms != 0 ? now_ms + static_cast<std::uint64_t>(asked.expires_ms) : 0;
      return "2 r" + revision;
    }
    key.is_live = false;
    return "4 r" + revision;
  }

  std::string list(durability space, const std::string& prefix, bool is_bucket) {
    std::string all = "3";
    for (auto& [name, unused] : keys_[space]) {
      const auto& key = find(space, name);
      if (key.is_live && name.starts_with(prefix) && !(is_bucket && name.find('/', prefix.size()) != name.npos))
        all += ' ' + name + '=' + key.values.back();
    }
    return all;
  }

 private:
  struct state {
    std::vector<std::string> values{};  // by revision
    bool is_live = false;
    std::uint64_t ends_ms = 0;
  };

  static std::int64_t revision_of(const state& key) {
    return key.is_live ? static_cast<std::int64_t>(key.values.size()) - 1 : -1;
  }
  static std::string told(const state& key, std::int64_t revision) {
    return "3 r" + std::to_string(revision) + ' ' + key.values[static_cast<std::size_t>(revision)];
  }
  state& find(durability space, const std::string& name) {
    auto& key = keys_[space][name];
    if (key.ends_ms != 0 && key.ends_ms <= now_ms) key.is_live = false;
    return key;
  }

  std::map<durability, std::map<std::string, state>> keys_;
};

template <class Answer>
std::string in_words(const Answer& answer) {
  auto words = std::to_string(static_cast<int>(answer.type));
  if constexpr (requires { answer.items; }) {
    for (const auto& item : answer.items) words += ' ' + item.key.value + '=' + item.value.value_or("");
  } else if (static_cast<int>(answer.type) < 99) {
    words += " r" + std::to_string(answer.revision);
    if constexpr (requires { answer.value; }) words += ' ' + answer.value.value_or("");
  }
  return words;
}

}  // namespace

CAF_TEST(random calls are answered as by a simple model) {
  prng dice(20'261'222);
  key_model model;
  const std::vector<std::string> names{"", "a", "b/1", "b/2", "b/c/1"};
  for (int i = 0; i < 6'000; ++i) {
    const auto draw = [&](std::initializer_list<std::int64_t> all) { return all.begin()[dice.below(all.size())]; };
    const text key{names[dice.chance(1, 20) ? 0 : 1 + dice.below(names.size() - 1)]};
    const auto space = dice.chance(1, 4) ? durability::ephemeral : durability::persistent;
    const auto expires_ms = draw({0, 0, 1, 50, 20'000});
    if (dice.chance(1, 3)) cluster->now_ms = model.now_ms += dice.below(30);
    std::string told, wanted;
    switch (dice.below(8)) {
      case 0:
      case 1:
      case 2: {
        const set_request asked{{},
                                key,
                                std::to_string(dice.below(3)),
                                std::to_string(dice.below(3)),
                                draw({-1, 0, 1, 2, 3}),
                                draw({0, 1, 2, 4, 8, 12, 16, 32, 48}),
                                expires_ms,
                                space};
        told = in_words(ask<write_answer>("kv/try-set", asked, dice));
        wanted = model.set(asked);
        break;
      }
      case 3: {
        const get_request asked{{}, key, draw({-1, -1, 0, 1, 5}), space, {}};
        told = in_words(ask<get_answer>("kv/try-get", asked, dice));
        wanted = model.get(asked);
        break;
      }
      case 4: {
        get_request asked;
        asked.key = key;
        asked.revision = draw({-1, -1, 0, 5});
        asked.space = space;
        told = in_words(ask<exists_answer>("kv/try-exists", asked, dice));
        wanted = model.get(asked);
        if (wanted.starts_with("3 ")) wanted = "10" + wanted.substr(1, wanted.rfind(' ') - 1);
        break;
      }
      case 5: {
        const extend_request asked{{}, key, expires_ms, space};
        told = in_words(ask<write_answer>("kv/try-extend", asked, dice));
        wanted = model.change(asked);
        break;
      }
      case 6: {
        const delete_request asked{{}, key, space};
        told = in_words(ask<write_answer>("kv/try-delete", asked, dice));
        wanted = model.change(asked);
        break;
      }
      default: {
        const bool is_bucket = dice.chance(1, 2);
        told = is_bucket ? in_words(ask<bucket_answer>("kv/get-by-bucket", bucket_request{{}, {"b"}, space, {}}, dice))
                         : in_words(ask<scan_answer>("kv/scan-all-by-prefix", scan_request{{"b"}, space, {}}, dice));
        wanted = model.list(space, is_bucket ? "b/" : "b", is_bucket);
      }
    }
    CAF_REQUIRE_EQUAL(std::to_string(i) + ": " + told, std::to_string(i) + ": " + wanted);
  }
}

CAF_TEST(random locks have one owner at a time) {
  prng dice(37);
  struct holding {
    std::string owner{};
    std::uint64_t ends_ms = 0;
    std::int64_t token = 0;
  };
  holding held;
  std::int64_t newest = 0;
  for (int i = 0; i < 3'000; ++i) {
    cluster->now_ms += dice.below(4'000);
    if (held.ends_ms <= cluster->now_ms) held = {};
    lock_request asked{{"l"}, std::string(1, static_cast<char>('a' + dice.below(3))), 0, durability::persistent};
    asked.expires_ms = static_cast<std::int64_t>(1 + dice.below(30'000));
    const auto ends_ms = cluster->now_ms + static_cast<std::uint64_t>(asked.expires_ms);
    const bool is_free = held.owner.empty(), is_own = held.owner == *asked.owner;
    const auto other = is_free ? lock_outcome::not_found : lock_outcome::other_owner;
    switch (dice.below(4)) {
      case 0: {
        const auto told = ask<lock_answer>("locks/try-lock", asked, dice);
        CAF_REQUIRE(told.type == (is_free || is_own ? lock_outcome::locked : lock_outcome::busy));
        if (is_free) CAF_REQUIRE(told.token > newest);
        if (is_own) CAF_REQUIRE_EQUAL(told.token, held.token);
        if (is_free || is_own) held = {*asked.owner, ends_ms, newest = told.token};
        break;
      }
      case 1: {
        lock_request longer;
        static_cast<lock_request&>(longer) = asked;
        const auto told = ask<lock_answer>("locks/try-extend", longer, dice);
        CAF_REQUIRE(told.type == (is_own ? lock_outcome::extended : other));
        if (is_own) held.ends_ms = ends_ms;
        break;
      }
      case 2: {
        const auto told = ask<lock_answer>("locks/try-unlock", unlock_request{{"l"}, asked.owner, asked.space}, dice);
        CAF_REQUIRE(told.type == (is_own ? lock_outcome::unlocked : other));
        if (is_own) held = {};
        break;
      }
      default: {
        const auto told = ask<holder_answer>("locks/get-info", holder_request{{"l"}, asked.space}, dice);
        CAF_REQUIRE(told.type == (is_free ? lock_outcome::not_found : lock_outcome::got));
        CAF_REQUIRE_EQUAL(told.owner.value_or(""), held.owner);
        CAF_REQUIRE_EQUAL(static_cast<std::uint64_t>(told.expires.ms), held.ends_ms);
      }
    }
  }
}

CAF_TEST(hostile messages get one answer each) {
  prng dice(2'026);
  const std::vector<std::string> seeds{
      R"({"key":"a","value":"MQ==","flags":16,"compareValue":"MQ==","expiresMs":5,"durability":1,"transactionId":{"n":0}})",
      R"({"items":[{"key":"a","value":"MQ==","revision":0},{"key":"b"}],"readTimestamp":{"l":5,"c":70000}})",
      R"({"resource":"l","owner":"bWU=","expiresMs":99999,"durability":0,"prefixKey":"a"})",
      R"({"prefix":"a","startKey":"a","endKey":"b","limit":1,"cursor":"5.YQ","script":"R0VUIGE=","timeout":9})",
      R"({"name":"s","initialValue":-9223372036854775807,"increment":4611686018427387904,"count":2,"idempotencyKey":"i"})",
      protobuf::encode(set_request{{}, {"a"}, "1", "1", 0, 16, 5, durability::persistent}),
      protobuf::encode(
          get_many_request{{}, {{{"a"}, 0, durability::persistent}, {{"b"}, -1, durability::ephemeral}}, {0, 5, 7}}),
      protobuf::encode(lock_request{{"l"}, "me", 99'999, durability::persistent})};
  const std::vector<std::string> paths{"kv/try-set",
                                       "kv/try-get",
                                       "kv/try-delete",
                                       "kv/try-extend",
                                       "kv/try-exists",
                                       "kv/get-by-bucket",
                                       "kv/scan-all-by-prefix",
                                       "kv/try-set-many",
                                       "kv/try-delete-many",
                                       "kv/try-get-many",
                                       "kv/try-exists-many",
                                       "locks/try-lock",
                                       "locks/try-unlock",
                                       "locks/try-extend",
                                       "locks/get-info",
                                       "kv/get-by-range",
                                       "kv/try-execute-tx-script",
                                       "kv/start-tx-session",
                                       "kv/commit-tx-session",
                                       "kv/try-acquire-exclusive-lock",
                                       "sequences/create",
                                       "sequences/get",
                                       "sequences/reserve"};
  for (int i = 0; i < 8'000; ++i) {
    auto message = seeds[dice.below(seeds.size())];
    for (auto changes = dice.below(5); changes > 0 && !message.empty(); --changes) {
      const auto at = dice.below(message.size());
      if (dice.chance(1, 3))
        message.erase(at, dice.below(8));
      else if (dice.chance(1, 2))
        message[at] = static_cast<char>(dice.next());
      else
        message.insert(at, message.substr(dice.below(message.size()), dice.below(20)));
    }
    const auto how = dice.chance(1, 2) ? form::json : form::protobuf;
    const auto answer = ask(find_rest("/v1/" + paths[dice.below(paths.size())]), how, std::move(message));
    if (how == form::json) CAF_REQUIRE(json::value::parse(answer, nullptr, false).is_object());
  }
}

CAF_TEST(a call with too many keys is refused in a way that clients raise) {
  const auto* set_many = find_grpc("/KeyValuer/TrySetManyKeyValue");
  set_many_request asked;
  asked.items.assign(call_items_max, {.key = {"k"}, .space = durability::persistent});
  CAF_CHECK_EQUAL(protobuf::decode<write_many_answer>(ask(set_many, form::protobuf, protobuf::encode(asked)))->items.size(),
                  20'000u);
  asked.items.push_back(asked.items.front());
  cluster->asked = 0;
  std::optional<error> refusal;
  set_many->serve(cluster, form::protobuf, protobuf::encode(asked), [&](const result<std::string>& answer) {
    if (!answer) refusal = answer.error();
  });
  CAF_CHECK(refusal && refusal->code == errc::invalid_argument && refusal->message.starts_with("items: 20,000 at most"));
  CAF_CHECK(post("kv/try-set-many", ports::common::json_of(asked)).starts_with(R"({"type":99,)"));
  CAF_CHECK_EQUAL(cluster->asked, 0u);
}

CAF_TEST_FIXTURE_SCOPE_END()
