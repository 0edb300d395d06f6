// Paths that do the same as commands of the shell: POST /v1/command, GET /v1/history/KEY and GET /v1/status.
#include <algorithm>
#include <utility>

#include "client/shell/key_history.hpp"
#include "client/shell/output/output.hpp"
#include "client/shell/output/overview_report.hpp"
#include "client/shell/single_command.hpp"
#include "ports/api/answers.hpp"
#include "ports/api/services.hpp"

namespace kahuna::ports::api {

namespace {

// The longest list that a command without a limit returns; the paths for lists have no such bound.
constexpr std::uint32_t keys_of_command_max = 100'000;
constexpr std::int64_t changes_max = 100'000;  // in an answer about a key's history

}  // namespace

void serve_history(const call_pointer& call) {
  kv::history_command wanted{call->rest()};
  wanted.limit = static_cast<std::uint32_t>(std::min(call->number("limit", 1, wanted.limit), changes_max));
  if (call->has("before")) wanted.before = call->number("before", 0, 0);
  wanted.space = call->space();
  if (call->is_refused()) return;
  // Blocks until the answers come, so it needs a worker.
  call->thread().work(
      [call, wanted, meter = call->meter()] { return shell::read_history(call->cluster(), wanted, meter.get()); },
      [call](shell::outcome told) { answer_outcome(call, call->rest(), std::move(told)); });
}

void serve_command(const call_pointer& call) {
  if (call->identity() && call->identity()->tries > 1)
    call->wrong({errc::invalid_argument,
                 "Kahuna-Request: a repeated command would run twice; find out whether it has run, and send it as a new one"});
  if (call->is_refused()) return;
  const shell::single_command_options options{
      .self = call->user(), .keys_max = keys_of_command_max, .is_read_only = call->flag("read_only"), .meter = call->meter()};
  const auto answer = [call, is_text = call->accepts("text/plain")](const shell::command_reply& reply) {
    // Some commands answer on their own thread.
    call->thread().post([call, is_text, reply = std::make_shared<const shell::command_reply>(reply)] {
      const auto failure = reply->given.failure();
      fields head{{"Content-Type", is_text ? "text/plain; charset=utf-8" : "application/json"}};
      if (failure) common::add_retry_after(head, common::pause_for(*failure));
      const auto write = [reply, is_text] { return is_text ? reply->text() : json::to_line(reply->json()) + '\n'; };
      const auto send = [call, head, status = failure ? status_of(failure->code) : 200](std::string body) {
        call->with().answer(status, head, std::move(body));
      };
      call->has_long_result() ? call->thread().work(write, send) : send(write());
    });
  };
  const bool is_long = call->asked().body.size() > common::bytes_handled_here;
  const auto run = [call, options, answer, text = std::make_shared<const std::string>(call->with().take_body())] {
    shell::submit_command(call->cluster(), *text, options, answer);
    return true;
  };
  if (is_long) return call->thread().work(run, [](bool) {});
  run();
}

void serve_status(const call_pointer& call) {
  using overview = result<client::cluster_overview>;
  const bool has_activity = call->flag("activity");
  if (call->is_refused()) return;
  const auto answer = call->here<overview>([call, has_activity](const overview& seen) {
    if (!seen) return call->fail(seen.error());
    auto object = json_of_outcome(shell::status_answer{*seen});
    auto cluster = json_of_outcome(shell::cluster_answer{*seen});
    cluster.erase("status");
    auto& members = cluster["members"];
    for (std::size_t i = 0; i < seen->members.size() && i < members.size(); ++i) {
      const auto& member = seen->members[i];
      if (!member.http_address.empty()) members[i]["http"] = member.http_address;
      members[i]["reads"] = member.answered.reads;
      members[i]["writes"] = member.answered.writes;
      members[i]["errors"] = member.answered.errors;
    }
    object["cluster"] = std::move(cluster);
    shell::put_status_lines(object, *seen);
    if (has_activity) shell::put_activity(object, *seen);
    call->answer(200, object);
  });
  has_activity ? call->cluster().submit_activity_inspection(answer) : call->cluster().submit_inspection(std::nullopt, answer);
}

}  // namespace kahuna::ports::api
