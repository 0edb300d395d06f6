// Writes keys from several threads, and records which keys existed at every moment: Kahuna's own by a watch, those of etcd's
// clients by the answers.
#pragma once

#include <atomic>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "client/client.hpp"

namespace kahuna::testing {

class recorded_load {
 public:
  // Requires that there are no keys. A test that lasts long sets `is_paced` (load_pace.hpp).
  explicit recorded_load(const std::vector<std::string>& endpoints, const std::filesystem::path& certs = {},
                         bool is_paced = false);
  ~recorded_load() { stop(); }
  recorded_load(const recorded_load&) = delete;
  recorded_load& operator=(const recorded_load&) = delete;

  // Ends the writers, and waits until the watch has told of all that they did.
  void stop();

  using state = std::map<std::string, std::string>;
  // After stop(). Keys that a writer of etcd's space can't be sure of are left out.
  state at(timestamp moment, kv::durability space) const;
  const std::set<std::string>& unsure() const { return unsure_; }
  std::size_t changes() const;

 private:
  using history = std::map<std::string, std::map<timestamp, std::optional<std::string>>>;  // nullopt: deleted

  void write(std::uint64_t seed);
  void write_to_etcd();
  void follow();

  bool is_paced_;
  std::vector<client::client> clients_;  // one for each thread
  client::watch watch_;
  std::atomic<bool> is_over_ = false;     // for the writers
  std::atomic<bool> is_written_ = false;  // they have ended
  std::vector<std::thread> writers_;
  std::thread follower_;
  history own_;
  history of_etcd_;
  std::set<std::string> unsure_;
};

}  // namespace kahuna::testing
