// Notices an expiry without a unit that was probably meant as seconds, as Redis counts them. Pure.
#pragma once

#include <string>
#include <string_view>

namespace kahuna {

// Returns a sentence for the user, or nothing if `written` has a unit or looks like milliseconds. It also returns nothing below
// 1000, where any number may mean either.
std::string doubt_about_expiry(std::string_view written);

}  // namespace kahuna
