// Guards the reports on the cluster at the http port: decides by http_access and the newest users, and audits the result.
// Called by several threads.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "actors/interfaces.hpp"
#include "actors/shared_access_record.hpp"
#include "core/base/audit.hpp"
#include "node/monitoring/http_access.hpp"

namespace kahuna::node {

class http_guard {
 public:
  // `access` may be nullptr on an open node. `audited` outlives this.
  http_guard(std::shared_ptr<actors::shared_access_record> access, audit& audited,
             std::function<std::optional<actors::node_status>()> status);

  http_verdict judge(const http_principal& asker, std::string_view authorization, std::string_view path);

 private:
  using clock = std::chrono::steady_clock;

  void note(const http_verdict& verdict, const http_principal& asker, bool is_by_secret, std::string_view path);
  bool is_news(const std::string& who, const std::string& address);

  std::shared_ptr<actors::shared_access_record> access_;
  audit& audited_;
  std::function<std::optional<actors::node_status>()> status_;
  std::mutex mutex_;
  std::map<std::string, clock::time_point> seen_;  // by user and host; under the mutex
};

}  // namespace kahuna::node
