// The original's calls about several keys. As in the original, each key is served separately.
#include <algorithm>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "core/base/memory_claim.hpp"
#include "ports/original/outcomes.hpp"

namespace kahuna::ports::original {

namespace {

// Serves all items, and keeps their answers in the items' order.
template <class Request, class Answer>
struct several : std::enable_shared_from_this<several<Request, Answer>> {
  static constexpr bool is_read = !std::is_same_v<Answer, write_answer>;
  using service = void (*)(const backend_pointer&, Request, answered<Answer>);

  explicit several(backend_pointer by) : cluster(std::move(by)) { ++cluster->calls_with_items(); }
  ~several() { --cluster->calls_with_items(); }

  // The calls of a port share a number of items under way, so that other requests do not wait for thousands of them.
  std::size_t items_at_a_time() const { return std::clamp<std::size_t>(128 / cluster->calls_with_items(), 2, 64); }

  void go_on() {
    if (std::exchange(is_starting, true)) return;
    while (next < requests.size() && under_way < items_at_a_time()) {
      const auto place = next++;
      if (!stopped && is_read && cluster->has_caller_left()) stopped = error{errc::unavailable, "the caller has left"};
      // Such an item would time out at once, and the next ones would follow it faster than the cluster can work.
      // A transaction has its own time, and must not go on without some of its keys.
      if (!stopped && requests[place].transaction == stamp{} && cluster->is_time_up())
        stopped = error{errc::unavailable, "the call's time was up before this key; retry it"};
      if (stopped) {
        answers[place] = refused<Answer>(*stopped);
        continue;
      }
      ++under_way;
      serve(cluster, std::move(requests[place]), [self = this->shared_from_this(), place](Answer answer) {
        if constexpr (requires { answer.value; })
          if (answer.value && !self->count(answer.value->size())) answer = refused<Answer>(*self->stopped);
        self->answers[place] = std::move(answer);
        --self->under_way;
        self->go_on();
      });
    }
    is_starting = false;
    if (under_way == 0 && next == requests.size()) std::exchange(done, nullptr)(std::move(answers));
  }

  // False: the value is left out, and so are all later ones.
  bool count(std::size_t value_bytes) {
    bytes += value_bytes;
    if (!stopped && bytes > result_meter::bytes_max)
      stopped = error{errc::invalid_argument, "the answer would be longer than 64 MiB; ask for fewer keys"};
    if (!stopped) stopped = cluster->count_answer(value_bytes);
    return !stopped;
  }

  const backend_pointer cluster;
  service serve = nullptr;
  std::vector<Request> requests;
  std::vector<Answer> answers;
  std::function<void(std::vector<Answer>)> done;
  std::size_t next = 0;
  std::size_t under_way = 0;
  std::size_t bytes = 0;  // of values
  std::optional<error> stopped{};
  bool is_starting = false;
};

template <class Request, class Answer>
void serve_each(const backend_pointer& cluster, void (*serve)(const backend_pointer&, Request, answered<Answer>),
                std::vector<Request> requests, std::function<void(std::vector<Answer>)> done) {
  const auto all = std::make_shared<several<Request, Answer>>(cluster);
  all->serve = serve;
  all->answers.resize(requests.size());
  all->requests = std::move(requests);
  all->done = std::move(done);
  all->go_on();
}

template <class Request>
void write_each(const backend_pointer& cluster, void (*serve)(const backend_pointer&, Request, answered<write_answer>),
                key_outcome type, std::vector<Request> items, const answered<write_many_answer>& done) {
  std::vector<written_item> told;
  for (const auto& item : items) told.push_back({{}, item.key, item.space});
  serve_each<Request, write_answer>(cluster, serve, std::move(items),
                                    [done, type, told = std::move(told)](std::vector<write_answer> answers) mutable {
                                      for (std::size_t i = 0; i < answers.size(); ++i)
                                        static_cast<write_answer&>(told[i]) = std::move(answers[i]);
                                      done({{type}, std::move(told)});
                                    });
}

bool is_of_present(const auto& item) {
  return space_of(item.space) == kv::durability::persistent && item.revision.value_or(0) <= newest_revision;
}

template <class Request, class Answer, class Item>
void read_each(const backend_pointer& cluster, void (*serve)(const backend_pointer&, Request, answered<Answer>),
               get_many_request asked, stamp moment, const answered<read_many_answer<Item>>& done) {
  std::vector<Request> requests(asked.items.size());
  for (std::size_t i = 0; i < requests.size(); ++i) {
    requests[i].transaction = asked.transaction;
    requests[i].key = asked.items[i].key;
    requests[i].revision = asked.items[i].revision;
    requests[i].space = asked.items[i].space;
    requests[i].as_of = asked.as_of == stamp{} && is_of_present(asked.items[i]) ? moment : asked.as_of;
  }
  serve_each<Request, Answer>(cluster, serve, std::move(requests),
                              [done, items = std::move(asked.items)](std::vector<Answer> answers) mutable {
                                read_many_answer<Item> answer{{key_outcome::got}};
                                for (std::size_t i = 0; i < answers.size(); ++i) {
                                  auto& item = answer.items.emplace_back();
                                  static_cast<Answer&>(item) = std::move(answers[i]);
                                  item.key = std::move(items[i].key);
                                  item.space = items[i].space;
                                }
                                done(std::move(answer));
                              });
}

// Outside a transaction, the present values of several persistent keys are read as of one moment.
template <class Request, class Answer, class Item>
void read_together(const backend_pointer& cluster, void (*serve)(const backend_pointer&, Request, answered<Answer>),
                   get_many_request asked, const answered<read_many_answer<Item>>& done) {
  std::vector<std::string> keys;
  for (const auto& item : asked.items)
    if (is_of_present(item)) keys.push_back(item.key.value);
  if (keys.size() < 2 || asked.transaction != stamp{} || asked.as_of != stamp{})
    return read_each(cluster, serve, std::move(asked), {}, done);
  cluster->read_clock_of(keys, [cluster, serve, asked = std::move(asked), done](const result<timestamp>& moment) mutable {
    if (!moment) return done(refused<read_many_answer<Item>>(moment.error()));
    read_each(cluster, serve, std::move(asked), stamp_of(*moment), done);
  });
}

}  // namespace

void serve_set_many(const backend_pointer& cluster, set_many_request asked, answered<write_many_answer> done) {
  write_each(cluster, serve_set, key_outcome::set, std::move(asked.items), done);
}

void serve_delete_many(const backend_pointer& cluster, delete_many_request asked, answered<write_many_answer> done) {
  for (auto& item : asked.items) item.operation = asked.operation;
  write_each(cluster, serve_delete, key_outcome::deleted, std::move(asked.items), done);
}

void serve_get_many(const backend_pointer& cluster, get_many_request asked, answered<read_many_answer<got_item>> done) {
  read_together(cluster, serve_get, std::move(asked), done);
}

void serve_exists_many(const backend_pointer& cluster, get_many_request asked, answered<read_many_answer<present_item>> done) {
  read_together(cluster, serve_exists, std::move(asked), done);
}

}  // namespace kahuna::ports::original
