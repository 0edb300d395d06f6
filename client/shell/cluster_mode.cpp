#include "client/shell/cluster_mode.hpp"

#include <cstdint>
#include <future>
#include <optional>
#include <utility>
#include <variant>

#include "client/internal/answers.hpp"

namespace kahuna::shell {

result<kv::mode_response> change_mode(const mode_channel& connection, const kv::mode_request& asked) {
  auto answer = client::answer_as<kv::mode_response>(connection.send(asked).get());
  if (answer) return answer;
  return error{answer.error().code, "partition " + std::to_string(asked.partition.value) + ": " + answer.error().message};
}

result<std::vector<kv::mode_response>> set_mode(const mode_channel& connection, const kv::mode_request& asked,
                                                std::uint32_t first) {
  std::vector<std::future<kv::operation_response>> answers;
  for (std::uint32_t number = first; number < connection.partitions; ++number) {
    auto request = asked;
    request.partition = partition_id{number};
    answers.push_back(connection.send(request));
  }
  std::vector<kv::mode_response> modes;
  std::optional<error> failure;
  for (std::uint32_t number = 0; number < answers.size(); ++number) {
    auto answer = client::answer_as<kv::mode_response>(answers[number].get());
    if (answer)
      modes.push_back(*answer);
    else if (!failure)
      failure = error{answer.error().code, "partition " + std::to_string(first + number) + ": " + answer.error().message};
  }
  if (failure && asked.is_change()) failure->message += "; other partitions may have changed: repeat the command";
  if (failure) return *failure;
  return modes;
}

}  // namespace kahuna::shell
