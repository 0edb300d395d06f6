// Libraries send DEL, EXISTS and MGET with any number of keys. Such a command is served in several steps if it does not fit
// into one. A very long one is also read in parts (command_reader.hpp), and each of those is served before the next is read.
#include <algorithm>
#include <span>

#include "ports/redis/session.hpp"

namespace kahuna::ports::redis {

namespace {

// A step with so many keys ends well within its deadline, and does not hold its locks for long.
constexpr std::size_t part_keys_max = 1'000;

// Returns the keys of the next part after these were refused. A read has loaded values in vain, so it starts again from one
// key.
std::size_t keys_after_refusal(const command_row& row, std::size_t keys) {
  return row.need == key_need::value ? 1 : (keys + 1) / 2;
}

// Parts double, but only until values of the last size fill three quarters of a reply.
std::size_t keys_after_reply(std::size_t keys_max, std::size_t keys, std::size_t reply_bytes, std::size_t reply_bytes_max) {
  return std::clamp<std::size_t>(reply_bytes_max / 4 * 3 * keys / reply_bytes, 1, std::min(part_keys_max, 2 * keys_max));
}

}  // namespace

void session::serve_in_parts(const command_row& row) {
  if (multi_) return refuse(failure("ERR the command is too large for a transaction; split it, or send it outside MULTI"));
  // A key that is refused after other keys were deleted could only close the connection.
  for (std::size_t place = 1; place < words().size(); place += row.words_of_key())
    if (const auto wrong = check_key(command_.database, words()[place].view())) return refuse(*wrong);
  for (std::size_t place = 2; row.layout == key_layout::pairs && place < words().size(); place += 2)
    if (const auto wrong = kv::validate_value(stored_string(words()[place]), "value", bounds())) return fail(*wrong);
  // Programs rely on the atomicity of MSET.
  if (row.layout == key_layout::pairs) return refuse(failure("ERR MSET is too large for one transaction; split it"));
  const auto keys = words().size() - 1;
  // A command that has arrived whole comes here after it was refused as one step.
  const auto keys_max = std::min(part_keys_max, parts_ || is_continued_ ? keys : keys_after_refusal(row, keys));
  if (!parts_) parts_.emplace(memory());
  send_part(row, 1, keys_max);
}

void session::send_part(const command_row& row, std::size_t place, std::size_t keys_max) {
  if (place == words().size()) return end_part();
  const auto keys = std::min(keys_max, words().size() - place);
  const auto taken = std::span(words()).subspan(place, keys);
  kv::redis_command part{command_.database, {words()[0]}};
  part.words.insert(part.words.end(), taken.begin(), taken.end());
  send_step({.commands = {std::move(part)}}, {&row},
            [=, this, &row, next = place + taken.size()](const auto& step, const result<kv::redis_response>& ran) {
              if (ran) {
                if (take_part(*ran))
                  send_part(row, next,
                            keys_after_reply(keys_max, keys, ran->replies[0].size(), bounds().transaction_bytes_max()));
                return;
              }
              const auto& why = ran.error();
              if (why.code == errc::invalid_argument && keys > 1) return send_part(row, place, keys_after_refusal(row, keys));
              if (is_no_memory_left(why)) return fail(parts_->meter.why_no_room(), step.may_write());
              // A command that has begun waits for its user's rate limit, which its own parts may have exhausted.
              const auto pause = parts_->has_begun && !is_ending_ ? pause_in(why) : std::nullopt;
              if (!pause) return fail(why, step.may_write());
              const auto again = await<bool>([=, this, &row](bool) { send_part(row, place, keys); });
              parts_->pause = thread().after(*pause, [again] { again(true); });
            });
}

// The reply of a part is an error, a number, or an array.
bool session::take_part(const kv::redis_response& ran) {
  const auto encoded = ran.replies.at(0).view();
  const auto head = encoded.substr(1, encoded.find('\r') - 1);
  const auto items = encoded.substr(head.size() + 3);
  parts_->has_begun = true;
  parts_->has_written = parts_->has_written || ran.has_written;
  if (encoded.starts_with('-')) {
    refuse(failure(std::string(head)));
    return false;
  }
  if (const auto wrong = parts_->meter.add(items.size())) {
    fail(*wrong);
    return false;
  }
  parts_->mark = encoded[0];
  parts_->count += integer_in(head).value_or(0);
  parts_->items += items;
  return true;
}

void session::end_part() {
  if (is_continued_) return;
  put_head(out_, parts_->mark, parts_->count);
  put_reply(parts_->items);
  parts_.reset();
}

}  // namespace kahuna::ports::redis
