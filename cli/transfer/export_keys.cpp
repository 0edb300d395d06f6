#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "cli/progress.hpp"
#include "cli/signals.hpp"
#include "cli/transfer/backup_commands.hpp"
#include "cli/transfer/formats/env_lines.hpp"
#include "cli/transfer/key_lines.hpp"
#include "cli/transfer/transfer_keys.hpp"
#include "client/internal/answers.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/write_all.hpp"

namespace kahuna::cli {

namespace {

using batch = result<std::vector<kv::listed_key>>;

batch wait_for_batch(client::prefix_reading& reading) {
  return client::wait_for<batch>([&](auto done) { reading.next(std::move(done)); });
}

error explained(client::client& connection, const export_command& order, const client::prefix_reading& reading, error why) {
  const auto& what = order.what;
  range_set unread;
  if (!what.after.empty()) unread.push_back({"", what.after});
  return blame_rules(connection, {kv::watched_kind::prefix, what.prefix_or_bucket, what.space}, unread, reading.moment(),
                     std::move(why), false);
}

// Removes this many bytes from the output's end, so that it ends with a whole line. False: the output is not a file.
bool take_back(std::size_t bytes) {
  struct stat output{};
  if (::fstat(STDOUT_FILENO, &output) != 0 || !S_ISREG(output.st_mode)) return false;
  const auto end = ::lseek(STDOUT_FILENO, 0, SEEK_CUR) - static_cast<off_t>(bytes);
  return ::ftruncate(STDOUT_FILENO, end) == 0 && ::lseek(STDOUT_FILENO, end, SEEK_SET) == end;
}

// Writes nothing unless every key can be written, since a program would take a part of its settings for all of them.
transfer_report export_env(client::client& connection, client::prefix_reading& reading, const export_command& order) {
  const auto& what = order.what;
  const auto folder = what.prefix_or_bucket.substr(0, what.prefix_or_bucket.rfind('/') + 1);
  std::string lines;
  std::uint64_t count = 0;
  std::uint64_t expiring = 0;
  while (what.limit == 0 || count < what.limit) {
    auto found = wait_for_batch(reading);
    if (!found) return {in_words(explained(connection, order, reading, found.error())), false};
    if (found->empty()) break;
    if (what.limit != 0 && found->size() > what.limit - count) found->resize(what.limit - count);
    for (const auto& item : *found) {
      const auto line = formats::env_line(std::string_view(item.key).substr(folder.size()), item.value.view());
      if (!line) {
        const bool lacks_slash = item.key.starts_with(what.prefix_or_bucket + '/');
        return {"the key " + escape_text(item.key) + " has no form in a .env file: " + line.error().message +
                    (lacks_slash ? "; end the prefix with /" : "; export a prefix without this key, or leave out format env"),
                false};
      }
      if (!order.is_anyway && formats::runs_in_shell(*line))
        return {"a shell that reads the .env file would run a part of the value of " + escape_text(item.key) +
                    " as a command; change that value, or if no shell reads the file, write: format env anyway",
                false};
      lines += *line;
      expiring += item.expires_at_ms != 0 || item.is_of_session ? 1 : 0;
    }
    count += found->size();
  }
  if (const auto written = write_all(STDOUT_FILENO, lines); written != lines.size()) {
    const std::string why = std::strerror(errno);
    take_back(written);
    return {"cannot write the output: " + why + "; repeat the export", false};
  }
  auto summary = number_of(count, "key") + " exported";
  if (!folder.empty()) summary += ", without " + escape_text(folder) + " before their names";
  if (expiring != 0) summary += "; the file does not say that " + with_commas(expiring) + " of them will expire";
  return {std::move(summary), true};
}

}  // namespace

transfer_report export_keys(client::client& connection, const export_command& order) {
  const auto& what = order.what;
  const auto reading = connection.read_prefix(
      what.prefix_or_bucket, {.space = what.space, .limit = what.limit, .after = what.after, .as_of = what.as_of});
  if (order.is_env) return export_env(connection, *reading, order);
  const stop_signals signals;
  progress shown("exported", 0);
  std::uint64_t count = 0;
  std::string last = what.after;
  const auto lines_before = order.from_line - 1;
  const bool may_be_whole = what.limit == 0 && (what.after.empty() || lines_before != 0);
  const auto stopped = [&](const std::string& why) {
    shown.clear();
    auto how = order.program + " export";
    if (!what.prefix_or_bucket.empty()) how += " " + shell_quoted(what.prefix_or_bucket);
    if (!last.empty()) how += " after " + shell_quoted(last);
    if (reading->moment() != timestamp{}) how += " as of " + std::to_string(reading->moment().value);
    if (!last.empty() && may_be_whole) how += " from " + std::to_string(lines_before + count + 1);
    return transfer_report{why + " after " + with_commas(count) + " keys; to continue, append the output of: " + how, false};
  };
  auto found = wait_for_batch(*reading);
  // A repetition would fail in the same way.
  if (!found && is_history_gone(found.error())) return {in_words(explained(connection, order, *reading, found.error())), false};
  for (;;) {
    if (!found) return stopped(in_words(found.error()));
    if (what.limit != 0 && found->size() > what.limit - count) found->resize(what.limit - count);
    if (found->empty()) break;
    // The last line gets a mark, so the next batch must be known first.
    auto next = may_be_whole ? wait_for_batch(*reading) : batch(std::vector<kv::listed_key>());
    const bool is_end = may_be_whole && next && next->empty();
    std::string lines;
    for (const auto& item : *found) {
      const bool is_marked = is_end && &item == &found->back();
      lines += write_key_line(
          item,
          is_marked ? std::optional(export_mark{what.prefix_or_bucket, lines_before + count + found->size()}) : std::nullopt);
    }
    if (const auto written = write_all(STDOUT_FILENO, lines); written != lines.size()) {
      const auto why = "cannot write the output: " + std::string(std::strerror(errno));
      const auto whole = std::string_view(lines).substr(0, written).rfind('\n') + 1;
      if (!take_back(written - whole)) {
        shown.clear();
        return {why + "; the output so far ends after " + with_commas(count) + " keys or later", false};
      }
      const auto whole_lines = std::count(lines.begin(), lines.begin() + static_cast<std::ptrdiff_t>(whole), '\n');
      if (whole_lines != 0) last = (*found)[static_cast<std::size_t>(whole_lines) - 1].key;
      count += static_cast<std::uint64_t>(whole_lines);
      return stopped(why);
    }
    count += found->size();
    last = found->back().key;
    shown.update(count, 0);
    if (is_end) break;
    if (signals.is_raised()) return stopped("stopped");
    found = may_be_whole ? std::move(next) : wait_for_batch(*reading);
  }
  shown.clear();
  auto summary = number_of(count, "key") + " exported, as of " + std::to_string(reading->moment().value);
  // Perhaps the name of a file.
  if (const auto& prefix = what.prefix_or_bucket;
      count == 0 && what.after.empty() && std::filesystem::path(prefix).has_extension())
    return {"no key starts with " + escape_text(prefix) + "; to write a file of that name: " + order.program + " export > FILE",
            false};
  return {std::move(summary), true};
}

}  // namespace kahuna::cli
