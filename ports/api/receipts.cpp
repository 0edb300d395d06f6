#include "ports/api/receipts.hpp"

#include <algorithm>

#include "core/api/transaction_operation.hpp"
#include "messages/codec/portable_archive.hpp"

namespace kahuna::ports::api {

static_assert(kept_answer_bytes_max + sizeof(receipt) <= kv::receipt_bytes_max);

namespace {

// Counts less than the length as JSON, and stops when that is too long to be kept. A result may have 64 MiB.
bool may_be_kept(const json::value& part, std::size_t& bytes) {
  bytes += part.is_string() ? part.get_ref<const std::string&>().size() : 1;
  if (bytes > kept_answer_bytes_max) return false;
  return !part.is_structured() ||
         std::all_of(part.begin(), part.end(), [&](const json::value& item) { return may_be_kept(item, bytes); });
}

}  // namespace

std::string make_receipt(std::uint64_t request, std::uint64_t run, int status, const json::value& answer) {
  receipt kept{request, run, static_cast<std::uint32_t>(status), {}};
  if (std::size_t bytes = 0; may_be_kept(answer, bytes)) {
    kept.answer = json::to_line(answer);
    if (kept.answer.size() <= kept_answer_bytes_max) return messages::encode(kept);
  }
  json::value shorter;
  for (const auto& [name, field] : answer.items()) {
    if (name == "results")
      shorter["results_omitted"] = true;
    else if (name == "message")
      shorter[name] = "the first try failed, and its message was too long to be kept";
    else
      shorter[name] = field;
  }
  kept.answer = json::to_line(shorter);
  return messages::encode(kept);
}

result<receipt> receipt_in(std::string_view bytes) {
  auto kept = messages::decode<receipt>(bytes);
  // A program of the C++ library may have used the same identity, with a receipt of its own.
  if (kept && kept->status >= 200 && kept->status < 600 && json::value::parse(kept->answer, nullptr, false).is_object())
    return kept;
  return error{errc::internal, "the answer to the first try can't be read; read the keys to learn the outcome"};
}

}  // namespace kahuna::ports::api
