#include "core/redis/evaluation.hpp"

#include <algorithm>

#include "core/redis/lua_script.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"

namespace kahuna::redis {

namespace {

// The most that a receipt needs besides the replies: for itself, and for each reply.
constexpr std::size_t receipt_frame_bytes = 64, reply_frame_bytes = 4;

}  // namespace

error too_large(std::string_view what, std::size_t bytes_max) {
  return {errc::invalid_argument,
          "a command or transaction may " + std::string(what) + " at most " + std::to_string(bytes_max) + " bytes; split it"};
}

std::vector<kv::redis_key> keys_of(const kv::redis_step& step, const command_rows& rows) {
  std::vector<kv::redis_key> keys;
  keys.reserve(step.commands.size() + step.watched.size());
  for (std::size_t i = 0; i < step.commands.size(); ++i)
    add_keys(rows.empty() ? *find_command(step.commands[i].words[0]) : *rows[i], step.commands[i], keys);
  for (const auto& watch : step.watched) keys.push_back({watch.space, watch.key, true, false});
  return keys;
}

std::optional<error> validate(const kv::redis_step& step) {
  for (const auto& command : step.commands) {
    if (!is_database(command.database))
      return error{errc::invalid_argument, "there is no such database; give 0 to 15, or 100 to 115"};
    if (const auto wrong = why_invalid(find_command(command.words[0]), command))
      return error{errc::invalid_argument, wrong->text.str()};
  }
  if (keys_of(step) == step.keys) return std::nullopt;
  return error{errc::invalid_argument, "the step names other keys than its commands use; send the commands to the Redis port"};
}

std::size_t commands_before(const kv::redis_step& step, const std::function<bool(const kv::redis_key&)>& is_barred) {
  if (step.commands.size() < 2) return 1;
  const auto allowed = static_cast<std::size_t>(std::ranges::find_if(step.keys, is_barred) - step.keys.begin());
  if (allowed == step.keys.size()) return step.commands.size();
  std::vector<kv::redis_key> keys;
  std::size_t count = 0;
  for (const auto& command : step.commands) {
    const auto* row = find_command(command.words[0]);
    // The step is validated when it runs.
    if (row == nullptr || !has_arity(command, row->arity)) break;
    add_keys(*row, command, keys);
    if (keys.size() > allowed) break;
    ++count;
  }
  return std::max<std::size_t>(count, 1);
}

void for_each_needed_value(const kv::redis_step& step, const std::function<void(const key_space::name&)>& visit) {
  for (const auto& command : step.commands)
    if (const auto& row = *find_command(command.words[0]); needs_values(row, command))
      for (const auto place : key_places(row, command))
        visit({space_of(command.database), stored_key(command.database, command.words[place].view())});
}

bool returns_all_values(const kv::redis_step& step) {
  return step.commands.size() == 1 && step.watched.empty() && is_word(step.commands[0].words[0], "mget");
}

evaluation::evaluation(kv::redis_step step, kv::limits bounds, std::size_t kept_bytes_max)
    : step_(std::move(step)), step_bytes_(kv::payload_bytes(step_)), kept_bytes_max_(kept_bytes_max), keys_(bounds) {}

evaluation::~evaluation() = default;

std::size_t evaluation::kept_bytes() const {
  return step_bytes_ + keys_.written_bytes() + keys_.parsed_bytes + reply_bytes_ +
         (script_ != nullptr ? script_->kept_bytes() : 0);
}

void evaluation::compare_watched() {
  for (const auto& watch : step_.watched) {
    const auto& key = keys_.at(watch.space, watch.key);
    // An absent key loses its stamp when its history is compacted, which is no change.
    const bool is_modified = key.is_live ? key.modified != watch.modified : key.modified > watch.modified;
    if (is_modified || key.is_live != watch.is_live) response_.has_conflict = true;
    if (step_.commands.empty()) response_.watched.push_back({watch.space, watch.key, key.modified, key.is_live});
  }
}

void evaluation::save(const command_row& row, const kv::redis_command& command) {
  saved_.clear();
  if (row.use == key_use::read) return;
  std::vector<kv::redis_key> used;
  add_keys(row, command, used);
  for (auto& named : used) {
    auto& key = keys_.at(named.space, std::move(named.key));
    if (key.hash != nullptr) key.hash->keep();
    saved_.emplace_back(&key, key);
  }
}

void evaluation::restore() {
  for (const auto& [key, before] : saved_) {
    if (before.hash != nullptr) before.hash->undo();
    keys_.replace(*key, before);
  }
}

result<std::string> evaluation::run_command(const command_row& row, const kv::redis_command& command, std::uint64_t& steps) {
  std::uint64_t cost = 0;
  const auto made = execute(row, command, keys_, cost);
  steps -= std::min(steps, cost);
  // MGET can name one large value many times, so the size is checked before the reply is encoded.
  const auto bytes_max = keys_.bounds.transaction_bytes_max();
  if (bytes_of(made) > bytes_max) return too_large("return", bytes_max);
  return encode(made, step_.is_resp3);
}

std::optional<std::string> evaluation::run_script(const kv::redis_command& command, std::uint64_t& steps) {
  if (script_ == nullptr) script_ = std::make_unique<lua_script>(command, keys_, step_.is_resp3);
  auto made = script_->run(steps);
  if (!made) return made;
  if (script_->has_failed()) restore();
  script_.reset();
  return made;
}

std::optional<result<kv::redis_response>> evaluation::run(std::uint64_t& steps) {
  if (!std::exchange(has_begun_, true)) compare_watched();
  const auto bytes_max = keys_.bounds.transaction_bytes_max();
  auto& replies = response_.replies;
  while (!response_.has_conflict && replies.size() < step_.commands.size()) {
    if (steps == 0) return std::nullopt;
    const auto& command = step_.commands[replies.size()];
    const auto& row = *find_command(command.words[0]);
    if (script_ == nullptr) save(row, command);
    std::optional<result<std::string>> ended;
    if (row.is_script())
      ended = run_script(command, steps);
    else
      ended = run_command(row, command, steps);
    if (!ended) return std::nullopt;

    auto& made = *ended;
    if (made) reply_bytes_ += reply_frame_bytes + made->size();
    if (reply_bytes_ > bytes_max) made = too_large("return", bytes_max);
    if (keys_.written_bytes() > bytes_max) made = too_large("write", bytes_max);
    const bool is_repeatable = !keys_.has_changes() || receipt_frame_bytes + reply_bytes_ <= kept_bytes_max_;
    // A message that does not fit after the earlier ones of its channel may fit by itself.
    const bool has_room = made && (row.layout != key_layout::channel || !made->starts_with('-'));
    if (step_.is_pipeline && !replies.empty() && (!has_room || !is_repeatable)) {
      restore();
      break;
    }
    if (!made) return made.error();
    replies.emplace_back(std::move(*made));
  }
  response_.has_written = keys_.has_changes();
  return std::move(response_);
}

}  // namespace kahuna::redis
