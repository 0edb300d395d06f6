// Lists: GET /v1/keys.
//
// Asks for the next page while the last one is written, so neither long lists nor slow readers cost memory. Only a list
// returned as one object is kept in memory, up to 64 MiB.
#include <memory>
#include <utility>
#include <vector>

#include "client/prefix_reading.hpp"
#include "core/base/text/json_escapes.hpp"
#include "ports/api/list_rows.hpp"
#include "ports/api/services.hpp"
#include "ports/api/tickets.hpp"
#include "ports/common/bucket_pages.hpp"

namespace kahuna::ports::api {

namespace {

constexpr std::size_t object_bytes_max = result_meter::bytes_max;

struct written_rows {
  std::string text{};
  bool has_more = false;
};

struct listing : std::enable_shared_from_this<listing> {
  listing(call_pointer by, list_form wanted)
      : call(std::move(by)), form(wanted), rows(std::move(wanted)), held(call->memory()) {}

  void next() {
    if (call->with().is_gone()) return;
    auto came = [self = shared_from_this()](result<std::vector<kv::listed_key>> keys) {
      if (!keys) return self->fail(keys.error());
      if (keys->empty()) return self->finish();
      self->take(std::move(*keys));
    };
    using batch = result<std::vector<kv::listed_key>>;
    bucket != nullptr ? bucket->next(std::move(came)) : reading->next(call->here<batch>(std::move(came)));
  }

  void take(std::vector<kv::listed_key> keys) {
    std::size_t bytes = 0;
    for (const auto& key : keys) {
      const auto value = form.names_only ? std::string_view() : key.value.view();
      bytes += key.key.size() + value.size() + (value.size() > small_bytes_max ? escape_bytes(value) : 0);
    }
    // The keys, their rows, and the text that joins those.
    if (const auto wanted = body_bytes + (bytes > small_bytes_max ? 3 * bytes : bytes); !held.resize(wanted)) {
      // The meter tells whether a retry is worth while.
      held.force(0);
      return fail(result_meter(call->memory(), 1).reserve(wanted).value_or(no_memory_left()));
    }
    const auto write = [self = shared_from_this(), keys = std::make_shared<std::vector<kv::listed_key>>(std::move(keys))] {
      return self->write(std::exchange(*keys, {}));
    };
    if (bytes <= common::bytes_handled_here) return on_written(write());
    call->thread().work(write, [self = shared_from_this()](written_rows written) { self->on_written(std::move(written)); });
  }

  // Pure, except for `rows`, which has one user at a time.
  written_rows write(const std::vector<kv::listed_key>& keys) {
    written_rows written;
    for (const auto& row : rows.take(keys)) {
      if (is_lines)
        written.text += row + '\n';
      else
        written.text += (written.text.empty() && body.empty() ? "" : ",") + row;
    }
    written.has_more = rows.has_more();
    return written;
  }

  void on_written(written_rows written) {
    body_bytes += is_lines ? 0 : written.text.size();
    held.force(body_bytes);
    if (written.has_more || !is_lines) {
      if (!written.text.empty()) is_lines ? put(std::move(written.text), {}) : body.push_back(std::move(written.text));
      if (written.has_more) return finish();
      if (body_bytes > object_bytes_max)
        return call->answer(
            413, object_of({errc::invalid_argument,
                            "the list is longer than 64 MiB; ask with Accept: application/x-ndjson, or with limit"}));
      return go_on();
    }
    if (written.text.empty()) return go_on();
    put(std::move(written.text), [self = shared_from_this()] { self->go_on(); });
  }

  // Skips the rest of a folder, if there is one.
  void go_on() {
    if (const auto& folder = rows.open_folder(); !folder.empty() && folder != skipped && bucket == nullptr) {
      skipped = folder;
      if (reading->moment() != timestamp{}) options.as_of = reading->moment();
      kv::start_of(options) = options.is_reversed ? folder : past_all_of(folder);
      reading = call->cluster().read_prefix(form.prefix, options);
    }
    next();
  }

  // Kahuna-As-Of lets the caller continue a list that was cut off, or cut by its limit, in the same state.
  fields head_of(std::string media_type) const {
    fields head{{"Content-Type", std::move(media_type)}, {"Vary", "Accept"}};
    const auto moment = bucket != nullptr ? bucket->request().as_of : reading->moment();
    if (moment != timestamp{})
      head.add("Kahuna-As-Of", std::to_string(moment.value));
    else if (bucket != nullptr && bucket->request().space == kv::durability::persistent &&
             bucket->request().view.visible != timestamp{})
      head.add("Kahuna-As-Of", to_ticket(bucket->request().view));
    return head;
  }

