#include "ports/manual_door.hpp"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <optional>
#include <string>
#include <system_error>

#include "ports/files_door.hpp"

namespace kahuna::ports {

namespace {

constexpr std::string_view manual_path = "/manual/";
constexpr std::uintmax_t manual_file_bytes_max = 8 << 20;

// The site's pages have scripts and styles inside them. They can load nothing from other sites, and send nothing there.
constexpr std::string_view manual_policy =
    "default-src 'self'; script-src 'self' 'unsafe-inline'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; "
    "object-src 'none'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

// Excludes `..`, hidden files, and an absolute path.
bool is_plain_path(std::string_view name) {
  const auto is_plain = [](char c) { return c > ' ' && c <= '~' && c != '\\'; };
  return std::ranges::all_of(name, is_plain) && !name.starts_with('.') && !name.starts_with('/') && !name.contains("/.");
}

struct manual_file {
  std::string bytes;
  std::string tag;
};

std::optional<manual_file> read_inside(const std::filesystem::path& folder, const std::string& name) {
  std::error_code failed;
  const auto top = std::filesystem::canonical(folder, failed);
  if (failed) return std::nullopt;
  const auto path = std::filesystem::canonical(top / name, failed);
  if (failed || !path.native().starts_with((top / "").native())) return std::nullopt;
  // This fails for anything but a regular file.
  const auto size = std::filesystem::file_size(path, failed);
  if (failed || size > manual_file_bytes_max) return std::nullopt;
  std::string bytes(size, '\0');
  if (!std::ifstream(path, std::ios::binary).read(bytes.data(), static_cast<std::streamsize>(size))) return std::nullopt;
  auto tag = tag_of_file(bytes);
  return manual_file{std::move(bytes), std::move(tag)};
}

void answer_no_page(exchange& asking) {
  asking.answer(404, {{"Content-Type", "text/plain; charset=utf-8"}},
                "there is no such page, or the manual is not installed here; the source has it in the folder docs\n");
}

}  // namespace

std::filesystem::path installed_manual() {
  // The program is in bin/, or in the archive's libexec/.
  std::error_code failed;
  const auto program = std::filesystem::read_symlink("/proc/self/exe", failed);
  return failed ? std::filesystem::path() : program.parent_path().parent_path() / "share/doc/kahuna/html";
}

bool manual_door::takes(const request& head) const {
  return (head.method == "GET" || head.method == "HEAD") && (head.path().starts_with(manual_path) || head.path() == "/manual");
}

void manual_door::serve(std::shared_ptr<exchange> asking) {
  const auto& path = asking->asked().path();
  // The address is relative, because a proxy may serve the node below a path.
  if (!path.starts_with(manual_path)) return asking->answer(301, {{"Location", "manual/"}}, {});
  const auto name = path.substr(manual_path.size()) + (path.ends_with('/') ? "index.html" : "");
  if (!is_plain_path(name)) return answer_no_page(*asking);
  thread_.work([folder = folder_, name] { return read_inside(folder, name); },
               [asking, name](const std::optional<manual_file>& file) {
                 file ? answer_file(*asking, {type_of_file(name), file->bytes, file->tag}, manual_policy)
                      : answer_no_page(*asking);
               });
}

}  // namespace kahuna::ports
