// One HTTP connection: reads a request, hands it to a door, sends the answer, and reads on.
//
// A caller that begins with HTTP/2's preface may have many gRPC calls open at once (http2_session.hpp). A connection to
// another port passes all its bytes to a conversation (conversation.hpp).
//
// No planned event loses an answer. A drain, a stop and a renewed certificate all *dismiss* a connection: it finishes what is
// under way, begins nothing more, and closes after its last answer. may_stay() says which connections they concern.
//
// A slow, silent or lost caller costs only its own connection: each wait for it has a limit.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/memory_claim.hpp"
#include "ports/answer_head.hpp"
#include "ports/conversation.hpp"
#include "ports/door.hpp"
#include "ports/http2_session.hpp"
#include "ports/request_reader.hpp"
#include "ports/socket_stream.hpp"

namespace kahuna::ports {

struct connection_times {
  std::chrono::milliseconds head_max{5'000};  // from its first byte; also for a TLS handshake
  std::chrono::milliseconds body_max{30'000};
  std::chrono::milliseconds idle_max{60'000};            // before the next request, unless gRPC has been used
  std::chrono::milliseconds stalled_max{10'000};         // while the caller reads nothing of the answer
  std::chrono::milliseconds stream_stalled_max{60'000};  // likewise, for a lasting call by gRPC
  std::chrono::milliseconds farewell_max{1'000};         // for the caller to close, after the last answer
  std::chrono::milliseconds dismissal_max{10'000};       // for a dismissed conversation to finish its transaction
};

struct admission {
  door* by = nullptr;  // nullptr: refused, or a preflight
  std::size_t body_bytes_max = 0;
  fields added{};  // to the head of the answer
  std::optional<refusal> refused{};
};

class connection;
class http_exchange;

// The connections' access to their server.
class connection_keeper {
 public:
  using waiting_list = std::list<connection*>;

  virtual ~connection_keeper() = default;

  virtual const connection_times& times() const = 0;
  virtual admission admit(const request& head, bool is_over_tls) = 0;
  virtual void count(const door* by, int status) = 0;
  // The door for a gRPC call; nullptr: there is none.
  virtual door* find_for_rpc(const request& head) = 0;
  // Whether another connection may be served: some places are kept for probes.
  virtual bool has_place() const = 0;
  virtual const std::shared_ptr<memory_budget>& memory() const = 0;
  virtual void report(const served_call& call) = 0;
  virtual std::size_t rpc_message_bytes_max() const = 0;
  // False: held bodies would take more memory than allowed. A negative number releases memory.
  virtual bool hold_body_bytes(std::ptrdiff_t bytes) = 0;
  // Whether less than half of that memory is in use.
  virtual bool has_memory_to_spare() const = 0;
  virtual std::string_view date() = 0;
  virtual void failed(const door& by, std::string_view reason) = 0;

  virtual void want(const connection& who, std::uint32_t events) = 0;  // flags of epoll_ctl(2)
  virtual void post(std::function<void()> what) = 0;
  // Calls connection::flush() and then connection::on_flushed() soon, once the answers that are at hand have been given.
  virtual void flush_soon(std::uint64_t number) = 0;
  // Connections that wait for their callers, longest first. The first is closed if a new one needs its place.
  virtual waiting_list& waiting() = 0;
  // Destroys the connection after this turn.
  virtual void bury(std::uint64_t number) = 0;
  // Uses the newest certificates; nullptr: out of memory.
  virtual std::unique_ptr<security::web_channel> make_channel() = 0;
  // Whether there are newer certificates by which the caller must be checked.
  virtual bool is_outdated(const security::web_channel& tls) const = 0;
  // Whether the server ends: connections close after their answers.
  virtual bool is_draining() const = 0;
  // See server_options for these.
  virtual bool is_stranded() const = 0;
  virtual bool is_leaving() const = 0;
  virtual void count_conversations(int change) = 0;
};

// The protocol that a caller may use; its first byte decides.
enum class speech : std::uint8_t { plain, either, tls };

class connection final : private http2_carrier, private conversation_carrier {
 public:
  using clock = std::chrono::steady_clock;

  connection(connection_keeper& keeper, std::uint64_t number, int socket, speech speaks, caller from,
             const conversation_maker& converse = {});
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;
  ~connection() override;

  std::uint64_t number() const { return number_; }
  int socket() const { return stream_.socket(); }

  std::uint32_t events() const { return events_; }  // to watch for; later changes go to connection_keeper::want()

  // Whether closing it now might lose an answer.
  bool is_busy() const;
  bool is_over() const { return phase_ == phase::over; }
  // Whether the caller has sent something that handle() would read now.
  bool has_unread() const;

  void handle(std::uint32_t events);
  // Gives the output to the kernel. Returns whether it has taken any bytes.
  bool flush();
  void on_flushed();
  // Ends calls or the connection after a timeout, and dismisses it if it may not stay.
  void look(clock::time_point now);
  // Closes the connection if it has a conversation, calls by gRPC, or a request that a closed cluster would refuse.
  void send_away();
  void close();

 private:
  friend class http_exchange;
  class turn;
  enum class phase : std::uint8_t {
    reading,    // a request, or nothing yet
    calls,      // of HTTP/2
    talking,    // in a conversation
    serving,    // a door has the request
    streaming,  // its answer has begun
    leaving,    // sends the last answer, or waits for the caller to close
    over,       // closed, and to be destroyed
  };
  // What the connection waits for, within a time.
  enum class wait : std::uint8_t { none, request, rest_of_head, rest_of_body, room, farewell };

  void receive();
  bool begin_speaking();
  // Whether the caller speaks HTTP/2, as far as the first bytes show.
  bool on_preface(std::string_view said);
  void receive_calls(std::string_view said);
  bool is_reading() const;
  void hear(std::optional<std::string_view> said);
  bool is_backlog_due() const;
  void hold_backlog(std::size_t bytes);
  void on_broken();
  void on_stranded();
  bool may_stay() const;
  void dismiss(clock::time_point now, bool is_idle);
  // Whether answers of a dismissed conversation are still on their way, and its time is not over.
  bool is_delivering(clock::time_point now) const;
  bool is_quiet() const { return stream_.quiet_time() >= keeper_.times().farewell_max; }
  void talk();
  caller known_caller() override;

  // --- of http2_carrier
  bool serve(std::shared_ptr<rpc_exchange> call) override;
  caller from() const override { return calls_from_; }
  std::size_t message_bytes_max() const override { return keeper_.rpc_message_bytes_max(); }
  bool hold_bytes(std::ptrdiff_t bytes) override { return keeper_.hold_body_bytes(bytes); }
  std::shared_ptr<memory_budget> memory() const override { return keeper_.memory(); }
  std::string_view door_name() const override { return calls_door_; }
  void report(served_call call) override;
  void wake() override;
  void post(std::function<void()> what) override { keeper_.post(std::move(what)); }
  bool step();
  void admit();
  void serve();
  void refuse(const refusal& why);
  bool hold_body(std::size_t bytes) override;

  // Called by the exchange being served.
  void answer(int status, const fields& head, std::string body, std::vector<std::string> rest = {});
  void begin(int status, const fields& head);
  void write(std::string piece, std::function<void()> taken);
  void end();
  void abandon();
  void hear_leaving(std::function<void()> left);

  void put_head(int status, const fields& head, answer_framing framing);
  void report_request(int status, std::size_t answer_bytes, bool is_stream);
  void finish();
  void note_hanging_up();

  void settle(bool may_flush_later);
  wait waits_for() const;
  void watch_time(bool has_progress);
  std::uint32_t wanted_events() const;

  connection_keeper& keeper_;
  const std::uint64_t number_;
  socket_stream stream_;
  speech speaks_;
  caller from_;
  request_reader reader_;
  std::string preface_;  // the part received so far
  std::unique_ptr<http2_session> http2_;
  std::shared_ptr<conversation> talk_;
  caller calls_from_;
  std::string_view calls_door_;  // of the newest call
  memory_claim unsent_claim_;
  std::list<std::string> backlog_;  // received while the caller read no replies, and not passed to the conversation yet
  memory_claim backlog_claim_;
  phase phase_ = phase::reading;
  bool is_in_turn_ = false;
  bool is_flush_due_ = false;     // the keeper will call flush()
  bool has_hung_up_ = false;      // while being served
  bool is_silent_ = false;        // the caller sends nothing more
  bool is_next_waiting_ = false;  // the next request came before the answer to this one, and stays in the kernel
  bool has_ended_ = false;        // the caller was told that nothing follows
  bool is_body_refused_ = false;  // and it may still be arriving
  std::size_t ignored_bytes_ = 0;
  std::uint32_t events_ = 0;  // awaited

  wait waits_for_ = wait::none;
  std::uint64_t requests_ = 0;  // complete ones
  std::uint64_t waits_since_request_ = 0;
  clock::time_point deadline_{};
  std::optional<clock::time_point> dismissed_at_;                   // of a conversation
  std::optional<connection_keeper::waiting_list::iterator> place_;  // in keeper_.waiting()

  // State of the request being read or served.
  admission admitted_;
  http_exchange* serving_ = nullptr;
  std::function<void()> left_;
  memory_claim body_claim_;
  std::size_t body_bytes_ = 0;  // counted as held
  clock::time_point begun_at_{};
  clock::time_point received_at_{};
  bool is_kept_alive_ = false;
  bool takes_chunks_ = false;
  bool is_chunked_ = false;
  bool is_for_event_source_ = false;
  bool is_body_sent_ = false;
};

}  // namespace kahuna::ports
