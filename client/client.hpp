// The blocking client: what most C++ programs use. A facade on the client actor (client_actor.hpp).
//
//   auto c = kahuna::client::client::connect({.endpoints = {"127.0.0.1:4870"}});
//   if (!c) … c.error() …
//   auto answer = c->set({.key = "services/auth/i1", .value = "node1", .expires = std::chrono::seconds(10)});
//
// Any node will do as an endpoint: the rest are learned from it. Requests are retried within their deadline under one
// request identity, so that a write is applied once. Thread safe: any number of threads may share one client.
//
// An exception that escapes from a callback is written to standard error, and the client continues.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/cluster_overview.hpp"
#include "client/coordination_lists.hpp"
#include "client/held_lock.hpp"
#include "client/key_list.hpp"
#include "client/prefix_reading.hpp"
#include "client/session.hpp"
#include "client/submit_options.hpp"
#include "client/transaction.hpp"
#include "client/watch.hpp"
#include "core/access/access_command.hpp"
#include "core/base/errc.hpp"
#include "core/api/operation.hpp"
#include "core/base/memory_claim.hpp"
#include "core/routing/hash_slices.hpp"
#include "core/routing/membership_command.hpp"
#include "messages/access_messages.hpp"

namespace caf {
class actor_system;
}

namespace kahuna::client {

struct client_options {
  std::vector<std::string> endpoints = {"127.0.0.1:4870"};  // HOST:PORT; tried in turn until one answers
  std::chrono::milliseconds timeout{5000};                  // of each request, 1 ms to 60 s
  std::chrono::milliseconds connect_timeout{5000};          // until the first node must have answered, including the lookup of its name
  // Calls from many threads travel over one connection a node; this many independent connections are opened to each
  // node instead, requests being spread over them.
  std::size_t connections = 1;
  // Hears when the first connection to any node is there, and when the last one is gone; on a thread of the client's, and
  // must not block. May be empty.
  std::function<void(bool is_connected)> connection_changed{};
  // A folder with ca.crt, tls.crt and tls.key, as `kahuna-cli certs user NAME` makes it: only TLS is spoken then, and only with nodes of that
  // cluster. Empty: clear text. Files that are renewed are taken without connecting anew.
  std::string certs{};
  // Whoever logs in by a password or a secret needs only ca.crt there, and its certificate is not used. The password never leaves this
  // process, only a proof that it is known. client/password_source.hpp reads it from where programs are told it.
  std::string user{};
  std::string password{};
  session_options session{};  // of the client's own session
  // An actor system that the client is to live in, for programs with a client for each of many users: it then has no thread of
  // its own, and its callbacks run on the system's network thread, where no call may wait. Requires that the system has loaded
  // caf::io::middleman and outlives the client. nullptr: the client makes its own.
  caf::actor_system* system = nullptr;
  // Of a member's program, which shows the node's certificate: the user for whom it asks, by whose rights it is judged.
  std::optional<messages::act_for> act_for{};
  // Of a program that passes on the requests of others, as a node's http port does: lists and watches count the pages that they hold
  // against this budget, and get `overloaded` beyond it. Nodes leave it to that program to report the addresses of its callers.
  std::shared_ptr<memory_budget> relay_budget{};
  // The client stays with the cluster that it has met first, even if that is gone and the endpoints lead to another one.
  bool is_pinned = false;
  // The zone in which this program runs, as the nodes' --zone names it. Reads then go to a replica in that zone.
  std::string zone{};
  // false: the client connects only to the endpoints, which forward its requests.
  bool dials_members = true;
  // The program makes a backup, so `top` shows its load under that name.
  bool is_backup = false;
};

struct access_report;

// Errors of every call: invalid_argument, unavailable, overloaded, read_only, lost, history_collected (not applied); timeout, internal
// (unknown); data_corrupted. `not_leader`, `leadership_lost` and `view_lost` never get here.
class client {
 public:
  // Waits until one endpoint has answered. Errors: unavailable (none answered in time), invalid_argument (an endpoint
  // that is no HOST:PORT, certificates that can't be used), unauthenticated and permission_denied (the nodes refuse the certificate
  // or the login, which is told at once).
  static result<client> connect(client_options options);
  // The same without waiting, for a client in client_options::system. `done` runs once: on the system's network thread, or before this
  // returns where the options are wrong.
  static void submit_connect(client_options options, std::function<void(result<client>)> done);

