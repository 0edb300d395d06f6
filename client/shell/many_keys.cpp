#include "client/shell/many_keys.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "client/many_deletions.hpp"
#include "core/redis/folders.hpp"
#include "core/routing/partition_map.hpp"

namespace kahuna::shell {

namespace {

using batch = result<std::vector<kv::listed_key>>;

struct names_reading : std::enable_shared_from_this<names_reading> {
  std::shared_ptr<client::prefix_reading> reading;
  kv::list_command wanted;
  std::function<void(outcome)> done;
  client::key_list names;
  std::shared_ptr<result_meter> meter;
  std::map<std::string, bucket_size, std::less<>> buckets;
  std::map<std::string, bucket_size, std::less<>> folders;
  std::uint64_t count = 0;

  void go_on() {
    reading->next([self = shared_from_this()](batch found) { self->take(std::move(found)); });
  }

  void take(batch found) {
    if (!found) return done(found.error());
    if (found->empty()) return done(answer());
    for (auto& item : *found) {
      ++count;
      if (wanted.content == kv::list_content::buckets)
        if (auto why = note_bucket(item)) return done(std::move(*why));
      if (wanted.content != kv::list_content::keys) continue;
      if (wanted.limit != 0 && names.items.size() == wanted.limit) {
        names.has_more = true;
        return done(answer());
      }
      if (auto why = count_row(item.key)) return done(std::move(*why));
      item.value = shared_bytes();
      names.items.push_back(std::move(item));
    }
    go_on();
  }

  std::optional<error> count_row(std::string_view name) const { return meter != nullptr ? meter->add(name, {}) : std::nullopt; }

  std::optional<error> note_bucket(const kv::listed_key& key) {
    const auto name = routing::bucket_of(key.key);
    if (const auto folder = name.empty() ? redis::top_folder_of(key.key) : std::string_view(); !folder.empty())
      if (auto why = note_in(folders, folder, key)) return why;
    return note_in(buckets, name, key);
  }

  std::optional<error> note_in(decltype(buckets)& sizes, std::string_view name, const kv::listed_key& key) const {
    auto known = sizes.find(name);
    if (known == sizes.end()) {
      if (auto why = count_row(name)) return why;
      known = sizes.emplace(name, bucket_size{}).first;
    }
    ++known->second.keys;
    known->second.bytes += key.key.size() + key.value_bytes();
    return std::nullopt;
  }

  outcome answer() {
    if (wanted.content == kv::list_content::keys) return names_answer{std::move(names)};
    if (wanted.content == kv::list_content::count) return count_answer{count};
    buckets_answer found;
    found.folders.assign(folders.begin(), folders.end());
    for (auto& [name, size] : buckets) {
      if (name.empty())
        found.in_none = size;
      else
        found.buckets.emplace_back(name, size);
    }
    return found;
  }
};

struct several_operations : std::enable_shared_from_this<several_operations> {
  several_operations(key_requester by, kv::several_keys_command what, std::size_t most, std::function<void(outcome)> told)
      : ask(std::move(by)), wanted(std::move(what)), at_once(most), done(std::move(told)), got(wanted.keys.size()) {}

  key_requester ask;
  kv::several_keys_command wanted;
  std::size_t at_once;
  std::function<void(outcome)> done;
  std::shared_ptr<result_meter> meter;

  std::recursive_mutex mutex;
  std::vector<kv::get_response> got;
  std::size_t next = 0;
  std::size_t under_way = 0;
  client::deletion_tally all;

  void go_on() {
    const std::lock_guard guard(mutex);
    while (next < wanted.keys.size() && under_way < at_once && !all.failure) {
      const auto place = next++;
      ++under_way;
      const auto& key = wanted.keys[place];
      const auto operation = wanted.is_deletion
                                 ? kv::operation(kv::delete_request{.key = key, .space = wanted.space})
                                 : kv::operation(kv::get_request{.key = key, .space = wanted.space, .as_of = wanted.as_of});
      ask(operation,
          [self = shared_from_this(), place](kv::operation_response response) { self->take(place, std::move(response)); });
    }
    if (under_way != 0 || (next < wanted.keys.size() && !all.failure) || !done) return;
    std::exchange(done, nullptr)(answer());
  }

