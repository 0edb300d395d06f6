#include "cli/shell/undo_command.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "cli/shell/language/moment.hpp"
#include "messages/json/answers.hpp"

namespace kahuna::cli {

namespace {

constexpr std::size_t bytes_of_answer_max = 64 << 20;  // applies only if the number of keys is limited, too
constexpr std::size_t value_bytes_shown = 60;

// Returns a value for display in one line; a long one is cut between characters.
std::string shown(const kv::listed_key& key) {
  auto text = key.value.view();
  const bool is_cut = text.size() > value_bytes_shown;
  if (is_cut) {
    auto end = value_bytes_shown;
    while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xc0) == 0x80) --end;
    text = text.substr(0, end);
  }
  return '"' + escape_text(text) + (is_cut ? "…" : "") + '"';
}

std::string expiry_of(const kv::listed_key& key) {
  return key.expires_at_ms == 0 ? "never expires" : "expires " + write_date(key.expires_at_ms);
}

std::string set_at(const kv::listed_key& key) { return "  set " + write_date(unix_ms(key.modified)); }

}  // namespace

outcome undo(client::client& connection, const kv::undo_command& wanted, result_meter* meter) {
  const key_selection range{wanted.kind, wanted.name, wanted.space};
  const change_limits limits{wanted.keys_max, wanted.keys_max != 0 ? bytes_of_answer_max : 0, meter};
  const bool was_shown = wanted.plan != nullptr || wanted.shown != timestamp{};
  const auto compare = [&](timestamp compared_at) {
    auto compared = plan_undo(connection, range, wanted.as_of, compared_at, limits);
    if (compared)
      std::erase_if(compared->differences, [&](const backup::difference& what) {
        return std::find(wanted.excepted.begin(), wanted.excepted.end(), what.key()) != wanted.excepted.end();
      });
    return compared;
  };
  auto plan = wanted.plan;
  if (plan == nullptr) {
    auto compared = compare(wanted.shown);
    if (!compared) return compared.error();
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
    if (plan->differences.empty()) return undo_answer{plan, plan->written_before != 0, true};
    // The new differences must be shown first.
    if (was_shown) return undo_answer{plan, false, true};
  }
  return too_busy(*plan, ", or leave a key out by adding: except KEY");
}

std::optional<std::string> question_about(const undo_answer& told) {
  if (told.is_written || told.plan->differences.empty()) return std::nullopt;
  const auto transactions = transactions_for(*told.plan);
  const std::string changed = told.plan->written_before == 0 ? "some were changed meanwhile, and nothing was written; "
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

std::string lines_of(const change_plan& plan) {
  std::string text;
  for (const auto& what : plan.differences) {
    const auto key = escape_text(what.key());
    if (!what.present) {
      text += "+ " + key + "  " + shown(*what.wanted);
    } else if (!what.wanted) {
      text += "- " + key + "  " + shown(*what.present) + set_at(*what.present);
    } else if (what.wanted->value == what.present->value) {
      text += "~ " + key + "  " + expiry_of(*what.present) + " → " + expiry_of(*what.wanted) + set_at(*what.present);
    } else {
      text += "~ " + key + "  " + shown(*what.present) + " → " + shown(*what.wanted) + set_at(*what.present);
    }
    text += '\n';
  }
  return text;
}

void put_plan(json::value& object, const undo_answer& told) {
  const auto& plan = *told.plan;
  object["status"] = told.is_written            ? "written"
                     : plan.differences.empty() ? "equal"
                     : told.has_changed         ? "changed"
                                                : "differs";
  object["count"] = plan.differences.size();
  object["compared"] = plan.compared;
  if (plan.of_sessions != 0) object["sessions"] = plan.of_sessions;
  object["transactions"] = transactions_for(plan);
  object["to"] = std::to_string(plan.wanted.value);
  // Once the keys are written, `undo` as of this moment reverts this command.
  object["as_of"] = std::to_string((told.is_written ? plan.before_writes() : plan.compared_at).value);
  if (plan.written_before != 0) {
    object["written_before"] = plan.written_before;
    object["written_after"] = std::to_string(plan.written_after.value);
  }
  json::value items = json::value::array();
  for (const auto& what : plan.differences) {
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
    items.push_back(std::move(row));
  }
  object["items"] = std::move(items);
}

}  // namespace kahuna::cli
