#!/bin/sh
# Shortens the symbolizer's lines for the sanitizers, which need a program whose name begins like this file's. They may read at
# most 16 KiB of an answer, and names in CAF are longer. All later stacks would then be garbled, and no suppression would match.
llvm-symbolizer-22 "$@" | stdbuf -oL cut -b 1-300
