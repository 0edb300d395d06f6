// One connection to the Redis port. Only on the server's thread.
//
// Invariants:
//   1. Commands are served in their order. One step, or one command of the port itself, is under way at a time.
//   2. An error reply means that nothing was applied. If the outcome of a write is unknown, or only a part of a
//      command was applied, the connection ends.
//
// Its parts:
//   session            reads commands, and joins those of a pipeline
//   session_steps      sends steps to the cluster; MULTI and WATCH
//   session_parts      serves a command in several steps if it has too many keys or bytes for one
//   session_login      AUTH, HELLO, and the other commands about the connection
//   session_scripts    finds and stores the texts of scripts
//   session_scans      SCAN, KEYS, DBSIZE and FLUSHDB
//   session_channels   SUBSCRIBE, PUBSUB and their kin
//   session_info       INFO
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/internal/answers.hpp"
#include "core/access/rights.hpp"
#include "core/redis/commands.hpp"
#include "core/redis/storage.hpp"
#include "core/redis/words.hpp"
#include "ports/redis/command_counts.hpp"
#include "ports/redis/command_reader.hpp"
#include "ports/redis/key_counts.hpp"
#include "ports/redis/message_hub.hpp"
#include "ports/redis/redis_port.hpp"
#include "ports/redis/script_cache.hpp"

namespace kahuna::ports::redis {

using namespace kahuna::redis;

// Libraries choose their commands by this version.
inline constexpr const char* redis_version = "7.0.0";

// What the connections of the port share.
struct port {
  port_settings settings;
  script_cache scripts{};
  std::atomic<std::int64_t> connections{0};  // so far
  std::atomic<std::uint64_t> connected{0};
  std::atomic<std::uint64_t> commands{0};
  command_counts by_command{};
  std::shared_ptr<key_counts> counts = std::make_shared<key_counts>();
  std::shared_ptr<message_hub> hub{};
};

// Requires that the error has applied nothing.
reply reply_to(const error& why);

class session final : public conversation, public std::enable_shared_from_this<session>, private common::cluster_call {
 public:
  session(port& shared, common::front& front, conversation_carrier& carrier);

  bool wants_bytes() const override;
  void receive(std::string_view bytes) override;
  std::string take_output() override;
  bool is_pushing() const override { return is_subscribed_; }
  state now() const override;
  bool may_idle() const override { return by_ != nullptr || login_; }
  void dismiss() override { is_dismissed_ = true; }
  void end(std::string_view reason) override;
  void detach() override;

 private:
  // A command that the port serves itself.
  struct own_command {
    std::string_view name;
    int arity;
    void (session::*serve)();
    bool is_allowed_in_multi = false;
    bool needs_login = true;
  };
  // The commands since MULTI.
  struct transaction {
    std::uint8_t database = 0;  // after its SELECTs
    std::vector<kv::redis_command> commands{};
    command_rows rows{};                 // of `commands`
    std::vector<std::string> replies{};  // one for each queued command; empty: the next of `commands` gives it
    std::vector<command_id> ids{};       // of each queued command
    std::size_t bytes = 0;               // of their words
    std::size_t held_bytes = 0;
    bool is_refused = false;
  };
  // A command that is served in parts, with its reply so far.
  struct divided_command {
    explicit divided_command(std::shared_ptr<memory_budget> memory) : meter(std::move(memory), 3) {}

    char mark = ':';         // of a number or an array
    std::int64_t count = 0;  // that number, or the length of the array
    std::string items;       // encoded
    result_meter meter;
    bool has_begun = false;
    bool has_written = false;
    executor::timer pause;
    timestamp moment{};  // as of which all parts of a read see the persistent keys
  };
  struct scan;
  using principal_pointer = std::shared_ptr<common::principal>;

