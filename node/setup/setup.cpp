#include "node/setup/setup.hpp"

#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <istream>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "client/shell/output/output.hpp"
#include "config/node_options.hpp"
#include "config/settings_file.hpp"
#include "messages/json/invitation.hpp"
#include "messages/security/credentials.hpp"
#include "messages/security/private_files.hpp"
#include "node/setup/launch.hpp"
#include "persistence/data_directory.hpp"

namespace kahuna::node {

namespace {

constexpr std::size_t invitation_bytes_max = 1 << 20;

error wrong_setup(std::string message) { return {errc::invalid_argument, std::move(message)}; }

struct setup_order {
  std::filesystem::path folder = "/etc/kahuna";
  bool is_for_system = true;  // the files go where the packages and their service expect them
  bool starts = true;
  std::vector<const char*> options{"kahuna-node"};
};

setup_order read_order(std::span<const char* const> arguments) {
  setup_order order;
  if (!arguments.empty() && arguments.front()[0] != '-') {
    order.folder = std::filesystem::absolute(arguments.front()).lexically_normal();
    order.is_for_system = false;
    arguments = arguments.subspan(1);
  }
  for (const std::string_view argument : arguments) {
    if (argument == "--no-start")
      order.starts = false;
    else
      order.options.push_back(argument.data());
  }
  return order;
}

result<json::invitation> take_invitation(std::istream& input) {
  std::string text(invitation_bytes_max, '\0');
  text.resize(static_cast<std::size_t>(input.read(text.data(), std::ssize(text)).gcount()));
  return json::read_invitation(text);
}

// Whether the file sets nothing but what the package has put there.
bool is_untouched(const std::string& text, const std::string& path) {
  static const std::map<std::string, std::string> of_package{
      {"node-id", "n1"}, {"listen", "127.0.0.1:4870"}, {"http", "127.0.0.1:4871"}, {"data-dir", "/var/lib/kahuna"}};
  const auto settings = config::parse_settings(text, path);
  return settings && std::ranges::all_of(*settings, [](const config::file_setting& one) {
           return of_package.contains(one.name) && of_package.at(one.name) == one.value;
         });
}

std::optional<error> give_to(const std::optional<account>& owner, const std::string& path) {
  if (!owner || ::lchown(path.c_str(), owner->user, owner->group) == 0) return std::nullopt;
  return wrong_setup(path + ": can't be given to the user " + owner->name + ": " + std::strerror(errno));
}

std::optional<error> make_own_folder(const std::optional<account>& owner, const std::filesystem::path& path) {
  // The node's user must be able to pass through the folders above it. Making the last one reports a failure.
  const auto mask = ::umask(S_IWGRP | S_IWOTH);
  std::error_code unmade;
  std::filesystem::create_directories((path / "").parent_path().parent_path(), unmade);
  ::umask(mask);
  if (auto failure = security::make_folder(path)) return failure;
  return give_to(owner, path / "");
}

std::optional<error> install_certificates(const json::invitation& invited, const config::node_options& options,
                                          const std::optional<account>& owner) {
  if (auto failure = make_own_folder(owner, options.certs)) return failure;
  for (const std::string name : json::invitation::file_names) {
    const auto path = options.certs + '/' + name;
    const auto mode = name.ends_with(".key") ? security::secret_mode : security::public_mode;
    if (auto failure = security::write_file(path, invited.files.at(name), mode)) return failure;
    if (auto failure = give_to(owner, path)) return failure;
  }
  const auto loaded = security::credentials::load(options.certs);
  if (!loaded) return loaded.error();
  if ((*loaded)->self() != nullptr && (*loaded)->self()->name == options.node_id) return std::nullopt;
  return wrong_setup("the invitation is not for the node " + options.node_id + "; leave out --node-id");
}

std::optional<error> install(const json::invitation& invited, const config::configuration& wanted, const std::string& file,
                             const std::optional<account>& owner) {
  const auto& options = wanted.options;
  const auto found = persistence::data_directory::inspect(options.data_dir);
  if (!found) return wrong_setup(found.error().message);
  if (found.value())
    return wrong_setup(options.data_dir + ": has the data of a node already; move it away, or give another --data-dir");
  if (auto failure = install_certificates(invited, options, owner)) return failure;
  if (auto failure = make_own_folder(owner, options.data_dir)) return failure;
  if (options.invited) {
    if (const auto failure = persistence::data_directory::remember_invited(options.data_dir))
      return wrong_setup(failure->message);
    if (auto failure = give_to(owner, options.data_dir + "/invited")) return failure;
  }
  return security::write_file(file, wanted.text, security::public_mode);
}

}  // namespace

result<std::string> set_up(std::span<const char* const> arguments, std::istream& invitation) {
  const auto order = read_order(arguments);
  if (order.is_for_system && ::geteuid() != 0)
    return wrong_setup("only root may install a node in /etc/kahuna; use sudo, or name a folder: kahuna-node setup DIR");
  auto invited = take_invitation(invitation);
  if (!invited) return invited.error();
  invited->options["certs"] = order.folder / "certs";
  invited->options["data-dir"] = order.is_for_system ? "/var/lib/kahuna" : order.folder / "data";
  if (!invited->options.contains("join")) invited->options["invited"] = "true";
  const auto wanted = config::configuration_of(invited->options, static_cast<int>(order.options.size()), order.options.data());
  if (!wanted) return wanted.error();

  const std::string file = order.folder / "kahuna-node.conf";
  std::error_code unseen;
  const auto former = std::filesystem::exists(file, unseen) ? security::read_text_file(file) : std::string();
  if (!former) return former.error();
  const bool is_repeated = *former == wanted->text;
  if (is_repeated ? security::read_text_file(wanted->options.certs + "/ca.crt").value_or("") != invited->files.at("ca.crt")
                  : !is_untouched(*former, file))
    return wrong_setup(file + ": sets up a node already; edit it and restart that node, or move it and the node's data away");

  const auto* known = order.is_for_system ? ::getpwnam("kahuna") : nullptr;
  const auto owner = known != nullptr ? std::optional(account{known->pw_name, known->pw_uid, known->pw_gid}) : std::nullopt;
  if (!is_repeated)
    if (auto failure = install(*invited, *wanted, file, owner)) return std::move(*failure);
  const auto said = wanted->options.node_id + (is_repeated ? " was set up before in " : " is set up in ") + file + ".\n";
  if (is_running(wanted->options.data_dir)) return said + "It runs already.\n";
  if (!order.starts) return said + "Start it with this command:\nkahuna-node --config " + shell::shell_quoted(file) + '\n';
  const auto log = order.is_for_system ? "/var/log/kahuna-node.log" : order.folder / "kahuna-node.log";
  const auto started = order.is_for_system && has_service() ? start_service() : start_in_background(file, log, owner);
  if (!started) return error{started.error().code, said.substr(0, said.size() - 2) + ", but " + started.error().message};
  return said + *started;
}

}  // namespace kahuna::node
