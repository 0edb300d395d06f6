#include "node/monitoring/audit_log.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <utility>

#include "actors/node_clock.hpp"
#include "messages/json/bytes.hpp"
#include "messages/os/owned_descriptor.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::node {

namespace {

constexpr std::size_t kinds_gathered_max = 1024;  // clients choose the user names in these events
constexpr std::size_t written_at_once_max = 256 * 1024;
constexpr std::chrono::minutes lost_told_interval{1};

bool is_gathered(audit_kind kind) { return kind == audit_kind::refusal || kind == audit_kind::denial; }

}  // namespace

std::string json_of(const audit_line& line, const std::string& node) {
  const auto& event = line.event;
  json::value out;
  out["time_ms"] = line.time_ms;
  out["node"] = node;
  out["event"] = to_string(event.kind);
  const auto put = [&](const char* name, const std::string& text) {
    if (!text.empty()) json::put_bytes(out, name, text);
  };
  put("user", event.user);
  put("address", event.address);
  put("certificate", event.certificate);
  put("what", event.what);
  put("detail", event.detail);
  if (event.key) json::put_bytes(out, "key", *event.key);
  if (event.revision) out["revision"] = *event.revision;
  if (event.stamp) out["stamp"] = event.stamp->value;
  if (line.times > 1) out["times"] = line.times;
  return json::to_line(out) + '\n';
}

// --- the file

class audit_log::file {
 public:
  static result<std::unique_ptr<file>> open(const std::string& path) {
    auto opened = std::unique_ptr<file>(new file(path));
    if (auto failure = opened->open_anew()) return std::move(*failure);
    return opened;
  }

  // Reopens the file if it was renamed or deleted. If that fails, the old one stays in use.
  std::optional<error> follow_name() {
    struct stat named{};
    if (::stat(path_.c_str(), &named) == 0 && named.st_dev == device_ && named.st_ino == number_) return std::nullopt;
    return open_anew();
  }

  // Returns how many bytes were written. Removes a last partial line, which does not count.
  std::size_t append(std::string_view lines) {
    std::size_t taken = 0;
    while (taken < lines.size()) {
      const auto count = ::write(descriptor_, lines.data() + taken, lines.size() - taken);
      if (count < 0 && errno == EINTR) continue;
      if (count <= 0) break;
      taken += static_cast<std::size_t>(count);
    }
    if (taken == lines.size()) return taken;
    const int reason = errno;
    const auto last_end = lines.substr(0, taken).rfind('\n');
    const auto whole = last_end == std::string_view::npos ? 0 : last_end + 1;
    struct stat now{};
    if (whole != taken && ::fstat(descriptor_, &now) == 0)
      static_cast<void>(::ftruncate(descriptor_, now.st_size - static_cast<off_t>(taken - whole)) == 0);
    errno = reason;
    return whole;
  }

 private:
  explicit file(std::string path) : path_(std::move(path)) {}

  std::optional<error> open_anew() {
    const auto wrong = [&](const std::string& why) {
      return error{errc::invalid_argument, path_ + ": " + why + "; choose another --audit-log"};
    };
    // Opening a pipe must not wait for its reader.
    owned_descriptor opened(
        ::open(path_.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK | O_NOCTTY, S_IRUSR | S_IWUSR));
    if (opened < 0) return wrong(std::string("can't be written: ") + std::strerror(errno));
    struct stat found{};
    if (::fstat(opened, &found) != 0 || !S_ISREG(found.st_mode)) return wrong("is not a file");
    descriptor_ = std::move(opened);
    device_ = found.st_dev;
    number_ = found.st_ino;
    return std::nullopt;
  }

  const std::string path_;
  owned_descriptor descriptor_;
  dev_t device_ = 0;
  ino_t number_ = 0;
};

// --- taking events

result<std::unique_ptr<audit_log>> audit_log::open(audit_settings settings, event_log& events) {
  std::unique_ptr<file> to;
  if (!settings.file.empty()) {
    auto opened = file::open(settings.file);
    if (!opened) return opened.error();
    to = std::move(*opened);
  }
  return std::unique_ptr<audit_log>(new audit_log(std::move(settings), events, std::move(to)));
}

audit_log::audit_log(audit_settings settings, event_log& events, std::unique_ptr<file> to)
    : settings_(std::move(settings)), events_(events), file_(std::move(to)), thread_([this] { write_all(); }) {}

audit_log::~audit_log() {
  {
    const std::lock_guard guard(mutex_);
    is_stopping_ = true;
  }
  wanted_.notify_one();
  thread_.join();
}

void audit_log::note(audit_event event) {
  const auto now = unix_now_ms();
  const std::lock_guard guard(mutex_);
  if (event.kind == audit_kind::login) ++counts_.logins;
  if (event.kind == audit_kind::refusal) ++counts_.refusals;
  if (event.kind == audit_kind::denial) ++counts_.denials;
  if (is_gathered(event.kind) && gather(event, now)) return;
  put({std::move(event), now});
}

