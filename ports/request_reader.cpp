#include "ports/request_reader.hpp"

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/error.hpp>
#include <limits>
#include <utility>

#include "core/base/check.hpp"
#include "core/base/empty_buffer.hpp"
#include "ports/target.hpp"

namespace kahuna::ports {

namespace http = boost::beast::http;

namespace {

using boost_text = boost::beast::string_view;
using boost::system::error_code;

std::string_view text_of(boost_text text) { return {text.data(), text.size()}; }

// Takes the scheme and the host off a whole URL (RFC 9112, section 3.2.2), and returns the host. nullopt: it is no such URL.
std::optional<std::string> take_authority(std::string_view& written) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!is_same_name(written.substr(0, scheme.size()), scheme)) continue;
    const auto authority = written.substr(scheme.size(), written.find_first_of("/?", scheme.size()) - scheme.size());
    if (authority.empty() || authority.find_first_of("@#") != std::string_view::npos) return std::nullopt;
    written.remove_prefix(scheme.size() + authority.size());
    return std::string(authority);
  }
  return std::nullopt;
}

}  // namespace

class request_reader::parser final : public http::basic_parser<true> {
 public:
  explicit parser(request& asked) : asked_(asked) {
    // Takes one piece of the body per call, so that the bytes between chunks can be counted.
    eager(false);
    // The head's length was checked before.
    header_limit(static_cast<std::uint32_t>(head_bytes_max + 4));
    // allow_body() sets the real limit. Without one, Beast refuses every body as too long.
    body_limit(std::numeric_limits<std::uint64_t>::max());
  }

  // Replaces the error code, so that the caller gets a better reason than "bad value".
  std::optional<refusal> refused;
  std::size_t body_bytes_max = 0;
  bool is_1_1 = false;
  bool is_awaiting_continue = false;

 private:
  void refuse(int status, std::string message, error_code& ec) {
    refused = {status, std::move(message)};
    ec = http::error::bad_value;
  }

  void on_request_impl(http::verb, boost_text method, boost_text written, int version, error_code& ec) override {
    asked_.method = text_of(method);
    is_1_1 = version == 11;
    auto path = text_of(written);
    authority_ = take_authority(path);
    auto read = authority_ && !path.starts_with('/') ? read_target('/' + std::string(path)) : read_target(path);
    if (!read)
      return refuse(400, "the target is not a path; it must begin with /, with two hexadecimal digits after each %", ec);
    asked_.asks_for = std::move(*read);
  }

  void on_field_impl(http::field known, boost_text name, boost_text value, error_code& ec) override {
    // Trailers are ignored.
    if (is_header_done()) return;
    if ((known == http::field::host || known == http::field::content_length || known == http::field::transfer_encoding) &&
        asked_.head.find(text_of(name)))
      return refuse(400, std::string(text_of(name)) + " occurs twice; send it once", ec);
    if (known == http::field::content_length &&
        !std::all_of(value.begin(), value.end(), [](char c) { return c >= '0' && c <= '9'; }))
      return refuse(400, "Content-Length is not a number", ec);
    if (known == http::field::transfer_encoding) {
      if (!is_1_1) return refuse(400, "HTTP/1.0 has no Transfer-Encoding; send Content-Length", ec);
      if (!is_same_name(text_of(value), "chunked")) return refuse(501, "chunked is the only supported transfer encoding", ec);
    }
    if (known == http::field::expect) {
      if (!is_same_name(text_of(value), "100-continue"))
        return refuse(417, "100-continue is the only supported expectation", ec);
      is_awaiting_continue = is_1_1;
    }
    asked_.head.add(std::string(text_of(name)),
                    known == http::field::host && authority_ ? *authority_ : std::string(text_of(value)));
  }

  std::size_t on_body_impl(boost_text body, error_code&) override {
    asked_.body.append(body.data(), body.size());
    return body.size();
  }
  std::size_t on_chunk_body_impl(std::uint64_t, boost_text body, error_code& ec) override { return on_body_impl(body, ec); }

  void on_response_impl(int, boost_text, int, error_code&) override {}
  void on_header_impl(error_code&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, error_code&) override {}
  void on_chunk_header_impl(std::uint64_t, boost_text, error_code&) override {}
  void on_finish_impl(error_code&) override {}

  request& asked_;
  std::optional<std::string> authority_;  // of a whole URL; it counts in place of Host
};

request_reader::request_reader() = default;
request_reader::~request_reader() = default;

request_reader::state request_reader::read(std::string_view received) {
  if (state_ == state::refused) return state_;
  waiting_.erase(0, std::exchange(used_, 0));
  waiting_.append(received);
  return go_on();
}

request_reader::state request_reader::go_on() {
  if (state_ == state::head) return read_head();
  if (state_ == state::body) return read_body();
  return state_;
}

request_reader::state request_reader::refuse(int status, std::string message) {
  refused_ = {status, std::move(message)};
  empty_buffer(waiting_);
  used_ = 0;
  return state_ = state::refused;
}

