// Runs steps of Redis's commands as a partition does, on keys in a map.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/kv/txn/whole_transaction.hpp"
#include "core/redis/evaluation.hpp"

namespace kahuna::testing {

struct redis_driver {
  using words = std::vector<shared_bytes>;

  static kv::redis_step step_of(const std::vector<words>& commands, bool is_pipeline = false) {
    kv::redis_step step{.is_pipeline = is_pipeline};
    for (const auto& command : commands) step.commands.push_back({0, command});
    step.keys = redis::keys_of(step);
    return step;
  }

  kv::operation_response run(const kv::redis_step& step) {
    kv::whole_transaction whole(step, {bounds}, 0);
    kv::working_set keys;
    for (const auto& [name, wanted] : whole.wanted()) {
      auto& entry = keys.keys[name];
      if (const auto found = store.find(name.second); found != store.end()) entry.base = found->second;
      if (entry.base && wanted.use == kv::value_use::none) entry.base->value = {};
      entry.was_live = entry.base && entry.base->is_live(unix_ms(now));
    }
    for (slices = 0, peak_bytes = 0; !whole.has_ended(); ++slices) {
      auto steps = slices == 0 ? kv::script_steps_at_once : kv::script_slice_steps;
      whole.run(keys, now, steps);
      peak_bytes = std::max(peak_bytes, whole.kept_bytes());
    }
    ++now;
    for (const auto& write : keys.written_at({})) store[write.key] = kv::stamped(write, now);
    return whole.take_answer();
  }

  // Returns the encoded reply, or the message of the step's error.
  std::string ask(const words& command) {
    const auto answer = run(step_of({command}));
    const auto* why = std::get_if<error>(&answer);
    return why != nullptr ? why->message : std::get<kv::redis_response>(answer).replies.at(0).str();
  }

  kv::limits bounds{.is_lua_allowed = true};
  std::map<std::string, kv::version> store{};
  timestamp now = timestamp_at(1'000'000);
  std::size_t slices = 0;      // of the last step
  std::size_t peak_bytes = 0;  // likewise
};

}  // namespace kahuna::testing
