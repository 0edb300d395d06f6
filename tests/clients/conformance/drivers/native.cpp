// The driver of the C++ library (../README.md). Each call runs on a thread of its own.
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <future>
#include <iostream>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <nlohmann/json.hpp>

#include "client/client.hpp"
#include "client/election.hpp"
#include "client/password_source.hpp"

namespace {

using namespace kahuna;
using json = nlohmann::json;
using std::chrono::milliseconds;

void say(const json& line) {
  static std::mutex mutex;
  const std::lock_guard guard(mutex);
  std::cout << line.dump(-1, ' ', false, json::error_handler_t::replace) << std::endl;
}

// Errors travel as exceptions in this program, as they do in the other drivers.
template <class T>
T value_of(result<T> answer) {
  if (!answer) throw answer.error();
  return std::move(*answer);
}

json describe(const error& failure) {
  return {{"code", to_string(failure.code)},
          {"applied", is_outcome_unknown(failure.code) ? "unknown" : "no"},
          {"message", failure.message}};
}

// The library returns these ends as answers. The other clients raise errors with these codes.
struct not_committed {
  std::string code;
  std::string message;
};

std::string text_of(timestamp stamp) { return std::to_string(stamp.value); }

template <class Entry>
json entry_of(const std::string& key, const Entry& entry) {
  return {{"key", key}, {"value", entry.value.str()}, {"revision", entry.revision}, {"modified", text_of(entry.modified)}};
}

json found(const std::string& key, const kv::get_response& answer) { return answer.is_found ? entry_of(key, answer) : json(); }

template <class Response>
json written(const Response& answer) {
  return {{"done", answer.is_done()}, {"revision", answer.revision}, {"modified", text_of(answer.modified)}};
}

json leader_of(const std::optional<kv::lock_holder>& holder) {
  return holder ? json{{"value", holder->note}, {"token", text_of(holder->token)}} : json();
}

kv::set_request set_of(const json& call) {
  kv::set_request request{.key = call.at("key"), .value = call.at("value").get<std::string>()};
  request.if_absent = call.value("if_absent", false);
  request.if_present = call.value("if_present", false);
  if (call.contains("if_value")) request.if_value = call.at("if_value").get<std::string>();
  if (call.contains("if_revision")) request.if_revision = call.at("if_revision").get<std::int64_t>();
  return request;
}

kv::step_operation operation_of(const json& step) {
  if (step.at("op") == "get") return kv::get_request{.key = step.at("key")};
  if (step.at("op") == "set") return set_of(step);
  return kv::add_request{.key = step.at("key"), .amount = step.at("by"), .min = step.at("min").get<std::int64_t>()};
}

json result_of(const json& step, const kv::step_answer& answer) {
  if (const auto* got = std::get_if<kv::get_response>(&answer)) return found(step.at("key"), *got);
  const auto* added = std::get_if<kv::add_response>(&answer);
  return added != nullptr ? json(added->number) : json();
}

json run_and_commit(client::client& db, const json& steps) {
  std::vector<kv::step_operation> operations;
  for (const auto& step : steps) operations.push_back(operation_of(step));
  const auto response = value_of(db.run_and_commit(std::move(operations)));
  if (response.refused) throw not_committed{"condition_failed", "operation " + std::to_string(*response.refused)};
  auto results = json::array();
  for (const auto& answer : response.answers) results.push_back(result_of(steps.at(results.size()), answer));
  return results;
}

// Takes the value at `next` from a script's result, and the elements after it if it is an array.
json take_value(const std::vector<kv::script_value>& result, std::size_t& next) {
  const auto& value = result.at(next++);
  switch (value.type) {
    case kv::script_type::null:
      return {};
    case kv::script_type::boolean:
      return value.number != 0;
    case kv::script_type::integer:
      return value.number;
    case kv::script_type::floating:
      return value.floating();
    case kv::script_type::string:
      return value.text.str();
    case kv::script_type::array:
      break;
  }
  auto elements = json::array();
  for (std::int64_t i = 0; i < value.number; ++i) elements.push_back(take_value(result, next));
  return elements;
}

json run_script(client::client& db, const json& call) {
  kv::script_step script{.text = call.at("text").get<std::string>()};
  for (const auto& [name, value] : call.at("parameters").items()) script.parameters.push_back({name, value.get<std::string>()});
  const auto response = value_of(db.run_script(std::move(script)));
  if (response.outcome == kv::script_outcome::thrown) throw not_committed{"thrown", response.message};
  if (response.outcome == kv::script_outcome::rolled_back) throw not_committed{"rolled_back", ""};
  if (!response.is_done()) throw not_committed{"invalid_argument", response.message};
  std::size_t next = 0;
  return take_value(response.result, next);
}

milliseconds time_in(const json& call, const char* field) { return milliseconds(call.value(field, 0)); }

client::lock_options lock_options_of(const json& call) {
  return {.wait = time_in(call, "wait_ms"),
          .note = call.at("value"),
          .shared = call.value("shared", false),
          .expires = time_in(call, "expires_ms")};
}

// Objects that calls share, by the id of the call that made them.
template <class T>
class registry {
 public:
  std::shared_ptr<T> put(const json& id, std::shared_ptr<T> object) {
    const std::lock_guard guard(mutex_);
    return objects_[id] = std::move(object);
  }
  std::shared_ptr<T> at(const json& id) {
    const std::lock_guard guard(mutex_);
    return objects_.at(id);
  }

