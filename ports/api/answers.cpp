#include "ports/api/answers.hpp"

#include <utility>

namespace kahuna::ports::api {

json::value json_of_outcome(shell::outcome what, std::optional<std::string> key, std::optional<std::string> lock) {
  shell::answer answer;
  answer.key = std::move(key);
  answer.what = std::move(what);
  answer.lock = std::move(lock);
  auto object = shell::json_of(answer);
  object.erase("op");
  object.erase("elapsed_ms");
  return object;
}

void answer_outcome(const call_pointer& call, std::optional<std::string> key, shell::outcome what) {
  if (const auto* why = std::get_if<error>(&what)) return call->fail(*why);
  call->make_answer(200, [what = std::move(what), key = std::move(key)]() mutable {
    return json_of_outcome(std::move(what), std::move(key));
  });
}

}  // namespace kahuna::ports::api
