#include "ports/redis/session.hpp"

#include "core/base/test_hooks/planted_bug.hpp"
#include "core/routing/partition_map.hpp"
#include "ports/redis/message_feed.hpp"

namespace kahuna::ports::redis {

namespace {

// The bytes that are read ahead, and those that are answered in one go.
constexpr std::size_t portion_bytes = 64 << 10;
// A step of this size runs in one turn of its leader (core/kv/partition/whole_transaction_runner.cpp).
constexpr std::size_t pipeline_bytes_max = 128 << 10;

constexpr std::string_view timeout_text =
    "the cluster did not answer in time, and no key was changed; repeat the command, or give it less work";

std::string code_of(const error& why) {
  const auto code = why.code;
  if (code == errc::permission_denied) return "NOPERM";
  if (code == errc::unauthenticated) return "NOAUTH";
  if (code == errc::read_only) return are_disks_full(why) ? "OOM" : "READONLY";
  return is_retryable(code) || code == errc::aborted ? "TRYAGAIN" : "ERR";
}

}  // namespace

reply reply_to(const error& why) {
  // The client cannot tell a step without writes from one with them, so its text may speak of a write.
  const std::string_view text = why.code == errc::timeout ? timeout_text : why.message;
  return failure(code_of(why) + ' ' + std::string(text));
}

std::vector<conversation_maker> make_port(const std::vector<std::shared_ptr<common::front>>& fronts, port_settings settings) {
  const auto shared = std::make_shared<port>();
  shared->settings = std::move(settings);
  shared->hub = std::make_shared<message_hub>(*fronts.front());
  std::vector<conversation_maker> makers;
  makers.reserve(fronts.size());
  // The first maker owns the feed, so that it is destroyed on its own thread.
  for (const auto& front : fronts)
    makers.emplace_back([shared, front, feed = makers.empty() ? message_feed::make(shared->hub, front) : nullptr](
                            conversation_carrier& carrier) { return std::make_shared<session>(*shared, *front, carrier); });
  return makers;
}

session::session(port& shared, common::front& front, conversation_carrier& carrier)
    : cluster_call(nullptr, front.context()), port_(shared), front_(front), carrier_(&carrier), number_(++shared.connections) {
  ++port_.connected;
}

const session::own_command* session::find_own(const shared_bytes& name) {
  static constexpr own_command all[] = {
      {"multi", 1, &session::serve_multi, true},
      {"exec", -1, &session::serve_exec, true},
      {"discard", 1, &session::serve_discard, true},
      {"watch", -2, &session::serve_watch, true},
      {"unwatch", 1, &session::serve_unwatch, true},
      {"eval", -3, &session::serve_eval, true},
      {"evalsha", -3, &session::serve_evalsha, true},
      {"script", -2, &session::serve_script},
      {"scan", -2, &session::serve_scan},
      {"keys", 2, &session::serve_keys},
      {"dbsize", 1, &session::serve_dbsize},
      {"flushdb", -1, &session::serve_flushdb},
      {"select", 2, &session::serve_select, true},
      {"client", -2, &session::serve_client},
      {"info", -1, &session::serve_info},
      {"subscribe", -2, &session::serve_subscribe},
      {"psubscribe", -2, &session::serve_subscribe},
      {"unsubscribe", -1, &session::serve_unsubscribe},
      {"punsubscribe", -1, &session::serve_unsubscribe},
      {"pubsub", -2, &session::serve_pubsub},
      {"reset", 1, &session::serve_reset, true, false},
      {"readonly", 1, &session::serve_readonly},
      {"auth", -2, &session::serve_auth, false, false},
      {"hello", -1, &session::serve_hello, false, false},
      {"quit", -1, &session::serve_quit, true, false},
  };
  for (const auto& row : all)
    if (is_word(name, row.name)) return &row;
  return nullptr;
}

std::string session::own_key(const std::string& name) const {
  return stored_key(database_, std::string(routing::reserved_prefix) + name);
}

// A full disk must not stop the scans by which programs find keys to delete. So the key is ephemeral if it has to be.
void session::store_own(const principal_pointer& by, kv::set_request request, const std::function<void()>& then) {
  ask(by->cluster, request, [this, by, request, then](const result<kv::set_response>& set) {
    if (set) return then();
    if (set.error().code != errc::read_only || request.space == kv::durability::ephemeral) return fail(set.error());
    store_own(by, {.key = request.key, .value = request.value, .space = kv::durability::ephemeral, .expires = request.expires},
              then);
  });
}

void session::load_own(const principal_pointer& by, kv::get_request request,
                       const std::function<void(const result<kv::get_response>&)>& then) {
  ask(by->cluster, request, [this, by, request, then](const result<kv::get_response>& found) {
    if (!found || found->is_found || request.space == kv::durability::ephemeral) return then(found);
    load_own(by, {request.key, kv::durability::ephemeral}, then);
  });
}

bool session::is_unfinished() const {
  return reader_.has_begun() || !waiting_.empty() || parts_ || multi_ || !watched_.empty() || unconfirmed_watches_ != 0;
}

// A dismissed session does not read ahead, or a busy caller would always have another command waiting.
bool session::wants_bytes() const {
  if (is_dismissed_ && (awaited_ != 0 || !is_unfinished())) return false;
  return !is_ending_ && reader_.unread_bytes() < portion_bytes;
}

void session::receive(std::string_view bytes) {
  served_.bytes += bytes.size();
  reader_.receive(bytes);
}

conversation::state session::now() const {
  if (awaited_ != 0 || !out_.empty()) return state::serving;
  if (is_ending_ || (is_dismissed_ && !is_unfinished() && !is_output_owed_)) return state::over;
  return reader_.has_begun() ? state::receiving : state::idle;
}

void session::end(std::string_view reason) {
  if (!std::exchange(is_ending_, true) && !reason.empty() && awaited_ == 0 && !is_partly_applied())
    answer(failure("ERR " + std::string(reason)));
}

// The timer's task and the rest of a reply own this session.
void session::detach() {
  if (carrier_ != nullptr) --port_.connected;
  carrier_ = nullptr;
  pause_.reset();
  output_taken_ = nullptr;
  parts_.reset();
  attached_.reset();
  guarded_.reset();
  stop_listening();
  left_claim_.force(held_bytes());
}

std::string session::take_output() {
  if (output_taken_) std::exchange(output_taken_, nullptr)(true);
  report_served();
  while (awaited_ == 0 && !is_ending_ && take_messages() && out_.size() < portion_bytes && peek() != nullptr) serve_next();
  if (awaited_ == 0) {
    command_ = {};
    serving_bytes_ = 0;
  }
  if (!hold()) {
    reader_.shed(reply_to(no_memory_left()).text.str());
    hold();
  }
  report_served();
  if (awaited_ == 0 && by_ != nullptr && by_->login) login_ = std::exchange(by_, nullptr)->login;
  return std::exchange(out_, {});
}

// A command under way is also in the client, and in that client's connection.
std::size_t session::held_bytes() const {
  auto bytes = reader_.held_bytes() + 3 * serving_bytes_ + 2 * (watched_bytes_ + watched_.size() * sizeof(kv::redis_watch)) +
               (multi_ ? multi_->held_bytes : 0);
  for (const auto& next : waiting_) bytes += kv::bytes_of(next.words);
  return bytes;
}

read_command* session::peek() {
  if (!waiting_.empty()) return &waiting_.front();
  const auto from = may_idle() ? caller{} : carrier_->known_caller();
  const bool is_known = from.is_trusted || from.certificate;
  auto next = reader_.next(is_known ? bounds().transaction_bytes_max() : common::login_bytes_max, is_known);
  return next ? &waiting_.emplace_back(std::move(*next)) : nullptr;
}

void session::serve_next() {
  auto next = std::move(waiting_.front());
  waiting_.pop_front();
  is_single_ = singles_ != 0;
  singles_ -= is_single_;
  begun_at_ = thread().now();
  is_ending_ = next.is_fatal;
  is_continued_ = next.is_continued;
  // An earlier part of its command was answered with an error.
  if (next.is_sequel && !parts_) return;
  uncounted_ = id_of_command(next.words.empty() ? std::string_view() : next.words[0].view());
  if (!multi_ && next.words.size() >= (next.refusal.empty() ? 2 : 1) && is_word(next.words[0], "watch")) ++unconfirmed_watches_;
  if (!next.refusal.empty()) return refuse(failure(std::move(next.refusal)));
  command_ = {multi_ ? multi_->database : database_, std::move(next.words)};
  serving_bytes_ = kv::bytes_of(words());
  if (serving_bytes_ > small_bytes_max && !hold()) return fail(no_memory_left());
  dispatch();
}

void session::dispatch() {
  const auto* own = find_own(words()[0]);
  if (by_ == nullptr && (own == nullptr || own->needs_login)) return identify();
  if (answer_as_subscriber()) return;
  if (is_word(words()[0], publishing_eval)) return refuse(why_invalid(nullptr, command_).value_or(reply{}));
  if (own == nullptr) return serve_data();
  name_ = own->name;
  if (!has_arity(command_, own->arity)) return refuse(failure(wrong_arity(own->name)));
  if (multi_ && !own->is_allowed_in_multi)
    return refuse(
        failure("ERR '" + std::string(own->name) + "' is not allowed in a transaction; send it before MULTI or after EXEC"));
  (this->*own->serve)();
}

void session::serve_data() {
  const auto* row = find_command(words()[0]);
  if (const auto wrong = why_invalid(row, command_)) return refuse(*wrong);
  name_ = row->name;
  if (is_continued_ || parts_) return serve_in_parts(*row);
  if (multi_ && !multi_->is_refused) multi_->rows.push_back(row);
  if (multi_) return queue(std::nullopt);
  auto first = std::move(command_);
  std::vector<kv::redis_command> commands;
  command_rows rows;
  if (!is_single_ && !row->is_script() && peek() != nullptr)
    join_pipeline(commands, rows, std::max<std::size_t>(1, key_places(*row, first).size()));
  if (commands.empty() && run_natively(first)) return;
  commands.insert(commands.begin(), std::move(first));
  rows.insert(rows.begin(), row);
  send_step({.commands = std::move(commands), .is_pipeline = true}, std::move(rows),
            [this](auto& step, const auto& ran) { on_pipeline(step, ran); });
}

// Collects the commands that have arrived after the present one, up to the first that has to go alone.
void session::join_pipeline(std::vector<kv::redis_command>& commands, command_rows& rows, std::size_t keys) {
  for (auto* next = peek(); next != nullptr && next->refusal.empty() && commands.size() + 1 < joined_max_; next = peek()) {
    kv::redis_command command{database_, next->words};
    const auto* row = find_command(command.words[0]);
    if (next->is_continued || why_invalid(row, command) || row->is_script()) return;
    keys += std::max<std::size_t>(1, key_places(*row, command).size());
    const auto bytes = serving_bytes_ + kv::bytes_of(command.words);
    if (keys > kv::runner_keys_max || bytes > pipeline_bytes_max || !has_room_for(bytes)) return;
    serving_bytes_ = bytes;
    commands.push_back(std::move(command));
    rows.push_back(row);
    waiting_.pop_front();
  }
}

void session::count_reply(command_id command, std::string_view encoded, bool is_rejected) {
  const auto took = std::chrono::duration_cast<std::chrono::microseconds>(thread().now() - begun_at_);
  if (!is_rejected) port_.by_command.count_call(command, static_cast<std::uint64_t>(took.count()));
  if (encoded.starts_with('-')) context().failed(port_.by_command.count_error(command, encoded.substr(1), is_rejected));
}

void session::put_reply(std::string_view encoded) {
  if (const auto command = std::exchange(uncounted_, std::nullopt)) count_reply(*command, encoded);
  ++served_.requests;
  served_.bytes += encoded.size();
  out_ += encoded;
}

void session::answer(const reply& what) { put_reply(encode(what, is_resp3_)); }

void session::refuse(const reply& why) {
  if (is_partly_applied()) return end_unanswered();
  parts_.reset();
  if (multi_) multi_ = {.is_refused = true};
  const auto encoded = encode(why, is_resp3_);
  if (const auto command = std::exchange(uncounted_, std::nullopt)) count_reply(*command, encoded, true);
  put_reply(encoded);
}

void session::end_unanswered() {
  if (const auto command = std::exchange(uncounted_, std::nullopt)) context().failed(unanswered_command(*command));
  end({});
}

void session::fail(const error& why, bool may_write) {
  if (may_write && is_outcome_unknown(why.code) && !KAHUNA_PLANTED("redis.error_for_unknown_outcome")) return end_unanswered();
  if (why.code == errc::unauthenticated) {
    by_.reset();
    login_.reset();
  }
  served_.is_refused = why.code == errc::overloaded;
  refuse(reply_to(why));
}

void session::report_served() {
  if (served_.requests == 0) return;
  port_.commands += served_.requests;
  served_.door = "redis";
  served_.answered = {name_, {}, by_ != nullptr ? std::string_view(user()) : "", begun_at_, begun_at_, record_.identified_at};
  carrier_->report(std::exchange(served_, {}));
}

}  // namespace kahuna::ports::redis
