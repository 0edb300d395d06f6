// The door to the cluster's data: /v1/keys, /v1/watch and all other paths of routes.hpp.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "ports/api/routes.hpp"
#include "ports/common/front.hpp"
#include "ports/door.hpp"

namespace kahuna::ports::api {

class api_door final : public door {
 public:
  explicit api_door(std::shared_ptr<common::front> front) : front_(std::move(front)) {}

  std::string_view name() const override { return "api"; }
  bool takes(const request& head) const override;
  std::size_t body_bytes_max(const request& head) const override;
  bool is_for_any_site(const request& head) const override;
  void add_common_fields(fields& head) const override;
  void serve(std::shared_ptr<exchange> call) override;
  bool do_streams_fail_over() const override { return true; }
  void drain() override { front_->drain(); }

 private:
  std::string identity() const { return settings_.identity ? settings_.identity() : std::string(); }
  void log_in(const std::shared_ptr<exchange>& call);
  void log_out(const std::shared_ptr<exchange>& call, const std::shared_ptr<common::principal>& by);
  void serve_as(const std::shared_ptr<exchange>& call, const route_match& match, std::shared_ptr<common::principal> by);
  void tell_places(exchange& call) const;

  const std::shared_ptr<common::front> front_;
  const common::front_settings& settings_ = front_->settings();
};

}  // namespace kahuna::ports::api