  // Returns a function that continues this session, unless its connection has closed. The session serves nothing else until
  // then.
  template <class Answer, class Then>
  auto resumption(Then then) {
    ++awaited_;
    return [self = shared_from_this(), then = std::move(then)](Answer&& answer) mutable {
      --self->awaited_;
      if (self->carrier_ == nullptr) return;
      then(std::move(answer));
      if (self->awaited_ == 0) self->carrier_->wake();
    };
  }
  // The same as a callback for any thread.
  template <class Answer, class Then>
  std::function<void(Answer)> await(Then then) {
    return here<Answer>(resumption<Answer>(std::move(then)));
  }
  // Runs `job` on a worker, and continues with its result. The connection ends if it throws.
  template <class Job, class Then>
  void work(Job job, Then then) {
    using made = std::optional<decltype(job())>;
    const auto done = await<made>([this, then = std::move(then)](made value) { value ? then(std::move(*value)) : end({}); });
    thread().work(std::move(job), done, executor::lane::usual, [done] { done(std::nullopt); });
  }
  template <class Request, class Then>
  void ask(client::client& by, Request request, Then then) {
    using response = typename Request::response_type;
    submit_by(by, std::move(request), {},
              resumption<kv::operation_response>([then = std::move(then)](kv::operation_response&& answer) {
                then(client::answer_as<response>(std::move(answer)));
              }));
  }
  template <class Request, class Then>
  void ask(Request request, Then then) {
    ask(cluster(), std::move(request), std::move(then));
  }

  // --- session
  static const own_command* find_own(const shared_bytes& name);
  kv::limits bounds() const { return {front_.settings().value_bytes_max}; }
  const std::vector<shared_bytes>& words() const { return command_.words; }
  // Returns the key of a script. It is in the database, so that the rights on the database cover it.
  std::string own_key(const std::string& name) const;
  // These store and load a script or a cursor with the rights of `by`.
  void store_own(const principal_pointer& by, kv::set_request request, const std::function<void()>& then);
  void load_own(const principal_pointer& by, kv::get_request request,
                const std::function<void(const result<kv::get_response>&)>& then);
  // Whether a command has begun to arrive or waits, or a transaction is open.
  bool is_unfinished() const;
  read_command* peek();
  void serve_next();
  void dispatch();
  void serve_data();
  void join_pipeline(std::vector<kv::redis_command>& commands, command_rows& rows, std::size_t keys);
  std::size_t held_bytes() const;
  bool hold() { return carrier_->hold_body(held_bytes()); }
  void count_reply(command_id command, std::string_view encoded, bool is_rejected = false);
  void put_reply(std::string_view encoded);
  void answer(const reply& what);
  // Answers a command that is neither run nor queued. An open transaction can only be discarded then.
  void refuse(const reply& why);
  // Answers the command, or ends the connection if a write may have been applied.
  void fail(const error& why, bool may_write = false);
  void end_unanswered();
  void report_served();

  // --- session_steps
  using step_done = std::function<void(kv::redis_step&, result<kv::redis_response>)>;
  void send_step(kv::redis_step step, command_rows rows, step_done done);
  bool has_room_for(std::size_t bytes) const;
  bool run_natively(const kv::redis_command& command);
  void on_pipeline(kv::redis_step& step, const result<kv::redis_response>& ran);
  // Queues the present command, or this reply in its place.
  void queue(const std::optional<reply>& ready);
  void answer_or_queue(const reply& what);
  void serve_multi();
  void serve_exec();
  void serve_discard();
  void serve_watch();
  void serve_unwatch();
  void forget_watched();

  // --- session_parts
  void serve_in_parts(const command_row& row);
  // Sends at most so many keys of the present command, from this word on.
  void send_part(const command_row& row, std::size_t place, std::size_t keys_max);
  // Answers a part of MGET or EXISTS as a step would, but as of the command's moment.
  void read_part(kv::redis_step step, const command_row& row, step_done done);
  // False: the command has failed, and was answered.
  bool take_part(const kv::redis_response& ran);
  void end_part();
  bool is_partly_applied() const { return parts_ && parts_->has_written; }

  // --- session_login
  void on_login(const principal_pointer& by);
  // The users as this node knows them; nullptr: the session may do everything.
  std::shared_ptr<const access::access_record> known_users() const;
  access::rights rights_by(const std::shared_ptr<const access::access_record>& users) const;
  void identify();
  void log_in(const std::string& user, const shared_bytes& password, std::function<void()> then);
  void serve_auth();
  void serve_hello();
  void serve_select();
  void serve_client();
  void serve_readonly();
  void serve_quit();
  void serve_reset();

