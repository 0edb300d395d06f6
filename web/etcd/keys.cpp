// etcd's KV service.
#include <algorithm>
#include <memory>
#include <utility>

#include "core/api/etcd_ranges.hpp"
#include "core/etcd/checks.hpp"
#include "core/etcd/range.hpp"
#include "web/etcd/services.hpp"

namespace kahuna::web::etcd {

namespace {

using kv::etcd_method;

// Sorting decodes the answer, where a short key takes several times its bytes.
constexpr std::size_t sorted_copies = 4;

void serve_write(const call_pointer& call, etcd_method method, std::string message) {
  call->ask(kv::etcd_write_request{method, std::move(message)},
            [call](const kv::etcd_response& told) { call->answer(call->with_header(told)); });
}

// Joins the pages of a range, all of the first one's revision.
struct range_reading : std::enable_shared_from_this<range_reading> {
  range_reading(call_pointer by, std::string message) : call(std::move(by)), asked(std::move(message)) {}

  void read(std::int64_t revision, std::string after) {
    call->ask(kv::etcd_read_request{etcd_method::range, asked, revision, std::move(after)},
              [self = shared_from_this(), revision](kv::etcd_response told) { self->take(std::move(told), revision); });
  }

  void take(kv::etcd_response told, std::int64_t revision) {
    if (revision == 0 && told.next.empty()) return call->answer(call->with_header(told));
    if (const auto why = call->meter()->add(told.message.size()))
      return call->end(why->code == errc::overloaded ? status_of(*why) : refused(kahuna::etcd::failure::answer_too_large));
    if (revision == 0) {
      answer = call->with_header(told);
      revision = told.revision;
    } else {
      answer += told.message.view();
    }
    if (!told.next.empty()) return read(revision, std::move(told.next));
    finish();
  }

  void finish() {
    auto range = protobuf::decode<kahuna::etcd::range_request>(asked.view());
    if (!range || !kahuna::etcd::is_sorted(*range)) return call->answer(std::move(answer));
    if (const auto why = call->meter()->reserve(sorted_copies * answer.size())) return call->fail(*why);
    call->thread().work(
        [self = shared_from_this(), range = std::move(*range)]() -> result<std::string> {
          auto whole = protobuf::decode<kahuna::etcd::range_response>(std::exchange(self->answer, {}));
          if (!whole) return error{errc::internal, "cannot decode the pages of a range"};
          kahuna::etcd::finish_range(range, *whole);
          return protobuf::encode(*whole);
        },
        [call = call](result<std::string> sorted) { sorted ? call->answer(std::move(*sorted)) : call->fail(sorted.error()); });
  }

  const call_pointer call;
  const shared_bytes asked;
  std::string answer{};
};

}  // namespace

void serve_range(const call_pointer& call, std::string message) {
  std::make_shared<range_reading>(call, std::move(message))->read(0, {});
}

void serve_put(const call_pointer& call, std::string message) { serve_write(call, etcd_method::put, std::move(message)); }
void serve_delete_range(const call_pointer& call, std::string message) {
  serve_write(call, etcd_method::delete_range, std::move(message));
}
void serve_compact(const call_pointer& call, std::string message) {
  serve_write(call, etcd_method::compact, std::move(message));
}

// A transaction without writes in any branch needs no log entry.
void serve_txn(const call_pointer& call, std::string message) {
  if (kahuna::etcd::has_too_many_parts(message)) return call->end(refused(kahuna::etcd::failure::too_many_operations));
  const auto named = kv::ranges_of(etcd_method::txn, message);
  const bool is_read = named && std::none_of(named->begin(), named->end(), [](const auto& range) { return range.is_written; });
  if (!is_read) return serve_write(call, etcd_method::txn, std::move(message));
  call->ask(kv::etcd_read_request{etcd_method::txn, std::move(message), 0, {}},
            [call](const kv::etcd_response& told) { call->answer(call->with_header(told)); });
}

}  // namespace kahuna::web::etcd