void request_reader::use(std::size_t bytes) {
  KAHUNA_CHECK(used_ + bytes <= waiting_.size());
  // The bytes may include a password.
  std::fill_n(waiting_.begin() + static_cast<std::ptrdiff_t>(used_), bytes, '\0');
  used_ += bytes;
  if (used_ < waiting_.size()) return;
  empty_buffer(waiting_);
  used_ = 0;
}

// Returns the size of the head, with the empty line. nullopt: incomplete or refused.
std::optional<std::size_t> request_reader::find_end_of_head() {
  for (;;) {
    const auto all = unused();
    const auto newline = all.find('\n', looked_at_);
    if (std::min(newline, all.size()) >= head_bytes_max) {
      refuse(431, "the head of the request is longer than " + std::to_string(head_bytes_max) + " bytes");
      return std::nullopt;
    }
    // Refuses at once: programs that speak another protocol would wait for an answer (messages/security/foreign_protocol.hpp).
    if (lines_ == 0 && all.substr(0, newline).contains('\0')) {
      refuse(400, "this is not an HTTP request");
      return std::nullopt;
    }
    if (newline == std::string_view::npos) return std::nullopt;
    const auto line = all.substr(looked_at_, newline + 1 - looked_at_);
    looked_at_ = newline + 1;
    if (!line.ends_with("\r\n")) {
      refuse(400, "a line of the head ends without a carriage return; end each by CR LF");
      return std::nullopt;
    }
    if (line.size() == 2 && lines_ > 0) return looked_at_;
    if (line.size() == 2) {
      // Some programs send an empty line after a body.
      use(2);
      looked_at_ = 0;
    } else if (lines_ > 0 && (line.front() == ' ' || line.front() == '\t')) {
      refuse(400, "a header field continues in the next line; send it in one line");
      return std::nullopt;
    } else if (++lines_ > fields_max + 1) {
      refuse(431, "the request has more than " + std::to_string(fields_max) + " header fields");
      return std::nullopt;
    }
  }
}

request_reader::state request_reader::read_head() {
  const auto size = find_end_of_head();
  if (!size) return state_;
  parser_ = std::make_unique<parser>(asked_);
  error_code ec;
  const auto head = unused().substr(0, *size);
  // Two calls: the request line, then the fields.
  std::size_t read = 0;
  while (!ec && !parser_->is_header_done()) read += parser_->put({head.data() + read, head.size() - read}, ec);
  if (parser_->refused) return refuse(parser_->refused->status, std::move(parser_->refused->message));
  if (ec == http::error::bad_version) return refuse(505, "only HTTP/1.1 and HTTP/1.0 are supported");
  if (ec || read != *size) return refuse(400, "this is not an HTTP request (" + ec.message() + ")");
  use(read);
  looked_at_ = 0;
  lines_ = 0;
  is_kept_alive_ = parser_->keep_alive();
  takes_chunks_ = parser_->is_1_1;
  is_awaiting_continue_ = parser_->is_awaiting_continue && !parser_->is_done();
  return state_ = state::decided;
}

request_reader::state request_reader::allow_body(std::size_t bytes_max) {
  KAHUNA_CHECK(state_ == state::decided);
  if (parser_->is_done()) return state_ = state::whole;
  parser_->body_bytes_max = bytes_max;
  parser_->body_limit(bytes_max);
  const auto announced = parser_->content_length();
  if (announced && *announced > bytes_max) return refuse_body();
  state_ = state::body;
  return read_body();
}

request_reader::state request_reader::refuse_body() {
  const auto bytes_max = parser_->body_bytes_max;
  return bytes_max == 0 ? refuse(413, "this request must not have a body")
                        : refuse(413, "the body is longer than " + std::to_string(bytes_max) + " bytes");
}

request_reader::state request_reader::read_body() {
  // "0\r\n\r\n" is the shortest end of a chunked body. With fewer bytes of it, a Beast assertion fails.
  const std::size_t least = parser_->chunked() ? 5 : 1;
  while (!parser_->is_done() && unused().size() >= least) {
    error_code ec;
    const auto body_bytes = asked_.body.size();
    const auto rest = unused();
    const auto read = parser_->put({rest.data(), rest.size()}, ec);
    // The bytes of chunk sizes, extensions and trailers.
    const auto framing = ec == http::error::need_more ? rest.size() : read - (asked_.body.size() - body_bytes);
    if (ec == http::error::body_limit) return refuse_body();
    if ((ec && ec != http::error::need_more) || framing > between_chunks_bytes_max)
      return refuse(400, "the chunks of the body are malformed, or the bytes between them are more than " +
                             std::to_string(between_chunks_bytes_max) + " bytes");
    use(read);
    if (ec) break;
  }
  if (parser_->is_done()) state_ = state::whole;
  return state_;
}

request request_reader::take() {
  KAHUNA_CHECK(state_ == state::whole);
  auto taken = std::exchange(asked_, {});
  parser_.reset();
  is_awaiting_continue_ = false;
  state_ = state::head;
  read_head();
  return taken;
}

}  // namespace kahuna::ports