 private:
  std::mutex mutex_;
  std::map<std::uint64_t, std::shared_ptr<T>> objects_;
};

// The lines that the runner sends to a call under way.
class inbox {
 public:
  void put(json line) {
    const std::lock_guard guard(mutex_);
    lines_.push_back(std::move(line));
    filled_.notify_one();
  }
  json take() {
    std::unique_lock guard(mutex_);
    filled_.wait(guard, [&] { return !lines_.empty(); });
    auto line = std::move(lines_.front());
    lines_.pop_front();
    return line;
  }

 private:
  std::mutex mutex_;
  std::condition_variable filled_;
  std::deque<json> lines_;
};

class driver {
 public:
  void take(json line) {
    if (line.contains("to")) return inboxes_.at(line.at("to"))->put(line);
    inboxes_.put(line.at("id"), std::make_shared<inbox>());
    running_.remove_if([](const auto& call) { return call.wait_for(milliseconds(0)) == std::future_status::ready; });
    running_.push_back(std::async(std::launch::async, [this, call = std::move(line)] { answer(call); }));
  }

 private:
  // Any other exception is a defect of the runner or of this program, and ends it.
  void answer(const json& call) noexcept {
    try {
      say({{"id", call.at("id")}, {"result", perform(call)}});
    } catch (const error& failure) {
      say({{"id", call.at("id")}, {"error", describe(failure)}});
    } catch (const not_committed& end) {
      say({{"id", call.at("id")}, {"error", {{"code", end.code}, {"applied", "no"}, {"message", end.message}}}});
    }
  }

  static void tell(const json& call, const char* event, json data = {}) {
    say({{"id", call.at("id")}, {"event", event}, {"data", std::move(data)}});
  }

  json perform(const json& call) {
    const std::string op = call.at("op");
    if (op == "connect") return connect(call);
    if (op == "is_sure") return held_.at(call.at("held"))->is_sure();
    if (op == "await_loss") return !held_.at(call.at("held"))->wait_while_sure();
    if (op == "unlock") {
      value_of(held_.at(call.at("held"))->unlock());
      return {};
    }
    auto& db = *clients_.at(call.at("client"));
    if (op == "close") {
      db.close();
      return {};
    }
    if (op == "get") return found(call.at("key"), value_of(db.get({.key = call.at("key")})));
    if (op == "set") return written(value_of(db.set(set_of(call))));
    if (op == "delete") return written(value_of(db.erase({.key = call.at("key")})));
    if (op == "add") return value_of(db.add({.key = call.at("key")})).number;
    if (op == "list")
      return entries_of(call.contains("bucket") ? db.get_by_bucket(call.at("bucket")) : db.scan_by_prefix(call.at("prefix")));
    if (op == "keep") {
      const auto kept = value_of(db.keep(set_of(call)));
      return {};
    }
    if (op == "locks") return value_of(db.locks()).locks.size();
    if (op == "sessions") return value_of(db.sessions()).size();
    if (op == "transaction") return transact(db, call);
    if (op == "run_and_commit") return run_and_commit(db, call.at("steps"));
    if (op == "script") return run_script(db, call);
    if (op == "watch") return watch(db, call);
    if (op == "listen") return listen(db, call);
    if (op == "lock") return hold(call, db.lock(call.at("name"), lock_options_of(call)));
    client::election election(db, {.name = call.at("name"), .value = call.value("value", "")});
    if (op == "campaign") return hold(call, election.campaign(time_in(call, "wait_ms")));
    if (op == "leader") return leader_of(value_of(election.leader()));
    if (op != "observe") throw error{errc::invalid_argument, "the driver has no operation " + op};
    const auto observing = election.observe([&](const auto& holder) { tell(call, "leader", leader_of(holder)); });
    inboxes_.at(call.at("id"))->take();
    return {};
  }

  json connect(const json& call) {
    client::client_options options;
    call.at("addresses").get_to(options.endpoints);
    options.timeout = options.connect_timeout = time_in(call, "timeout_ms");
    options.user = call.value("user", "");
    options.password = call.value("password", "");
    if (call.contains("password_file")) {
      ::setenv("KAHUNA_PASSWORD_FILE", call.at("password_file").get<std::string>().c_str(), 1);
      options.password = value_of(client::read_password());
    }
    options.certs = call.value("ca", "");
    options.certs.resize(options.certs.rfind('/') + 1);
    clients_.put(call.at("id"), std::make_shared<client::client>(value_of(client::client::connect(options))));
    return {};
  }

  json hold(const json& call, result<client::held_lock> taken) {
    return text_of(held_.put(call.at("id"), std::make_shared<client::held_lock>(value_of(std::move(taken))))->token());
  }