  void put(std::string text, std::function<void()> taken) {
    if (!std::exchange(has_begun, true)) call->with().begin(200, head_of("application/x-ndjson"));
    call->with().write(std::move(text), std::move(taken));
  }

  void finish() {
    json::value end;
    end["status"] = "found";
    end["count"] = rows.count();
    if (is_lines) {
      if (rows.has_more()) end["more"] = true;
      put(json::to_line(end) + '\n', {});
      return call->with().end();
    }
    // The items are JSON already.
    auto text = json::to_line(end);
    text.pop_back();
    body.insert(body.begin(), text + ",\"items\":[");
    body.emplace_back(rows.has_more() ? "],\"more\":true}\n" : "]}\n");
    call->with().answer_in_parts(200, head_of("application/json"), std::move(body));
    held.force(0);
  }

  void fail(const error& why) {
    if (!has_begun) return call->fail(why);
    call->note_late_failure(why);
    put(json::to_line(object_of(why)) + '\n', {});
    call->with().end();
  }

  call_pointer call;
  const list_form form;
  list_rows rows;
  client::list_options options;
  bool is_lines = false;
  std::shared_ptr<common::bucket_pages> bucket;     // either this
  std::shared_ptr<client::prefix_reading> reading;  // or this
  std::string skipped;                              // the last folder that was skipped
  std::vector<std::string> body;                    // the items so far, of a list in one object
  std::size_t body_bytes = 0;
  memory_claim held;
  bool has_begun = false;
};

}  // namespace

void serve_list(const call_pointer& call) {
  const bool may_have_view = call->has("bucket") && call->space() == kv::durability::persistent;
  const auto view = may_have_view ? view_in(call->text("as_of")) : std::nullopt;
  const auto as_of = view ? moment{} : call->when("as_of");
  list_form form;
  form.prefix = call->text("prefix");
  form.after = call->text("after");
  const auto before = call->text("before");
  const bool is_reversed = call->flag("reverse");
  form.contains = call->text("contains");
  form.with_folders = call->flag("folders");
  form.with_colons = call->flag("colons");
  form.names_only = call->flag("names");
  form.limit = static_cast<std::uint32_t>(std::min<std::int64_t>(call->number("limit", 1, 0), ~std::uint32_t{0}));
  if (call->has("bucket") && (call->has("prefix") || form.with_folders))
    call->wrong({errc::invalid_argument, "bucket: cannot be combined with prefix or folders"});
  if (form.with_colons && !form.with_folders)
    call->wrong({errc::invalid_argument, "colons: applies only to folders; give both"});
  if (call->is_refused()) return;
  const auto list = std::make_shared<listing>(call, form);
  list->is_lines = call->accepts("application/x-ndjson");
  // One more key shows whether more follow.
  const bool is_each_told = form.contains.empty() && !form.with_folders;
  const auto wanted = is_each_told && form.limit != 0 && form.limit != ~std::uint32_t{0} ? form.limit + 1 : 0;
  if (call->has("bucket")) {
    const kv::get_by_bucket_request first{.bucket = call->text("bucket"),
                                          .space = call->space(),
                                          .after = form.after,
                                          .limit = wanted,
                                          .view = view.value_or(kv::read_view{}),
                                          .as_of = as_of.stamp,
                                          .before = before,
                                          .is_reversed = is_reversed,
                                          .omits_values = form.names_only};
    list->bucket = std::make_shared<common::bucket_pages>(
        [call](kv::operation op, auto done) { call->submit(std::move(op), std::move(done)); }, first);
  } else {
    const bool is_after_folder = form.with_folders && form.after.starts_with(form.prefix) &&
                                 form.after.size() > form.prefix.size() &&
                                 form.separators_in(form.after).find(form.after.back()) != std::string_view::npos;
    list->options = {.space = call->space(),
                     .limit = wanted,
                     .after = is_after_folder ? past_all_of(form.after) : form.after,
                     .as_of = as_of.stamp,
                     .before = before,
                     .is_reversed = is_reversed,
                     .omits_values = form.names_only};
    list->reading = call->cluster().read_prefix(form.prefix, list->options);
  }
  list->next();
}

}  // namespace kahuna::ports::api
