#include "client/shell/whole_transaction.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <variant>

#include "core/api/script_names.hpp"
#include "core/base/text/json_escapes.hpp"

namespace kahuna::shell {

namespace {

class results_size {
 public:
  void add(std::string_view text) {
    constexpr std::size_t value_bytes = 16;  // besides its text
    bytes_ += value_bytes + text.size();
    escapes_ += escape_bytes(text);
  }

  std::optional<error> count_in(result_meter& meter) const {
    if (bytes_ <= small_bytes_max) return std::nullopt;
    auto why = meter.add(bytes_);
    return why ? why : meter.reserve(2 * escapes_);
  }

 private:
  std::size_t bytes_ = 0;
  std::size_t escapes_ = 0;
};

}  // namespace

bool has_writes(const std::vector<kv::step_operation>& operations) {
  return std::ranges::any_of(operations, [](const kv::step_operation& operation) {
    return std::visit([](const auto& one) { return kv::demand_of(one); }, operation) == kv::lock_demand::exclusive;
  });
}

bool has_writes(const kv::script_step& script) { return kv::names_in(script).has_writes(); }

std::optional<error> count_results(result_meter& meter, const std::vector<kv::step_operation>& operations,
                                   kv::run_and_commit_response& response) {
  results_size size;
  for (const auto& given : response.answers)
    if (const auto* got = std::get_if<kv::get_response>(&given)) size.add(got->value.view());
  auto why = size.count_in(meter);
  if (!why || !response.is_done() || !has_writes(operations)) return why;
  response.answers.clear();
  response.are_answers_omitted = true;
  return std::nullopt;
}

std::optional<error> count_results(result_meter& meter, const kv::script_step& script, kv::script_response& response) {
  results_size size;
  for (const auto& part : response.result) size.add(part.text.view());
  auto why = size.count_in(meter);
  if (!why || !response.is_done() || !has_writes(script)) return why;
  response.result.clear();
  response.is_result_omitted = true;
  return std::nullopt;
}

}  // namespace kahuna::shell
