#include "web/answer_head.hpp"

#include <algorithm>
#include <boost/beast/http/status.hpp>
#include <ctime>

namespace kahuna::web {

namespace {

bool is_control(char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }

void put_line(std::string& out, std::string_view name, std::string_view value) {
  out += name;
  out += ": ";
  const auto begin = out.size();
  out += value;
  std::replace_if(out.begin() + static_cast<std::ptrdiff_t>(begin), out.end(), is_control, ' ');
  out += "\r\n";
}

}  // namespace

std::string_view name_of_status(int status) {
  using boost::beast::http::int_to_status;
  const auto known = int_to_status(static_cast<unsigned>(status));
  if (known == boost::beast::http::status::unknown) return {};
  const auto name = boost::beast::http::obsolete_reason(known);
  return {name.data(), name.size()};
}

std::string answer_head(int status, const fields& head, const answer_framing& framing, std::string_view date,
                        const fields& added) {
  std::string out;
  out.reserve(512);
  out += "HTTP/1.1 ";
  out += std::to_string(status);
  out += ' ';
  out += name_of_status(status);
  out += "\r\n";
  put_line(out, "Date", date);
  for (const auto* all : {&head, &added}) {
    for (const auto& [name, value] : *all)
      if (!is_same_name(name, "Connection")) put_line(out, name, value);
    out += all->lines();
  }
  if (framing.how == answer_framing::body::sized) put_line(out, "Content-Length", std::to_string(framing.bytes));
  if (framing.how == answer_framing::body::chunked) put_line(out, "Transfer-Encoding", "chunked");
  if (!framing.is_kept_alive) put_line(out, "Connection", "close");
  if (framing.is_kept_alive && framing.is_for_1_0) put_line(out, "Connection", "keep-alive");
  out += "\r\n";
  return out;
}

std::string http_date(std::int64_t unix_seconds) {
  const auto seconds = static_cast<std::time_t>(unix_seconds);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  // Not strftime, which depends on the locale.
  constexpr const char* days[] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  constexpr const char* months[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  char text[64];
  const auto size = std::snprintf(text, sizeof text, "%s, %02d %s %d %02d:%02d:%02d GMT", days[parts.tm_wday], parts.tm_mday,
                                  months[parts.tm_mon], parts.tm_year + 1900, parts.tm_hour, parts.tm_min, parts.tm_sec);
  return {text, static_cast<std::size_t>(size)};
}

}  // namespace kahuna::web