  void take(std::size_t place, kv::operation_response response) {
    const std::lock_guard guard(mutex);
    --under_way;
    all.take(response);
    if (auto* found = std::get_if<kv::get_response>(&response); found != nullptr && !all.failure) {
      if (meter != nullptr) all.failure = meter->add({}, found->value.view());
      got[place] = std::move(*found);
    }
    go_on();
  }

  outcome answer() {
    if (all.failure) return wanted.is_deletion ? all.outcome().error() : *all.failure;
    if (wanted.is_deletion) return delete_many_answer{all.deleted, wanted.keys.size() - all.deleted};
    several_answer values;
    for (std::size_t i = 0; i < got.size(); ++i) values.keys.emplace_back(std::move(wanted.keys[i]), std::move(got[i]));
    return values;
  }
};

}  // namespace

void start_several(key_requester ask, const kv::several_keys_command& wanted, std::size_t at_once,
                   std::function<void(outcome)> done, std::shared_ptr<result_meter> meter) {
  if (meter != nullptr)
    for (const auto& key : wanted.keys)
      if (auto why = meter->add(key, {})) return done(std::move(*why));
  const auto several = std::make_shared<several_operations>(std::move(ask), wanted, at_once, std::move(done));
  several->meter = std::move(meter);
  several->go_on();
}

const kv::delete_many_command* unconfirmed_deletion(const request& asked) {
  const auto* many = command_of<kv::delete_many_command>(asked);
  return many != nullptr && !many->is_confirmed ? many : nullptr;
}

std::string range_of(const kv::delete_many_command& wanted, bool is_one) {
  if (!wanted.is_bucket && wanted.prefix_or_bucket.empty()) return {};
  return (wanted.is_bucket ? " of the bucket "
          : is_one         ? " that starts with "
                           : " that start with ") +
         escape_text(wanted.prefix_or_bucket);
}

error not_confirmed(const kv::delete_many_command& wanted) {
  return {errc::invalid_argument,
          "this deletes all keys" + range_of(wanted, false) + "; write yes at the end of the command to do it"};
}

void start_names(client::client& connection, const kv::list_command& wanted, std::function<void(outcome)> done,
                 std::shared_ptr<result_meter> meter) {
  const auto names = std::make_shared<names_reading>();
  names->meter = std::move(meter);
  const auto is_now = wanted.as_of == timestamp{};
  // One more key shows whether more follow.
  const auto limit = wanted.limit == 0 ? 0 : wanted.limit + 1;
  names->reading = connection.read_prefix(wanted.prefix_or_bucket, {.space = wanted.space,
                                                                    .limit = limit,
                                                                    .after = wanted.after,
                                                                    .as_of = wanted.as_of,
                                                                    .is_as_of_now = is_now,
                                                                    .before = wanted.before,
                                                                    .is_reversed = wanted.is_reversed,
                                                                    .omits_values = true,
                                                                    .resumes = true});
  names->wanted = wanted;
  names->done = std::move(done);
  names->go_on();
}

void start_delete_many(client::client& connection, const kv::delete_many_command& wanted, std::function<void(outcome)> done) {
  const auto kind = wanted.is_bucket ? client::list_kind::bucket : client::list_kind::scan;
  client::submit_deletions(connection, {kind, wanted.prefix_or_bucket, {.space = wanted.space}},
                           [done = std::move(done)](const result<std::uint64_t>& deleted) {
                             done(deleted ? outcome(delete_many_answer{*deleted}) : outcome(deleted.error()));
                           });
}

}  // namespace kahuna::shell