audit_counts audit_log::counts() const {
  const std::lock_guard guard(mutex_);
  return counts_;
}

void audit_log::put(audit_line line) {
  if (waiting_.size() >= settings_.waiting_max) {
    ++counts_.lines_lost;
    return;
  }
  waiting_.push_back(std::move(line));
  if (waiting_.size() == 1) wanted_.notify_one();
}

// Returns whether the event waits for a later line. The first of a kind is written at once.
bool audit_log::gather(audit_event& event, std::uint64_t time_ms) {
  auto kind = std::string(to_string(event.kind)) + '\n';
  if (auto whole = kind + event.what + '\n' + event.user; gathered_.size() < kinds_gathered_max || gathered_.contains(whole))
    kind = std::move(whole);
  const auto [found, is_new] = gathered_.try_emplace(std::move(kind));
  auto& known = found->second;
  if (is_new) {
    known.until = clock::now() + settings_.gathered_for;
    return false;
  }
  if (known.more++ == 0) known.line.time_ms = time_ms;
  known.line.event = std::move(event);
  return true;
}

void audit_log::release_gathered(clock::time_point now) {
  for (auto at = gathered_.begin(); at != gathered_.end();) {
    auto& known = at->second;
    if (!is_stopping_ && now < known.until) {
      ++at;
    } else if (known.more == 0) {
      at = gathered_.erase(at);
    } else {
      known.line.times = std::exchange(known.more, 0);
      put(std::exchange(known.line, {}));
      known.until = now + settings_.gathered_for;
      // After the log's end no more events follow.
      at = is_stopping_ ? gathered_.erase(at) : std::next(at);
    }
  }
}

// --- on the thread

void audit_log::write_all() {
  std::unique_lock guard(mutex_);
  for (;;) {
    const auto is_something = [this] { return is_stopping_ || !waiting_.empty(); };
    // Wakes up often enough to release what is gathered.
    if (gathered_.empty())
      wanted_.wait(guard, [&] { return is_something() || !gathered_.empty(); });
    else
      wanted_.wait_for(guard, settings_.gathered_for / 4, is_something);
    release_gathered(clock::now());
    if (waiting_.empty() && is_stopping_) return;
    if (waiting_.empty()) continue;
    const auto lines = std::exchange(waiting_, {});
    guard.unlock();
    write_out(lines);
    guard.lock();
  }
}

void audit_log::write_out(const std::deque<audit_line>& lines) {
  if (file_ == nullptr) {
    for (const auto& line : lines) tell_event_log(line);
    return;
  }
  if (const auto failure = file_->follow_name()) note_lost(0, failure->message);
  std::string text;
  for (auto at = lines.begin(); at != lines.end();) {
    text.clear();
    for (; at != lines.end() && text.size() < written_at_once_max; ++at) text += json_of(*at, settings_.node);
    const auto taken = file_->append(text);
    if (taken == text.size()) continue;
    const auto reason = std::string(std::strerror(errno));
    note_lost(static_cast<std::size_t>(std::count(text.begin() + static_cast<std::ptrdiff_t>(taken), text.end(), '\n')),
              settings_.file + ": " + reason + "; free some space there");
  }
}

void audit_log::note_lost(std::size_t lines, const std::string& why) {
  std::uint64_t total = 0;
  {
    const std::lock_guard guard(mutex_);
    total = counts_.lines_lost += lines;
  }
  const auto now = clock::now();
  if (lost_told_at_ != clock::time_point{} && now - lost_told_at_ < lost_told_interval) return;
  lost_told_at_ = now;
  events_.write(severity::error, "audit log not written", {{"reason", why}, {"lines_lost", std::to_string(total)}});
}

void audit_log::tell_event_log(const audit_line& line) {
  const auto& event = line.event;
  const auto name = "audit " + std::string(to_string(event.kind));
  if (event.kind == audit_kind::write)
    return events_.write(severity::info, name,
                         {{"user", event.user},
                          {"address", event.address},
                          {"certificate", event.certificate},
                          {"what", event.what},
                          {"key", event.key.value_or("")},
                          {"revision", event.revision ? std::to_string(*event.revision) : ""},
                          {"stamp", event.stamp ? std::to_string(event.stamp->value) : ""},
                          {"detail", event.detail}});
  events_.write(is_gathered(event.kind) ? severity::warn : severity::info, name,
                {{"user", event.user},
                 {"address", event.address},
                 {"certificate", event.certificate},
                 {"what", event.what},
                 {"detail", event.detail.empty() ? event.key.value_or("") : event.detail},
                 {"times", std::to_string(line.times)}});
}

}  // namespace kahuna::node
