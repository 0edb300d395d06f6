// Keeps the node's record of users and rights: exchanges newer versions with other nodes and, where this node leads partition
// 0, changes it. It does the same with the uses of the users' secrets.
//
// The record spreads like the partition map (cluster_members.cpp). A change is answered once all connected nodes report that
// they apply it, so that revoked rights are refused from then on.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "actors/cluster/cluster_actor.hpp"
#include "actors/fatal.hpp"
#include "actors/partition/raft_peer_actor.hpp"
#include "actors/post.hpp"
#include "messages/codec/codec.hpp"
#include "messages/security/scram.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::actors {

namespace {

// How long a node without news from others keeps clients waiting, since the record may have changed while it was down. Then it
// admits known users, and tells others to retry: they may have been added meanwhile.
constexpr std::chrono::seconds compared_within{5};

std::set<node_id> others_of(const cluster_state& state) {
  std::set<node_id> others;
  for (const auto& m : state.members->map().members)
    if (m.id != state.settings.self && !routing::is_superseded(state.members->map(), m)) others.insert(m.id);
  return others;
}

// Removed members are not waited for.
std::set<node_id> reached_of(const cluster_state& state, const std::set<node_id>& others) {
  std::set<node_id> reached;
  std::set_intersection(others.begin(), others.end(), state.peers.connected().begin(), state.peers.connected().end(),
                        std::inserter(reached, reached.end()));
  return reached;
}

std::string name_of(const cluster_state& state, node_id node) {
  const auto* m = routing::find_member(state.members->map(), node);
  return m != nullptr ? m->name : std::to_string(node.value);
}

}  // namespace

std::optional<error> why_out_of_reach(const cluster_state& state, bool is_by_tls) {
  const auto leader = state.leaders->of(partition_id{0}).leader;
  const auto told = state.peers.conditions().find(leader);
  if (leader == state.settings.self || told == state.peers.conditions().end()) return std::nullopt;
  if (is_by_tls && told->second.certificate_until_ms == 0)
    return error{errc::unavailable, "partition 0 is led by " + name_of(state, leader) +
                                        ", which has no certificates yet; restart it with --certs, then retry"};
  if (!is_by_tls && told->second.openness == messages::openness::secured)
    return error{errc::unavailable,
                 "partition 0 is led by " + name_of(state, leader) + ", which accepts only TLS; give --certs"};
  return std::nullopt;
}

cluster_access::cluster_access(cluster_pointer self)
    : self_(self),
      record_(
          replica::access_record_key,
          [](std::string_view stored) -> result<access::access_record> {
            auto decoded = messages::decode<access::access_record>(stored);
            if (decoded && !access::is_well_formed(*decoded)) return error{errc::data_corrupted, "its names are not in order"};
            return decoded;
          },
          tokens_above),
      stored_uses_(
          std::string(kv::secret_uses_key),
          [](std::string_view stored) { return messages::decode<access::secret_uses>(stored); }, 2 * tokens_above) {
  spread_.on_own(newest().version);
}

const access::access_record& cluster_access::newest() const { return *self_->state.settings.access->newest(); }

void cluster_access::tell_gateway() {
  const auto& state = self_->state;
  if (state.members->is_wired())
    post(self_, state.members->wiring().gateway,
         access_changed{state.settings.access->newest(), is_compared_, is_followed_, has_waited_});
}

// While the cluster was open, any client could become administrator.
void cluster_access::tell_administrators() {
  const auto& settings = self_->state.settings;
  if (!settings.is_secured || settings.is_plain_allowed || !is_compared_) return;
  if (const auto names = administrators_.news(newest()))
    settings.events->write(severity::info, "who may change users and rights", {{"administrators", *names}});
}

// Lets the gateway judge by the record. An earlier `is_followed` proves nothing: after its start a node has reached no other.
void cluster_access::begin_judging() {
  is_followed_ = false;
  awaited_since_ = now_of(*self_);
  tell_gateway();
  settle();
}

// Called once the shared record has the other nodes' news.
void cluster_access::note_compared() {
  self_->state.settings.access->note_compared();
  if (std::exchange(is_compared_, true)) return;
  tell_administrators();
  begin_judging();
}

void cluster_access::send_record(node_id to) {
  self_->state.members->send_to(to, messages::access_news{newest().version, newest()});
}

