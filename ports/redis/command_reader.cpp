#include "ports/redis/command_reader.hpp"

#include <utility>

#include "core/api/redis_operation.hpp"
#include "core/base/empty_buffer.hpp"
#include "core/base/memory_claim.hpp"
#include "core/redis/commands.hpp"
#include "core/redis/words.hpp"

namespace kahuna::ports::redis {

namespace {

constexpr std::size_t line_bytes_max = 32;
constexpr std::int64_t announced_max = 512 << 20;  // as in Redis

}  // namespace

void command_reader::receive(std::string_view bytes) {
  drop_front(buffer_, std::exchange(at_, 0));
  buffer_ += bytes;
}

void command_reader::fail(std::string_view why) { command_ = {{}, "ERR Protocol error: " + std::string(why), true}; }

void command_reader::shed(std::string refusal) {
  if (kept_bytes_ > small_bytes_max) skip(std::move(refusal));
}

void command_reader::skip(std::string refusal) {
  if (!command_.refusal.empty()) return;
  const auto& words = command_.words;
  const bool has_name = !words.empty() && words[0].size() <= line_bytes_max;
  command_ = {{words.begin(), words.begin() + has_name}, std::move(refusal), false, command_.is_sequel};
  empty_buffer(word_);
  kept_bytes_ = 0;
}

// Ends a part before the key to which the announced word belongs. False: the command cannot be divided there.
bool command_reader::divide(std::size_t bytes_max) {
  auto& words = command_.words;
  const auto* row = command_.refusal.empty() && !words.empty() ? kahuna::redis::find_command(words[0]) : nullptr;
  if (row == nullptr || !row->is_divisible() || (words.size() - 1 + words_left_) % row->words_of_key() != 0) return false;
  std::vector<shared_bytes> rest{words[0]};
  if ((words.size() - 1) % row->words_of_key() != 0) rest.push_back(words.back());
  const auto rest_bytes = kv::bytes_of(rest) - rest.size() * sizeof(shared_bytes) + bytes_left_.value_or(0);
  if (rest_bytes > bytes_max) return false;
  words.resize(words.size() + 1 - rest.size());
  announced_bytes_ = rest_bytes;
  kept_bytes_ = kv::bytes_of(rest);
  command_.is_continued = true;
  part_ = std::exchange(command_, {.words = std::move(rest), .is_sequel = true});
  return true;
}

bool command_reader::read_line(std::size_t bytes_max, bool may_divide) {
  const auto end = unread().substr(0, line_bytes_max).find('\n');
  if (end == std::string_view::npos && unread_bytes() < line_bytes_max) return false;
  auto line = unread().substr(0, std::min(end, line_bytes_max - 1));
  at_ += line.size() + 1;
  if (line.ends_with('\r')) line.remove_suffix(1);
  const auto number = line.empty() ? std::nullopt : kahuna::redis::integer_in(line.substr(1));
  if (words_left_ != 0) {
    if (!line.starts_with('$') || !number || *number < 0 || *number > announced_max) {
      fail("expected '$' and the length of an argument");
      return true;
    }
    bytes_left_ = *number;
    announced_bytes_ += *bytes_left_;
    const bool has_most_words = command_.words.size() == kv::redis_words_max;
    if ((has_most_words || announced_bytes_ > bytes_max) && !(may_divide && divide(bytes_max)))
      skip(has_most_words ? "ERR a request has at most " + std::to_string(kv::redis_words_max) + " arguments; split it"
                          : "ERR the request is longer than " + std::to_string(bytes_max) + " bytes; split it");
  } else if (line.starts_with('*') && number && *number <= announced_max) {
    words_left_ = std::max<std::int64_t>(*number, 0);

  } else if (const auto word = shared_bytes::copy_of(line); kahuna::redis::is_word(word, "ping")) {
    command_.words.push_back(word);
  } else if (!line.empty()) {
    fail("expected '*' and the number of arguments; of inline commands, only PING is accepted");
  }
  return true;
}

bool command_reader::read_word() {
  const auto part = unread().substr(0, *bytes_left_);
  const bool is_kept = command_.refusal.empty();
  at_ += part.size();
  *bytes_left_ -= part.size();
  if (is_kept) kept_bytes_ += part.size();
  if (unread_bytes() < 2) {
    if (is_kept) word_ += part;
    return false;
  }
  if (is_kept) {
    command_.words.push_back(shared_bytes::copy_of(word_.empty() ? part : word_ += part));
    kept_bytes_ += sizeof(shared_bytes);
  }
  if (!unread().starts_with("\r\n")) fail("an argument is longer than its length says");
  at_ += 2;
  empty_buffer(word_);
  bytes_left_.reset();
  --words_left_;
  return true;
}

std::optional<read_command> command_reader::next(std::size_t bytes_max, bool may_skip) {
  while (bytes_left_ ? read_word() : read_line(bytes_max, may_skip)) {
    if (part_) return std::exchange(part_, std::nullopt);
    if (!may_skip && !command_.is_fatal && (!command_.refusal.empty() || kept_bytes_ > 2 * bytes_max))
      fail("a request before the login is longer than " + std::to_string(bytes_max) + " bytes; send AUTH first");
    const bool is_complete = words_left_ == 0 && !(command_.words.empty() && command_.refusal.empty());
    if (!is_complete && !command_.is_fatal) continue;
    announced_bytes_ = kept_bytes_ = 0;
    return std::exchange(command_, {});
  }
  drop_front(buffer_, std::exchange(at_, 0));
  return std::nullopt;
}

}  // namespace kahuna::ports::redis
