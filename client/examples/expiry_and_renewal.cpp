// A reservation that lasts as long as it is renewed: made with an expiry, renewed well before that, given up when it is done.
//
// Whoever was stopped for longer has lost it and does not know: so it is renewed and given up only at the revision that was
// set here. For a lock there is lock.cpp, whose holders also have tokens that fence what they write.
#include <chrono>
#include <cstdio>
#include <thread>

#include <kahuna/client/client.hpp>

int main(int argc, char** argv) {
  // A request that is not answered well within the reservation's time is of no use: give it less.
  auto kahuna = kahuna::client::client::connect({.endpoints = {argc > 1 ? argv[1] : "127.0.0.1:4870"}, .timeout = std::chrono::milliseconds(2000)});
  if (!kahuna) return 1;
  constexpr std::chrono::seconds kept(10);

  const auto taken = kahuna->set({.key = "seats/12a", .value = "ann", .if_absent = true, .expires = kept});
  if (!taken) {
    // Unknown whether it was taken: if it was, it expires by itself.
    std::printf("try again later: %s\n", taken.error().message.c_str());
    return 1;
  }
  if (!taken->is_set) {
    std::printf("somebody else has it\n");
    return 0;
  }
  // Counted from before it was asked for, it ends no sooner than the node thinks.
  auto safe_until = std::chrono::steady_clock::now() + kept;
  std::printf("taken\n");

  int renewals = 0;
  for (int step = 0; step < 3; ++step) {
    std::this_thread::sleep_for(std::chrono::milliseconds(50));  // until the customer has paid
    const auto asked = std::chrono::steady_clock::now();
    // On the condition of our revision: without it this would renew the reservation of whoever came after us.
    const auto renewed = kahuna->extend({.key = "seats/12a", .if_revision = taken->revision, .expires = kept});
    if (renewed && renewed->is_extended) {
      safe_until = asked + kept;
      ++renewals;
    } else if (renewed) {
      std::printf("lost: begin again\n");
      return 1;
    } else if (std::chrono::steady_clock::now() >= safe_until) {
      std::printf("not known to be ours any longer: begin again\n");
      return 1;
    }
    // Otherwise it is still ours for a while: the next renewal may succeed.
  }
  std::printf("renewed %d times\n", renewals);

  const auto given_up = kahuna->erase({.key = "seats/12a", .if_revision = taken->revision});
  if (given_up && given_up->is_deleted) std::printf("given up\n");
  return 0;
}
