// The original's lists: of a bucket, of a prefix, and of a range, which may also be a stream of pages.
#include <cstdint>
#include <memory>
#include <type_traits>
#include <utility>

#include "ports/original/outcomes.hpp"
#include "ports/original/range_reading.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

namespace {

// A page of a stream ends once it has this size, far below the 4 MiB that clients accept.
constexpr std::size_t streamed_page_bytes = 512 << 10;

// The answer is never cut short by its size, since the C# client does not tell programs that more keys follow.
template <class Answer>
void serve_list(const backend_pointer& cluster, range_request asked, client::list_kind kind, answered<Answer> done) {
  constexpr bool is_range = std::is_same_v<Answer, range_answer>;
  const auto reading = range_reading::begin(cluster, std::move(asked), kind);
  if (!reading) return done(refused<Answer>(reading.error()));
  (*reading)->read_page(cluster, SIZE_MAX, [done = std::move(done)](result<range_answer> page) {
    if (!page) return done(refused<Answer>(page.error()));
    if constexpr (is_range)
      done(std::move(*page));
    else
      done(Answer{bucket_answer(std::move(*page))});
  });
}

// The next page is read when the caller has taken the one before. Clients ignore the type of a page, so errors end the call.
void send_pages(const std::shared_ptr<rpc_exchange>& call, const std::shared_ptr<range_reading>& reading,
                const backend_maker& make_backend) {
  const auto cluster = make_backend();
  reading->read_page(cluster, streamed_page_bytes, [call, reading, make_backend, cluster](result<range_answer> page) {
    const auto why = !page ? page.error() : page->has_more ? cluster->reserve(reading->bytes_held()) : std::nullopt;
    if (why) return call->end(grpc_code_of(*why), why->message);
    const bool has_more = page->has_more;
    auto message = protobuf::encode(range_page{std::move(*page)});
    if (!has_more) return call->answer(std::move(message));
    call->send(std::move(message), [call, reading, make_backend, cluster] { send_pages(call, reading, make_backend); });
  });
}

}  // namespace

void serve_bucket(const backend_pointer& cluster, bucket_request asked, answered<bucket_answer> done) {
  serve_list(cluster,
             {.transaction = asked.transaction, .prefix = std::move(asked.prefix), .as_of = asked.as_of, .space = asked.space},
             client::list_kind::bucket, std::move(done));
}

void serve_scan(const backend_pointer& cluster, scan_request asked, answered<scan_answer> done) {
  serve_list(cluster, {.prefix = std::move(asked.prefix), .as_of = asked.as_of, .space = asked.space}, client::list_kind::scan,
             std::move(done));
}

void serve_range(const backend_pointer& cluster, range_request asked, answered<range_answer> done) {
  serve_list(cluster, std::move(asked), client::list_kind::scan, std::move(done));
}

void serve_range_stream(const std::shared_ptr<rpc_exchange>& call, const std::string& message,
                        const backend_maker& make_backend) {
  auto asked = protobuf::decode<range_request>(message);
  const auto reading = asked ? range_reading::begin(make_backend(), std::move(*asked), client::list_kind::scan)
                             : error{errc::invalid_argument, "the request is not a valid message of this call"};
  if (!reading) return call->end(grpc_code_of(reading.error()), reading.error().message);
  send_pages(call, *reading, make_backend);
}

}  // namespace kahuna::ports::original
