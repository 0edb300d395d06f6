#include "core/access/access_core.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "core/access/secret_uses.hpp"
#include "core/api/validation.hpp"

namespace kahuna::access {

namespace {

constexpr std::size_t verifier_bytes_max = 64;   // of each of its parts
constexpr std::uint32_t verifier_cost_max = 20;  // 1 GiB of memory for each login
constexpr std::size_t bytes_kept_free = 1024;    // so that commands that take rights away always fit
// A node with a fast clock, or one that has not heard of a logout yet, may have renewed the token so much later.
constexpr std::uint64_t renewal_slack_ms = 3'600'000;

using refusal = std::optional<error>;

error wrong_command(std::string message) { return {errc::invalid_argument, std::move(message)}; }

template <class Named>
auto place_of(std::vector<Named>& all, std::string_view name) {
  return std::lower_bound(all.begin(), all.end(), name, [](const Named& one, std::string_view n) { return one.name < n; });
}

template <class Named>
Named* find_in(std::vector<Named>& all, std::string_view name) {
  const auto place = place_of(all, name);
  return place != all.end() && place->name == name ? &*place : nullptr;
}

template <class T>
void insert_sorted(std::vector<T>& all, T added) {
  const auto place = std::lower_bound(all.begin(), all.end(), added);
  if (place == all.end() || *place != added) all.insert(place, std::move(added));
}

template <class T>
void erase_sorted(std::vector<T>& all, const T& gone) {
  const auto [first, last] = std::equal_range(all.begin(), all.end(), gone);
  all.erase(first, last);
}

// Rounded down, as certificates have whole seconds: accepts one that is made right after a revocation.
std::uint64_t certificates_since(std::uint64_t now_ms, std::uint64_t before) { return std::max(now_ms / 1000 * 1000, before); }

refusal check_name(std::string_view name, const std::string& whose) {
  if (is_access_name(name)) return std::nullopt;
  return wrong_command(whose + " name is 1 to 64 lower-case letters, digits, '-', '_' or '.', not " + word_of(name));
}

refusal check_login(const std::optional<verifier>& login) {
  if (!login) return std::nullopt;
  const auto fits = [](const std::string& part) { return !part.empty() && part.size() <= verifier_bytes_max; };
  if (fits(login->salt) && fits(login->stored_key) && fits(login->server_key) && login->cost <= verifier_cost_max)
    return std::nullopt;
  return wrong_command("the password's verifier is incomplete: set the password with kahuna-cli or the client library");
}

bool can_coexist(const std::optional<verifier>& one, const verifier& other) {
  return one && one->cost == 0 && other.cost == 0 && one->salt == other.salt;
}

void drop_old_secret(user& of) {
  of.old_secret.reset();
  of.old_secret_since_ms = 0;
}

// Returns the time under which sessions know this password or secret; nullopt: the user does not have it.
std::optional<std::uint64_t> since_ms_of(const user* known, const std::optional<verifier>& login) {
  if (known != nullptr && known->login == login) return known->login_since_ms;
  if (known != nullptr && login && known->old_secret == login) return known->old_secret_since_ms;
  return std::nullopt;
}

// Returns the grant as stored: an empty prefix becomes all keys.
result<grant> checked(grant given) {
  if (given.what != right::read && given.what != right::write) {
    if (given.kind == range_kind::everything && given.name.empty()) return given;
    return wrong_command(std::string(text_of(given.what)) + " is for the whole cluster: leave out \"on " + word_of(given.name) +
                         '"');
  }
  if (given.kind == range_kind::prefix && given.name.empty()) given.kind = range_kind::everything;
  if (given.kind == range_kind::everything) {
    if (given.name.empty()) return given;
    return wrong_command("a right on all keys has no name: leave out " + word_of(given.name));
  }
  const auto* kind = given.kind == range_kind::key ? "key" : given.kind == range_kind::bucket ? "bucket" : "prefix";
  if (auto why = kv::validate_name(given.name, kind)) return std::move(*why);
  return given;
}

// Whether only some keys of the bucket have the prefix: of bucket a, a/bc has prefix a/b.
bool is_crossing(const grant& bucket, const grant& prefix) {
  if (bucket.what != prefix.what || bucket.kind != range_kind::bucket || prefix.kind != range_kind::prefix) return false;
  return prefix.name.starts_with(bucket.name) && prefix.name.rfind('/') == bucket.name.size();
}

// A command without effect leaves the record unchanged.
struct change {
  access_record& record;
  const std::uint64_t now_ms;

