#include "messages/codec/node_report.hpp"

#include <string>
#include <string_view>
#include <utility>

#include "messages/codec/portable_archive.hpp"

namespace kahuna::messages {

namespace {

// The row of a real user has no qualifier.
constexpr std::string_view report_qualifier = "report";

}  // namespace

kv::load_report pack_report(const node_report& report) {
  kv::load_report load;
  load.users.push_back({encode(report, format_level_of_reports), std::string(report_qualifier)});
  return load;
}

std::optional<node_report> unpack_report(const std::optional<kv::load_report>& load) {
  if (!load || load->users.empty() || load->users.front().qualifier != report_qualifier) return std::nullopt;
  auto report = decode<node_report>(load->users.front().name);
  return report ? std::optional(std::move(*report)) : std::nullopt;
}

}  // namespace kahuna::messages
