#include "ports/files_door.hpp"

#include <array>
#include <functional>
#include <utility>

#include "core/base/text/formatted.hpp"

namespace kahuna::ports {

namespace {

constexpr std::string_view index_name = "index.html";

// Allows only the console's own files and scripts. Other pages cannot show it in frames.
constexpr std::string_view page_policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'";

}  // namespace

std::string_view type_of_file(std::string_view path) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 8> known{{{".html", "text/html; charset=utf-8"},
                                                                                {".js", "text/javascript; charset=utf-8"},
                                                                                {".css", "text/css; charset=utf-8"},
                                                                                {".json", "application/json"},
                                                                                {".svg", "image/svg+xml"},
                                                                                {".png", "image/png"},
                                                                                {".ico", "image/x-icon"},
                                                                                {".txt", "text/plain; charset=utf-8"}}};
  for (const auto& [ending, type] : known)
    if (path.ends_with(ending)) return type;
  return "application/octet-stream";
}

std::string tag_of_file(std::string_view bytes) { return formatted("\"{:016x}\"", std::hash<std::string_view>()(bytes)); }

void answer_file(exchange& asking, const served_file& file, std::string_view policy) {
  fields head{{"ETag", file.tag},
              {"Cache-Control", "no-cache"},  // browsers ask each time whether it has changed
              {"X-Content-Type-Options", "nosniff"},
              {"Referrer-Policy", "no-referrer"},
              {"Content-Security-Policy", std::string(policy)}};
  if (asking.asked().head.find("If-None-Match") == file.tag) return asking.answer(304, std::move(head), {});
  head.add("Content-Type", std::string(file.type));
  asking.answer(200, std::move(head), std::string(file.bytes));
}

files_door::files_door(std::string_view name, const std::vector<embedded_file>& files) : name_(name) {
  for (const auto& file : files) {
    const served_file one{type_of_file(file.path), file.bytes, tag_of_file(file.bytes)};
    const auto path = '/' + std::string(file.path);
    files_.emplace(path, one);
    if (path.ends_with('/' + std::string(index_name))) files_.emplace(path.substr(0, path.size() - index_name.size()), one);
  }
}

bool files_door::takes(const request& head) const {
  return (head.method == "GET" || head.method == "HEAD") && files_.contains(head.path());
}

void files_door::serve(std::shared_ptr<exchange> asking) {
  answer_file(*asking, files_.find(asking->asked().path())->second, page_policy);
}

}  // namespace kahuna::ports