  // Requires a name other than the administrator's.
  result<user*> existing_user(const std::string& name) {
    if (auto* found = find_in(record.users, name)) return found;
    if (find_role(record, name) != nullptr) return wrong_command(name + " is a role: name a user");
    return wrong_command("there is no user " + word_of(name) + ": see \"user list\", or add one with \"user add NAME\"");
  }

  // `name`: a user or a role.
  result<std::vector<grant>*> grants_of(const std::string& name) {
    if (name == administrator) return wrong_command("admin always has all rights: there is nothing to grant or to revoke");
    if (auto* found = find_in(record.users, name)) return &found->grants;
    if (auto* found = find_in(record.roles, name)) return &found->grants;
    return wrong_command("there is no user or role " + word_of(name) + ": add one with \"user add NAME\" or \"role add NAME\"");
  }

  refusal operator()(const add_user& what) {
    if (what.name == administrator) return wrong_command("admin exists already, and logs in by certificate only");
    if (auto why = check_name(what.name, "a user's")) return why;
    if (auto why = check_login(what.login)) return why;
    if (find_role(record, what.name) != nullptr)
      return wrong_command("there is a role " + what.name + ": give the user another name");
    if (const auto* known = find_user(record, what.name)) {
      if (!what.login || known->login == what.login) return std::nullopt;
      return wrong_command("there is a user " + what.name + " already: \"user password " + what.name + "\" or \"user secret " +
                           what.name + "\" sets another login");
    }
    user added;
    added.name = what.name;
    added.login = what.login;
    added.certificates_since_ms = record.forgotten_until_ms;
    if (what.login) added.login_since_ms = now_ms;
    const auto gone =
        std::find_if(record.former.begin(), record.former.end(), [&](const former_user& f) { return f.name == what.name; });
    if (gone != record.former.end()) {
      // Ends transactions of the former user of this name.
      added.lost_at_ms = std::max(gone->removed_at_ms, now_ms);
      added.certificates_since_ms = certificates_since(gone->removed_at_ms, 0);
      record.former.erase(gone);
    }
    record.users.insert(place_of(record.users, what.name), std::move(added));
    return std::nullopt;
  }

  refusal operator()(const remove_user& what) {
    if (what.name == administrator)
      return wrong_command("admin can't be removed; if the certificate was stolen: \"user revoke-certificates admin\"");
    const auto was_removed = [&](const former_user& f) { return f.name == what.name; };
    if (std::any_of(record.former.begin(), record.former.end(), was_removed)) return std::nullopt;
    const auto found = existing_user(what.name);
    if (!found) return found.error();
    record.former.push_back({what.name, std::max(now_ms, (*found)->certificates_since_ms)});
    record.users.erase(place_of(record.users, what.name));
    if (record.former.size() > former_users_max) {
      record.forgotten_until_ms = std::max(record.forgotten_until_ms, record.former.front().removed_at_ms);
      record.former.erase(record.former.begin());
    }
    return std::nullopt;
  }

  refusal operator()(const set_login& what) {
    if (what.name == administrator) {
      if (!what.login) return std::nullopt;
      return wrong_command("admin logs in by certificate only: add a user with a password, and \"grant admin to\" that one");
    }
    if (auto why = check_login(what.login)) return why;
    const auto found = existing_user(what.name);
    if (!found) return found.error();
    auto& changed = **found;
    if (changed.login == what.login) return std::nullopt;
    begin_login(changed, what.login);
    drop_old_secret(changed);
    return std::nullopt;
  }

  void begin_login(user& of, const std::optional<verifier>& login) const {
    of.login = login;
    of.login_since_ms = std::max({now_ms, of.login_since_ms + 1, of.old_secret_since_ms + 1});
  }

  result<user*> user_with_secret(const std::string& name) {
    if (name == administrator) return wrong_command("admin logs in by certificate only: name a user with a secret");
    auto found = existing_user(name);
    if (!found || has_secret(**found)) return found;
    return wrong_command(name + " has no secret: \"user secret " + name + "\" sets one, in place of any password");
  }

