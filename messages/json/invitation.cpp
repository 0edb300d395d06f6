#include "messages/json/invitation.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

namespace kahuna::json {

namespace {

constexpr int invitation_format = 1;

}  // namespace

std::string text_of(const invitation& invited) {
  const nlohmann::ordered_json all{
      {"kahuna_invitation", invitation_format}, {"options", invited.options}, {"files", invited.files}};
  return all.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + '\n';
}

result<invitation> read_invitation(std::string_view text) {
  try {
    const auto all = nlohmann::json::parse(text);
    if (all.at("kahuna_invitation") != invitation_format)
      return error{errc::invalid_argument, "the invitation is of a newer release; install that release on this machine"};
    invitation found{all.at("options"), all.at("files")};
    if (std::ranges::all_of(invitation::file_names, [&](const char* name) { return found.files.contains(name); })) return found;
  } catch (const nlohmann::json::exception&) {  // NOLINT(bugprone-empty-catch): its text could show the key
  }
  return error{errc::invalid_argument,
               std::string(text.empty() ? "standard input is empty" : "standard input is no complete invitation") +
                   "; give it the file NAME.invitation that kahuna-cli cluster create, add or replace has written"};
}

}  // namespace kahuna::json
