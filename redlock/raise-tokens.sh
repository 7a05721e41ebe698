#!/usr/bin/env bash
# Gives all $SERVERS the highest fencing token of each lock. It never lowers a token, so clients may keep running.
# docs/reference/operations.md#changing-the-servers says when to run it.
#
#   bash raise-tokens.sh                    copies the tokens that the servers have
#   bash raise-tokens.sh locks.txt HIGHEST  also gives each lock in that file a token far above HIGHEST and the date
#
#   SERVERS      a URL for redis-cli -u for each server, separated by spaces
#   REDIS_FLAGS  further flags for redis-cli, such as --cacert ca.crt --cert client.crt --key client.key
#   PATTERN      a pattern for SCAN that narrows the search, such as {app:*}:fence
#
# It takes each key that has a hash tag and ends in :fence for a token, unless the key has a TTL or is no string.
set -efuo pipefail
export LC_ALL=C
tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT

fail() { echo "FAILED: $*" >&2; exit 1; }
cli() { redis-cli ${REDIS_FLAGS-} -u "$server" "$@"; }
count() { grep -c "$@" || true; }

# Both Lua scripts begin with this. A token is a string without a TTL, so any other key is the application's.
skip="local kind = redis.call('type', KEYS[1]).ok \
  if kind ~= 'none' and (kind ~= 'string' or redis.call('pttl', KEYS[1]) ~= -1) then return 0 end"
read_token="$skip return redis.call('get', KEYS[1]) or 0"

# Compare tokens as strings, because Lua's numbers are exact only up to 2^53.
raise_token="$skip local old, new = redis.call('get', KEYS[1]) or '0', ARGV[1] or '' \
  if not (old:match('^%d+$') and new:match('^%d+$')) then return redis.error_reply('no token in ' .. KEYS[1]) end \
  if #new > #old or #new == #old and new > old then redis.call('set', KEYS[1], new) end \
  return 'OK'"

# Collect lines like: "{order-7}:fence" "41". The line of a key that is skipped ends in 0, without quotes.
for server in ${SERVERS:?}; do
  cli --no-raw --scan --pattern "${PATTERN:-"*{*}*:fence"}" | sed -n '/{.*}.*:fence"$/p' >"$tmp/keys"
  sed "s/^/EVAL \"$read_token\" 1 /" "$tmp/keys" | cli --csv | paste -d ' ' "$tmp/keys" -
done | sort -u >"$tmp/found"
sed '/ 0$/d' "$tmp/found" >"$tmp/tokens"
sed -n 's/ 0$//p' "$tmp/found" >"$tmp/skipped"

# Given a file of lock names and a token, add a far higher token for the redlock.FenceKey of each name.
if (($#)); then
  [[ ${2-} =~ ^[0-9]{1,18}$ ]] || fail "'${2-}' is no token of up to 18 digits"
  [ -s "$1" ] || fail "$1 is missing or empty"
  ! grep -nE '^$|^[[:space:]]|[[:space:]]$' "$1" || fail "those lines of $1 are empty, or begin or end with white space"
  highest=$((10#$2))
  date=$(($(date +%s) * 10000)) # tokens keep up with the date, in units of 100 microseconds
  token=$(((highest > date ? highest : date) + 10**9))
  sed -E 's/[\\"]/\\&/g; /^[^{]*\{[^}]+\}/!s/.*/{&}/; s/.*/"&:fence" '"$token/" "$1" >>"$tmp/tokens"
fi
[ -s "$tmp/tokens" ] || fail "no server has a fencing token. Do the URLs name the database of your clients, and does PATTERN match?"

for server in $SERVERS; do
  sed "s/^/EVAL \"$raise_token\" 1 /" "$tmp/tokens" | cli -c >"$tmp/replies"
  if [ "$(count -x -e OK -e 0 "$tmp/replies")" != "$(count '' "$tmp/tokens")" ]; then
    fail "${server##*@} has answered: $(grep -v -e '^OK$' -e '^0$' -e '^->' "$tmp/replies" | head -n 1)"
  fi
  grep -x -e OK -e 0 "$tmp/replies" | paste -d ' ' "$tmp/tokens" - | sed -n 's/ [^ ]* 0$//p' >>"$tmp/skipped"
done

sort -u "$tmp/skipped" -o "$tmp/skipped"
sed 's/^/Left alone where it has a TTL or is no string: /' "$tmp/skipped"
locks=$(sed 's/ [^ ]*$//' "$tmp/tokens" | sort -u | comm -23 - "$tmp/skipped" | count '')
echo "Done: all servers have the highest token of $locks locks."
