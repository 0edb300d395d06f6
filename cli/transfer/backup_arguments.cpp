#include <cstddef>
#include <utility>

#include "cli/transfer/backup_commands.hpp"
#include "client/shell/language/argument_reader.hpp"
#include "client/shell/language/command_lexer.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/units.hpp"
#include "core/routing/addressing.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::cli {

namespace {

// Used only by the functions of this file: thrown and caught here.
struct wrong_words {
  std::string message;
};

class backup_reader {
 public:
  explicit backup_reader(const std::vector<std::string>& words) : words_(words) {}

  backup_command read_backup() {
    using action = backup_command::action;
    backup_command order;
    if (skip("list"))
      order.what = action::list;
    else if (skip("verify"))
      order.what = action::verify;
    else if (skip("show"))
      order.what = action::show;
    order.place = take(order.what == action::save ? "a file, a folder or - (standard output)" : "a file or a folder");
    if (order.place.empty()) throw wrong_words{"the name of the file or folder is empty; give one"};
    // Probably an empty variable in a script, which the system's shell leaves out.
    if (order.what == action::save && (order.place == "full" || order.place == "keep") && is_at_time())
      throw wrong_words{"name a folder before " + order.place + "; for a file of that name write ./" + order.place};
    const bool has_prefix = order.what == action::save || order.what == action::show;
    if (has_prefix && !is_at_end() && !is_option(order.what)) order.prefix = take("a prefix");
    order.is_for_folder = order.what == action::save && !is_at_end();
    while (!is_at_end()) {
      if (order.what == action::save && skip("full"))
        order.full_after_ms = take_time();
      else if (order.what == action::save && skip("keep"))
        order.keep_ms = take_time(/*is_age_limit=*/true);
      else if (order.what == action::show && skip("as"))
        order.as_of = take_moment();
      else if (order.what == action::show && skip("etcd"))
        order.is_of_etcd = true;
      else
        fail(order.what == action::save ? "full TIME, keep TIME or nothing more" : "nothing more");
    }
    return order;
  }

  restore_command read_restore() {
    restore_command order;
    bool is_of_etcd = false;
    order.places.push_back(take("a file or a folder with backups"));
    while (!is_at_end()) {
      if (skip("as")) {
        order.as_of = take_moment();
      } else if (skip("without")) {
        read_omission(order);
      } else if (skip("anyway")) {
        order.accepts_loss = true;
      } else if (skip("insecure")) {
        order.is_insecure = true;
      } else if (skip("preview")) {
        order.is_preview = true;
      } else if (skip("follow")) {
        order.follows = true;
      } else if (skip("yes")) {
        order.is_confirmed = true;
      } else if (!is_of_etcd && skip("etcd")) {
        is_of_etcd = true;
        if (is_at_end() || (words_[at_] != "key" && words_[at_] != "by")) fail("key, by bucket or by prefix after etcd");
      } else if (skip("key")) {
        set_range(order, kv::watched_kind::key, take("a key"));
      } else if (skip("by")) {
        const bool is_bucket = skip("bucket");
        if (!is_bucket && !skip("prefix")) fail("bucket or prefix after by");
        set_range(order, is_bucket ? kv::watched_kind::bucket : kv::watched_kind::prefix,
                  take(is_bucket ? "a bucket" : "a prefix"));
      } else if (!order.range) {
        order.places.push_back(words_[at_++]);
      } else {
        fail("as of MOMENT, preview, yes or nothing more");
      }
    }
    if (order.follows && (order.range || order.as_of != timestamp{} || order.places.size() != 1))
      throw wrong_words{"follow takes everything from one folder, up to its newest backup; write: restore FOLDER follow"};
    if (order.range && is_of_etcd) order.range->space = kv::durability::etcd;
    if (order.range && order.is_without_users)
      throw wrong_words{"users are restored only with everything; leave out `without users`"};
    if (order.is_without_waiting && (order.range || order.follows))
      throw wrong_words{"only a restore that opens a new cluster waits; leave out `without waiting`"};
    if (order.is_preview && order.is_confirmed) throw wrong_words{"preview and yes contradict each other; give one of them"};
    if (!order.range && order.is_preview)
      throw wrong_words{
          "preview is only for parts: key KEY, by bucket BUCKET or by prefix PREFIX; to see all keys: backup show"};
    if (!order.range && order.is_confirmed)
      throw wrong_words{
          "yes is only for parts: key KEY, by bucket BUCKET or by prefix PREFIX; everything is restored into an empty cluster, "
          "without a question"};
    return order;
  }