  client(client&&) noexcept;
  client& operator=(client&&) noexcept;
  // Answers every request that is still open with an error, once. Where the client has an actor system of its own that has happened
  // when this returns. In the program's it happens next on the network thread: this does not wait, and no callback runs later.
  ~client();
  // Does the same for a client that calls on their way still hold. Later calls are answered with `unavailable`. From any thread.
  void close();

  // Returns another handle to the same connections and session, whose calls have this timeout: 1 ms to 60 s, or 0 for that of this
  // handle. Watches, the session and held locks outlast a call, so they keep client_options::timeout. The end of the new handle closes
  // nothing, and its calls are answered with `unavailable` once the client has ended.
  [[nodiscard]] client borrow(std::chrono::milliseconds timeout = {}) const;

  // Says how keys are spread over the partitions, which never changes. It asks no node.
  routing::hash_slices slices() const;

  result<kv::set_response> set(kv::set_request request);
  result<kv::get_response> get(kv::get_request request);
  result<kv::exists_response> exists(kv::exists_request request);
  result<kv::delete_response> erase(kv::delete_request request);
  result<kv::extend_response> extend(kv::extend_request request);
  // Many at once on one key don't wait for each other. To draw numbers: client/sequence.hpp.
  result<kv::add_response> add(kv::add_request request);

  // Many at once, under way at the same time: an answer for each, in the order of the requests. Not a transaction: each
  // stands for itself, and two on one key may be done in either order.
  std::vector<result<kv::set_response>> set_many(std::vector<kv::set_request> requests);
  // Reads the present values of persistent keys as of one moment, so it never sees a part of a transaction.
  std::vector<result<kv::get_response>> get_many(std::vector<kv::get_request> requests);

  // Deletes the keys that start with `prefix`, which must not be empty, and returns their number. Not a transaction: a key that is set
  // meanwhile may stay. If it fails after it has deleted some, the error is `timeout` or `internal`; call it again for the rest.
  result<std::uint64_t> erase_by_prefix(const std::string& prefix, kv::durability space = kv::durability::persistent);

  // Calls `visit` for every live key of the bucket in key order, a page at a time, so that memory holds one page whatever
  // the bucket's size; until it returns false. One consistent read, as get_by_bucket is. Errors, besides the others':
  // unavailable where the moment that is read can't be read any more (its versions were collected, or an ephemeral
  // bucket's leader is gone): what was visited is valid, begin again for the rest.
  std::optional<error> visit_bucket(const std::string& bucket, const std::function<bool(const kv::listed_key&)>& visit,
                                    kv::durability space = kv::durability::persistent);

  // Every live key of the bucket in key order, as one consistent read. One trailing '/' of `bucket` is dropped.
  result<key_list> get_by_bucket(const std::string& bucket, list_options options = {});

  // Every live key that starts with `prefix`, over all partitions, in key order; all keys where it is empty. Persistent keys
  // are one consistent read.
  result<key_list> scan_by_prefix(const std::string& prefix, list_options options = {});

  // The same a batch at a time, so that memory holds two pages a partition whatever there is (client/prefix_reading.hpp). A reading does
  // not keep its client: next() after that has ended is an error.
  [[nodiscard]] std::shared_ptr<prefix_reading> read_prefix(std::string prefix, list_options options = {});

  // --- changes, sessions and locks (docs/reference/coordination.md)
  // Begins at once, and asks when it is read. `changed`: one batch at a time, on a thread of the client's, until the handle ends; an error is
  // the last thing that it hears.
  kahuna::client::watch watch(watch_query query);
  watch_handle watch(watch_query query, std::function<void(result<watch_batch>)> changed);

  // The client's own, which opens with its first use.
  kahuna::client::session session();
  // Sets a key in it, and again after a loss, as long as what comes back lives.
  result<kept_key> keep(kv::set_request request);

