// Libraries send DEL, EXISTS and MGET with any number of keys. Such a command is served in several steps if it does not fit
// into one. A very long one is also read in parts (command_reader.hpp), and each of those is served before the next is read.
// The parts of a read still see one moment.
#include <algorithm>
#include <atomic>
#include <ranges>
#include <span>

#include "ports/redis/session.hpp"

namespace kahuna::ports::redis {

namespace {

// A step with so many keys ends well within its deadline, and does not hold its locks for long.
constexpr std::size_t part_keys_max = 1'000;

// The sizes of values that are read as of a moment are not known before they arrive.
constexpr std::size_t values_at_once_max = 64;

// Returns the keys of the next part after these were refused. A read has loaded values in vain, so it starts again from one
// key.
std::size_t keys_after_refusal(const command_row& row, std::size_t keys) {
  return row.need == key_need::value ? 1 : (keys + 1) / 2;
}

// Parts double, but only until values of the last size fill three quarters of a reply.
std::size_t keys_after_reply(std::size_t keys_max, std::size_t keys, std::size_t reply_bytes, std::size_t reply_bytes_max) {
  return std::clamp<std::size_t>(reply_bytes_max / 4 * 3 * keys / reply_bytes, 1, std::min(part_keys_max, 2 * keys_max));
}

// The answers to the reads of a part, which may come on several threads.
struct part_answers {
  std::vector<kv::operation_response> all;
  std::atomic<std::size_t> missing;
  std::function<void(std::vector<kv::operation_response>)> done;
};

result<reply> reply_to_reads(const command_row& row, const std::vector<kv::operation_response>& answers) {
  reply all{row.need == key_need::value ? reply_kind::array : reply_kind::integer};
  for (const auto& answer : answers) {
    if (const auto* failure = std::get_if<error>(&answer)) return *failure;
    if (const auto* got = std::get_if<kv::get_response>(&answer))
      all.items.push_back(got->is_found && !is_hash(got->value) ? bulk(string_in(got->value)) : reply{});
    if (const auto* seen = std::get_if<kv::exists_response>(&answer)) all.number += seen->is_found ? 1 : 0;
  }
  return all;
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
  if (row.use != key_use::read || space_of(command_.database) != kv::durability::persistent || parts_->moment != timestamp{})
    return send_part(row, 1, keys_max);
  // The keys that are still to come may be in any partition.
  const auto keys_of_all = client::name_in_each_partition(cluster().slices(), {});
  cluster().submit_clock_of(keys_of_all, kv::durability::persistent,
                            await<result<timestamp>>([this, &row, keys_max](const result<timestamp>& now) {
                              if (!now) return fail(now.error());
                              parts_->moment = *now;
                              send_part(row, 1, keys_max);
                            }));
}

void session::send_part(const command_row& row, std::size_t place, std::size_t keys_max) {
  if (place == words().size()) return end_part();
  const bool is_of_moment = parts_->moment != timestamp{};
  if (is_of_moment && row.need == key_need::value) keys_max = std::min(keys_max, values_at_once_max);
  const auto keys = std::min(keys_max, words().size() - place);
  const auto taken = std::span(words()).subspan(place, keys);
  kv::redis_step part{.commands = {{command_.database, {words()[0]}}}};
  part.commands.front().words.append_range(taken);
  const step_done done = [=, this, &row, next = place + taken.size()](const auto& step, const result<kv::redis_response>& ran) {
    if (ran) {
      if (take_part(*ran))
        send_part(row, next, keys_after_reply(keys_max, keys, ran->replies[0].size(), bounds().transaction_bytes_max()));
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
  };
  is_of_moment ? read_part(std::move(part), row, done) : send_step(std::move(part), {&row}, done);
}

void session::read_part(kv::redis_step step, const command_row& row, step_done done) {
  const auto names = std::span(step.commands.front().words).subspan(1);
  const auto answers = std::make_shared<part_answers>(std::vector<kv::operation_response>(names.size()), names.size());
  answers->done = await<std::vector<kv::operation_response>>([this, step, &row, done = std::move(done)](const auto& all) {
    auto asked = step;
    const auto made = reply_to_reads(row, all);
    done(asked, made ? result<kv::redis_response>({.replies = {encode(*made, is_resp3_)}}) : made.error());
  });
  for (const auto [place, name] : std::views::enumerate(names)) {
    auto key = stored_key(command_.database, name.view());
    auto read = row.need == key_need::value ? kv::operation(kv::get_request{.key = std::move(key), .as_of = parts_->moment})
                                            : kv::operation(kv::exists_request{.key = std::move(key), .as_of = parts_->moment});
    cluster().submit(std::move(read), [answers, place](kv::operation_response answer) {
      answers->all[place] = std::move(answer);
      if (--answers->missing == 0) std::exchange(answers->done, nullptr)(std::move(answers->all));
    });
  }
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
