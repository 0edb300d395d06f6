// The random choices that decide the options of one simulated run.
//
// Each choice has a name, and a generator of its own that is derived from the seed and that name. A new choice therefore
// changes no other one. A caller can make some of the choices itself, by a list of words: `loss` turns a choice on, `loss=0`
// turns it off, and `loss=5` also gives its number.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace kahuna::testing {

class choices {
 public:
  struct odds {
    int times;
    int out_of;
  };
  struct alternative {
    std::string_view name;
    int weight;
  };

  // Throws std::invalid_argument if a word of `given` is malformed or repeated.
  choices(std::uint64_t seed, std::string_view given);

  bool has(std::string_view name, int times, int out_of);
  // Returns a number from `low` to `high`.
  int number(std::string_view name, int low, int high);
  int number(std::string_view name, int usual) { return number(name, usual, usual); }
  // Returns such a number if the run has this choice, and otherwise 0.
  int sometimes(std::string_view name, odds chance, int low, int high);
  // Returns the name of one alternative.
  std::string_view one_of(std::initializer_list<alternative> alternatives);

  // Throws std::invalid_argument if a given word has decided nothing.
  void require_all_used() const;

 private:
  struct word {
    std::optional<int> number;
    bool is_used = false;
  };

  const word* use(std::string_view name);
  // Returns a number below `bound`, which depends only on the seed and the two texts.
  int roll(std::string_view name, std::string_view purpose, int bound) const;

  std::uint64_t seed_;
  std::map<std::string, word, std::less<>> given_;
};

}  // namespace kahuna::testing