  // Errors, besides the others': aborted, where another has it and `wait` is over, with the holders' notes in words; lost, where the session
  // ended meanwhile.
  result<held_lock> lock(const std::string& name, lock_options options = {});
  void submit_lock(const std::string& name, lock_options options, std::function<void(result<held_lock>)> done);
  // Of any holder, by its token.
  result<kv::release_response> unlock(const std::string& name, timestamp token);
  result<kv::relock_response> relock(const std::string& name, timestamp token, std::chrono::milliseconds expires);
  result<kv::holders_response> holders(const std::string& name);
  // Lists the locks that are held or waited for, with their holders and the claims that wait; and the open sessions, with what is
  // attached to them (client/coordination_lists.hpp).
  result<lock_list> locks(lock_query query = {});
  void submit_locks(const lock_query& query, std::function<void(result<lock_list>)> done);
  result<std::vector<listed_session>> sessions(const std::string& prefix = {});
  void submit_sessions(const std::string& prefix, std::function<void(result<std::vector<listed_session>>)> done);
  void submit_sessions(const std::string& prefix, std::shared_ptr<result_meter> meter,
                       std::function<void(result<std::vector<listed_session>>)> done);

  // Any single-key operation without waiting: `done` runs once, on a thread of the client's, and must not block.
  void submit(kv::operation op, std::function<void(kv::operation_response)> done);
  void submit(kv::operation op, const submit_options& how, std::function<void(kv::operation_response)> done);

  // A list likewise.
  void submit_list(list_query query, std::function<void(result<key_list>)> done);

  // Begins a transaction (client/transaction.hpp). Nobody is asked before its first step, but for one as of now: then all partitions
  // are asked for their clocks. Errors: invalid_argument (options), and those of asking.
  result<transaction> begin(transaction_options options = {});
  void submit_begin(transaction_options options, std::function<void(result<transaction>)> done);

  // Runs `body` in a transaction and commits it; where it was aborted, again, after a pause that is drawn and grows, until the
  // client's timeout has passed. What an attempt has touched the next one locks first, in the order of the keys' names, whatever
  // `options.locking` says (transaction_attempts.hpp). Where a write that the body has given to the commit was refused it is not begun
  // again: `aborted`, with the write in words. One as of now only reads, as of another moment in each attempt. `body` returns an error
  // to roll back and be done, `aborted` to begin again, or nothing to commit; it may run any number of times, and must not take what it
  // read for granted before this returns.
  result<kv::commit_response> run_transaction(const std::function<std::optional<error>(transaction&)>& body,
                                              transaction_options options = {});

  // The same without waiting. `body` is called for each attempt, on a thread of the client's or before this returns, and must not
  // block: it submits steps to the transaction, which lives until the attempt has ended, and calls `ended` once, with what
  // run_transaction's body returns. `done` runs once, likewise.
  using attempt_ended = std::function<void(std::optional<error>)>;
  void submit_transaction(std::function<void(transaction&, attempt_ended)> body, transaction_options options,
                          std::function<void(result<kv::commit_response>)> done);

  // Runs the operations as one transaction in one request, and commits unless one of the writes is not done: then `refused` of the
  // answer says which. It is applied once, however often it is sent. It is begun again if it is aborted, until the client's timeout has
  // passed. Of the options, `locking` and `timeout` count; they matter only if the transaction has to take locks.
  result<kv::run_and_commit_response> run_and_commit(std::vector<kv::step_operation> operations, transaction_options options = {});
  // With an origin in `how`, it is tried once: `aborted` is for the origin's program, which begins again under a new number.
  void submit_run_and_commit(std::vector<kv::step_operation> operations, transaction_options options, const submit_options& how,
                             std::function<void(result<kv::run_and_commit_response>)> done);

  // Runs a script likewise (docs/reference/scripts.md). A script that is invalid, fails or throws is no error: see `outcome`.
  result<kv::script_response> run_script(kv::script_step script);
  void submit_script(kv::script_step script, const submit_options& how, std::function<void(result<kv::script_response>)> done);

  // Runs commands of Redis's protocol likewise. A node's Redis port uses this (docs/internals/redis.md).
  void submit_redis(kv::redis_step step, std::function<void(result<kv::redis_response>)> done);

