// Serves the installed manual, a static site, below /manual/.
//
// Files are read for each request, on a worker: they take no memory meanwhile, and an upgrade may replace them. Only regular
// files inside the folder are served, wherever a path or a link points.
#pragma once

#include <filesystem>
#include <string_view>
#include <utility>

#include "ports/door.hpp"
#include "ports/executor.hpp"

namespace kahuna::ports {

// Returns where the packages and the archive have the manual, as seen from this program. The folder need not exist.
std::filesystem::path installed_manual();

class manual_door final : public door {
 public:
  manual_door(executor& thread, std::filesystem::path folder) : thread_(thread), folder_(std::move(folder)) {}

  std::string_view name() const override { return "manual"; }
  bool serves_while_closed() const override { return true; }
  bool takes(const request& head) const override;
  std::size_t body_bytes_max(const request&) const override { return 0; }
  // The manual is public, and has no data.
  bool is_for_any_site(const request&) const override { return true; }
  void serve(std::shared_ptr<exchange> asking) override;

 private:
  executor& thread_;
  const std::filesystem::path folder_;
};

}  // namespace kahuna::ports