  // --- session_scripts
  void learn_script(const shared_bytes& text, std::function<void(const std::string& digest)> then);
  void find_script(const shared_bytes& digest, std::function<void(std::optional<shared_bytes>)> then);
  void tell_scripts(const std::shared_ptr<reply>& found);
  void serve_known_script();
  void serve_eval();
  void serve_evalsha();
  void serve_script();

  // --- session_scans
  std::string cursor_key(std::uint64_t cursor) const;
  // Continues with the client that may use internal keys, or answers the command with an error.
  void act_as_node(std::function<void(const principal_pointer&)> then);
  void begin_scan(const std::shared_ptr<scan>& walk);
  void continue_scan(const std::shared_ptr<scan>& walk);
  void collect(const std::shared_ptr<scan>& walk);
  void end_scan(const std::shared_ptr<scan>& walk, std::uint64_t cursor);
  void send_found(const std::shared_ptr<scan>& walk);
  void serve_scan();
  void serve_keys();
  void serve_dbsize();
  void serve_flushdb();

  // --- session_channels
  // Returns whether a reply may follow what it has added to the output.
  bool take_messages();
  // True: the connection is subscribed in RESP2, which allows few commands, and the present one has been answered.
  bool answer_as_subscriber();
  void count_receivers(const kv::redis_step& step, const command_rows& rows, kv::redis_response& ran) const;
  // Returns the present command's arguments from this word on, or answers the command with an error.
  std::optional<std::vector<topic>> topics_from(std::size_t place, bool is_pattern);
  using allowed = std::function<void(timestamp since, const std::shared_ptr<const access::access_record>& judged_by)>;
  void check_rights(const std::vector<topic>& topics, allowed then);
  void read_counts(const std::vector<topic>& topics, key_range keys,
                   std::function<void(std::map<std::string, std::int64_t>)> then);
  void stop_listening();
  void serve_subscribe();
  void serve_unsubscribe();
  void serve_pubsub();

  // --- session_info
  void serve_info();
  void answer_info(const key_counts::databases& readable);

  port& port_;
  common::front& front_;  // valid as long as `carrier_` is
  conversation_carrier* carrier_;
  const std::int64_t number_;
  command_reader reader_;
  std::deque<read_command> waiting_;     // read, and not begun
  std::size_t singles_ = 0;              // this many of them are not to be joined
  kv::redis_command command_;            // the one being served
  std::optional<command_id> uncounted_;  // the command that the next reply answers
  bool is_single_ = false;               // no other one is joined to it
  std::size_t serving_bytes_ = 0;        // the memory of all that are being served
  std::size_t joined_max_ = 64;        // commands; about twice as many as the leader has taken of the last pipeline that it cut
  memory_claim left_claim_{memory()};  // for what is still under way after the connection has closed
  std::size_t awaited_ = 0;
  std::string out_;
  bool is_ending_ = false;
  bool is_dismissed_ = false;
  std::optional<messages::act_for> login_;  // an idle session keeps this instead of its client, since those are limited
  common::login_guard::ticket guarded_;
  std::shared_ptr<void> attached_ = std::make_shared<bool>();  // expires with the connection
  bool has_sent_password_ = false;                             // its certificate does not count then
  bool is_resp3_ = false;
  std::uint8_t database_ = 0;
  bool is_continued_ = false;  // the reader will return another part of `command_`
  std::optional<divided_command> parts_;
  std::optional<transaction> multi_;
  std::map<std::string, kv::redis_watch> watched_;
  std::size_t watched_bytes_ = 0;
  // Redis's WATCH cannot fail, so a program may ignore its reply. Its transaction must not run unguarded then.
  std::size_t unconfirmed_watches_ = 0;
  std::shared_ptr<message_hub::waker> listener_;  // not nullptr: the hub knows this session
  bool is_subscribed_ = false;
  bool is_output_owed_ = false;  // the hub has the rest of a message, or the reply to UNSUBSCRIBE
  executor::timer pause_;
  std::function<void(bool)> output_taken_;  // continues a reply that is sent in parts

  // For `top`.
  served_call served_{};
  call_record record_;
  std::string_view name_;
  executor::clock::time_point begun_at_{};
};

}  // namespace kahuna::ports::redis
