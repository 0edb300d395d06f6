// What can go wrong for a caller, and the one way to react to each.
//
// The list is closed: a code is added only where some caller would do something else with it.
#pragma once

#include <concepts>
#include <cstdint>
#include <expected>
#include <functional>
#include <iosfwd>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

namespace kahuna {

// The numbers travel on the wire: never change or reuse one.
enum class errc : std::uint8_t {
  invalid_argument = 1,  // the caller's mistake
  unavailable = 2,       // not applied; safe to retry
  overloaded = 3,        // not applied; retry after a pause
  aborted = 4,           // a transaction lost; begin it again
  timeout = 5,           // outcome unknown
  permission_denied = 6,
  unauthenticated = 7,
  data_corrupted = 8,    // a stored record failed its check
  internal = 9,          // a defect; outcome unknown
  not_leader = 10,       // not applied; ask the node that leads. Never shown to a user: it becomes `unavailable`
  leadership_lost = 11,  // outcome unknown; repeat under the same request identity. Becomes `timeout` for a user
  view_lost = 12,        // a list's read view is gone: begin the list again. Becomes `unavailable` for a user
  read_only = 13,        // not applied: nothing that adds data is taken now, and the message says why. Not worth a retry
  lost = 14,             // not applied: the session has ended, or the lock is not held any more; stop, and begin anew
  history_collected = 15,  // not applied: changes since that moment are not kept any more; read the state, and go on from there
};

// The lower-case name that users see, e.g. "invalid_argument"; "unknown" for a number that is none of ours.
std::string_view to_string(errc code);

// Whether a number received from outside is one of the codes.
bool is_errc(std::uint8_t number);

// Whether a request that ended so may have taken effect.
constexpr bool is_outcome_unknown(errc code) {
  return code == errc::timeout || code == errc::internal || code == errc::leadership_lost;
}

// Whether the same request may succeed a little later. A write whose outcome is unknown has to keep its identity, or be harmless twice.
constexpr bool is_retryable(errc code) {
  return code == errc::unavailable || code == errc::overloaded || code == errc::timeout || code == errc::not_leader || code == errc::leadership_lost;
}

struct error {
  errc code = errc::internal;
  std::string message;  // for people: what is wrong and what to do. Programs read it only through refusals.hpp

  friend bool operator==(const error&, const error&) = default;

  // "unavailable: …". A template, so that an operator of a program's own is preferred.
  template <class Traits>
  friend std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, const error& e) {
    return out << to_string(e.code) << ": " << e.message;
  }

  template <class Archive>
  void serialize(Archive& archive, unsigned) {
    archive& code& message;
  }
};

// A value or the error that prevented it: a std::expected that is made from an error without std::unexpected. Asking for the
// part that it does not have throws.
template <class T, class Error = kahuna::error>
class [[nodiscard]] result : public std::expected<T, Error> {
  using base = std::expected<T, Error>;

 public:
  result(T value) : base(std::in_place, std::move(value)) {}
  result(Error e) : base(std::unexpect, std::move(e)) {}
  result(std::unexpected<Error> e) : base(std::move(e)) {}
  template <std::same_as<base> Expected>
  result(Expected other) : base(std::move(other)) {}

  T& operator*() & { return base::value(); }
  const T& operator*() const& { return base::value(); }
  T&& operator*() && { return std::move(base::value()); }
  T* operator->() { return &base::value(); }
  const T* operator->() const { return &base::value(); }

  const Error& error() const {
    if (base::has_value()) throw std::logic_error("error() was called on a result that has a value");
    return base::error();
  }

  // Those of std::expected would refuse a function that returns a result, and would not return one.
  template <class Self, class Function>
  auto and_then(this Self&& self, Function&& next) {
    using returned = std::remove_cvref_t<std::invoke_result_t<Function, decltype(*std::forward<Self>(self))>>;
    if (!self) return returned(std::unexpected(self.error()));
    return returned(std::invoke(std::forward<Function>(next), *std::forward<Self>(self)));
  }
  template <class Self, class Function>
  auto or_else(this Self&& self, Function&& recover) {
    using returned = std::remove_cvref_t<std::invoke_result_t<Function, const Error&>>;
    if (self) return returned(*std::forward<Self>(self));
    return returned(std::invoke(std::forward<Function>(recover), self.error()));
  }
  template <class Self, class Function>
  auto transform(this Self&& self, Function&& convert) {
    return as_result(std::forward<Self>(self).base::transform(std::forward<Function>(convert)));
  }
  template <class Self, class Function>
  auto transform_error(this Self&& self, Function&& convert) {
    return as_result(std::forward<Self>(self).base::transform_error(std::forward<Function>(convert)));
  }

 private:
  template <class Value, class Failure>
  static auto as_result(std::expected<Value, Failure> plain) {
    if constexpr (std::is_void_v<Value> || std::is_same_v<Value, Failure>)
      return plain;
    else
      return result<Value, Failure>(std::move(plain));
  }
};

}  // namespace kahuna
