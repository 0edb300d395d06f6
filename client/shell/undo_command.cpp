#include "client/shell/undo_command.hpp"

#include <algorithm>
#include <memory>
#include <sstream>
#include <utility>
#include <variant>

#include "client/shell/output/value_text.hpp"
#include "core/base/text/moment.hpp"
#include "messages/json/answers.hpp"

namespace kahuna::shell {

namespace {

constexpr std::size_t bytes_of_answer_max = 64 << 20;  // applies only if the number of keys is limited, too
constexpr std::size_t value_bytes_shown = 60;

// Returns a value for display in one line; a long one is cut between characters.
std::string shown_value(const kv::listed_key& key) {
  const auto fields = hash_text(key.value);
  auto text = fields ? std::string_view(*fields) : key.value.view();
  const bool is_cut = text.size() > value_bytes_shown;
  if (is_cut) {
    auto end = value_bytes_shown;
    while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xc0) == 0x80) --end;
    text = text.substr(0, end);
  }
  if (fields) return std::string(text) + (is_cut ? "…" : "");
  return '"' + escape_text(text) + (is_cut ? "…" : "") + '"';
}

std::string expiry_of(const kv::listed_key& key) {
  return key.expires_at_ms == 0 ? "never expires" : "expires " + write_date(key.expires_at_ms);
}

std::string set_at(const kv::listed_key& key) { return "  set " + write_date(unix_ms(key.modified)); }

std::string line_of(const backup::difference& what) {
  const auto key = escape_text(what.key());
  if (!what.present) return "+ " + key + "  " + shown_value(*what.wanted);
  if (!what.wanted) return "- " + key + "  " + shown_value(*what.present) + set_at(*what.present);
  if (what.wanted->value == what.present->value)
    return "~ " + key + "  " + expiry_of(*what.present) + " → " + expiry_of(*what.wanted) + set_at(*what.present);
  return "~ " + key + "  " + shown_value(*what.present) + " → " + shown_value(*what.wanted) + set_at(*what.present);
}

json::value item_of(const backup::difference& what) {
  json::value row;
  json::put_bytes(row, "key", what.key());
  row["change"] = !what.wanted ? "delete" : what.present ? "replace" : "add";
  if (what.wanted) {
    json::put_bytes(row, "value", what.wanted->value.view());
    json::put_expiry(row, what.wanted->expires_at_ms);
  }
  if (what.present) {
    json::value now;
    json::put_bytes(now, "value", what.present->value.view());
    now["revision"] = what.present->revision;
    json::put_expiry(now, what.present->expires_at_ms);
    row["now"] = std::move(now);
  }
  return row;
}

change_limits limits_of(const kv::undo_command& wanted, result_meter* meter) {
  change_limits limits{wanted.keys_max, wanted.keys_max != 0 ? bytes_of_answer_max : 0, meter, {}, wanted.if_absent};
  for (const auto& key : wanted.excepted) limits.excepted.push_back({kv::watched_kind::key, key});
  for (const auto& prefix : wanted.excepted_prefixes) limits.excepted.push_back({kv::watched_kind::prefix, prefix});
  return limits;
}

// Such an exception is probably mistyped, and the keys that it was to protect would be overwritten.
error matches_nothing(const key_selection& exception) {
  const auto name = '"' + escape_text(exception.name) + '"';
  return {errc::invalid_argument,
          exception.kind == kv::watched_kind::key
              ? "none of the compared keys is " + name +
                    ", so nothing was changed; name a whole key after except, or write: except prefix PREFIX"
              : "none of the compared keys starts with " + name + ", so nothing was changed; correct the prefix, or omit it"};
}

}  // namespace

