// Writes the files of backups, so that neither a crash nor a second writer harms an existing one.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/errc.hpp"
#include "messages/os/owned_descriptor.hpp"

namespace kahuna::cli {

// A file that appears under its name only once it is complete and on disk. Symbolic links are followed. Pipes, devices and "-",
// which is standard output, are written directly.
class new_file {
 public:
  // The file is readable only by its owner. Errors: invalid_argument, unavailable (another process is writing it).
  static result<std::unique_ptr<new_file>> create(const std::string& path);
  ~new_file();
  new_file(const new_file&) = delete;
  new_file& operator=(const new_file&) = delete;

  std::optional<error> write(std::string_view bytes);
  // Gives the file its name. Without this call the destructor deletes it.
  std::optional<error> keep();
  // Renames the file that keep() would replace, to the first of PATH.replaced, PATH.replaced.2 and so on that is free or may
  // be overwritten. Returns its new path, or "" if keep() replaces nothing.
  result<std::string> set_former_aside(const std::function<bool(const std::string& path)>& may_overwrite);

 private:
  new_file(int descriptor, std::string path, std::string unfinished)
      : descriptor_(descriptor), path_(std::move(path)), unfinished_(std::move(unfinished)) {}

  static result<std::unique_ptr<new_file>> create_beside(const std::string& path);

  owned_descriptor descriptor_;
  std::string path_;
  std::string unfinished_;  // its name until it is complete; empty: it has its final name
};

// Deletes the unfinished backups in a folder that no process is writing any more.
void delete_unfinished(const std::string& folder);

// Keeps other processes from writing backups into the folder.
class folder_lock {
 public:
  static result<std::unique_ptr<folder_lock>> take(const std::string& folder);

 private:
  explicit folder_lock(int descriptor) : descriptor_(descriptor) {}

  owned_descriptor descriptor_;
};

}  // namespace kahuna::cli
