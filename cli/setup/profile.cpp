#include "cli/setup/profile.hpp"

#include <nlohmann/json.hpp>

#include "messages/security/private_files.hpp"

namespace kahuna::cli {

std::filesystem::path profile_path(const std::function<const char*(const char*)>& environment) {
  if (const char* chosen = environment("KAHUNA_PROFILE")) return chosen;
  // The XDG specification has relative paths ignored.
  if (const char* config = environment("XDG_CONFIG_HOME"); config != nullptr && config[0] == '/')
    return std::filesystem::path(config) / "kahuna" / "profile.json";
  if (const char* home = environment("HOME"); home != nullptr && home[0] != '\0')
    return std::filesystem::path(home) / ".config" / "kahuna" / "profile.json";
  return {};
}

result<std::optional<profile>> read_profile(const std::filesystem::path& path, bool must_exist) {
  // A home that this user may not enter, as after su, has no profile for it.
  if (std::error_code unseen; path.empty() || (!must_exist && !std::filesystem::exists(path, unseen)))
    return std::optional<profile>();
  const auto text = security::read_text_file(path);
  if (!text) return text.error();
  try {
    const auto all = nlohmann::json::parse(*text);
    profile found{all.at("connect"), all.at("certs")};
    if (!found.endpoints.empty()) return std::optional(std::move(found));
  } catch (const nlohmann::json::exception&) {  // NOLINT(bugprone-empty-catch): the form is the better advice
  }
  return error{errc::invalid_argument,
               path.string() + R"(: is no profile; write {"connect": ["HOST:PORT"], "certs": "DIR"}, or delete the file)"};
}

std::optional<error> write_profile(const std::filesystem::path& path, const profile& saved) {
  // Writing the file reports a failure.
  std::error_code unmade;
  std::filesystem::create_directories(path.parent_path(), unmade);
  const nlohmann::ordered_json all{{"connect", saved.endpoints}, {"certs", saved.certs}};
  return security::write_file(path, all.dump(2, ' ', false, nlohmann::json::error_handler_t::replace) + '\n',
                              security::secret_mode);
}

}  // namespace kahuna::cli
