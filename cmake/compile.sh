#!/bin/sh
# The compiler launcher: compile.sh SOURCE_DIR [ccache] COMPILER ARGUMENTS...
#
# Keeps the compiler's warnings in OBJECT.warnings, where tests/build/warnings_test.py finds them. Unlike -Werror, that needs no
# second set of flags, so the tests use the objects that ./run_train.sh has built.

# With relative paths, clones in other folders share the cache. Precompiled headers need the sloppiness.
export CCACHE_BASEDIR="$1" CCACHE_SLOPPINESS=pch_defines,time_macros
# Depend mode saves a run of the preprocessor. But it leaves an escaped path in a cached depfile absolute, and another clone would
# then watch this one's files instead of its own.
case $1 in
  *[!A-Za-z0-9_./+-]*) ;;
  *) export CCACHE_DEPEND=1 ;;
esac
shift

previous=
for argument; do
  if [ "$previous" = -o ]; then
    warnings=$argument.warnings
  fi
  previous=$argument
done

"$@" 2>"$warnings"
status=$?
cat "$warnings" >&2
exit "$status"
