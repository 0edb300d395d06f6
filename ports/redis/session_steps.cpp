#include <algorithm>
#include <limits>

#include "core/redis/evaluation.hpp"
#include "messages/wall_clock.hpp"
#include "ports/redis/session.hpp"

namespace kahuna::ports::redis {

namespace {

// These are the limits of a transaction's keys.
constexpr std::size_t watched_keys_max = 10'000, watched_bytes_max = 1 << 20;

// Whether a single command may be the cause, so that the others of its pipeline would succeed.
bool may_concern_one(const error& why) {
  return why.code == errc::permission_denied || why.code == errc::invalid_argument || why.code == errc::read_only ||
         why.code == errc::data_corrupted || is_no_memory_left(why);
}

// Returns the lifetime of a SET that has no option, or only a valid EX or PX. 0 stands for none.
std::optional<std::int64_t> plain_lifetime_ms(const std::vector<shared_bytes>& words) {
  if (words.size() == 3) return 0;
  if (words.size() != 5 || !(is_word(words[3], "ex") || is_word(words[3], "px"))) return std::nullopt;
  const auto unit_ms = is_word(words[3], "ex") ? 1000 : 1;
  const auto time = integer_in(words[4].view());
  return time && *time > 0 && *time <= kv::expires_ms_max / unit_ms ? std::optional(*time * unit_ms) : std::nullopt;
}

}  // namespace

bool session::has_room_for(std::size_t bytes) const { return bytes <= small_bytes_max || has_room_for_answer(bytes); }

void session::send_step(kv::redis_step step, command_rows rows, step_done done) {
  step.is_resp3 = is_resp3_;
  step.keys = keys_of(step, rows);
  // Such a step needs nothing of the cluster.
  if (step.keys.empty() && std::ranges::none_of(rows, &command_row::is_script)) {
    evaluation local(step, bounds(), 0);
    local.keys().now_ms = static_cast<std::int64_t>(unix_now_ms());
    auto steps = std::numeric_limits<std::uint64_t>::max();
    return done(step, *local.run(steps));
  }
  auto then = await<result<kv::redis_response>>(
      [this, step, rows = std::move(rows), done = std::move(done)](result<kv::redis_response> ran) mutable {
        // A repetition has found the step applied, and its replies were too long to be kept.
        if (ran && ran->are_replies_omitted)
          return ran->has_written ? end_unanswered() : send_step(std::move(step), std::move(rows), std::move(done));
        if (ran && !ran->has_written && !has_room_for(kv::bytes_of(ran->replies))) ran = no_memory_left();
        if (ran) count_receivers(step, rows, *ran);
        done(step, std::move(ran));
      });
  cluster().submit_redis(std::move(step), std::move(then));
}

// The native operations need no transaction, and no receipt in the log.
bool session::run_natively(const kv::redis_command& command) {
  const auto& said = command.words;
  const auto space = space_of(command.database);
  if (is_word(said[0], "get")) {
    ask(kv::get_request{stored_key(command.database, said[1].view()), space}, [this](const result<kv::get_response>& found) {
      if (!found) return fail(found.error());
      if (!has_room_for(found->value.size())) return fail(no_memory_left());
      if (is_hash(found->value)) return answer(failure(wrong_type));
      answer(found->is_found ? bulk(string_in(found->value)) : reply{});
    });
    return true;
  }
  const auto lifetime_ms = is_word(said[0], "set") ? plain_lifetime_ms(said) : std::nullopt;
  if (!lifetime_ms) return false;
  ask(kv::set_request{.key = stored_key(command.database, said[1].view()),
                      .value = stored_string(said[2]),
                      .space = space,
                      .expires = std::chrono::milliseconds(*lifetime_ms)},
      [this](const result<kv::set_response>& set) { set ? answer(ok()) : fail(set.error(), true); });
  return true;
}

void session::on_pipeline(kv::redis_step& step, const result<kv::redis_response>& ran) {
  auto& commands = step.commands;
  if (!ran && commands.size() == 1 && ran.error().code == errc::invalid_argument) {
    const auto& row = *find_command(commands[0].words[0]);
    if (const auto arguments = commands[0].words.size() - 1;
        row.is_divisible() && arguments > row.words_of_key() && arguments % row.words_of_key() == 0) {
      command_ = std::move(commands[0]);
      return serve_in_parts(row);
    }
  }
  // The commands after a cut are read, locked and counted against the user's limit in vain.
  if (ran) joined_max_ = std::max(2 * ran->replies.size(), ran->replies.size() < commands.size() ? 0 : joined_max_);
  const bool is_split = !ran && commands.size() > 1 && may_concern_one(ran.error());
  if (is_split) singles_ = commands.size();
  const auto answered = ran ? ran->replies.size() : is_split ? 0 : commands.size();
  const bool may_write = !ran && step.may_write();
  for (std::size_t place = 0; place < answered; ++place) {
    // The first command may have been sent as EVALSHA.
    if (place != 0) uncounted_ = id_of_command(commands.at(place).words[0].view());
    ran ? put_reply(ran->replies[place].view()) : fail(ran.error(), may_write);
  }
  uncounted_.reset();
  for (; commands.size() > answered; commands.pop_back()) waiting_.push_front({std::move(commands.back().words)});
}

// --- MULTI and WATCH ----------------------------------------------------------------------------------------------

void session::queue(const std::optional<reply>& ready) {
  auto& open = *multi_;
  if (!open.is_refused) {
    for (const auto& word : words()) open.bytes += word.size();
    const auto& encoded = open.replies.emplace_back(ready ? encode(*ready, is_resp3_) : "");
    open.ids.push_back(uncounted_.value_or(id_of_command({})));
    open.held_bytes += sizeof encoded + encoded.size() + kv::bytes_of(words());
    if (!ready) open.commands.push_back(std::move(command_));
  }
  if (const auto bytes_max = bounds().transaction_bytes_max();
      open.replies.size() > kv::redis_commands_max || open.bytes > bytes_max || open.held_bytes > 2 * bytes_max)
    return refuse(failure("ERR a transaction has at most " + std::to_string(kv::redis_commands_max) + " commands and " +
                          std::to_string(bytes_max) + " bytes; split it"));
  if (open.held_bytes > small_bytes_max && !hold()) return fail(no_memory_left());
  // It is counted when EXEC runs it.
  uncounted_.reset();
  answer(status("QUEUED"));
}

void session::answer_or_queue(const reply& what) { multi_ ? queue(what) : answer(what); }

void session::serve_multi() {
  if (multi_) return answer(failure("ERR MULTI calls can not be nested"));
  multi_ = {.database = database_};
  answer(ok());
}

void session::serve_exec() {
  const bool has_arguments = words().size() > 1;
  if (!multi_ && !has_arguments) return answer(failure("ERR EXEC without MULTI"));
  auto queued = std::exchange(multi_, std::nullopt).value_or(transaction{});
  kv::redis_step step{.commands = std::move(queued.commands)};
  for (auto& [key, watch] : watched_) step.watched.push_back(std::move(watch));
  const bool is_refused = queued.is_refused || has_arguments || unconfirmed_watches_ != 0;
  forget_watched();
  if (is_refused) return answer(failure("EXECABORT Transaction discarded because of previous errors."));
  serving_bytes_ = kv::payload_bytes(step);
  if (serving_bytes_ > small_bytes_max && !hold()) return fail(no_memory_left());
  auto rows = std::move(queued.rows);
  send_step(std::move(step), std::move(rows),
            [this, queued = std::move(queued)](const auto& sent, const result<kv::redis_response>& ran) {
              if (!ran) return fail(ran.error(), sent.may_write());
              if (ran->has_conflict) return put_reply(is_resp3_ ? "_\r\n" : "*-1\r\n");
              database_ = queued.database;
              std::string all;
              put_head(all, '*', std::ssize(queued.replies));
              auto next = ran->replies.begin();
              for (std::size_t place = 0; place < queued.replies.size(); ++place) {
                const std::string_view ready = queued.replies[place];
                const auto encoded = ready.empty() ? (next++)->view() : ready;
                count_reply(queued.ids[place], encoded);
                all += encoded;
              }
              put_reply(all);
            });
}

void session::serve_discard() {
  if (!std::exchange(multi_, std::nullopt)) return answer(failure("ERR DISCARD without MULTI"));
  serve_unwatch();
}

void session::serve_watch() {
  if (multi_) return answer(failure("ERR WATCH inside MULTI is not allowed"));
  kv::redis_step step;
  auto bytes = watched_bytes_;
  for (std::size_t place = 1; place < words().size(); ++place) {
    if (const auto wrong = check_key(database_, words()[place].view())) return answer(*wrong);
    auto key = stored_key(database_, words()[place].view());
    if (watched_.contains(key)) continue;
    bytes += key.size();
    step.watched.push_back({space_of(database_), std::move(key)});
  }
  if (watched_.size() + step.watched.size() > watched_keys_max || bytes > watched_bytes_max)
    return answer(failure("ERR a connection may watch at most " + std::to_string(watched_keys_max) +
                          " keys, with 1 MiB of names; watch fewer"));
  if (!watched_.empty() && !hold()) return fail(no_memory_left());
  send_step(std::move(step), {}, [this, bytes](const auto&, const result<kv::redis_response>& ran) {
    if (!ran) return fail(ran.error());
    for (const auto& watch : ran->watched) watched_.emplace(watch.key, watch);
    watched_bytes_ = bytes;
    --unconfirmed_watches_;
    answer(ok());
  });
}

void session::serve_unwatch() {
  if (!multi_) forget_watched();
  answer_or_queue(ok());
}

void session::forget_watched() {
  watched_.clear();
  watched_bytes_ = 0;
  unconfirmed_watches_ = 0;
}

}  // namespace kahuna::ports::redis
