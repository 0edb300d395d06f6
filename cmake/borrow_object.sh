#!/usr/bin/env bash
# borrow_object.sh FROM TO: copies an object of GCC for a program whose other objects are clang's.
#
# Both compilers give the same name to a lambda in a header, but may lay out its captures differently. The linker would keep one
# definition for both, so each symbol that mentions a lambda gets another name.
set -euo pipefail
objcopy --redefine-syms <(nm --defined-only --just-symbols "$1" | sort -u | awk '/Ul.*E[0-9]*_/ { print $0, $0 ".gcc" }') "$1" "$2"
