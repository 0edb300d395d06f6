#include "tests/sim/cluster/faults/failing_reads.hpp"

#include <array>
#include <cerrno>
#include <chrono>

#include "core/base/test_hooks/sometimes.hpp"

namespace kahuna::testing {

namespace {

constexpr std::array passing_errors{ENOMEM, EIO, EBADMSG, EUCLEAN, EMFILE, EINTR};

struct reading_clock {
  instant* time;

  instant now() const { return *time; }
  void sleep(duration pause) const { *time += pause; }
};

}  // namespace

bool failing_reads::read() {
  if (!dice_.chance(1, one_in_)) return true;
  const int code = passing_errors.at(dice_.below(passing_errors.size()));
  // Most errors fail only one call.
  const auto passes_at = now_ + std::chrono::milliseconds(dice_.chance(3, 4) ? 0 : dice_.below(5'000));
  const auto call = [&] {
    if (now_ > passes_at) return 0;
    now_ += std::chrono::milliseconds(1);
    errno = code;
    return -1;
  };
  if (calls_.make("a table", call, reading_clock{&now_}) == 0) {
    KAHUNA_SOMETIMES("disk.failed_read_repeated");
    return true;
  }
  if (verdict_.empty()) verdict_ = "would discard its intact data after error " + std::to_string(code);
  return false;
}

}  // namespace kahuna::testing
