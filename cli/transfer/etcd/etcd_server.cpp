#include "cli/transfer/etcd/etcd_server.hpp"

#include <algorithm>
#include <thread>

#include "cli/transfer/etcd/etcd_pages.hpp"
#include "cli/transfer/remote/server_link.hpp"
#include "core/etcd/messages.hpp"
#include "persistence/backup/etcd_keys.hpp"

namespace kahuna::cli {

namespace {

const std::string every_key(1, '\0');

struct etcd_login {
  std::string name{};
  std::string password{};

  KAHUNA_PROTOBUF((1, name), (2, password))
};

struct etcd_token {
  std::string token{};

  KAHUNA_PROTOBUF((2, token))
};

struct etcd_watch {
  std::string key = every_key;
  std::string range_end = every_key;
  std::int64_t start_revision = 0;
  bool prev_kv = true;

  KAHUNA_PROTOBUF((1, key), (2, range_end), (3, start_revision), (6, prev_kv))
};

struct etcd_watch_order {
  std::optional<etcd_watch> create{};

  KAHUNA_PROTOBUF((1, create, "create_request"))
};

}  // namespace

result<std::string> etcd_server::call(const std::string& path, const std::string& message,
                                      const grpc_channel::stream_reader& wants_more) {
  if (channel_ == nullptr) {
    auto opened = grpc_channel::open(address_);
    if (!opened) return opened.error();
    channel_ = std::move(*opened);
  }
  if (!address_.user.empty() && token_.empty()) {
    const auto answer =
        channel_->call("/etcdserverpb.Auth/Authenticate", protobuf::encode(etcd_login{address_.user, password_}), {});
    if (!answer) return answer.error();
    token_ = protobuf::decode<etcd_token>(*answer).value_or(etcd_token{}).token;
  }
  auto answer = channel_->call(path, message, token_, wants_more);
  if (wants_more) channel_.reset();
  return answer;
}

// A server that has never answered is not waited for, since its address is probably wrong.
template <class Answer, class Request>
result<Answer> etcd_server::ask(std::string_view method, const Request& request,
                                const grpc_channel::stream_reader& wants_more) {
  for (int attempt = 1;; ++attempt) {
    const auto bytes = call("/etcdserverpb." + std::string(method), protobuf::encode(request), wants_more);
    if (bytes) {
      has_answered_ = true;
      if (auto answer = protobuf::decode<Answer>(*bytes)) return std::move(*answer);
      return error{errc::invalid_argument,
                   "the answer of " + address_.authority + " cannot be decoded; name a server of etcd 3"};
    }
    const bool may_pass = bytes.error().code == errc::unavailable || bytes.error().message.ends_with("invalid auth token");
    if (!may_pass || !has_answered_) return bytes.error();
    if (attempt == server_link::attempts_max) return server_link::lost_for_good(bytes.error());
    channel_.reset();
    token_.clear();
    std::this_thread::sleep_for(server_link::attempt_pause);
  }
}

result<etcd_server::state> etcd_server::present() {
  const auto counted =
      ask<etcd::range_response>("KV/Range", etcd::range_request{.key = every_key, .range_end = every_key, .count_only = true});
  if (!counted) return counted.error();
  if (!counted->header)
    return error{errc::invalid_argument, address_.authority + " reports no revision; name a server of etcd 3"};
  return state{counted->header->revision, counted->count};
}

// Some versions refuse the status to all users but root.
result<bool> etcd_server::reports_corruption() {
  const auto status = ask<etcd::status_response>("Maintenance/Status", etcd::empty_response{});
  if (!status) return status.error().code == errc::unavailable ? result<bool>(status.error()) : false;
  return std::ranges::any_of(status->errors, [](const auto& told) { return told.value.contains("CORRUPT"); });
}

result<std::int64_t> etcd_server::ttl_of(std::int64_t lease) {
  if (const auto known = ttls_.find(lease); known != ttls_.end()) return known->second;
  const auto told = ask<etcd::lease_time_to_live_response>("Lease/LeaseTimeToLive", etcd::lease_request{lease});
  if (!told) return told.error();
  return ttls_[lease] = told->granted_ttl;
}

backup::key_source etcd_server::records(std::int64_t revision) {
  struct place {
    etcd_pages pages;
    std::vector<etcd::key_value> page{};
    std::size_t at = 0;
    kv::listed_key found{};
  };
  const auto of = std::make_shared<place>(place{etcd_pages(revision)});
  return [this, of]() -> result<const kv::listed_key*> {
    while (of->at == of->page.size()) {
      if (of->pages.is_over()) return nullptr;
      auto answer = ask<etcd::range_response>("KV/Range", of->pages.next());
      if (!answer) return answer.error();
      of->pages.take(*answer);
      of->page = std::move(answer->kvs);
      of->at = 0;
    }
    auto& one = of->page[of->at++];
    const auto ttl = one.lease != 0 ? ttl_of(one.lease) : result<std::int64_t>(0);
    if (!ttl) return ttl.error();
    of->found = backup::listed_record(
        {std::move(one.key), std::move(one.value), one.create_revision, one.mod_revision, one.version, one.lease, *ttl});
    return &of->found;
  };
}

result<std::map<std::int64_t, std::int64_t>> etcd_server::leases() {
  const auto listed = ask<etcd::lease_leases_response>("Lease/LeaseLeases", etcd::empty_response{});
  if (!listed) return listed.error();
  std::map<std::int64_t, std::int64_t> found;
  for (const auto& lease : listed->leases) {
    const auto ttl = ttl_of(lease.id);
    if (!ttl) return ttl.error();
    if (*ttl != 0) found[lease.id] = *ttl;
  }
  return found;
}

// Every revision has an event, and no revision is split over answers, so the watch need not wait for anything new.
result<std::optional<etcd_server::expired_keys>> etcd_server::expiries(std::int64_t after, std::int64_t until) {
  const std::optional<expired_keys> others;
  expired_keys found;
  if (until <= after) return until == after ? std::optional(found) : others;
  auto heard = after;  // A watch that is repeated after a lost connection begins anew.
  const auto wants_more = [&](std::string_view message) {
    const auto told = protobuf::decode<etcd::watch_response>(message);
    if (!told || told->canceled) return false;
    for (const auto& event : told->events) {
      if (!event.kv) return false;
      if (event.kv->mod_revision <= heard || event.kv->mod_revision > until) continue;
      if (event.type != etcd::event_type::deleted || !event.prev_kv || event.prev_kv->lease == 0) return false;
      found[event.prev_kv->lease].push_back(event.kv->key);
    }
    if (!told->events.empty()) heard = std::max(heard, told->events.back().kv->mod_revision);
    return heard < until;
  };
  const etcd_watch_order watch{etcd_watch{.start_revision = after + 1}};
  if (const auto last = ask<etcd::empty_response>("Watch/Watch", watch, wants_more); !last) return last.error();
  if (heard < until) return others;
  for (const auto& [lease, keys] : found) {
    ttls_.erase(lease);
    const auto ttl = ttl_of(lease);
    if (!ttl) return ttl.error();
    if (*ttl != 0) return others;
  }
  return std::optional(std::move(found));
}

bool etcd_server::shows_v2_keys() const {
  return grpc_channel::peek_at_page(address_, "/v2/keys/").contains(R"("dir":true,"nodes":[{)");
}

}  // namespace kahuna::cli
