#include <algorithm>
#include <set>

#include "core/routing/internal_keys.hpp"
#include "ports/redis/session.hpp"

namespace kahuna::ports::redis {

namespace {

constexpr std::string_view commands_of_subscribers[] = {"subscribe",    "psubscribe", "unsubscribe",
                                                        "punsubscribe", "quit",       "reset"};

}  // namespace

bool session::take_messages() {
  if (listener_ == nullptr) return true;
  const auto before = out_.size();
  // This copy is all that the subscriber holds alone.
  const auto state = port_.hub->use([&](subscriptions& table) { return table.take_output(number_, out_, small_bytes_max); });
  served_.bytes += out_.size() - before;
  is_output_owed_ = state == subscriptions::output::unfinished;
  // It sends no error, since clients expect none, and subscribe again only when a connection ends.
  if (state == subscriptions::output::dropped) end({});
  return state == subscriptions::output::may_reply;
}

bool session::answer_as_subscriber() {
  const auto is_named = [&](std::string_view name) { return is_word(words()[0], name); };
  if (!is_subscribed_ || is_resp3_ || std::ranges::any_of(commands_of_subscribers, is_named)) return false;
  if (!is_named("ping"))
    refuse(failure("ERR Can't execute '" + std::string(words()[0].view().substr(0, 64)) +
                   "': only (P)SUBSCRIBE / (P)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"));
  else if (words().size() > 2)
    refuse(failure(wrong_arity("ping")));
  else
    answer({.kind = reply_kind::array, .items = {bulk("pong"), bulk(words().size() == 2 ? words()[1] : "")}});
  return true;
}

void session::count_receivers(const kv::redis_step& step, const command_rows& rows, kv::redis_response& ran) const {
  for (std::size_t place = 0; place < ran.replies.size(); ++place) {
    if (rows[place]->layout != key_layout::channel || !ran.replies[place].view().starts_with(':')) continue;
    const auto channel = step.commands[place].words[1].view();
    const auto count = port_.hub->use([&](const subscriptions& table) { return table.receivers(channel); });
    ran.replies[place] = encode(integer(static_cast<std::int64_t>(count)), is_resp3_);
  }
}

std::optional<std::vector<topic>> session::topics_from(std::size_t place, bool is_pattern) {
  std::vector<topic> topics;
  for (; place < words().size(); ++place)
    if (const auto wrong = why_invalid(topics.emplace_back(topic{is_pattern, words()[place].str()}))) {
      refuse(*wrong);
      return std::nullopt;
    }
  return topics;
}

// The node reads the messages with its own rights, so the user's are judged here. One request in the user's name applies the
// rate limit, brings a refusal into the audit log, and tells which messages were published earlier.
void session::check_rights(const std::vector<topic>& topics, allowed then) {
  const auto users = known_users();
  const auto rights = rights_by(users);
  const auto barred = std::ranges::find_if(topics, [&](const topic& one) { return why_not_readable(rights, one).has_value(); });
  const auto& asked = barred != topics.end() ? *barred : topics.front();
  ask(kv::changes_request{.name = key_of(asked)}, [this, users, refusal = why_not_readable(rights, asked),
                                                   then = std::move(then)](const result<kv::changes_response>& begun) {
    if (refusal) return fail(*refusal);
    if (begun) return then(begun->upto, users);
    fail(begun.error());
    // Libraries repeat their subscriptions after they have connected again, but not after an error.
    if (!is_word(words()[0], "pubsub") && is_retryable(begun.error().code)) end({});
  });
}

void session::serve_subscribe() {
  const auto topics = topics_from(1, is_word(words()[0], "psubscribe"));
  if (!topics) return;
  check_rights(*topics, [this, topics = *topics](timestamp since, const auto& users) {
    if (listener_ == nullptr) listener_ = std::make_shared<message_hub::waker>([this] { carrier_->wake(); });
    std::string replies;
    const auto full = port_.hub->subscribe({number_, user(), is_resp3_}, topics, since, users, thread(), listener_, replies);
    if (full && !is_subscribed_) stop_listening();
    if (full) return refuse(*full);
    is_subscribed_ = true;
    port_.hub->settle(await<bool>([this, replies = std::move(replies)](bool) { put_reply(replies); }));
  });
}

// The subscriptions end only after the messages that were published before this command have come.
void session::serve_unsubscribe() {
  const bool is_pattern = is_word(words()[0], "punsubscribe");
  auto topics = topics_from(1, is_pattern);
  if (!topics) return;
  if (!is_subscribed_) {
    auto replies = topics->empty() ? unsubscribed(is_pattern, nullptr, 0, is_resp3_) : "";
    for (const auto& one : *topics) replies += unsubscribed(is_pattern, &one, 0, is_resp3_);
    return put_reply(replies);
  }
  port_.hub->use([&](subscriptions& table) {
    if (topics->empty()) *topics = table.topics_of(number_, is_pattern);
    table.leave(number_, *topics);
  });
  port_.hub->settle(await<bool>([this, is_pattern, ended = std::move(*topics)](bool) {
    is_subscribed_ = port_.hub->use([&](subscriptions& table) { return table.unsubscribe(number_, is_pattern, ended); }) != 0;
    // The table has put the replies after those messages.
    put_reply({});
  }));
}

void session::stop_listening() {
  if (std::exchange(listener_, nullptr) != nullptr) port_.hub->remove(number_);
  is_subscribed_ = false;
}

// Adds up the counts of all nodes in this range of keys, by the names of their topics.
void session::read_counts(const std::vector<topic>& topics, key_range keys,
                          std::function<void(std::map<std::string, std::int64_t>)> then) {
  check_rights(topics, [this, keys = std::move(keys), then = std::move(then)](timestamp, const auto&) {
    act_as_node([this, keys, then](const principal_pointer& node) {
      const auto meter = std::make_shared<result_meter>(memory(), 3);
      node->cluster.submit_list(
          {.argument = std::string(routing::channel_bucket),
           .options = {.after = keys.from, .meter = meter, .before = keys.to}},
          await<result<client::key_list>>([this, node, meter, then](const result<client::key_list>& found) {
            if (!found) return fail(found.error());
            std::map<std::string, std::int64_t> counts;
            for (const auto& item : found->items)
              counts[name_in_count_key(item.key)] +=
                  std::clamp<std::int64_t>(integer_in(item.value.view()).value_or(0), 0, subscriptions_max);
            then(std::move(counts));
          }));
    });
  });
}

void session::serve_pubsub() {
  const auto is = [&](std::string_view name) { return is_word(words()[1], name); };
  if (!is("numsub") && !is("numpat") && !is("channels"))
    return answer(failure("ERR unknown subcommand of PUBSUB; Kahuna has CHANNELS, NUMSUB and NUMPAT"));
  if (!is("numsub") && words().size() > (is("numpat") ? 2u : 3u))
    return answer(failure(wrong_arity(is("numpat") ? "pubsub|numpat" : "pubsub|channels")));
  const auto given = topics_from(2, !is("numsub"));
  if (!given) return;
  const topic all{true, "*"};
  if (is("numpat"))
    return read_counts({all}, range_of_prefix(counts_prefix(true)),
                       [this](const auto& counts) { answer(integer(std::ssize(counts))); });
  if (is("channels")) {
    const auto& wanted = given->empty() ? all : given->front();
    return read_counts({wanted}, range_of_prefix(counts_prefix(false)), [this, given](const auto& counts) {
      reply names{reply_kind::array};
      for (const auto& [name, count] : counts)
        if (given->empty() || matches_channel(given->front().name, name)) names.items.push_back(bulk(name));
      answer(names);
    });
  }
  if (given->empty()) return answer({reply_kind::array});
  std::set<std::string> prefixes;
  for (const auto& one : *given) prefixes.insert(count_prefix(one));
  read_counts(*given, {*prefixes.begin(), range_of_prefix(*prefixes.rbegin()).to}, [this, given](auto counts) {
    reply pairs{reply_kind::array};
    for (const auto& one : *given) pairs.items.insert(pairs.items.end(), {bulk(one.name), integer(counts[one.name])});
    answer(pairs);
  });
}

}  // namespace kahuna::ports::redis
