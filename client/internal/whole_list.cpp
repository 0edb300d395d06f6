#include "client/internal/whole_list.hpp"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "client/prefix_reading.hpp"

namespace kahuna::client {

namespace {

bool may_take_any_time(const list_query& query) {
  const auto& wanted = query.options;
  return query.kind == list_kind::scan && (query.argument.empty() || wanted.is_as_of_now || wanted.as_of != timestamp{});
}

struct joining : std::enable_shared_from_this<joining> {
  client_channel channel;
  list_query query;
  std::function<instant()> now;
  std::optional<instant> until;
  std::function<void(result<key_list>)> done;
  std::shared_ptr<prefix_reading> reading;
  key_list list;

  void begin() {
    list = {};
    reading = std::make_shared<prefix_reading>(channel, query);
    go_on();
  }

  void go_on() {
    reading->next([self = shared_from_this()](result<std::vector<kv::listed_key>> batch) { self->take(std::move(batch)); });
  }

  void take(result<std::vector<kv::listed_key>> batch) {
    if (!batch) return on_failure(batch.error());
    const bool is_over = batch->empty();
    if (const auto& meter = query.options.meter)
      for (const auto& key : *batch)
        if (auto why = meter->add(key.key, key.value.view())) return done(std::move(*why));
    if (list.items.empty())
      list.items = std::move(*batch);
    else
      list.items.insert(list.items.end(), std::make_move_iterator(batch->begin()), std::make_move_iterator(batch->end()));
    const std::size_t limit = query.options.limit;
    const bool is_full = limit != 0 && list.items.size() >= limit;
    list.has_more = is_full && (list.items.size() > limit || reading->is_more_known());
    if (list.has_more) list.items.resize(limit);
    if (is_over || list.has_more) return done(std::move(list));
    // After the last wanted key, asks for one more, to tell whether anything follows.
    if (limit != 0) reading->change_limit(static_cast<std::uint32_t>(is_full ? 1 : limit - list.items.size()));
    go_on();
  }

  void on_failure(error failure) {
    const bool is_lost = failure.code == errc::view_lost;
    if (is_lost && until && now() < *until) return begin();
    if (is_lost) failure.code = errc::unavailable;
    done(std::move(failure));
  }
};

}  // namespace

void read_whole_list(client_channel channel, list_query query, std::function<void(result<key_list>)> done,
                     const std::function<instant()>& now) {
  const auto joined = std::make_shared<joining>();
  channel.run_later = nullptr;  // it is read at once, and needs no kept history
  if (!may_take_any_time(query)) {
    joined->until = now() + channel.timeout;
    channel.ask_within = [ask = std::move(channel.ask_within), until = *joined->until, now](
                             kv::operation op, std::chrono::milliseconds timeout, client_channel::answered answer) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - now());
      ask(std::move(op), std::max(std::chrono::milliseconds(1), std::min(left, timeout)), std::move(answer));
    };
  }
  const auto& meter = query.options.meter;
  joined->channel = meter != nullptr ? counting_pages(std::move(channel), meter->budget()) : std::move(channel);
  joined->now = now;
  joined->query = std::move(query);
  joined->done = std::move(done);
  joined->begin();
}

}  // namespace kahuna::client
