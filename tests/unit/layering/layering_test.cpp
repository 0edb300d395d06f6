// The layout of the tree: the direction of every include, namespaces, and the sizes of folders.
#define CAF_SUITE layering
#include "caf/test/unit_test.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace fs = std::filesystem;

namespace {

struct layer {
  std::set<std::string> may_include;  // folders of the tree
  std::string packages;               // the targets that it links, in lower case
};

std::vector<std::string> lines_of(const char* path) {
  std::ifstream in(path);
  std::vector<std::string> lines;
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

// By folder, as CMakeLists.txt declares them (kahuna_layer() in cmake/targets.cmake).
const std::map<std::string, layer>& layers() {
  static const std::map<std::string, layer> all = [] {
    const auto words_of = [](const std::string& text) {
      std::istringstream in(text);
      return std::set<std::string>(std::istream_iterator<std::string>(in), {});
    };
    std::map<std::string, layer> found;
    for (const auto& line : lines_of(KAHUNA_LAYERS)) {
      const auto first = line.find('|'), second = line.rfind('|');
      layer rules{words_of(line.substr(first + 1, second - first - 1)), line.substr(second + 1)};
      for (auto& letter : rules.packages) letter = static_cast<char>(std::tolower(letter));
      for (const auto& folder : words_of(line.substr(0, first))) found[folder] = rules;
    }
    found["client/examples"] = {};
    return found;
  }();
  return all;
}

// By the first part of their headers' paths: a part of the name of their targets.
const std::map<std::string, std::string> packages{
    {"absl", "absl"},         {"benchmark", "benchmark"}, {"boost", "boost"},           {"caf", "caf"},
    {"isa-l", "isal"},        {"nghttp2", "nghttp2"},     {"nlohmann", "nlohmann"},     {"openssl", "openssl"},
    {"readline", "readline"}, {"rocksdb", "rocksdb"},     {"prometheus", "prometheus"}, {"spdlog", "spdlog"},
    {"xxhash.h", "xxhash"},   {"zstd.h", "zstd"},         {"zstd_errors.h", "zstd"}, {"lua5.4", "lua"},
    {"utf8.h", "utfcpp"}};

// Headers of the standard library that bring in what a core may not touch.
const std::set<std::string> impure{"<thread>", "<mutex>", "<atomic>", "<condition_variable>", "<future>", "<random>",
                                   "<fstream>", "<filesystem>", "<iostream>", "<unistd.h>", "<sys/socket.h>", "<fcntl.h>"};

struct include {
  std::string text;  // with its quotes or brackets
  std::string path;  // without
};

std::vector<include> includes_of(std::istream& in) {
  std::vector<include> found;
  for (std::string line; std::getline(in, line);) {
    const auto hash = line.find_first_not_of(' ');
    if (hash == std::string::npos || line.compare(hash, 8, "#include") != 0) continue;
    const auto begin = line.find_first_of("<\"", hash);
    if (begin == std::string::npos) continue;
    const auto end = line.find_first_of(">\"", begin + 1);
    found.push_back({line.substr(begin, end - begin + 1), line.substr(begin + 1, end - begin - 1)});
  }
  return found;
}

// Why a file of this folder may not include that; empty where it may.
std::string objection(const std::string& folder, const include& what) {
  if (folder == "client/examples" && what.text.front() == '"') return "is copied into other programs, which include <kahuna/" + what.path + ">";
  if (!layers().contains(folder)) return "is in no layer of CMakeLists.txt";
  const auto& rules = layers().at(folder);
  const auto first = what.path.substr(0, what.path.find('/'));
  if (packages.contains(first) && folder != "client/examples")
    return rules.packages.find(packages.at(first)) != std::string::npos ? "" : folder + " may not use " + first;
  if (folder.starts_with("core/") && impure.contains(what.text)) return folder + " is pure and may not use " + what.text;
  if (what.text.front() != '"') return "";
  const auto to = fs::path(what.path).parent_path().string();
  return rules.may_include.contains(to) ? "" : folder + " may not include " + to;
}

// A top-level folder includes only those before it.
const std::vector<std::string> top_folders{"core", "messages", "config", "persistence", "actors", "client", "ports", "node", "cli"};

bool points_upwards(const fs::path& from, const fs::path& to) {
  const auto place_of = [](const fs::path& file) { return std::ranges::find(top_folders, file.begin()->string()); };
  return place_of(to) != top_folders.end() && place_of(to) > place_of(from);
}

// The C++ files of the product, relative to the top of the tree.
std::vector<fs::path> product_files() {
  const fs::path root = KAHUNA_SOURCE_DIR;
  std::vector<fs::path> files;
  for (const auto& top : top_folders)
    for (const auto& entry : fs::recursive_directory_iterator(root / top))
      if (const auto extension = entry.path().extension(); extension == ".hpp" || extension == ".cpp")
        files.push_back(fs::relative(entry.path(), root));
  return files;
}

}  // namespace

CAF_TEST(every include points downwards) {
  auto files = product_files();
  for (const auto& entry : fs::directory_iterator(KAHUNA_SOURCE_DIR "/tests/measurements/micro"))
    files.push_back(fs::relative(entry.path(), KAHUNA_SOURCE_DIR));
  for (const auto& file : files) {
    std::ifstream in(KAHUNA_SOURCE_DIR / file);
    for (const auto& what : includes_of(in)) {
      if (const auto why = objection(file.parent_path().string(), what); !why.empty()) CAF_ERROR(file.string() << ": " << why);
      if (points_upwards(file, what.path)) CAF_ERROR(file.string() << " includes " << what.path << " from a higher folder");
    }
  }
  CAF_CHECK(files.size() > 80);
}

CAF_TEST(a file has the namespace of its folder or of one above) {
  // core/base and messages/os have the common names. The others have names of the first release, or extend the namespaces of the types that they encode.
  const std::vector<std::string> exceptions{"core/base/", "core/api/", "messages/codec/", "messages/os/", "client/shell/language/command_language.",
                                            "client/shell/language/shell_language.cpp",
                                            "messages/wall_clock.hpp", "persistence/entry_codec.cpp", "actors/node_codec.cpp"};
  for (const auto& file : product_files()) {
    if (std::ranges::any_of(exceptions, [&](const auto& begin) { return file.string().starts_with(begin); })) continue;
    // Earlier namespaces of a file only declare the names of others.
    std::string name;
    for (const auto& line : lines_of((KAHUNA_SOURCE_DIR / file).c_str()))
      if (line.starts_with("namespace kahuna")) name = line.substr(0, line.find(" {")).substr(line.find_last_of(": ", line.find(" {") - 1) + 1);
    if (!name.empty() && std::find(file.begin(), file.end(), name) == file.end()) CAF_ERROR(file.string() << " has the namespace " << name);
  }
}

CAF_TEST(no folder has more files than a reader can survey) {
  std::map<fs::path, std::size_t> counts;
  for (const auto& file : product_files()) ++counts[file.parent_path()];
  for (const auto& entry : fs::recursive_directory_iterator(KAHUNA_SOURCE_DIR "/tests"))
    if (entry.is_regular_file()) ++counts[entry.path().parent_path()];
  for (const auto& [folder, count] : counts)
    if (count > 40) CAF_ERROR(folder.string() << " has " << count << " files; divide it by subject");
}

CAF_TEST(breaches are noticed) {
  CAF_CHECK(points_upwards("ports/api/call.cpp", "cli/session.hpp"));
  CAF_CHECK(!points_upwards("cli/web_console.cpp", "ports/web_system.hpp"));
  CAF_CHECK_EQUAL(objection("core/raft", {"\"core/base/ids.hpp\"", "core/base/ids.hpp"}), "");
  CAF_CHECK(!objection("core/raft", {"\"core/api/operation.hpp\"", "core/api/operation.hpp"}).empty());
  CAF_CHECK(!objection("core/kv/mvcc/operations", {"\"messages/protocol.hpp\"", "messages/protocol.hpp"}).empty());
  CAF_CHECK(!objection("core/kv/partition", {"<thread>", "thread"}).empty());
  CAF_CHECK(!objection("actors", {"<rocksdb/db.h>", "rocksdb/db.h"}).empty());
  CAF_CHECK(!objection("client", {"\"actors/interfaces.hpp\"", "actors/interfaces.hpp"}).empty());
  CAF_CHECK(!objection("client/examples", {"\"client/client.hpp\"", "client/client.hpp"}).empty());
  CAF_CHECK(!objection("newfolder", {"\"core/base/ids.hpp\"", "core/base/ids.hpp"}).empty());
}

// A file that nobody names in a list passes by not being there.
CAF_TEST(every unit test is built) {
  const auto built = lines_of(KAHUNA_UNIT_SOURCES);
  for (const auto& entry : fs::recursive_directory_iterator(KAHUNA_SOURCE_DIR "/tests/unit")) {
    const auto file = entry.path().string();
    if (file.ends_with("_test.cpp") && std::ranges::find(built, file) == built.end()) CAF_ERROR(file << " is in no program");
  }
}
