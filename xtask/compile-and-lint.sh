#!/usr/bin/env bash
# What test.sh has cargo compile our crates with (RUSTC_WORKSPACE_WRAPPER), so that lints need no pass of their own.
# Clippy is the compiler with more lints. It sees each library with its unit tests; the library itself, which all
# programs and tests run, is compiled as always.
case " $* " in
*" --crate-type lib "*) exec "$@" ;;
*) exec clippy-driver "$@" ;;
esac
