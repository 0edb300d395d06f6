#include "ports/common/stream_writer.hpp"

#include <utility>

#include "ports/common/cluster_call.hpp"

namespace kahuna::ports::common {

stream_writer::stream_writer(std::shared_ptr<exchange> with, executor& thread, std::shared_ptr<memory_budget> memory)
    : with_(std::move(with)),
      thread_(thread),
      waiting_claim_(memory),
      text_claim_(std::move(memory)),
      written_at_(thread.now()) {}

void stream_writer::write(piece next) {
  waiting_claim_.force(waiting_claim_.bytes() + next.held_bytes);
  waiting_.push_back(std::move(next));
  write_waiting();
}

void stream_writer::end() {
  is_ending_ = true;
  // They may own this object, and drop() is not called when the server ends.
  for (auto& one : waiting_) one.taken = nullptr;
  write_waiting();
}

void stream_writer::drop() {
  // An answer that lacks pieces must not look complete.
  is_ending_ = false;
  waiting_claim_.force(0);
  std::exchange(waiting_, {}).clear();
}

bool stream_writer::is_held_up_for(executor::clock::duration silence) const {
  return phase_ == phase::making && thread_.now() - written_at_ >= silence;
}

void stream_writer::write_waiting() {
  while (phase_ == phase::free && !waiting_.empty()) {
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_claim_.force(waiting_claim_.bytes() - next.held_bytes);
    if (next.bytes > bytes_handled_here) return write_long(std::move(next));
    put(next.make(), std::move(next.taken));
  }
  if (phase_ == phase::free && is_ending_) with_->end();
}

void stream_writer::write_long(piece next) {
  phase_ = phase::making;
  // A stream cannot refuse a piece. While the budget is exceeded, it gets no further large pages instead.
  text_claim_.force(next.bytes);
  auto made = [self = shared_from_this(), taken = std::move(next.taken)](std::string text) {
    // The connection counts what is sent.
    self->text_claim_.force(0);
    self->phase_ = phase::sending;
    self->put(std::move(text), [self, taken] {
      self->phase_ = phase::free;
      self->write_waiting();
      if (taken) taken();
    });
  };
  thread_.work(std::move(next.make), std::move(made), executor::lane::usual, [with = with_] { with->cut_off(); });
}

void stream_writer::put(std::string text, std::function<void()> taken) {
  written_at_ = thread_.now();
  with_->write(std::move(text), std::move(taken));
}

}  // namespace kahuna::ports::common
