#include "ports/answer_head.hpp"

#include <boost/beast/http/status.hpp>
#include <chrono>

namespace kahuna::ports {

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
  using namespace std::chrono;
  const sys_seconds moment{seconds(unix_seconds)};
  const auto day = floor<days>(moment);
  const year_month_day date(day);
  const hh_mm_ss time(moment - day);
  // Each read of a key has a date. gmtime_r() takes a lock that all threads share, and std::format takes six times as long.
  std::string text = "Day, 00 Mon 0000 00:00:00 GMT";
  const auto put_name = [&](std::size_t at, std::string_view names, std::size_t index) { names.copy(&text[at], 3, 3 * index); };
  const auto put_number = [&](std::size_t last, std::int64_t number) {
    for (; number > 0 && text[last] == '0'; number /= 10) text[last--] = static_cast<char>('0' + number % 10);
  };
  put_name(0, "SunMonTueWedThuFriSat", weekday(day).c_encoding());
  put_number(6, static_cast<unsigned>(date.day()));
  put_name(8, "JanFebMarAprMayJunJulAugSepOctNovDec", static_cast<unsigned>(date.month()) - 1);
  put_number(15, static_cast<int>(date.year()));
  put_number(18, time.hours().count());
  put_number(21, time.minutes().count());
  put_number(24, time.seconds().count());
  return text;
}

}  // namespace kahuna::ports