  refusal operator()(const add_secret& what) {
    if (auto why = check_login(what.login)) return why;
    const auto found = user_with_secret(what.name);
    if (!found) return found.error();
    auto& changed = **found;
    if (since_ms_of(&changed, what.login)) return std::nullopt;
    if (changed.old_secret)
      return wrong_command(what.name + " has two secrets already: end the unused one with \"user revoke-secret " + what.name +
                           " old\" or \"user revoke-secret " + what.name + " new\"");
    if (!can_coexist(changed.login, what.login))
      return wrong_command("the secret of " + what.name + " was replaced meanwhile: repeat the command");
    changed.old_secret = changed.login;
    const auto old_since_ms = changed.login_since_ms;
    begin_login(changed, what.login);
    changed.old_secret_since_ms = old_since_ms;
    return std::nullopt;
  }

  refusal operator()(const revoke_secret& what) {
    const auto found = user_with_secret(what.name);
    if (!found) return found.error();
    auto& changed = **found;
    if (changed.old_secret && !what.is_old) {
      changed.login = changed.old_secret;
      // The revoked time stays known, so that no later secret gets it and revives its sessions.
      std::swap(changed.login_since_ms, changed.old_secret_since_ms);
    }
    changed.old_secret.reset();
    return std::nullopt;
  }

  // A record that is half full keeps no list, so that a logout always fits.
  refusal operator()(const log_out& what) {
    const auto found = existing_user(what.name);
    if (!found) return found.error();
    auto& changed = **found;
    auto& ended = changed.ended_logins;
    if (std::ranges::contains(ended, what.login, &ended_login::number)) return std::nullopt;
    for (auto& any : record.users)
      std::erase_if(any.ended_logins, [&](const ended_login& one) { return one.until_ms < now_ms; });
    ended.push_back({what.login, now_ms + token_time_ms + renewal_slack_ms});
    const auto kept_max = encoded_bytes_bound(record) > record_bytes_max / 2 ? 0 : ended_logins_max;
    for (; ended.size() > kept_max; ended.erase(ended.begin()))
      changed.tokens_ended_until_ms = std::max(changed.tokens_ended_until_ms, ended.front().until_ms - renewal_slack_ms);
    return std::nullopt;
  }

  refusal operator()(const set_disabled& what) {
    if (what.name == administrator) {
      if (!what.is_disabled) return std::nullopt;
      return wrong_command("admin can't be disabled; if the certificate was stolen: \"user revoke-certificates admin\"");
    }
    const auto found = existing_user(what.name);
    if (!found) return found.error();
    (*found)->is_disabled = what.is_disabled;
    return std::nullopt;
  }

  refusal operator()(const set_limits& what) {
    if (what.name == administrator) {
      if (what.limits.is_none()) return std::nullopt;
      return wrong_command("admin can't be limited: give programs users of their own, and limit those");
    }
    const auto found = existing_user(what.name);
    if (!found) return found.error();
    (*found)->limits = what.limits;
    return std::nullopt;
  }

  refusal operator()(const revoke_certificates& what) {
    if (what.name == administrator && find_user(record, what.name) == nullptr) {
      user entry;
      entry.name = what.name;
      record.users.insert(place_of(record.users, what.name), std::move(entry));
    }
    const auto found = existing_user(what.name);
    if (!found) return found.error();
    (*found)->certificates_since_ms = certificates_since(now_ms, (*found)->certificates_since_ms);
    return std::nullopt;
  }

  refusal operator()(const add_role& what) {
    if (auto why = check_name(what.name, "a role's")) return why;
    if (what.name == administrator || find_user(record, what.name) != nullptr)
      return wrong_command("there is a user " + what.name + ": give the role another name");
    if (find_role(record, what.name) == nullptr) record.roles.insert(place_of(record.roles, what.name), role{what.name});
    return std::nullopt;
  }

  refusal operator()(const remove_role& what) {
    if (what.name == administrator || find_user(record, what.name) != nullptr)
      return wrong_command(what.name + " is a user: remove it with \"user remove " + what.name + '"');
    if (find_role(record, what.name) == nullptr) return std::nullopt;
    record.roles.erase(place_of(record.roles, what.name));
    for (auto& u : record.users) erase_sorted(u.roles, what.name);
    return std::nullopt;
  }

