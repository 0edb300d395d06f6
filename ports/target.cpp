#include "ports/target.hpp"

#include "core/base/text/units.hpp"

namespace kahuna::ports {

namespace {

enum class plus : bool { is_plus, is_space };

std::optional<std::string> decode(std::string_view written, plus means) {
  std::string decoded;
  decoded.reserve(written.size());
  for (std::size_t i = 0; i < written.size(); ++i) {
    if (written[i] == '+' && means == plus::is_space) {
      decoded += ' ';
    } else if (written[i] != '%') {
      decoded += written[i];
    } else {
      const auto digits = written.substr(i + 1, 2);
      const auto byte = parse_whole<unsigned char>(digits, 16);
      if (digits.size() < 2 || !byte) return std::nullopt;
      decoded += static_cast<char>(*byte);
      i += 2;
    }
  }
  return decoded;
}

}  // namespace

std::optional<target> read_target(std::string_view written) {
  if (!written.starts_with('/') || written.contains('#')) return std::nullopt;
  const auto question = written.find('?');
  auto path = decode(written.substr(0, question), plus::is_plus);
  if (!path) return std::nullopt;
  target read{std::move(*path), {}};
  for (auto rest = question != std::string_view::npos ? written.substr(question + 1) : std::string_view(); !rest.empty();) {
    const auto one = rest.substr(0, rest.find('&'));
    rest.remove_prefix(std::min(rest.size(), one.size() + 1));
    if (one.empty()) continue;
    const auto equals = one.find('=');
    auto name = decode(one.substr(0, equals), plus::is_space);
    auto value = decode(equals != std::string_view::npos ? one.substr(equals + 1) : std::string_view(), plus::is_space);
    if (!name || !value) return std::nullopt;
    read.query.push_back({std::move(*name), std::move(*value)});
  }
  return read;
}

}  // namespace kahuna::ports