outcome undo(client::client& connection, const kv::undo_command& wanted, result_meter* meter) {
  const key_selection range{wanted.kind, wanted.name, wanted.space};
  const auto limits = limits_of(wanted, meter);
  const bool was_shown = wanted.plan != nullptr || wanted.shown != timestamp{};
  const auto compare = [&](timestamp compared_at) { return plan_undo(connection, range, wanted.as_of, compared_at, limits); };
  auto plan = wanted.plan;
  if (plan == nullptr) {
    auto compared = compare(wanted.shown);
    if (!compared) return compared.error();
    if (compared->idle_exception) return matches_nothing(*compared->idle_exception);
    plan = std::make_shared<const change_plan>(std::move(*compared));
  }
  if (!wanted.is_confirmed || plan->differences.empty()) return undo_answer{plan, false, false};
  for (int count = 0; count < plans_max; ++count) {
    const auto written = write_changes(connection, *plan);
    if (!written) return written.error();
    if (!written->is_stopped) return undo_answer{plan, true};
    auto compared = compare({});
    change_plan next = compared ? std::move(*compared) : change_plan{.range = range};
    follow(next, *plan, *written);
    if (!compared) return error{compared.error().code, compared.error().message + "; " + earlier_writes_of(next)};
    plan = std::make_shared<const change_plan>(std::move(next));
    if (plan->differences.empty()) return undo_answer{plan, plan->written_before.all() != 0, true};
    // The new differences must be shown first.
    if (was_shown) return undo_answer{plan, false, true};
  }
  return too_busy(*plan, ", or leave a key out by adding: except KEY");
}

std::optional<std::string> question_about(const undo_answer& told) {
  if (told.is_written || told.plan->differences.empty()) return std::nullopt;
  const auto transactions = told.plan->differences.transactions();
  const std::string changed = told.plan->written_before.all() == 0
                                  ? "some were changed meanwhile, and nothing was written; "
                                  : "some were changed meanwhile, so the rest was not written; ";
  return (told.has_changed ? changed : "") + "write this" +
         (transactions == 1 ? "" : ", in " + std::to_string(transactions) + " transactions") + "? [y/N] ";
}

request confirmed(const request& asked, const undo_answer& told) {
  auto statement = std::get<kv::statement>(asked);
  auto& command = std::get<kv::undo_command>(statement.what);
  command.is_confirmed = true;
  command.plan = told.plan;
  return statement;
}

std::optional<error> print_lines(std::ostream& out, const change_plan& plan) {
  return plan.differences.for_each([&](const backup::difference& what) { out << line_of(what) << '\n'; });
}

std::string lines_of(const change_plan& plan) {
  std::ostringstream text;
  if (const auto failure = print_lines(text, plan)) text << "… " << failure->message << '\n';
  return text.str();
}

std::optional<error> print_undo(std::ostream& out, answer given, const output_style& style, const json::value& id) {
  auto& told = std::get<undo_answer>(given.what);
  told.is_without_items = true;
  const auto rest = format_answer(given, style, id);
  if (style.format != output_format::json) {
    auto failure = told.is_written ? std::nullopt : print_lines(out, *told.plan);
    out << rest;
    return failure;
  }
  // The items are the last array of the answer.
  const auto end = rest.rfind(']');
  out << std::string_view(rest).substr(0, end);
  const char* separator = "";
  auto failure = told.plan->differences.for_each(
      [&](const backup::difference& what) { out << std::exchange(separator, ",") << json::to_line(item_of(what)); });
  out << std::string_view(rest).substr(end);
  return failure;
}

void put_plan(json::value& object, const undo_answer& told) {
  const auto& plan = *told.plan;
  object["status"] = told.is_written            ? "written"
                     : plan.differences.empty() ? "equal"
                     : told.has_changed         ? "changed"
                                                : "differs";
  object["count"] = plan.differences.size();
  object["restored"] = plan.differences.counts().restored;
  object["changed"] = plan.differences.counts().changed;
  object["deleted"] = plan.differences.counts().deleted;
  object["compared"] = plan.compared;
  if (plan.left_out != 0) object["left_out"] = plan.left_out;
  if (plan.of_sessions != 0) object["sessions"] = plan.of_sessions;
  object["transactions"] = plan.differences.transactions();
  object["to"] = std::to_string(plan.wanted.value);
  // Once the keys are written, `undo` as of this moment reverts this command.
  object["as_of"] = std::to_string((told.is_written ? plan.before_writes() : plan.compared_at).value);
  if (plan.written_before.all() != 0) {
    object["written_before"] = plan.written_before.all();
    object["written_after"] = std::to_string(plan.written_after.value);
  }
  json::value items = json::value::array();
  if (!told.is_without_items)
    if (const auto failure = plan.differences.for_each([&](const backup::difference& what) { items.push_back(item_of(what)); }))
      object["message"] = failure->message;
  object["items"] = std::move(items);
}

}  // namespace kahuna::shell
