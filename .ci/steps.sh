# What the scripts run, long and record share. They need Go and nothing else: what is missing (servers, a browser, a C compiler
# for the race detector) is taken from the machine's own package source. No server is left running.
# shellcheck shell=bash
set -euo pipefail
exec </dev/null
cd "$(dirname "${BASH_SOURCE[0]}")/.."

export RAPID_SEED=${RAPID_SEED:-1} # property tests draw the same cases in each run; .ci/long has drawn another seed
export DRIFTLOCK_THOROUGH=1
unset CI # it adds a line to each report of a failure, which the recordings lack

cache=${XDG_CACHE_HOME:-$HOME/.cache}/driftlock
timeout=45m # of a package's tests
at_once=1

say() { printf '\n== %s\n' "$*"; }

scratch=$(mktemp -d) # "rows" has the table
trap 'rm -rf "$scratch"' EXIT
: >"$scratch/rows"
attempts=0
skipped=77

# attempt NAME COMMAND...: a step after whose failure the script goes on. It runs in a subshell, and sets result.
attempt() {
  local name=$1 begin=$SECONDS status processor TIMEFORMAT='%0U + %0S'
  shift
  attempts=$((attempts + 1))
  say "$name"
  # Within "if" or "||", bash would ignore a failure of any command of the step but its last.
  set +e
  { time { (set -e; "$@") 2>&1; }; } 2>"$scratch/time-$attempts"
  status=$?
  set -e
  case $status in
    0) result=passed ;;
    "$skipped") result=skipped ;;
    *) result=FAILED ;;
  esac
  processor=$(($(tail -n 1 "$scratch/time-$attempts")))
  printf '%-32s %-8s %6d s, processor %6d s\n' "$name" "$result" $((SECONDS - begin)) "$processor" >>"$scratch/rows"
}

# attempt_beside LIMIT NAME COMMAND...: an attempt in the background, as soon as fewer than LIMIT run there. Its output
# comes when it ends.
attempt_beside() {
  local limit=$1 output
  shift
  while [ "$(jobs -rp | wc -l)" -ge "$limit" ]; do wait -n || true; done
  attempts=$((attempts + 1))
  output=$scratch/$attempts
  (
    trap - INT QUIT # bash would have the step ignore them
    attempt "$@" >"$output" 2>&1
    cat "$output"
  ) &
}

# skip REASON: ends an attempt that cannot be made here.
skip() {
  echo "${GITHUB_ACTIONS:+::warning::}skipped: $1"
  exit $skipped
}

# table: prints how each attempt has ended, and fails if one has failed or has left no row.
table() {
  local failures
  wait
  failures=$((attempts - $(grep -cE ' (passed|skipped) +[0-9]+ s,' "$scratch/rows" || true)))
  say "$failures of $attempts steps failed, in $SECONDS s"
  cat "$scratch/rows"
  [ "$failures" = 0 ]
}

