// Drives the machine on a script_store as a transaction would. It checks each request against names_in(), and the memory
// against its bound.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/api/script_names.hpp"
#include "core/base/check.hpp"
#include "core/base/errc.hpp"
#include "core/kv/mvcc/operations/operations.hpp"
#include "core/script/machine.hpp"
#include "tests/support/scripts/script_store.hpp"

namespace kahuna::testing {

struct driven_script {
  kv::script_response response;
  std::vector<script::request> requests;  // the first hundred
  std::uint64_t steps = 0;
  std::size_t kept_bytes_max = 0;
};

class map_driver {
 public:
  static constexpr timestamp clock{1'700'000'000'000 * 65'536 + 7};
  static constexpr std::uint64_t expiry_ms = 1'800'000'000'000;  // of every key that expires

  // Changes `store` if the script commits.
  static driven_script run(const kv::script_step& step, script_store& store, std::uint64_t slice = 10'000) {
    map_driver driver(step, store);
    driven_script driven;
    script::machine machine(step);
    machine.set_clock(clock);
    while (!machine.has_ended()) {
      auto left = slice;
      const auto* asked = machine.run(left);
      KAHUNA_CHECK(asked != nullptr || machine.has_ended() || left == 0);
      driven.steps += slice - left;
      driven.kept_bytes_max = std::max(driven.kept_bytes_max, machine.kept_bytes());
      if (asked == nullptr) continue;
      if (driven.requests.size() < 100) driven.requests.push_back(*asked);
      machine.take(std::visit([&](const auto& request) { return script::answer(driver.answer(request)); }, *asked));
    }
    KAHUNA_CHECK(driven.kept_bytes_max <= kv::script_memory_bytes_max, driven.kept_bytes_max);
    driven.response = machine.take_response();
    if (driven.response.is_done()) store = std::move(driver.seen_);
    return driven;
  }

 private:
  map_driver(const kv::script_step& step, const script_store& store)
      : names_(kv::names_in(step)), before_(store), seen_(store) {}

  void check_named(const kv::script_name& used) const {
    const auto found = std::ranges::find_if(names_.names, [&](const kv::script_name& named) {
      return named.kind == used.kind && named.space == used.space && named.name == used.name;
    });
    KAHUNA_CHECK(found != names_.names.end(), used.name);
    KAHUNA_CHECK(found->is_read >= used.is_read && found->is_written >= used.is_written &&
                     found->is_current >= used.is_current && found->needs_value >= used.needs_value,
                 used.name);
  }

  template <class Request>
  stored_key* present(const Request& request, bool is_read, bool is_written, bool is_current = true) {
    check_named({kv::script_name_kind::key, request.space, request.key, is_read, is_written, is_current,
                 is_current && kv::value_bytes_wanted(request) != 0});
    const auto found = seen_.find({request.space, request.key});
    return is_current && found != seen_.end() && found->second.value ? &found->second : nullptr;
  }

  kv::get_response answer(const kv::get_request& request) {
    const auto* key = present(request, true, false, !request.at_revision && request.as_of == timestamp{});
    return key == nullptr ? kv::get_response{}
                          : kv::get_response{true, key->revision, *key->value, key->expires ? expiry_ms : 0};
  }

  kv::exists_response answer(const kv::exists_request& request) {
    const auto* key = present(request, true, false, request.as_of == timestamp{});
    return key == nullptr ? kv::exists_response{} : kv::exists_response{true, key->revision, key->expires ? expiry_ms : 0};
  }

  kv::set_response answer(const kv::set_request& request) {
    const auto* key = present(request, request.if_value.has_value(), true);
    const auto revision = key != nullptr ? key->revision : kv::no_revision;
    if ((key != nullptr ? request.if_absent : request.if_present) || request.if_revision.value_or(revision) != revision ||
        (request.if_value && (key == nullptr || *key->value != request.if_value->view())))
      return {false, revision};
    const auto old = before_.find({request.space, request.key});
    const auto next = old == before_.end() ? 0 : old->second.revision + 1;
    seen_[{request.space, request.key}] = {request.value.str(), next, request.lifetime_ms() != 0};
    return {true, next};
  }

  kv::delete_response answer(const kv::delete_request& request) {
    auto* key = present(request, false, true);
    if (key == nullptr) return {};
    *key = {.revision = key->revision};
    return {true, key->revision};
  }

  kv::extend_response answer(const kv::extend_request& request) {
    auto* key = present(request, false, true);
    if (key == nullptr) return {};
    key->expires = request.lifetime_ms() != 0;
    return {true, key->revision};
  }

  // Pages are short, and empty where their keys are deleted.
  kv::list_response answer(const kv::get_by_bucket_request& request) {
    const bool is_current = request.as_of == timestamp{};
    check_named({kv::script_name_kind::bucket, request.space, request.bucket, true, false, is_current});
    const bool is_first = !std::exchange(is_listing_, true);
    const bool may_lack_view = request.limit != 0 && request.space == kv::durability::ephemeral;
    KAHUNA_CHECK(request.view.visible == (is_first || may_lack_view ? timestamp{} : clock));
    std::vector<const script_store::value_type*> all;
    for (const auto& entry : seen_)
      if (const auto& name = entry.first.second; is_current && entry.first.first == request.space &&
                                                 name.starts_with(request.bucket + '/') && kv::is_within_bounds(request, name))
        all.push_back(&entry);
    if (request.is_reversed) std::ranges::reverse(all);
    kv::list_response page{.view = {.visible = clock}};
    for (std::size_t i = 0; i < all.size() && page.continue_after.empty(); ++i) {
      const auto& name = all[i]->first.second;
      const auto& key = all[i]->second;
      if (key.value && name.rfind('/') == request.bucket.size())
        page.items.push_back({name, *key.value, key.revision, key.expires ? expiry_ms : 0});
      if (i == 1 || (request.limit != 0 && page.items.size() == request.limit)) page.continue_after = name;
    }
    is_listing_ = !page.continue_after.empty() && (request.limit == 0 || page.items.size() < request.limit);
    return page;
  }

  kv::set_response answer(const kv::set_keeping_lifetime& request) {
    auto plain = static_cast<const kv::set_request&>(request);
    if (const auto* key = present(request, false, true)) plain.expires = std::chrono::milliseconds(key->expires ? 1 : 0);
    return answer(plain);
  }

  script::answer answer(const kv::add_request& request) {
    const auto* key = present(request, true, true);
    std::int64_t sum = 0;
    if (key != nullptr && std::from_chars(key->value->data(), key->value->data() + key->value->size(), sum).ec != std::errc{})
      return error{errc::invalid_argument, "no whole number"};
    if (__builtin_add_overflow(sum, request.amount, &sum)) return kv::add_response{};
    const auto set =
        answer(kv::set_keeping_lifetime{{.key = request.key, .value = std::to_string(sum), .space = request.space}});
    return kv::add_response{true, set.revision, {}, sum};
  }

  // Every lock is held.
  kv::lock_response answer(const kv::require_request& request) const {
    check_named({kv::script_name_kind::lock, request.space, std::string(kv::lock_name(request.key)), true, false, true});
    return {};
  }

  bool is_listing_ = false;
  kv::script_names names_;
  const script_store& before_;
  script_store seen_;
};

}  // namespace kahuna::testing
