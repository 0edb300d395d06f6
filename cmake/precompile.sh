#!/usr/bin/env bash
# Runs a compiler's command that makes a precompiled header, and writes a digest of the header's text next to it, as NAME.sum.
#
# A precompiled header contains the paths of its tree, so ccache could not share its users' objects among trees. ccache therefore
# hashes that digest instead (pch_external_checksum).
set -euo pipefail

preprocess=()
arguments=("$@")
while (($#)); do
  case $1 in
    -o) output=$2; shift ;;
    -MT | -MF) shift ;;
    # With -fpch-preprocess, gcc would name the precompiled header instead of reading its text.
    -MD | -c | -fpch-preprocess) ;;
    -Xclang) [[ $2 == -emit-pch ]] || preprocess+=("$1" "$2"); shift ;;
    *) preprocess+=("$1") ;;
  esac
  shift
done
# -dD keeps the definitions of macros, and -P omits the paths.
digest() { "${preprocess[@]}" -E -dD -P | sha256sum; }

# If a header is saved meanwhile, the digest might be of another text than the precompiled header.
before=$(digest)
until "${arguments[@]}" || exit; after=$(digest); [[ $after == "$before" ]]; do before=$after; done
echo "$after" >"$output.sum"
