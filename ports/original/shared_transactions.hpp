// Lets all threads of the http port use the open transactions, which belong to one of them. The calls of a transaction may
// arrive over several connections, and the limits hold for the node.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "ports/executor.hpp"
#include "ports/original/open_transactions.hpp"

namespace kahuna::ports::original {

// Returns a pointer that any thread may release: the object is destroyed on `thread`.
template <class T>
std::shared_ptr<T> destroyed_on(executor& thread, std::shared_ptr<T> object) {
  auto* const plain = object.get();
  return {plain, [&thread, object = std::move(object)](T*) mutable { thread.post([last = std::move(object)] {}); }};
}

class shared_transactions {
 public:
  // Runs on the owner's thread, so it must capture nothing that belongs to another. It calls its second argument once.
  using use = std::function<void(open_transactions&, const step_done&)>;

  shared_transactions(executor& owner, std::shared_ptr<open_transactions> all)
      : owner_(&owner), all_(destroyed_on(owner, std::move(all))) {}

  executor& owner() const { return *owner_; }

  // `done` runs on `caller`, which is the present thread. The uses of one thread keep their order.
  void run(executor& caller, use what, step_done done) const {
    if (&caller == owner_) return what(*all_, done);
    owner_->post([all = all_, what = std::move(what), &caller,
                  then = destroyed_on(caller, std::make_shared<step_done>(std::move(done)))] {
      what(*all, [&caller, then](kv::operation_response response) {
        caller.post([then, response = std::move(response)]() mutable { (*then)(std::move(response)); });
      });
    });
  }

 private:
  executor* owner_;
  std::shared_ptr<open_transactions> all_;
};

}  // namespace kahuna::ports::original