void cluster_access::adopt(access::access_record record) {
  const auto& state = self_->state;
  state.settings.access->put(std::make_shared<const access::access_record>(std::move(record)));
  is_followed_ = false;
  awaited_since_ = now_of(*self_);
  tell_administrators();
  if (!state.members->is_wired()) return;
  tell_gateway();
  const auto& wiring = state.members->wiring();
  for (const auto& [peer, link] : wiring.links) send_record(peer);
  if (wiring.replica_host) post(self_, wiring.replica_host, access_changed{state.settings.access->newest()});
  advance_uses();
}

void cluster_access::advance_uses() {
  auto& members = *self_->state.members;
  const auto used = self_->state.settings.access->take_used();
  if (!members.is_wired() || std::ranges::none_of(newest().users, access::has_secret)) return;
  const auto ready = uses_.advance(newest(), used, unix_now_ms(), now_of(*self_));
  if (ready.is_report_due) members.send_to_all(messages::access_news{spread_.own(), std::nullopt, uses_.known()});
  if (ready.is_read_wanted) members.ask_system(stored_uses_.read());
  if (ready.replaced_revision)
    members.ask_system(stored_uses_.write(messages::encode(uses_.known(), members.map().level), *ready.replaced_revision));
}

std::optional<access::use_report> cluster_access::report_uses(const access::access_record& shown) {
  if (!uses_.has_stored_uses()) return std::nullopt;
  advance_uses();
  const auto& state = self_->state;
  access::use_report report{uses_.known(), unix_now_ms()};
  access::keep_secrets_of(shown, report.uses);
  for (const auto node : others_of(state))
    if (!state.peers.connected().contains(node) || uses_.is_silent(node, now_of(*self_)))
      report.silent_nodes.push_back(name_of(state, node));
  return report;
}

void cluster_access::note_compared_with(node_id peer) {
  if (is_compared_) return;
  spread_.compare(peer);
  if (spread_.has_compared(others_of(self_->state))) note_compared();
}

void cluster_access::answer(std::uint64_t token, messages::access_reply reply) {
  auto change = changes_.extract(token);
  if (!change) return;
  auto& asked = change.mapped().asked;
  reply.token = asked.request.token;
  post(self_, self_->state.members->wiring().gateway,
       access_answered{asked.connection, std::move(reply), std::move(asked.asked)});
}

// Answers the changes that all nodes apply, or that timed out.
void cluster_access::settle() {
  const auto& state = self_->state;
  const auto others = others_of(state);
  const auto reached = reached_of(state, others);
  const auto now = now_of(*self_);
  for (auto& done : spread_.take_settled(others, reached, now)) {
    auto reply = std::move(changes_.at(done.token).reply);
    for (const auto node : done.not_reached) reply.not_reached.push_back(name_of(state, node));
    answer(done.token, std::move(reply));
  }
  // Until all nodes apply the record, transactions of users that lost a right end. So after `answer_within` only nodes that
  // report their versions count: over a link that is cut one way none arrive.
  const bool is_late = now - awaited_since_ >= replica::access_propagation::answer_within;
  const bool is_followed = spread_.is_followed(newest().version, is_late ? spread_.telling(reached, now) : reached);
  if (is_followed && !std::exchange(is_followed_, true)) tell_gateway();
}

void cluster_access::step(access::access_input input) {
  auto& members = *self_->state.members;
  core_.step(std::move(input), now_of(*self_));
  core_.check_invariants();
  auto ready = core_.take_ready();
  if (ready.is_read_wanted) members.ask_system(record_.read());
  if (ready.write)
    members.ask_system(
        record_.write(messages::encode(ready.write->record, members.map().level), ready.write->expected_revision));
  if (ready.news && ready.news->version > newest().version) adopt(std::move(*ready.news));
  for (auto& answered : ready.answers) {
    const auto version = answered.record.version;
    messages::access_reply reply{0, std::move(answered.refusal), std::move(answered.record), {}};
    const auto& asked = changes_.at(answered.token).asked.request.what;
    if (!reply.refusal && std::holds_alternative<access::show_access>(asked)) reply.uses = report_uses(reply.record);
    if (reply.refusal || access::only_reads(asked)) {
      answer(answered.token, std::move(reply));
    } else {
      changes_.at(answered.token).reply = std::move(reply);
      spread_.wait_for(answered.token, version, now_of(*self_));
    }
  }
  if (!ready.answers.empty()) settle();
}

