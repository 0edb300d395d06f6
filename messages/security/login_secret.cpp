#include "messages/security/login_secret.hpp"

#include <openssl/crypto.h>
#include <pthread.h>

#include <condition_variable>
#include <cstdlib>
#include <map>
#include <system_error>
#include <thread>
#include <utility>

#include "core/base/text/utf8.hpp"

namespace kahuna::security {

namespace {

constexpr std::size_t kept_max = 64;

struct stretched_passwords {
  explicit stretched_passwords(std::string with) : key(std::move(with)) {}

  std::mutex mutex;
  std::condition_variable ended;
  const std::string key;  // secret: without it, these entries would be a fast way to test passwords
  std::map<std::string, std::shared_ptr<stretched_password>> known;
  std::size_t running = 0;
  bool is_over = false;
};

// Never destroyed, since clients may still work while the program ends. But the program's end waits for scrypt, because OpenSSL
// frees its own data afterwards. A forked child has none of these threads, and must not wait for them or their results.
stretched_passwords& all_stretched() {
  static auto* all = new stretched_passwords(random_bytes(digest_bytes));
  static const int registered = std::atexit([] {
    std::unique_lock guard(all->mutex);
    all->is_over = true;
    all->ended.wait(guard, [] { return all->running == 0; });
  });
  static const int renewed = ::pthread_atfork(nullptr, nullptr, [] { all = new stretched_passwords(all->key); });
  static_cast<void>(registered);
  static_cast<void>(renewed);
  return *all;
}

}  // namespace

const result<login_keys>* stretched_password::keys() const {
  const std::lock_guard guard(mutex_);
  return keys_ ? &*keys_ : nullptr;
}

void stretched_password::finish(result<login_keys> found) {
  const std::lock_guard guard(mutex_);
  keys_.emplace(std::move(found));
}

login_secret::login_secret(std::string user, std::string_view password) : user_(std::move(user)) {
  const auto add = [&](std::string_view reading) {
    readings_.push_back(std::make_shared<const secret_bytes>(secret_bytes::copy_of(reading)));
  };
  if (auto line = without_mark(password); line != password) {
    if (line.ends_with('\n')) line.remove_suffix(1);
    if (line.ends_with('\r')) line.remove_suffix(1);
    add(line);
  }
  add(password);
}

bool login_secret::is_padded() const {
  const auto is_space = [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; };
  const auto text = readings_.front()->view();
  return !text.empty() && (is_space(text.front()) || is_space(text.back()));
}

std::size_t login_secret::reading() const {
  const std::lock_guard guard(mutex_);
  return reading_;
}

bool login_secret::has_reading_after(std::size_t refused) const {
  const std::lock_guard guard(mutex_);
  if (refused == reading_ && reading_ + 1 < readings_.size()) ++reading_;
  return refused != reading_;
}

std::shared_ptr<const stretched_password> login_secret::stretch(const std::string& salt, std::uint32_t cost,
                                                                std::size_t reading) const {
  auto found = find_or_begin(readings_.at(reading), salt, cost);
  const std::lock_guard guard(mutex_);
  latest_ = found;
  return found;
}

bool login_secret::is_stretching() const {
  const std::lock_guard guard(mutex_);
  return latest_ != nullptr && latest_->keys() == nullptr;
}

std::shared_ptr<const stretched_password> login_secret::find_or_begin(const std::shared_ptr<const secret_bytes>& password,
                                                                      const std::string& salt, std::uint32_t cost) const {
  if (cost == 0) {
    auto quick = std::make_shared<stretched_password>();
    // The proof would reveal a password that is not stretched. So if the node asks for a secret, a password is replaced by
    // random keys, which the node refuses: the password would be wrong anyway.
    quick->finish(is_secret(password->view()) ? keys_of(password->view(), salt, 0)
                                              : result<login_keys>(keys_of_salted(random_bytes(digest_bytes))));
    return quick;
  }
  auto& all = all_stretched();
  const auto name = signature_of(all.key, text_of({user_, password->view(), salt, cost, {}}));
  const std::lock_guard guard(all.mutex);
  auto& known = all.known[name];
  if (known != nullptr) {
    const auto* keys = known->keys();
    if (keys == nullptr || keys->has_value()) return known;
  }
  auto begun = std::make_shared<stretched_password>();
  known = begun;
  if (all.known.size() > kept_max)
    std::erase_if(all.known, [&](const auto& entry) { return entry.second != begun && entry.second->keys() != nullptr; });
  if (all.is_over) {
    begun->finish(error{errc::unavailable, "the program is ending"});
    return begun;
  }
  try {
    std::thread([begun, password, salt, cost, &all] {
      begun->finish(keys_of(password->view(), salt, cost));
      // Otherwise the thread would free its data in OpenSSL only as it ends, when the program's end may be freeing it too.
      OPENSSL_thread_stop();
      const std::lock_guard done(all.mutex);
      --all.running;
      all.ended.notify_all();
    }).detach();
    ++all.running;
  } catch (const std::system_error& e) {
    begun->finish(error{errc::unavailable, std::string("no thread could be started to compute a login: ") + e.what()});
  }
  return begun;
}

}  // namespace kahuna::security