  refusal operator()(const give_role& what) {
    if (what.to == administrator) return wrong_command("admin always has all rights, and needs no role");
    if (find_role(record, what.role) == nullptr)
      return wrong_command("there is no role " + word_of(what.role) + ": add it with \"role add NAME\"");
    const auto found = existing_user(what.to);
    if (!found) return found.error();
    insert_sorted((*found)->roles, what.role);
    return std::nullopt;
  }

  refusal operator()(const take_role& what) {
    if (what.from == administrator) return wrong_command("admin has no roles, but always all rights");
    const auto found = existing_user(what.from);
    if (!found) return found.error();
    erase_sorted((*found)->roles, what.role);
    return std::nullopt;
  }

  refusal operator()(const give_rights& what) {
    const auto held = grants_of(what.to);
    if (!held) return held.error();
    if (what.grants.empty()) return wrong_command("say which right is granted: read, write, observe, operate or admin");
    for (const auto& one : what.grants) {
      auto given = checked(one);
      if (!given) return given.error();
      insert_sorted(**held, std::move(*given));
    }
    return std::nullopt;
  }

  // Removes narrower grants too. Refused if a wider one remains, so that a revoked right is always gone.
  refusal operator()(const take_rights& what) {
    const auto held = grants_of(what.from);
    if (!held) return held.error();
    if (what.grants.empty()) return wrong_command("say which right is revoked: read, write, observe, operate or admin");
    std::vector<grant> gone;
    for (const auto& one : what.grants) {
      auto taken = checked(one);
      if (!taken) return taken.error();
      std::erase_if(**held, [&](const grant& given) { return covers(*taken, given); });
      gone.push_back(std::move(*taken));
    }
    for (const auto& taken : gone)
      for (const auto& left : **held)
        if (covers(left, taken) || is_crossing(left, taken) || is_crossing(taken, left))
          return wrong_command(what.from + " would still have \"" + text_of(left) + "\", which includes keys of \"" +
                               text_of(taken) + "\": revoke that as well");
    return std::nullopt;
  }

  refusal operator()(const show_access&) { return std::nullopt; }
  refusal operator()(const save_access&) { return std::nullopt; }

  // Keeps the revocations of both the backup and the cluster. Repeating the command changes nothing.
  refusal operator()(const restore_access& what) {
    const auto& saved = what.record;
    if (auto why = check_saved(saved)) return why;
    const auto current = record;
    record.users = saved.users;
    record.roles = saved.roles;
    record.forgotten_until_ms = std::max(record.forgotten_until_ms, saved.forgotten_until_ms);
    for (auto& restored : record.users) {
      const auto* known = find_user(current, restored.name);
      restored.lost_at_ms = known != nullptr ? known->lost_at_ms : now_ms;
      restored.login_since_ms = since_ms_of(known, restored.login).value_or(now_ms);
      // Sessions tell the two secrets apart by their times.
      if (restored.old_secret) restored.old_secret_since_ms = since_ms_of(known, restored.old_secret).value_or(now_ms + 1);
      if (known == nullptr) continue;
      restored.certificates_since_ms = std::max(restored.certificates_since_ms, known->certificates_since_ms);
      restored.ended_logins = known->ended_logins;
      restored.tokens_ended_until_ms = known->tokens_ended_until_ms;
    }
    if (const auto* known = find_user(current, administrator); known != nullptr && find_user(record, administrator) == nullptr)
      record.users.insert(place_of(record.users, administrator), *known);
    for (const auto& known : current.users)
      if (find_user(record, known.name) == nullptr) record.former.push_back({known.name, now_ms});
    for (const auto& gone : saved.former) {
      const auto is_same = [&](const former_user& f) { return f.name == gone.name; };
      if (std::none_of(record.former.begin(), record.former.end(), is_same)) record.former.push_back(gone);
    }
    std::erase_if(record.former, [&](const former_user& f) { return find_user(record, f.name) != nullptr; });
    std::stable_sort(record.former.begin(), record.former.end(),
                     [](const former_user& a, const former_user& b) { return a.removed_at_ms < b.removed_at_ms; });
    while (record.former.size() > former_users_max) {
      record.forgotten_until_ms = std::max(record.forgotten_until_ms, record.former.front().removed_at_ms);
      record.former.erase(record.former.begin());
    }
    return std::nullopt;
  }