  json transact(client::client& db, const json& call) {
    client::transaction_options options;
    options.locking = call.at("locking") == "optimistic" ? kv::locking_mode::optimistic : kv::locking_mode::pessimistic;
    options.timeout = time_in(call, "timeout_ms");
    bool is_raised = false;
    const auto body = [&](client::transaction& t) -> std::optional<error> {
      tell(call, "attempt");
      for (;;) {
        const auto order = inboxes_.at(call.at("id"))->take();
        const std::string then = order.at("then");
        is_raised = then == "raise";
        if (is_raised) return error{errc::invalid_argument, "the body failed on purpose"};
        if (then == "return") {
          for (const auto& step : order.at("steps")) t.set_at_commit(set_of(step));
          return std::nullopt;
        }
        try {
          tell(call, "results", run_steps(t, order.at("steps")));
        } catch (const error& failure) {
          if (then != "catch") return failure;
          tell(call, "caught", describe(failure));
        }
      }
    };
    const auto committed = db.run_transaction(body, options);
    if (is_raised) return "raised";
    value_of(committed);
    return "committed";
  }

  // A transaction takes one call at a time. Gets and sets that are made at once go into one call.
  json run_steps(client::transaction& t, const json& steps) {
    auto results = json::array();
    std::vector<kv::step_operation> together;
    const auto flush = [&] {
      if (together.empty()) return;
      for (const auto& one : value_of(t.run(std::exchange(together, {}))))
        results.push_back(result_of(steps.at(results.size()), one));
    };
    for (const auto& step : steps) {
      const std::string op = step.at("op");
      if (op == "get" || op == "set") {
        together.push_back(operation_of(step));
      } else {
        flush();
        results.push_back(op == "list" ? entries_of(t.get_by_bucket(step.at("bucket"))) : require(t, step));
      }
    }
    flush();
    return results;
  }

  static json entries_of(result<client::key_list> list) {
    auto entries = json::array();
    for (const auto& item : value_of(std::move(list)).items) entries.push_back(entry_of(item.key, item));
    return entries;
  }

  json require(client::transaction& t, const json& step) {
    if (const auto lost = t.require(*held_.at(step.at("held")))) throw *lost;
    return {};
  }

  json watch(client::client& db, const json& call) {
    client::watch_query query;
    (call.contains("bucket") ? query.bucket : query.prefix) = call.value("bucket", call.value("prefix", ""));
    query.with_state = call.at("state");
    query.begin_within = milliseconds(call.value("begin_ms", 0));
    query.order = client::watch_order::all;
    auto changes = db.watch(query);
    auto reading = std::async(std::launch::async, [&] { follow(changes, call); });
    const bool is_cancelled = inboxes_.at(call.at("id"))->take().contains("cancel");
    changes.stop();
    if (!is_cancelled) reading.get();
    return {};
  }

  json listen(client::client& db, const json& call) {
    const auto orders = inboxes_.at(call.at("id"));
    inbox resumptions;
    const auto misbehave = [&, has_begun = false](const result<client::watch_batch>& batch) mutable {
      if (!batch) return;
      if (!std::exchange(has_begun, true)) tell(call, "begun");
      for (const auto& change : batch->changes) {
        const auto value = change.value.str();
        tell(call, "called", value);
        if (value == "throw") throw std::runtime_error("the callback failed on purpose");
        if (value == "escape" || value == "cancel") throw not_committed{};
        if (value == "block") resumptions.take();
      }
    };
    const auto listening = db.watch({.prefix = call.at("prefix").get<std::string>(), .with_beginning = true}, misbehave);
    while (orders->take().contains("resume")) resumptions.put(json::object());
    return {};
  }

  void follow(client::watch& changes, const json& call) {
    for (bool has_begun = false;;) {
      const auto batch = has_begun ? changes.next() : changes.next(milliseconds(20));
      if (!batch) {
        inboxes_.at(call.at("id"))->put(json::object());
        throw batch.error();
      }
      if (batch->is_reset) tell(call, "change", {{"kind", "reset"}});
      for (const auto& change : batch->changes) {
        constexpr const char* kinds[] = {"set", "deleted", "expired", "is"};
        auto told = entry_of(change.key, change);
        told["kind"] = kinds[static_cast<std::size_t>(change.kind)];
        tell(call, "change", std::move(told));
      }
      if (batch->position.stamps.empty()) continue;
      if (!std::exchange(has_begun, true)) tell(call, "begun");
      if (call.at("current")) tell(call, "change", {{"kind", "current"}, {"modified", text_of(batch->position.moment())}});
    }
  }

  // Locks end before their clients, and calls before both.
  registry<client::client> clients_;
  registry<client::held_lock> held_;
  registry<inbox> inboxes_;
  std::list<std::future<void>> running_;
};

}  // namespace

int main() {
  // Other threads write to std::cout, which a tied std::cin would flush.
  std::cin.tie(nullptr);
  say({{"protocol", "native"}, {"cancels", json::array()}, {"has_mirror", false}, {"retries_after_close", false}});
  driver calls;
  for (std::string line; std::getline(std::cin, line);) calls.take(json::parse(line));
}
