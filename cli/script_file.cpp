#include "cli/script_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <streambuf>
#include <string>
#include <system_error>
#include <utility>
#include <variant>

#include "cli/text_input.hpp"
#include "client/shell/output/output.hpp"
#include "core/base/text/utf8.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

namespace {

result<std::string> script_text_in(std::streambuf& source, const std::string& name) {
  text_buffer decoded(source);
  std::string text(kv::script_text_bytes_max + 1, '\0');
  text.resize(static_cast<std::size_t>(decoded.sgetn(text.data(), static_cast<std::streamsize>(text.size()))));
  const auto wrong = [&](const std::string& why) { return error{errc::invalid_argument, name + why}; };
  if (text.size() > kv::script_text_bytes_max)
    return wrong(" has more than " + std::to_string(kv::script_text_bytes_max) +
                 " bytes; shorten the script, and pass long values as parameters");
  if (decoded.is_broken()) return wrong(broken_utf16);
  if (!is_utf8_text(text)) return wrong(not_utf8_text);
  // A comment would hide the rest of the script.
  if (has_cr_line_ends(text)) return wrong(ends_lines_with_cr);
  return text;
}

result<std::string> script_text_at(const std::string& path) {
  const auto unreadable = [&](int number) {
    return error{errc::invalid_argument, "can't read " + escape_text(path) + ": " + std::generic_category().message(number)};
  };
  if (path.contains('\0')) return unreadable(EINVAL);
  const owned_descriptor descriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (descriptor < 0) return unreadable(errno);
  polled_input source(descriptor, [] { return true; });
  auto text = script_text_in(source, escape_text(path));
  if (source.error_number() != 0) return unreadable(source.error_number());
  return text;
}

}  // namespace

bool needs_script_file(const request& asked) {
  const auto* command = command_of<kv::script_command>(asked);
  return command != nullptr && command->file;
}

std::optional<error> read_script_file(request& asked, std::istream* input) {
  if (!needs_script_file(asked)) return std::nullopt;
  auto& command = *command_of<kv::script_command>(asked);
  if (*command.file == "-" && input == nullptr)
    return error{errc::invalid_argument,
                 "the commands come from standard input, so the script can't; name a file, or use eval"};
  auto text = *command.file == "-" ? script_text_in(*input->rdbuf(), "standard input") : script_text_at(*command.file);
  if (!text) return text.error();
  command.script.text = shared_bytes(std::move(*text));
  command.file.reset();
  return std::nullopt;
}

}  // namespace kahuna::cli
