#include "cli/progress.hpp"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <utility>

namespace kahuna::cli {

namespace {

constexpr std::chrono::milliseconds silent_for{700};
constexpr std::chrono::milliseconds between{200};

}  // namespace

progress::progress(std::string what, std::uint64_t total)
    : what_(std::move(what)), total_(total), is_for_terminal_(::isatty(STDERR_FILENO) == 1) {}

void progress::update(std::uint64_t keys, std::uint64_t done) {
  const auto now = clock::now();
  if (!is_for_terminal_ || now - began_ < silent_for || now - shown_at_ < between) return;
  shown_at_ = now;
  is_shown_ = true;
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(now - began_).count();
  std::cerr << "\r\x1b[K" << (total_ == 0 ? "" : bar(done, total_, 30) + "  ") << with_commas(keys) << " keys " << what_ << ", "
            << with_commas(keys * 1000 / static_cast<std::uint64_t>(ms)) << " a second" << std::flush;
}

void progress::clear() {
  if (std::exchange(is_shown_, false)) std::cerr << "\r\x1b[K" << std::flush;
}

void say(const std::string& text) { std::cerr << "kahuna-cli: " << text << std::endl; }

std::string bar(std::uint64_t done, std::uint64_t total, std::size_t columns) {
  done = std::min(done, total);
  const auto filled =
      static_cast<std::size_t>(static_cast<double>(done) / static_cast<double>(total) * static_cast<double>(columns));
  std::string text = "[" + std::string(filled, '=');
  if (filled < columns) text += ">" + std::string(columns - filled - 1, ' ');
  return text + "] " + std::to_string(static_cast<int>(static_cast<double>(done) / static_cast<double>(total) * 100)) + "%";
}

std::string with_commas(std::uint64_t number) {
  auto text = std::to_string(number);
  for (auto at = static_cast<std::ptrdiff_t>(text.size()) - 3; at > 0; at -= 3) text.insert(static_cast<std::size_t>(at), ",");
  return text;
}

}  // namespace kahuna::cli
