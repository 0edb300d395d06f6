// The original's calls about one key, in a transaction or not.
#include <utility>

#include "core/base/memory_claim.hpp"
#include "ports/original/outcomes.hpp"
#include "ports/original/services.hpp"

namespace kahuna::ports::original {

namespace {

write_answer written(key_outcome type, std::int64_t revision, timestamp modified) {
  return {{type}, revision, stamp_of(modified)};
}

template <class Response>
write_answer changed(const Response& told, key_outcome type) {
  return told.is_done() ? written(type, told.revision, told.modified) : written(key_outcome::not_found, 0, {});
}

// Converts a get_response or exists_response to the original's answer.
template <class Answer, class Response>
Answer found(const Response& told, key_outcome type) {
  Answer answer;
  answer.type = told.is_found ? type : key_outcome::not_found;
  if (!told.is_found) return answer;
  answer.revision = told.revision;
  answer.expires = stamp_of_ms(told.expires_at_ms);
  answer.modified = stamp_of(told.modified);
  answer.state = state_set;
  return answer;
}

kv::get_request reading(const get_request& asked) {
  kv::get_request get{.key = asked.key.value, .space = space_of(asked.space)};
  const auto revision = asked.revision.value_or(0);
  if (revision > newest_revision)
    get.at_revision = revision;
  else
    get.as_of = moment_of(asked.as_of);
  return get;
}

// As ask(), but in the transaction that the request names, if any.
template <class Request, class Answer, class Operation, class Then>
void ask_for(const backend_pointer& cluster, const Request& asked, Operation op, const answered<Answer>& done, Then then) {
  if (asked.transaction == stamp{}) return ask(cluster, std::move(op), done, std::move(then));
  operation_id operation{};
  if constexpr (requires { asked.operation; }) operation = asked.operation;
  submit_step(cluster, asked.transaction, std::move(op), operation,
              [cluster, take = answering_errors<typename Operation::response_type>(done, std::move(then))](
                  kv::operation_response response) {
                // Only reads have large answers, and they can be repeated.
                const auto bytes = kv::payload_bytes(response);
                if (auto why = bytes > small_bytes_max ? cluster->reserve(2 * bytes) : std::nullopt) response = std::move(*why);
                take(std::move(response));
              });
}

}  // namespace

// The original's null is stored as an empty value.
void serve_set(const backend_pointer& cluster, set_request asked, answered<write_answer> done) {
  if (auto why = refusal_of<write_answer>(asked)) return done(std::move(*why));
  kv::set_request set{
      .key = std::move(asked.key.value), .value = std::move(asked.value).value_or(""), .space = space_of(asked.space)};
  set.if_absent = (asked.flags & if_absent) != 0;
  set.if_present = (asked.flags & if_present) != 0;
  if ((asked.flags & if_value) != 0) set.if_value = shared_bytes(std::move(asked.compared_value).value_or(""));
  if ((asked.flags & if_revision) != 0) set.if_revision = asked.compared_revision;
  set.expires = std::chrono::milliseconds(asked.expires_ms);
  ask_for(cluster, asked, std::move(set), done, [done](const kv::set_response& told) {
    done(written(told.is_set ? key_outcome::set : key_outcome::not_set, told.revision, told.modified));
  });
}

void serve_extend(const backend_pointer& cluster, extend_request asked, answered<write_answer> done) {
  if (auto why = refusal_of<write_answer>(asked)) return done(std::move(*why));
  kv::extend_request extend{.key = std::move(asked.key.value),
                            .space = space_of(asked.space),
                            .expires = std::chrono::milliseconds(asked.expires_ms)};
  ask_for(cluster, asked, std::move(extend), done,
          [done](const kv::extend_response& told) { done(changed(told, key_outcome::extended)); });
}

void serve_delete(const backend_pointer& cluster, delete_request asked, answered<write_answer> done) {
  if (auto why = refusal_of<write_answer>(asked)) return done(std::move(*why));
  kv::delete_request erase{.key = std::move(asked.key.value), .space = space_of(asked.space)};
  ask_for(cluster, asked, std::move(erase), done,
          [done](const kv::delete_response& told) { done(changed(told, key_outcome::deleted)); });
}

void serve_get(const backend_pointer& cluster, get_request asked, answered<get_answer> done) {
  if (auto why = refusal_of<get_answer>(asked)) return done(std::move(*why));
  ask_for(cluster, asked, reading(asked), done, [done](const kv::get_response& told) {
    auto answer = found<get_answer>(told, key_outcome::got);
    if (told.is_found) answer.value = told.value.str();
    done(std::move(answer));
  });
}

void serve_exists(const backend_pointer& cluster, get_request asked, answered<exists_answer> done) {
  if (auto why = refusal_of<exists_answer>(asked)) return done(std::move(*why));
  const auto get = reading(asked);
  const auto answer = [done](const auto& told) { done(found<exists_answer>(told, key_outcome::exists)); };
  if (get.at_revision) return ask_for(cluster, asked, get, done, answer);
  ask_for(cluster, asked, kv::exists_request{get.key, get.space, get.as_of}, done, answer);
}

}  // namespace kahuna::ports::original