void cluster_access::begin() {
  wired_at_ = now_of(*self_);
  tell_gateway();
  const auto& host = self_->state.members->wiring().replica_host;
  if (host && newest().version != 0) post(self_, host, access_changed{self_->state.settings.access->newest()});
}

// The uses are read first, so that the first `user show` has them.
void cluster_access::lead(bool is_leading) {
  uses_.on_leadership(is_leading);
  advance_uses();
  step(access::system_leadership{is_leading});
}

bool cluster_access::on_answer(const system_answer& answered) {
  if (answered.token <= tokens_above) return false;
  const auto uses = stored_uses_.take_answer(answered.token, answered.response);
  if (!uses) die(fatal_status::damaged, "the uses of secrets in partition 0 are damaged: " + uses.error().message);
  if (*uses) uses_.on_answer(**uses, unix_now_ms());
  auto news = record_.take_answer(answered.token, answered.response);
  if (!news) die(fatal_status::damaged, "the record of users and rights in partition 0 is damaged: " + news.error().message);
  if (!*news) return true;
  const bool is_read = std::holds_alternative<access::record_read>(**news);
  std::visit([this](auto& told) { this->step(std::move(told)); }, **news);
  // Partition 0 has the newest record.
  if (is_read) note_compared();
  return true;
}

void cluster_access::on_heard(access_heard& heard) {
  auto& news = heard.news;
  const auto known = newest().version;
  if (news.uses) uses_.on_report(heard.peer, *news.uses, now_of(*self_));
  if (news.record) {
    if (!access::is_well_formed(*news.record)) return;
    if (news.record->version > known) adopt(std::move(*news.record));
    return note_compared_with(heard.peer);
  }
  spread_.hear(heard.peer, news.version, now_of(*self_));
  if (news.version < known) send_record(heard.peer);
  if (news.version <= known) note_compared_with(heard.peer);
  // Makes the peer send its newer record.
  if (news.version > known) self_->state.members->send_to(heard.peer, messages::access_news{known, std::nullopt});
  settle();
}

void cluster_access::on_version_followed(const access_taken& taken) {
  if (taken.version <= spread_.own()) return settle();
  spread_.on_own(taken.version);
  tell_version();
  settle();
}

void cluster_access::on_command(access_asked& asked) {
  const auto& state = self_->state;
  const auto token = ++last_token_;
  access::command_asked command{token,        asked.request.what,
                                asked.asker,  asked.is_administrator,
                                asked.now_ms, security::random_bytes(security::digest_bytes)};
  const bool is_change = !access::only_reads(asked.request.what);
  changes_.emplace(token, change{std::move(asked), {}});
  const bool is_leading = state.leaders->of(partition_id{0}).leader == state.settings.self;
  std::optional<error> why;
  if (!is_leading) why = why_out_of_reach(state, !command.asker.empty());
  // The standby might not get the change.
  if (const auto& move = state.members->map().move; !why && is_change && move.has_begun())
    why = error{errc::unavailable, move.text() + "; change users and rights there"};
  if (why) return answer(token, {0, std::move(why), {}, {}});
  step(std::move(command));
}

void cluster_access::on_peer(const peer_seen& seen) {
  if (seen.is_connected)
    self_->state.members->send_to(seen.peer, messages::access_news{spread_.own(), std::nullopt});
  else
    spread_.lose(seen.peer);
  settle();
}

void cluster_access::tell_version() { self_->state.members->send_to_all(messages::access_news{spread_.own(), std::nullopt}); }

void cluster_access::tick() {
  step(access::access_tick{});
  if (!is_compared_ && !has_waited_ && now_of(*self_) - wired_at_ >= compared_within) {
    has_waited_ = true;
    begin_judging();
  }
  if (!changes_.empty() || !is_followed_) settle();
}

void cluster_access::watch() {
  const auto& state = self_->state;
  tell_version();
  advance_uses();
  if (!state.settings.is_secured) return;
  const bool is_silent = !others_of(state).empty() && spread_.is_silent(wired_at_, now_of(*self_));
  if (std::exchange(is_silence_told_, is_silent) == is_silent) return;
  post_to_self<cluster_message>(
      self_, trouble_told{"users and rights",
                          is_silent ? "no other node has reported its users and rights for 10 s; this node uses version " +
                                          std::to_string(newest().version) + "; check the network between the nodes"
                                    : std::string()});
}

}  // namespace kahuna::actors
