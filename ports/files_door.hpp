// Serves files embedded in the program, such as the console's, with security rules for browsers.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "ports/door.hpp"

namespace kahuna::ports {

struct embedded_file {
  std::string_view path;  // "index.html" is also served at its folder
  std::string_view bytes;
};

// The files of ports/console, embedded by the build.
std::vector<embedded_file> console_files();

struct served_file {
  std::string_view type;
  std::string_view bytes;
  std::string tag;  // of the content, for ETag
};

std::string_view type_of_file(std::string_view path);
std::string tag_of_file(std::string_view bytes);
// Answers 304 if the browser has the file already. `policy` is the Content-Security-Policy.
void answer_file(exchange& asking, const served_file& file, std::string_view policy);

class files_door final : public door {
 public:
  // `name` and the files' contents must last as long as the program.
  files_door(std::string_view name, const std::vector<embedded_file>& files);

  std::string_view name() const override { return name_; }
  bool serves_while_closed() const override { return true; }
  bool takes(const request& head) const override;
  std::size_t body_bytes_max(const request&) const override { return 0; }
  // The files are public, and have no data.
  bool is_for_any_site(const request&) const override { return true; }
  void serve(std::shared_ptr<exchange> asking) override;

 private:
  const std::string_view name_;
  std::map<std::string, served_file, std::less<>> files_;  // by path
};

}  // namespace kahuna::ports
