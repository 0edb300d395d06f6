#include "tests/support/callers/web_caller.hpp"

#include <algorithm>
#include <utility>

#include "tests/support/callers/curl.hpp"

namespace kahuna::testing {

namespace {

std::string decoded(std::string_view text, bool is_query) {
  std::string plain;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '%' && i + 2 < text.size()) {
      plain += static_cast<char>(std::stoi(std::string(text.substr(i + 1, 2)), nullptr, 16));
      i += 2;
    } else {
      plain += is_query && text[i] == '+' ? ' ' : text[i];
    }
  }
  return plain;
}

}  // namespace

ports::target web_caller::read(std::string_view written) {
  const auto mark = std::min(written.find('?'), written.size());
  ports::target target{decoded(written.substr(0, mark), false), {}};
  for (auto rest = written.substr(std::min(mark + 1, written.size())); !rest.empty();) {
    const auto end = std::min(rest.find('&'), rest.size());
    const auto one = rest.substr(0, end);
    const auto equal = std::min(one.find('='), one.size());
    target.query.push_back({decoded(one.substr(0, equal), true), decoded(one.substr(std::min(equal + 1, one.size())), true)});
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return target;
}

ports::request web_caller::request_of(std::string_view arguments) {
  auto said = read_curl(arguments);
  ports::request asked;
  asked.method = std::move(said.method);
  asked.asks_for = read(said.target);
  for (auto& [name, value] : said.head) asked.head.add(std::move(name), std::move(value));
  asked.body = std::move(said.body);
  return asked;
}

}  // namespace kahuna::testing
