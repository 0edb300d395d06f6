#include "ports/original/calls.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "core/base/memory_claim.hpp"
#include "ports/common/json_messages.hpp"
#include "ports/original/outcomes.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

namespace {

// What an item of a call about several keys takes of memory, as a request and as an answer, besides its key and value.
constexpr std::size_t item_bytes = 512;

// Workers read and write larger messages. Protocol buffers are copied, which is faster than base64.
template <class Job>
void handle(const backend_pointer& cluster, form how, std::size_t bytes, Job job, std::function<void()> then) {
  if (bytes > (how == form::json ? 64 << 10 : 1 << 20)) return cluster->work(std::move(job), std::move(then));
  job();
  then();
}

template <class Message>
std::optional<Message> message_in(form how, const std::string& text, std::size_t& items_left) {
  if (how != form::json) return protobuf::decode<Message>(text, items_left);
  auto read = common::from_json<Message>(text, items_left);
  // In JSON, programs leave out the revision when they mean the newest.
  const auto fill = [](auto& asked) {
    if constexpr (requires { asked.revision; })
      if (!asked.revision) asked.revision = newest_revision;
  };
  if (read) fill(*read);
  if constexpr (requires { read->items.front().revision; })
    if (read) std::for_each(read->items.begin(), read->items.end(), fill);
  if constexpr (requires { read->increment; })
    if (read && !read->increment) read->increment = 1;
  return read;
}

template <class Outcome>
void note_outcome(backend& cluster, Outcome type) {
  if (type == Outcome::failed) cluster.note_failure("failed");
  if (type == Outcome::invalid) cluster.note_failure("invalid");
  if (type == Outcome::must_retry) cluster.note_failure("must_retry");
  if constexpr (requires { Outcome::aborted; })
    if (type == Outcome::aborted) cluster.note_failure("aborted");
}

template <class Answer>
void tell(const backend_pointer& cluster, form how, Answer answer, const call_done& done);

template <class Answer>
void refuse_long_item(const backend_pointer& cluster, const call_done& done) {
  if constexpr (requires { Answer::follows_writes; })
    tell(cluster, form::item, refused<Answer>(key_outcome::failed, "the call was run, but its answer is longer than 4 MiB"),
         done);
  else
    tell(cluster, form::item, refused<Answer>(decltype(Answer::type)::invalid, "the answer is longer than 4 MiB"), done);
}

template <class Answer>
void tell(const backend_pointer& cluster, form how, Answer answer, const call_done& done) {
  // The server counts a refusal that ends a call of gRPC.
  constexpr bool has_type_in_json_only = requires { Answer::has_type_in_json_only; };
  if (!has_type_in_json_only || (answer.reason && how != form::protobuf)) note_outcome(*cluster, answer.type);
  if constexpr (requires { answer.items.front().type; })
    for (const auto& item : answer.items) note_outcome(*cluster, item.type);
  // Clients take an answer about several keys for an empty list, unless it has the type 99 or 101.
  if constexpr (has_type_in_json_only) {
    const bool is_passing = answer.type == key_outcome::must_retry;
    if (answer.reason && how != form::json)
      return done(error{is_passing ? errc::overloaded : errc::invalid_argument, std::move(answer.reason->value)});
    if (answer.reason && !is_passing) answer.type = key_outcome::failed;
  }
  if constexpr (requires { answer.elapsed_ms; }) answer.elapsed_ms = cluster->elapsed_ms();
  std::size_t bytes = 0;
  if constexpr (requires { answer.size(); })
    bytes = answer.size();
  else if constexpr (requires { answer.value; })
    bytes = answer.value ? answer.value->size() : 0;
  const auto written = std::make_shared<std::string>();
  handle(
      cluster, how, bytes,
      [answer = std::make_shared<Answer>(std::move(answer)), how, written] {
        *written = how == form::json ? common::json_of<common::json_style::whole>(*answer) : protobuf::encode(*answer);
      },
      // The backend counts the answer until the connection does.
      [cluster, how, written, done] {
        if (how == form::item && written->size() > item_answer_bytes_max) return refuse_long_item<Answer>(cluster, done);
        done(std::move(*written));
      });
}

template <auto Serve>
struct served;
template <class Request, class Answer, void (*Serve)(const backend_pointer&, Request, answered<Answer>)>
struct served<Serve> {
  static void run(const backend_pointer& cluster, form how, std::string message, call_done done) {
    const auto bytes = message.size();
    const auto answer = [cluster, how, done = std::move(done)](Answer told) { tell(cluster, how, std::move(told), done); };
    if (const auto why = bytes > small_bytes_max ? cluster->reserve(2 * bytes) : std::nullopt)
      return answer(refused<Answer>(*why));
    struct reading {
      std::optional<Request> request{};
      std::size_t items_left = call_items_max + 1;
      std::optional<std::string> excess{};
    };
    const auto read = std::make_shared<reading>();
    handle(
        cluster, how, bytes,
        [read, how, message = std::move(message)] {
          read->request = message_in<Request>(how, message, read->items_left);
          if (read->items_left == 0) {
            read->request.reset();
            read->excess = "items: 20,000 at most; divide them between several calls";
          } else if (!read->request && how == form::json) {
            read->excess = common::excess_nesting_in(message);
          }
        },
        [cluster, read, answer] {
          constexpr auto invalid = decltype(Answer::type)::invalid;
          if (!read->request)
            return answer(refused<Answer>(invalid, read->excess.value_or("the request is not a valid message of this call")));
          const auto items = call_items_max + 1 - read->items_left;
          if (const auto why = items != 0 ? cluster->reserve(items * item_bytes) : std::nullopt)
            return answer(refused<Answer>(*why));
          Serve(cluster, std::move(*read->request), answer);
        });
  }
};

template <auto Serve>
constexpr call row(std::string_view grpc_path, std::string_view rest_path, int item) {
  return {grpc_path, rest_path, item, served<Serve>::run};
}

void no_holds(const backend_pointer&, any_request, answered<plain_answer> done) {
  done(refused<plain_answer>(key_outcome::failed, "history needs no holds here; set history-max-age"));
}

constexpr std::array rows{
    row<serve_set>("/KeyValuer/TrySetKeyValue", "/v1/kv/try-set", 3),
    row<serve_set_many>("/KeyValuer/TrySetManyKeyValue", "/v1/kv/try-set-many", 4),
    row<serve_get>("/KeyValuer/TryGetKeyValue", "/v1/kv/try-get", 5),
    row<serve_delete>("/KeyValuer/TryDeleteKeyValue", "/v1/kv/try-delete", 6),
    row<serve_extend>("/KeyValuer/TryExtendKeyValue", "/v1/kv/try-extend", 7),
    row<serve_exists>("/KeyValuer/TryExistsKeyValue", "/v1/kv/try-exists", 8),
    row<serve_bucket>("/KeyValuer/GetByBucket", "/v1/kv/get-by-bucket", 11),
    row<serve_scan>("/KeyValuer/ScanAllByPrefix", "/v1/kv/scan-all-by-prefix", 12),
    row<serve_delete_many>("/KeyValuer/TryDeleteManyKeyValue", "/v1/kv/try-delete-many", 16),
    row<serve_get_many>("/KeyValuer/TryGetManyValues", "/v1/kv/try-get-many", 0),
    row<serve_exists_many>("/KeyValuer/TryExistsManyValues", "/v1/kv/try-exists-many", 0),
    row<serve_lock>("/Locker/TryLock", "/v1/locks/try-lock", 3),
    row<serve_unlock>("/Locker/Unlock", "/v1/locks/try-unlock", 4),
    row<serve_relock>("/Locker/TryExtendLock", "/v1/locks/try-extend", 5),
    row<serve_holder>("/Locker/GetLock", "/v1/locks/get-info", 6),
    row<serve_script>("/KeyValuer/TryExecuteTransactionScript", "/v1/kv/try-execute-tx-script", 9),
    row<serve_lock_key>("/KeyValuer/TryAcquireExclusiveLock", "/v1/kv/try-acquire-exclusive-lock", 10),
    row<serve_start>("/KeyValuer/StartTransaction", "/v1/kv/start-tx-session", 13),
    row<serve_commit>("/KeyValuer/CommitTransaction", "/v1/kv/commit-tx-session", 14),
    row<serve_rollback>("/KeyValuer/RollbackTransaction", "/v1/kv/rollback-tx-session", 15),
    row<serve_release>("/KeyValuer/TryReleaseExclusiveLock", "", 0),
    row<serve_lock_keys>("/KeyValuer/TryAcquireExclusivePrefixLock", "/v1/kv/try-acquire-prefix-lock", 0),
    row<serve_release>("/KeyValuer/TryReleaseExclusivePrefixLock", "/v1/kv/try-release-prefix-lock", 0),
    row<serve_lock_keys>("/KeyValuer/TryAcquireExclusiveRangeLock", "/v1/kv/try-acquire-range-lock", 0),
    row<serve_release>("/KeyValuer/TryReleaseExclusiveRangeLock", "/v1/kv/try-release-range-lock", 0),
    row<serve_range>("/KeyValuer/GetByRange", "/v1/kv/get-by-range", 0),
    row<serve_create_sequence>("/Sequencer/CreateSequence", "/v1/sequences/create", 0),
    row<serve_get_sequence>("/Sequencer/GetSequence", "/v1/sequences/get", 0),
    row<serve_next_value>("/Sequencer/NextSequenceValue", "/v1/sequences/next", 0),
    row<serve_reserve>("/Sequencer/ReserveSequenceRange", "/v1/sequences/reserve", 0),
    row<serve_delete_sequence>("/Sequencer/DeleteSequence", "/v1/sequences/delete", 0),
    // Only for REST: gRPC clients expect another form of answer.
    row<no_holds>("", "/v1/kv/snapshot-hold/acquire", 0),
    row<no_holds>("", "/v1/kv/snapshot-hold/renew", 0),
    row<no_holds>("", "/v1/kv/snapshot-hold/release", 0),
};

constexpr std::array streams{stream{"/KeyValuer/BatchClientKeyValueRequests", "/KeyValuer/"},
                             stream{"/Locker/BatchClientLockRequests", "/Locker/"}};

template <class IsMeant>
const call* find_row(IsMeant is_meant) {
  const auto found = std::find_if(rows.begin(), rows.end(), is_meant);
  return found != rows.end() ? &*found : nullptr;
}

}  // namespace

void call::serve(const backend_pointer& cluster, form how, std::string message, call_done done) const {
  cluster->call_name = name();
  run(cluster, how, std::move(message), std::move(done));
}

const call* find_grpc(std::string_view path) {
  return find_row([&](const call& one) { return !path.empty() && one.grpc_path == path; });
}

const call* find_rest(std::string_view path) {
  return find_row([&](const call& one) { return !path.empty() && one.rest_path == path; });
}

const stream* find_stream(std::string_view path) {
  const auto found = std::find_if(streams.begin(), streams.end(), [&](const stream& one) { return one.grpc_path == path; });
  return found != streams.end() ? &*found : nullptr;
}

const call* find_item(const stream& of, int item) {
  return find_row([&](const call& one) { return item != 0 && one.item == item && one.grpc_path.starts_with(of.service); });
}

}  // namespace kahuna::ports::original
