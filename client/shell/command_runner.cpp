#include "client/shell/command_runner.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <unistd.h>

#include <chrono>
#include <future>
#include <memory>
#include <ranges>
#include <thread>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "client/shell/language/text_lists.hpp"
#include "client/shell/output/cluster_report.hpp"
#include "client/shell/output/history_report.hpp"
#include "client/shell/key_history.hpp"
#include "client/shell/many_keys.hpp"
#include "core/access/rights.hpp"
#include "client/shell/cluster_mode.hpp"
#include "client/shell/cluster_verification.hpp"
#include "client/shell/standby.hpp"
#include "client/shell/undo_command.hpp"
#include "client/shell/whole_transaction.hpp"
#include "client/access.hpp"
#include "client/internal/answers.hpp"
#include "core/base/check.hpp"
#include "core/routing/history_rules.hpp"
#include "messages/security/scram.hpp"
#include "messages/wall_clock.hpp"

namespace kahuna::shell {

namespace {

// For what is let go as the program ends. Where a partition has no leader the rest goes within its TTL.
constexpr std::chrono::milliseconds leave_timeout{800};
constexpr std::chrono::milliseconds promotion_wait{30'000};

using done_function = std::function<void(outcome)>;

struct to_outcome {
  template <class Response>
  outcome operator()(Response& response) const {
    if constexpr (std::is_constructible_v<outcome, Response&&>) return std::move(response);
    return client::wrong_reply();
  }
};

outcome inspected(const operator_command& command, client::cluster_overview overview) {
  if (command.what == inspection::cluster) return cluster_answer{std::move(overview)};
  if (command.what == inspection::status) return status_answer{std::move(overview)};
  if (command.what == inspection::settings) return settings_answer{overview.history, false, overview.leaders, overview.replication_factor};
  if (command.partition >= overview.partitions.size())
    return error{errc::invalid_argument, "there is no partition " + std::to_string(command.partition) + "; the last one is " +
                                             std::to_string(overview.partitions.size() - 1)};
  return partition_answer{std::move(overview.partitions[command.partition]), command.is_verbose};
}

// When a key expires, as an answer about its being there tells.
outcome time_left(const kv::operation_response& response) {
  const auto exists = client::answer_as<kv::exists_response>(response);
  if (!exists) return exists.error();
  const auto now_ms = unix_now_ms();
  const auto left_ms = exists->expires_at_ms > now_ms ? exists->expires_at_ms - now_ms : 0;
  return ttl_answer{exists->is_found, exists->revision, exists->expires_at_ms, left_ms};
}

// Requires a single operation that is no write but a deletion.
kv::transaction_step step_of(const kv::operation& op) {
  if (const auto* deletion = std::get_if<kv::delete_request>(&op)) return *deletion;
  return std::get<kv::get_request>(op);
}

error not_in_transaction(const std::string& op_name) {
  return {errc::invalid_argument, (op_name.ends_with("set") ? "a set with session" : op_name) +
                                      " can't be a step of a transaction; commit it or roll it back first"};
}

routing::membership_command change_of(const operator_command& command) {
  if (command.what == inspection::add) return routing::add_member{command.node, command.address};
  if (command.what == inspection::remove) return routing::remove_member{command.node};
  if (command.what == inspection::address) return routing::move_member{command.node, command.address};
  return routing::replace_member{command.node, command.by, command.address};
}

routing::membership_command setting_of(const operator_command& command) {
  if (command.leaders) return routing::set_leaders{*command.leaders};
  if (command.leader_zone) return routing::set_leader_zone{*command.leader_zone};
  if (command.replication_factor != 0) return routing::set_replication_factor{command.replication_factor};
  return routing::set_history{command.history};
}

// What has become of it, as the cluster says.
outcome changed(const operator_command& command, const client::cluster_overview& overview, const runner_context& context) {
  if (context.members_changed) context.members_changed(overview);
  change_answer answer{change_answer::state::done, command.what == inspection::remove, command.node, command.by, {}};
  if (command.what == inspection::address) {
    answer.address = command.address;
    return answer;
  }
  const auto& coming = command.what == inspection::replace ? command.by : command.node;
  const auto is_awaited = [&](const auto& member) { return member.name == coming && member.state == routing::member_state::joining; };
  if (command.what != inspection::remove && std::ranges::any_of(overview.members, is_awaited)) {
    answer.what = change_answer::state::waits_for_node;
    const auto node = newcomer_in(overview, coming, command.address, command.what == inspection::replace ? command.node : "");
    auto start = context.invite ? context.invite(node) : start_command(node, context.certs);
    if (!start) return error{start.error().code, coming + " is added, but has no invitation: " + start.error().message + "; then repeat the command"};
    answer.start_command = std::move(*start);
  }
  if (command.what == inspection::add) answer.note = note_on_addition(overview);
  if (command.what == inspection::remove) answer.note = note_on_few_replicas(overview);
  return answer;
}

settings_answer settings_after(const operator_command& command, const client::cluster_overview& overview, const routing::history_setting& before = {}) {
  settings_answer answer{overview.history, true, overview.leaders, overview.replication_factor};
  std::vector<std::string> notes;
  if (command.replication_factor != 0) notes.push_back(note_on_few_replicas(overview));
  for (const auto& rule : command.history.rules) {
    notes.push_back(note_on_replacement(before, rule));
    notes.push_back(note_on_overrides(overview.history, rule));
  }
  std::erase(notes, "");
  answer.note = joined(notes, "\n");
  return answer;
}

// The cluster accepts the removal of a rule that it lacks, because a request may be repeated. A mistyped prefix is caught here.
outcome remove_rule(client::client& connection, const operator_command& command) {
  const auto before = connection.inspect_cluster();
  if (!before) return before.error();
  if (routing::find_rule(before->history.rules, command.removed_rule) == nullptr)
    return error{errc::invalid_argument, "no rule has exactly this prefix; cluster set lists the rules"};
  const auto after = connection.change_members(routing::set_history{{}, {command.removed_rule}});
  return after ? outcome(settings_after(command, *after)) : outcome(after.error());
}

}  // namespace

command_runner::~command_runner() {
  if (const auto open = open_->get()) open->rollback();
}

void command_runner::leave() {
  is_leaving_ = true;
  // Whoever comes second finds it done.
  const std::lock_guard guard(leaving_);
  const auto until = std::chrono::steady_clock::now() + leave_timeout;
  std::vector<std::future<void>> under_way;
  const auto wait_for = [&](auto start) {
    const auto done = std::make_shared<std::promise<void>>();
    under_way.push_back(done->get_future());
    start(done);
  };
  if (const auto open = open_->get())
    wait_for([&](const auto& done) { open->submit(kv::rollback_step{}, [done](const kv::operation_response&) { done->set_value(); }); });
  if (auto session = connection_.session(); session.number() != 0)
    wait_for([&](const auto& done) {
      std::thread([session, done]() mutable {
        static_cast<void>(session.end());
        done->set_value();
      }).detach();
    });
  for (const auto& step : under_way) step.wait_until(until);
}

bool command_runner::has_transaction() const { return open_->get() != nullptr; }

void command_runner::begin(const kv::begin_command& command, done_function done) {
  if (const auto open = open_->get(); open != nullptr && open->is_open())
    return done(error{errc::invalid_argument, "a transaction is open; commit it or roll it back first"});
  open_->set(nullptr);
  client::transaction_options options;
  options.locking = command.locking;
  options.timeout = std::chrono::milliseconds(command.timeout_ms);
  options.as_of = command.as_of;
  options.is_as_of_now = command.is_as_of_now;
  connection_.submit_begin(options, [shared = open_, done](result<client::transaction> begun) {
    if (!begun) return done(begun.error());
    auto id = begun->id();
    shared->set(std::make_shared<client::transaction>(std::move(*begun)));
    done(begun_answer{std::move(id)});
  });
}

void command_runner::end(kv::transaction_step step, done_function done) {
  const auto open = open_->get();
  if (open == nullptr) return done(error{errc::invalid_argument, "no transaction is open; begin one first"});
  open->submit(std::move(step), [shared = open_, open, done = std::move(done)](kv::operation_response response) {
    // One that was aborted stays until it is rolled back: what follows must not be taken for single operations.
    if (!std::holds_alternative<error>(response)) shared->set(nullptr);
    done(std::visit(to_outcome{}, response));
  });
}

// `open`: the transaction that it is asked in, if any.
void command_runner::start_list(kv::list_command what, client::transaction* open, done_function done) {
  const auto listed = [done](result<client::key_list> list) { done(list ? outcome(std::move(*list)) : outcome(list.error())); };
  // One as of a moment reads the past like everybody else; one that is over says so.
  const bool is_of_moment = open != nullptr && open->is_open() && open->moment() != timestamp{};
  if (is_of_moment && what.as_of == timestamp{}) what.as_of = open->moment();
  client::list_options options{.space = what.space, .limit = what.limit, .after = what.after, .as_of = what.as_of, .is_as_of_now = what.is_as_of_now, .meter = context_.meter,
                               .before = what.before, .is_reversed = what.is_reversed};
  if (open != nullptr && !(is_of_moment && what.is_scan)) {
    if (what.is_scan && open->is_open())
      return done(error{errc::invalid_argument, "a transaction can't scan, because it cannot lock a prefix; use get by bucket instead"});
    return open->submit_list(what.prefix_or_bucket, options, listed);
  }
  if (what.content != kv::list_content::entries) return start_names(connection_, what, std::move(done), context_.meter);
  connection_.submit_list({what.is_scan ? client::list_kind::scan : client::list_kind::bucket, what.prefix_or_bucket, options}, listed);
}

// Requires that the script's file has been read.
void command_runner::start_whole(const kv::script_command& command, done_function done) {
  KAHUNA_CHECK(!command.file);
  connection_.submit_script(command.script, {}, [script = command.script, meter = context_.meter, done = std::move(done)](result<kv::script_response> response) {
    if (!response) return done(response.error());
    if (auto why = meter != nullptr ? count_results(*meter, script, *response) : std::nullopt) return done(std::move(*why));
    done(script_answer{std::move(*response), script.text});
  });
}

void command_runner::start_whole(const kv::atomic_command& command, done_function done) {
  const auto take = [operations = command.operations, meter = context_.meter, done = std::move(done)](result<kv::run_and_commit_response> response) {
    if (!response) return done(response.error());
    if (auto why = meter != nullptr ? count_results(*meter, operations, *response) : std::nullopt) return done(std::move(*why));
    done(atomic_answer{operations, std::move(*response)});
  };
  connection_.submit_run_and_commit(command.operations, {}, {}, take);
}

void command_runner::start_statement(const kv::statement& statement, done_function done) {
  const auto open = open_->get();
  const auto answered = [done](kv::operation_response response) { done(std::visit(to_outcome{}, response)); };
  std::visit(
      [&](const auto& what) {
        using what_type = std::decay_t<decltype(what)>;
        if constexpr (std::is_same_v<what_type, kv::begin_command>) {
          begin(what, done);
        } else if constexpr (std::is_same_v<what_type, kv::commit_step> || std::is_same_v<what_type, kv::rollback_step>) {
          end(what, done);
        } else if constexpr (std::is_same_v<what_type, kv::list_command>) {
          start_list(what, open.get(), done);
        } else if constexpr (std::is_same_v<what_type, kv::ttl_command>) {
          const auto told = [done](kv::operation_response response) { done(time_left(response)); };
          const kv::exists_request exists{.key = what.key, .space = what.space};
          open != nullptr ? open->submit(exists, told) : connection_.submit(exists, told);
        } else if constexpr (std::is_same_v<what_type, kv::several_keys_command>) {
          constexpr std::size_t at_once = 256;
          // One step of a transaction at a time.
          if (open != nullptr) return start_several([open](const kv::operation& op, auto told) { open->submit(step_of(op), std::move(told)); }, what, 1, done);
          const auto ask = [this](kv::operation op, auto told) { connection_.submit(std::move(op), std::move(told)); };
          if (what.is_deletion || what.as_of != timestamp{} || what.space == kv::durability::ephemeral)
            return start_several(ask, what, at_once, done, context_.meter);
          connection_.submit_clock_of(what.keys, what.space, [ask, read = what, done, meter = context_.meter](const result<timestamp>& now) mutable {
            if (!now) return done(now.error());
            read.as_of = *now;
            start_several(ask, read, at_once, done, meter);
          });
        } else if constexpr (std::is_same_v<what_type, kv::history_command>) {
          if (open != nullptr) return done(not_in_transaction(statement.op_name));
          locks_.run_aside([this, what] { return read_history(connection_, what, context_.meter.get()); }, done);
        } else if constexpr (std::is_same_v<what_type, kv::undo_command>) {
          if (open != nullptr) return done(not_in_transaction(statement.op_name));
          locks_.run_aside([this, what] { return undo(connection_, what, context_.meter.get()); }, done);
        } else if constexpr (std::is_same_v<what_type, kv::delete_many_command>) {
          if (open != nullptr) return done(error{errc::invalid_argument, "a transaction can't delete by prefix or bucket; delete single keys in it, or end it first"});
          start_delete_many(connection_, what, done);
        } else if constexpr (std::is_same_v<what_type, kv::script_command> || std::is_same_v<what_type, kv::atomic_command>) {
          if (open != nullptr) return done(not_in_transaction(statement.op_name));
          start_whole(what, done);
        } else if constexpr (std::is_same_v<what_type, kv::watch_command>) {
          KAHUNA_CHECK(false);
        } else if constexpr (std::is_same_v<what_type, kv::require_command>) {
          if (open == nullptr) return done(error{errc::invalid_argument, "require is a step of a transaction; begin one first"});
          open->submit(kv::require_request{kv::lock_key(what.name), what.token}, answered);
        } else if constexpr (requires { locks_.start(what, done); }) {
          if (open != nullptr) return done(not_in_transaction(statement.op_name));
          locks_.start(what, done);
        } else if (open != nullptr) {
          open->submit(what, answered);
        } else {
          connection_.submit(what, answered);
        }
      },
      statement.what);
}

void command_runner::start_access(const access_order& order, done_function done) {
  // On an open cluster nobody is anybody.
  if (order.view == access_view::self && context_.self.empty()) return done(access_answer{order});
  const auto ask = [&connection = connection_, order, self = context_.self, done](access::access_command what, bool was_there,
                                                                                 const std::string& secret = {}) {
    connection.submit_access(std::move(what), [order, self, was_there, secret, done](result<client::access_report> report) {
      if (!report) return done(report.error());
      auto answer = answer_to(order, std::move(report->record), std::move(report->not_reached), self);
      if (answer) answer->was_there = was_there;
      if (answer) answer->secret = secret;
      if (answer) answer->uses = std::move(report->uses);
      done(answer ? outcome(std::move(*answer)) : outcome(answer.error()));
    });
  };
  // A second secret needs the salt of the first.
  if (std::holds_alternative<access::add_secret>(order.what))
    return connection_.submit_access(access::show_access{}, [ask, done, name = order.name](const result<client::access_report>& shown) {
      if (!shown) return done(shown.error());
      const auto secret = security::make_secret();
      auto login = security::verifier_of_second_secret(secret.view(), access::find_user(shown->record, name));
      ask(access::add_secret{name, std::move(login)}, false, std::string(secret.view()));
    });
  const auto is_any_of = [&]<class... Commands>(const Commands&...) { return (std::holds_alternative<Commands>(order.what) || ...); };
  if (is_any_of(access::take_rights{}, access::take_role{}, access::revoke_secret{}, access::remove_user{}, access::remove_role{}))
    return connection_.submit_access(access::show_access{}, [ask, order, done, self = context_.self](const result<client::access_report>& shown) {
      // Others see only themselves, and learn from the cluster that they lack the right.
      const bool sees_it = shown && (self.empty() || self == order.name || access::rights::of(shown->record, self).may({access::right::admin}));
      if (auto why = sees_it ? why_nothing_revoked(order, shown->record) : std::nullopt) return done(std::move(*why));
      ask(order.what, false);
    });
  // The answer to an addition is the same for one that was there.
  const bool is_user = std::holds_alternative<access::add_user>(order.what);
  if (!is_user && !std::holds_alternative<access::add_role>(order.what)) return ask(order.what, false);
  connection_.submit_access(access::show_access{}, [ask, is_user, what = order.what, name = order.name](const result<client::access_report>& report) {
    ask(what, report && (is_user ? access::find_user(report->record, name) != nullptr : access::find_role(report->record, name) != nullptr));
  });
}

void command_runner::start(const request& asked, done_function done) {
  while (is_leaving_) ::pause();
  if (const auto* statement = std::get_if<kv::statement>(&asked)) return start_statement(*statement, std::move(done));
  if (const auto* order = std::get_if<access_order>(&asked)) return start_access(*order, std::move(done));
  const auto& command = std::get<operator_command>(asked);
  if (command.what == inspection::transfer_leader)
    return connection_.submit_transfer(command.partition, command.node, [command, done = std::move(done)](result<client::cluster_overview> overview) {
      done(overview ? outcome(transfer_answer{command.partition, command.node}) : outcome(overview.error()));
    });
  if (command.what == inspection::compact)
    return connection_.submit_merge([done = std::move(done)](result<client::cluster_overview> overview) {
      done(overview ? outcome(compact_answer{std::move(*overview)}) : outcome(overview.error()));
    });
  const auto tell = [notice = notice_](const client::cluster_overview& overview) {
    // A partition may have to move more than once.
    const auto left = std::min<std::size_t>(overview.steps_left, overview.partitions.size());
    if (notice && left > 0) notice(std::to_string(left) + (left == 1 ? " partition" : " partitions") + " to go");
  };
  if (command.what == inspection::add || command.what == inspection::remove || command.what == inspection::replace ||
      command.what == inspection::address) {
    return connection_.submit_change(change_of(command), tell, [command, context = context_, done = std::move(done)](result<client::cluster_overview> overview) {
      done(overview ? changed(command, *overview, context) : outcome(overview.error()));
    });
  }
  if (command.what == inspection::drain) {
    // The advice of a refusal does not apply while the command waits by itself.
    const auto tell_waiting = [notice = notice_, node = command.node](const std::string& refusal) {
      if (notice) notice("waiting to drain " + node + ", because " + refusal.substr(0, refusal.find(';')));
    };
    return connection_.submit_drain(command.node, std::chrono::milliseconds(command.wait_ms), tell_waiting, [command, done = std::move(done)](result<client::cluster_overview> overview) {
      done(overview ? outcome(drain_answer{command.node}) : outcome(overview.error()));
    });
  }
  if (!command.removed_rule.empty())
    return locks_.run_aside([this, command] { return remove_rule(connection_, command); }, std::move(done));
  if (command.what == inspection::set) {
    const auto change = [&connection = connection_, command, tell, done](const routing::history_setting& before) {
      connection.submit_change(setting_of(command), tell, [command, before, done](result<client::cluster_overview> overview) {
        done(overview ? outcome(settings_after(command, *overview, before)) : outcome(overview.error()));
      });
    };
    if (command.history.rules.empty() && !command.history.may_give_way) return change({});
    // The change does not depend on this answer, which needs a right of its own. A node of the previous release would drop a term.
    return connection_.submit_inspection(std::nullopt, [change, done, wanted = command.history](const result<client::cluster_overview>& before) {
      if (auto why = before ? routing::why_not_at_level(wanted, before->level) : std::nullopt) return done(std::move(*why));
      change(before ? before->history : routing::history_setting{});
    });
  }
  if (command.what == inspection::set_mode)
    return locks_.run_aside([this, mode = command.mode]() -> outcome {
      const auto changed = set_mode(connection_, {.mode = mode});
      return changed ? outcome(mode_answer{mode}) : outcome(changed.error());
    }, std::move(done));
  if (command.what == inspection::verify)
    return locks_.run_aside([this] { return verify_cluster(connection_, notice_); }, std::move(done));
  if (command.what == inspection::promote)
    return locks_.run_aside([this, command] {
      const auto opened = promote_standby(connection_, command.wait_ms != 0 ? std::chrono::milliseconds(command.wait_ms) : promotion_wait, command.is_anyway);
      return opened ? outcome(promote_answer{*opened}) : outcome(opened.error());
    }, std::move(done));
  if (command.what == inspection::top)
    return connection_.submit_load_inspection([rows = command.rows, done = std::move(done)](const result<client::cluster_overview>& overview) {
      done(overview ? outcome(top_of(*overview, rows)) : outcome(overview.error()));
    });
  const auto described = command.what == inspection::partition ? std::optional(command.partition) : std::nullopt;
  connection_.submit_inspection(described, [command, done = std::move(done)](result<client::cluster_overview> overview) {
    done(overview ? inspected(command, std::move(*overview)) : outcome(overview.error()));
  });
}

answer command_runner::run(const request& asked) {
  const auto began = std::chrono::steady_clock::now();
  auto given = to_answer(asked, client::wait_for<outcome>([&](auto done) { start(asked, std::move(done)); }), began);
  take(asked, given);
  return given;
}

answer command_runner::refresh_top(const request& asked, const watch_printer& show, const std::function<watch_wish()>& look) {
  constexpr std::chrono::seconds period{2};
  constexpr std::chrono::milliseconds look_period{50};
  for (bool is_first = true;; is_first = false) {
    auto given = run(asked);
    auto* top = std::get_if<top_answer>(&given.what);
    // Nodes under heavy load may miss a turn.
    if (top == nullptr && (is_first || std::get<error>(given.what).code != errc::unavailable)) return given;
    if (top != nullptr) top->is_redrawn = true;
    if (winsize size{}; top != nullptr && ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row != 0)
      fit_to_screen(*top, size.ws_row);
    if (!show({given})) return given;
    for (const auto until = std::chrono::steady_clock::now() + period; std::chrono::steady_clock::now() < until;) {
      if (look() != watch_wish::go_on) return given;
      std::this_thread::sleep_for(look_period);
    }
  }
}

bool is_refreshed(const request& asked) {
  const auto* command = std::get_if<operator_command>(&asked);
  return command != nullptr && command->what == inspection::top && !command->is_once;
}

answer command_runner::watch(const request& asked, const watch_printer& show, const std::function<watch_wish()>& look) {
  if (is_refreshed(asked)) return refresh_top(asked, show, look);
  // It would hold the transaction's locks for as long as it runs.
  if (has_transaction()) return to_answer(asked, not_in_transaction(std::get<kv::statement>(asked).op_name), std::chrono::steady_clock::now());
  return run_watch(connection_, asked, show, look, notice_, context_.is_connected);
}

bool is_write(const request& asked) {
  if (const auto* order = std::get_if<access_order>(&asked)) return order->view == access_view::change;
  const auto* statement = std::get_if<kv::statement>(&asked);
  if (statement == nullptr) return false;
  return std::visit(
      [](const auto& what) {
        using what_type = std::decay_t<decltype(what)>;
        if constexpr (requires { what_type::row.is_write; })
          return what_type::row.is_write;
        else if constexpr (std::is_same_v<what_type, kv::several_keys_command>)
          return what.is_deletion;
        else if constexpr (std::is_same_v<what_type, kv::undo_command>)
          return what.is_confirmed;
        else if constexpr (std::is_same_v<what_type, kv::script_command>)
          return has_writes(what.script);
        else if constexpr (std::is_same_v<what_type, kv::atomic_command>)
          return has_writes(what.operations);
        else
          return std::is_same_v<what_type, kv::commit_step> || std::is_same_v<what_type, kv::delete_many_command> ||
                 std::is_same_v<what_type, kv::unlock_command> || std::is_same_v<what_type, kv::relock_command> ||
                 std::is_same_v<what_type, kv::end_session_command>;
      },
      statement->what);
}

answer to_answer(const request& asked, outcome what, std::chrono::steady_clock::time_point began) {
  const auto elapsed = std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::steady_clock::now() - began);
  if (const auto* statement = std::get_if<kv::statement>(&asked)) 
    return {statement->op_name, statement->key, std::move(what), elapsed, kv::lock_of(statement->what)};
  if (const auto* order = std::get_if<access_order>(&asked)) return {order->op_name, std::nullopt, std::move(what), elapsed};
  return {std::get<operator_command>(asked).op_name, std::nullopt, std::move(what), elapsed};
}

}  // namespace kahuna::shell