  // A timestamp at or after every write acknowledged so far: a read as of it sees them all.
  result<timestamp> read_clock();
  // The same, but the cluster keeps only the history of these keys for such reads, instead of that of all.
  result<timestamp> read_clock_for(const std::optional<key_range>& keys);
  // The same for reads of these keys alone. `done` runs once, on a thread of the client's or before this returns.
  void submit_clock_of(std::span<const std::string> keys, kv::durability space, std::function<void(result<timestamp>)> done);

  // Where every node and every replica stands, for operators. Nodes that don't answer within the timeout, but within
  // 1.5 s at most, are shown as down. `described`: a partition whose replicas are described in words too.
  // Errors: unavailable (no node answered).
  result<cluster_overview> inspect_cluster(std::optional<std::uint32_t> described = std::nullopt);
  void submit_inspection(std::optional<std::uint32_t> described, std::function<void(result<cluster_overview>)> done);

  // The same with the `load` of each member: who has caused it in the last minute, and the slowest requests. kv::join_reports() adds them up.
  // It needs the right `operate`.
  result<cluster_overview> inspect_load();
  void submit_load_inspection(std::function<void(result<cluster_overview>)> done);
  // Like submit_inspection(), but each member's `report` also has the cluster's activity in the last hour.
  void submit_activity_inspection(std::function<void(result<cluster_overview>)> done);

  // Has the node of that name lead a partition, and waits until it does, within the timeout. Errors: invalid_argument (no such
  // partition, node, or replica there), unavailable (that node does not answer), timeout (another one leads, or nobody).
  result<cluster_overview> transfer_leader(std::uint32_t partition, const std::string& to);
  void submit_transfer(std::uint32_t partition, std::string to, std::function<void(result<cluster_overview>)> done);

  // Has every node that answers merge its files, so that erased data gives its place on the disk back, and waits until all have; that may take
  // minutes, and goes on whether or not anybody waits. What came back is in the members' `merged`. Errors: unavailable (no node answers).
  result<cluster_overview> merge_files();
  void submit_merge(std::function<void(result<cluster_overview>)> done);

  // Has a member added, removed or replaced, and follows what comes of it until it is done, or until a node that was added is still to
  // be started, which its member's state `joining` says; the change goes on whether or not anybody follows it. `progress` hears each
  // time that there is less left to do. Asking again for what was asked for already does no harm. Errors: invalid_argument (there is
  // no such node, or a name or an address is taken), unavailable (a majority would be lost, or nobody could be asked), timeout (nobody
  // knows whether it was taken, or it was and nothing has moved for the timeout; the message says which).
  result<cluster_overview> change_members(routing::membership_command what);
  void submit_change(routing::membership_command what, std::function<void(const cluster_overview&)> progress,
                     std::function<void(result<cluster_overview>)> done);

  // Has a node lead nothing until its next start, and waits until it does. It is refused where a partition would have no majority
  // without that node; then it is asked for again for as long as `wait` says, and `progress` hears what it waits for. Errors:
  // invalid_argument (there is no such node, or nothing could take over), unavailable (a majority needs it), timeout (nobody knows
  // whether it was taken, or the node still leads something; the message says which).
  result<cluster_overview> drain(const std::string& node, std::chrono::milliseconds wait = {});
  void submit_drain(std::string node, std::chrono::milliseconds wait, std::function<void(const std::string&)> progress,
                    std::function<void(result<cluster_overview>)> done);

  // Changes users, roles and rights, or shows them: client/access.hpp has a function for each.
  result<access_report> change_access(access::access_command what);
  void submit_access(access::access_command what, std::function<void(result<access_report>)> done);

 private:
  struct implementation;
  struct running_transaction;
  struct whole_attempts;
  struct transfer;
  struct member_change;
  struct node_drain;
  struct file_merge;
  explicit client(std::shared_ptr<implementation> implementation);
  std::shared_ptr<implementation> implementation_;  // shared with its transactions
  std::chrono::milliseconds timeout_;
  bool is_borrowed_ = false;
};

}  // namespace kahuna::client