  static refusal check_saved(const access_record& saved) {
    const auto damaged = [](const std::string& name) {
      return wrong_command("the backup's record of users is damaged at " + word_of(name) +
                           ": restore another backup, or none of the users");
    };
    if (!is_well_formed(saved)) return damaged("its names");
    const auto are_good = [](const std::vector<grant>& grants) {
      return std::is_sorted(grants.begin(), grants.end()) && std::all_of(grants.begin(), grants.end(), [](const grant& given) {
               const auto stored = checked(given);
               return stored && *stored == given;
             });
    };
    for (const auto& role : saved.roles)
      if (!is_access_name(role.name) || role.name == administrator || find_user(saved, role.name) != nullptr ||
          !are_good(role.grants))
        return damaged(role.name);
    for (const auto& user : saved.users) {
      const bool has_rights =
          !user.roles.empty() || !user.grants.empty() || user.login || user.is_disabled || !user.limits.is_none();
      if (!is_access_name(user.name) || check_login(user.login) || (user.name == administrator && has_rights) ||
          !are_good(user.grants) || !std::is_sorted(user.roles.begin(), user.roles.end()))
        return damaged(user.name);
      if (user.old_secret && (check_login(user.old_secret) || !can_coexist(user.login, *user.old_secret)))
        return damaged(user.name);
      for (const auto& role : user.roles)
        if (find_role(saved, role) == nullptr) return damaged(user.name);
    }
    return std::nullopt;
  }
};

bool has_less(const std::vector<grant>& before, const std::vector<grant>& after) {
  return !std::includes(after.begin(), after.end(), before.begin(), before.end());
}

// Includes users that keep the right by another grant: their transactions are aborted once, and succeed when repeated.
void note_losses(const access_record& before, access_record& after, std::uint64_t now_ms) {
  std::vector<std::string_view> poorer;  // roles; sorted, as `roles` is
  for (const auto& was : before.roles) {
    const auto* is = find_role(after, was.name);
    if (is == nullptr ? !was.grants.empty() : has_less(was.grants, is->grants)) poorer.push_back(was.name);
  }
  for (auto& is : after.users) {
    const auto* was = find_user(before, is.name);
    if (was == nullptr) continue;
    const bool is_poorer_by_role = std::any_of(was->roles.begin(), was->roles.end(), [&](const std::string& name) {
      if (std::binary_search(poorer.begin(), poorer.end(), name)) return true;
      const auto* role = find_role(before, name);
      return role != nullptr && !role->grants.empty() && !std::binary_search(is.roles.begin(), is.roles.end(), name);
    });
    if (is_poorer_by_role || has_less(was->grants, is.grants) || (is.is_disabled && !was->is_disabled))
      is.lost_at_ms = std::max(now_ms, was->lost_at_ms + 1);
  }
}

}  // namespace

result<access_record> apply(const access_record& record, const access_command& command, std::uint64_t now_ms) {
  auto later = record;
  if (auto why = std::visit(change{later, now_ms}, command)) return std::move(*why);
  if (later == record) return later;
  note_losses(record, later, now_ms);
  const auto bytes = encoded_bytes_bound(later);
  if (!std::holds_alternative<revoke_certificates>(command) && bytes > record_bytes_max - bytes_kept_free &&
      bytes > encoded_bytes_bound(record))
    return wrong_command(
        "users, roles and rights would exceed their limit of 1 MiB: remove some, or give many users one "
        "role");
  ++later.version;
  return later;
}

access_record visible_to(const access_record& record, std::string_view name, bool is_administrator) {
  access_record shown;
  shown.version = record.version;
  if (is_administrator) {
    shown = record;
    shown.salt_key.clear();
  } else if (const auto* own = find_user(record, name)) {
    shown.users.push_back(*own);
    for (const auto& of_user : own->roles)
      if (const auto* role = find_role(record, of_user)) shown.roles.push_back(*role);
  }
  // A second secret needs the salt of the first, which every challenge reveals too.
  for (auto& u : shown.users)
    for (auto* login : {&u.login, &u.old_secret})
      if (*login) *login = verifier{(*login)->cost == 0 ? (*login)->salt : "", (*login)->cost, {}, {}};
  return shown;
}

}  // namespace kahuna::access
