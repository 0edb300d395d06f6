#include "web/original/calls.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <utility>

#include "core/base/memory_claim.hpp"
#include "web/common/json_messages.hpp"
#include "web/original/outcomes.hpp"
#include "web/original/services.hpp"

namespace kahuna::web::original {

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
  if (how == form::protobuf) return protobuf::decode<Message>(text, items_left);
  auto read = common::from_json<Message>(text, items_left);
  // In JSON, programs leave out the revision when they mean the newest.
  const auto fill = [](auto& asked) {
    if constexpr (requires { asked.revision; })
      if (!asked.revision) asked.revision = newest_revision;
  };
  if (read) fill(*read);
  if constexpr (requires { read->items.front().revision; })
    if (read) std::for_each(read->items.begin(), read->items.end(), fill);
  return read;
}

template <class Answer>
void tell(const backend_pointer& cluster, form how, Answer answer, const std::function<void(std::string)>& done) {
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
      [cluster, written, done] { done(std::move(*written)); });
}

template <auto Serve>
struct served;
template <class Request, class Answer, void (*Serve)(const backend_pointer&, Request, answered<Answer>)>
struct served<Serve> {
  static void run(const backend_pointer& cluster, form how, std::string message, std::function<void(std::string)> done) {
    const auto bytes = message.size();
    const auto answer = [cluster, how, done = std::move(done)](Answer told) { tell(cluster, how, std::move(told), done); };
    if (const auto why = bytes > small_bytes_max ? cluster->reserve(2 * bytes) : std::nullopt)
      return answer(refused<Answer>(*why));
    struct reading {
      std::optional<Request> request{};
      std::size_t items_left = common::items_max;
      std::optional<std::string> excess{};
    };
    const auto read = std::make_shared<reading>();
    handle(
        cluster, how, bytes,
        [read, how, message = std::move(message)] {
          read->request = message_in<Request>(how, message, read->items_left);
          if (read->items_left == 0)
            read->excess = "items: 10,000 at most";
          else if (!read->request && how != form::protobuf)
            read->excess = common::excess_nesting_in(message);
        },
        [cluster, read, answer] {
          constexpr auto invalid = decltype(Answer::type)::invalid;
          if (!read->request)
            return answer(refused<Answer>(invalid, read->excess.value_or("the request is not a valid message of this call")));
          const auto items = common::items_max - read->items_left;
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

// Calls that are not served, since the cluster offers the same in other ways.
enum class other_way : std::uint8_t { transaction, range, sequence, history };
template <other_way Instead>
void refuse(const backend_pointer&, any_request, answered<refusal> done) {
  constexpr std::array<std::string_view, 4> ways{
      "transactions of the original Kahuna are not served here; use POST /v1/transaction",
      "ranges of keys are not served here; use GET /v1/keys with after and limit",
      "sequences are not served here; use PATCH /v1/keys/KEY?add=1", "history needs no holds here; set history-max-age"};
  done(refused<refusal>(key_outcome::failed, std::string(ways[static_cast<std::size_t>(Instead)])));
}
constexpr auto no_transactions = refuse<other_way::transaction>;
constexpr auto no_ranges = refuse<other_way::range>;
constexpr auto no_sequences = refuse<other_way::sequence>;
constexpr auto no_holds = refuse<other_way::history>;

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
    row<no_transactions>("/KeyValuer/TryExecuteTransactionScript", "/v1/kv/try-execute-tx-script", 9),
    row<no_transactions>("/KeyValuer/TryAcquireExclusiveLock", "/v1/kv/try-acquire-exclusive-lock", 10),
    row<no_transactions>("/KeyValuer/StartTransaction", "/v1/kv/start-tx-session", 13),
    row<no_transactions>("/KeyValuer/CommitTransaction", "/v1/kv/commit-tx-session", 14),
    row<no_transactions>("/KeyValuer/RollbackTransaction", "/v1/kv/rollback-tx-session", 15),
    row<no_transactions>("/KeyValuer/TryReleaseExclusiveLock", "", 0),
    row<no_transactions>("/KeyValuer/TryAcquireExclusivePrefixLock", "/v1/kv/try-acquire-prefix-lock", 0),
    row<no_transactions>("/KeyValuer/TryReleaseExclusivePrefixLock", "/v1/kv/try-release-prefix-lock", 0),
    row<no_transactions>("/KeyValuer/TryAcquireExclusiveRangeLock", "/v1/kv/try-acquire-range-lock", 0),
    row<no_transactions>("/KeyValuer/TryReleaseExclusiveRangeLock", "/v1/kv/try-release-range-lock", 0),
    row<no_ranges>("/KeyValuer/GetByRange", "/v1/kv/get-by-range", 0),
    row<no_sequences>("/Sequencer/CreateSequence", "/v1/sequences/create", 0),
    row<no_sequences>("/Sequencer/GetSequence", "/v1/sequences/get", 0),
    row<no_sequences>("/Sequencer/NextSequenceValue", "/v1/sequences/next", 0),
    row<no_sequences>("/Sequencer/ReserveSequenceRange", "/v1/sequences/reserve", 0),
    row<no_sequences>("/Sequencer/DeleteSequence", "/v1/sequences/delete", 0),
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

}  // namespace kahuna::web::original