# choose [-j N] [STEP...]: reads a script's arguments into at_once and chosen. The script's function steps prints all steps.
choose() {
  local all name
  all=$(steps)
  if [ "$*" = --list ]; then
    echo "$all"
    exit
  fi
  if [ "${1:-}" = -j ]; then
    [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || { echo "-j needs the number of steps that may run at once" >&2; exit 2; }
    at_once=$2
    shift 2
  fi
  for name; do
    grep -qxF -- "$name" <<<"$all" || { printf 'there is no step "%s". The steps are:\n%s\n' "$name" "$all" >&2; exit 2; }
  done
  [ $# != 1 ] || at_once=1
  chosen=${*:-$all}
}

# attempt_chosen: runs the chosen steps, and prints the table. A step is a function, FUNCTION:ARGUMENT, or the folder
# of a nested module.
attempt_chosen() {
  local name command run=(attempt)
  [ "$at_once" = 1 ] || run=(attempt_beside "$at_once")
  for name in $chosen; do
    IFS=: read -ra command <<<"$name"
    [ ! -e "$name/go.mod" ] || command=(test_module "$name")
    "${run[@]}" "$name" "${command[@]}"
  done
  table
}

# enter_copy: goes on in a fresh copy of the working tree, which has the same path for all clones. The caches of Go
# and staticcheck have the folder of a package in their keys, so each clone would otherwise compile everything again.
# -trimpath would avoid that too, but it changes the paths that the simulator reads from stacks.
enter_copy() {
  local copy=$cache/tree history
  mkdir -p "$cache"
  exec 9>"$copy.lock"
  if [[ $(pwd -P)/ = "$(cd "$cache" && pwd -P)"/tree/* || $copy = "$PWD"/* ]] || ! flock -n 9; then
    echo "$copy is not available, so the steps run in $PWD"
    return
  fi
  rm -rf "$copy"
  mkdir "$copy"
  tar -c --exclude=./.git . | tar -x -C "$copy"
  if history=$(git rev-parse --absolute-git-dir); then echo "gitdir: $history" >"$copy/.git"; fi
  cd "$copy"
  echo "the steps run in a copy of the working tree: $copy"
}

# not_empty COMMAND...: runs tests that -run picks for a special treatment, and fails if a new name has left none.
not_empty() {
  "$@" | awk '{ print } /no tests to run/ { empty = 1 } END { exit empty }'
}

# missing COMMAND...: those that are not on the PATH.
missing() {
  local command
  for command; do command -v "$command" >/dev/null || echo "$command"; done
}

# install PACKAGE...: without starting the services that the packages bring.
install() {
  local root=()
  [ "$(id -u)" = 0 ] || root=(sudo -n)
  if ! command -v apt-get >/dev/null || ! "${root[@]}" true 2>/dev/null; then
    echo "please install: $* (that is done here only with apt-get, as root or with sudo)" >&2
    exit 1
  fi
  "${root[@]}" env DEBIAN_FRONTEND=noninteractive bash -ec '
    policy=/usr/sbin/policy-rc.d
    if [ ! -e $policy ]; then
      printf "#!/bin/sh\nexit 101\n" >$policy
      chmod +x $policy
      trap "rm -f $policy" EXIT
    fi
    apt-get -qq update
    apt-get -qq install -y --no-install-recommends "$@" >/dev/null' install "$@"
}

# require_if NAME PROBE...: forbids tests to skip for lack of a feature of the kernel, or else says that they will skip.
require_if() {
  if "${@:2}" 2>/dev/null; then
    DRIFTLOCK_REQUIRE+=,$1
  else
    echo "${GITHUB_ACTIONS:+::warning::}skipped: tests that need $1, because this fails: ${*:2}"
  fi
}

# tools COMMAND:PACKAGE...: installs the packages whose command is missing, and those that both scripts need.
# It sets the environment of the tests.
tools() {
  local tool wanted=()
  for tool in redis-server:redis-server mariadbd:mariadb-server chromium:chromium git:git "$@"; do
    [ -z "$(missing "${tool%:*}")" ] || wanted+=("${tool#*:}")
  done
  # Debian keeps PostgreSQL's own programs off the PATH.
  [ -z "$(missing initdb)" ] || compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || wanted+=(postgresql)
  [ ${#wanted[@]} = 0 ] || install "${wanted[@]}"
  export DRIFTLOCK_REQUIRE=redis,redis-clock,postgres,mariadb,chromium,git # a test that finds no such program fails here
  require_if loopback grep -q ' lo$' /proc/net/if_inet6
  require_if mount unshare --mount mount -t tmpfs none "$scratch"
  GOFLAGS="$(go env GOFLAGS) -count=1" # the cache of results does not see what a test's own go commands read
  export GOFLAGS
  go version
  redis-server --version
}

# modules: the folders of the nested modules.
modules() { find . -mindepth 2 -name go.mod -not -path '*/testdata/*' -exec dirname {} \; | cut -c3- | sort; }

# test_module FOLDER [FLAG...]: runs the tests of a nested module, on machines if it has replay as a tool. The variable
# packages can name fewer than all.
test_module() {
  local folder=$1 command=(go test)
  shift
  if grep -qE '^(tool)?\s+driftlock/cmd/tool/replay$' "$folder/go.mod"; then command=(go tool replay test); fi
  if [ "$folder" = internal/testkit/application ]; then # it has a user's module path, so it can't import testkit.ShrinkTime
    command=(env "$(sed -n 's/^const ShrinkTime = "\(.*\)"$/\1/p' internal/testkit/*.go)" "${command[@]}")
  fi
  (cd "$folder" && "${command[@]}" -vet=off -timeout "$timeout" "$@" "${packages:-./...}")
}

# on_machines [FLAG...]: runs each package that has a test which needs machines under "replay test".
on_machines() {
  local gate=driftlock/internal/testkit/machines packages
  packages=$(go list -test -f "{{range .Deps}}{{if eq . \"$gate\"}}{{$.ImportPath}}{{end}}{{end}}" ./... | sed -n 's/\.test$//p')
  [ -n "$packages" ] || { echo "no test imports $gate" >&2; return 1; }
  # shellcheck disable=SC2086 # one word for each package
  go run ./cmd/replay test -vet=off -timeout "$timeout" "$@" $packages
}

# test_with_vet: runs an example as a user does. The other calls of "replay test" turn vet off to save time, so they would not
# notice if the compiler's wrapper broke it.
test_with_vet() { go tool -C examples replay test ./deposits; }
