// Runs a script: POST /v1/script.
#include <utility>

#include "client/shell/whole_transaction.hpp"
#include "messages/json/transactions.hpp"
#include "ports/api/script_request.hpp"
#include "ports/api/services.hpp"

namespace kahuna::ports::api {

namespace {

void answer_script(call& call, const kv::script_step& script, kv::script_response response) {
  if (const auto why = shell::count_results(*call.meter(), script, response)) return call.fail(*why);
  const auto status = response.is_done() ? 200 : json::error_of(response) ? 400 : 412;
  call.make_answer(status, [response = std::move(response)] {
    json::value object;
    json::put_answer(object, response);
    return object;
  });
}

}  // namespace

void serve_script(const call_pointer& call) {
  if (call->is_refused()) return;
  call->read_body(read_script_request, [call](const kv::script_step& script) {
    call->run_script(script, [call, script](result<kv::script_response> response) {
      response ? answer_script(*call, script, std::move(*response)) : call->fail(response.error());
    });
  });
}

}  // namespace kahuna::ports::api
