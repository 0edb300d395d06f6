#include "node/monitoring/http_load.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace kahuna::node {

namespace {

instant instant_of(std::chrono::steady_clock::time_point then) {
  return instant(std::chrono::duration_cast<duration>(then.time_since_epoch()));
}

kv::slow_request slow_request_of(const ports::served_call& call, const ports::served_call::timing& times, instant now) {
  // The ID of a session is a secret.
  const auto path = times.path.starts_with("/v1/sessions/") ? "/v1/sessions/ID" : times.path;
  kv::slow_request slow{std::string(times.method), std::string(path), std::string(times.user), std::string(call.address),
                        std::string(call.door)};
  auto reached = instant_of(times.begun_at);
  for (const auto& [name, end] : {std::pair("receive", instant_of(times.received_at)),
                                  std::pair("login", instant_of(times.identified_at)), std::pair("serve", now)}) {
    if (end <= reached) continue;
    slow.phases.push_back({name, static_cast<std::uint64_t>((end - std::exchange(reached, end)).count())});
    slow.took_us += slow.phases.back().took_us;
  }
  return slow;
}

}  // namespace

void count_http_load(actors::shared_load_meter& load, const ports::served_call& call) {
  // IPv6 sockets show IPv4 addresses as ::ffff:10.0.0.1.
  constexpr std::string_view mapped = "::ffff:";
  auto plain = call;
  if (plain.address.starts_with(mapped)) plain.address.remove_prefix(mapped.size());
  load.with([&](access::load_meter& meter, instant now) {
    meter.count(access::load_kind::address, plain.address, plain.door,
                {plain.requests, plain.bytes, plain.is_refused ? 1u : 0u}, now);
    if (plain.answered && meter.is_slow(std::max(now - instant_of(plain.answered->begun_at), duration{}), now))
      meter.note_slow(slow_request_of(plain, *plain.answered, now), now);
  });
}

}  // namespace kahuna::node