  move_command read_move() {
    move_command order;
    skip("move");
    if (skip("cancel")) {
      if (skip("certs")) order.certs = take("a folder of certificates");
      order.is_anyway = skip("anyway");
      if (!is_at_end()) fail(order.is_anyway ? "nothing more" : "certs FOLDER, anyway or nothing more");
      return order;
    }
    if (!skip("to")) fail("to HOST:PORT through FOLDER, or cancel");
    if (is_at_end() || !routing::parse_endpoint(words_[at_])) fail("one address of the standby, as HOST:PORT");
    order.to = words_[at_++];
    if (!skip("through")) fail("through FOLDER, with the folder of the backups");
    order.backup.place = take("the folder of the backups");
    while (!is_at_end()) {
      if (skip("certs"))
        order.certs = take("a folder of certificates");
      else if (skip("wait"))
        order.wait_ms = take_time();
      else
        fail("certs FOLDER, wait TIME or nothing more");
    }
    return order;
  }

 private:
  static std::string named(const std::string& word) { return word.empty() ? "an empty argument" : escape_text(word); }

  bool is_at_end() const { return at_ == words_.size(); }
  bool is_option(backup_command::action what) const {
    const auto& word = words_[at_];
    return what == backup_command::action::show ? word == "as" || word == "etcd" : word == "full" || word == "keep";
  }
  bool is_at_time() const {
    return !is_at_end() && (parse_duration_ms(words_[at_]).has_value() || !advice_on_time(words_[at_]).empty());
  }
  bool skip(std::string_view keyword) {
    if (is_at_end() || words_[at_] != keyword) return false;
    ++at_;
    return true;
  }

  std::string take(const std::string& what) {
    if (is_at_end()) fail(what);
    return words_[at_++];
  }

  // Requires a word. The unit may be the next one, as in: 14 days.
  std::string take_time_text() {
    const auto& word = words_[at_++];
    return !is_at_end() && is_time_in_two_words(word, words_[at_]) ? word + ' ' + words_[at_++] : word;
  }

  std::uint64_t take_time(bool is_age_limit = false) {
    if (is_at_end()) fail("a time, such as 1d");
    const auto text = take_time_text();
    if (const auto why = is_age_limit ? why_age_needs_unit(text) : why_unit_is_needed(text))
      throw wrong_words{"the time " + text + ' ' + *why};
    const auto ms = parse_duration_ms(text);
    if (!ms || *ms <= 0) throw wrong_words{"expected a time, such as 1d, found " + named(text) + advice_on_time(text)};
    return static_cast<std::uint64_t>(*ms);
  }

  // Reads the rest of `as of MOMENT`, after `as`.
  timestamp take_moment() {
    if (!skip("of")) fail("of after as");
    if (is_at_end()) fail("a moment");
    const auto word = take_time_text();
    const auto line = is_bare_word(word) ? word : quote(word);
    argument_reader in(line, unix_now_ms());
    moment when;
    if (!in.take_moment(when)) throw wrong_words{in.failure().message};
    if (is_before_2000(when)) throw wrong_words{std::string(before_2000_words)};
    return when.stamp;  // now: the latest moment
  }

  // Reads the word after `without`.
  void read_omission(restore_command& order) {
    if (skip("users"))
      order.is_without_users = true;
    else if (skip("waiting"))
      order.is_without_waiting = true;
    else
      fail("users or waiting after without");
  }

  static void set_range(restore_command& order, kv::watched_kind kind, std::string name) {
    if (order.range) throw wrong_words{"only one key, bucket or prefix can be restored at a time"};
    if (name.ends_with('/') && kind == kv::watched_kind::bucket) name.pop_back();
    order.range = key_selection{kind, std::move(name)};
  }

  [[noreturn]] void fail(const std::string& expected) const {
    throw wrong_words{"expected " + expected + (is_at_end() ? "" : ", found " + named(words_[at_]))};
  }

  const std::vector<std::string>& words_;
  std::size_t at_ = 1;
};

}  // namespace

std::expected<move_command, std::string> read_move_arguments(const std::vector<std::string>& words) {
  try {
    return backup_reader(words).read_move();
  } catch (wrong_words& wrong) {
    return std::unexpected(std::move(wrong.message));
  }
}

std::expected<std::variant<backup_command, restore_command>, std::string> read_backup_arguments(
    const std::vector<std::string>& words) {
  backup_reader reader(words);
  try {
    if (words.front() == "backup") return reader.read_backup();
    return reader.read_restore();
  } catch (wrong_words& wrong) {
    return std::unexpected(std::move(wrong.message));
  }
}

}  // namespace kahuna::cli
