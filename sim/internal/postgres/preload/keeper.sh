# The keeper makes a cluster in the server's home, and runs its server until standard input ends, as it does when the test
# binary is killed too. Then it empties the home. It has the server's account.
#
#   sh keeper.sh BIN HOME [ARGUMENT OF postgres...]
#
# The file "ended" appears when the server has exited. Descriptor 3 keeps the janitor waiting.
trap '' HUP INT PIPE TERM
bin=$1 home=$2
shift 2
cd "$home" || exit
trap 'cd / && rm -rf "$home" 2>/dev/null' EXIT
exec 4<&0 </dev/null

# hooked runs a program in place of its subshell.
hooked() { LD_PRELOAD=${home%/*}/hooks.so DRIFTLOCK_MEMORY=${home%/*}/memory exec "$@" 3>&- 4<&-; }

# Text sorts by its bytes on every computer, and all letters have cases.
ctype=$({ locale -a 2>/dev/null || echo C.UTF-8; } | grep -iE '^(C|en_US)\.utf-?8$' | head -n 1)

# Transaction IDs and OIDs grow from run to run, and appear in the details of errors. Only their length reaches the hash,
# so they start at nine digits.
if (hooked "$bin/initdb" -D data -U app -A trust -E UTF8 --locale=C --lc-ctype="${ctype:-C}" --no-sync --no-instructions >/dev/null) &&
  "$bin/pg_resetwal" -D data -x 100663296 -o 100000000 >/dev/null; then
  hooked "$bin/postgres" -D data -k "$home" "$@" &
  server=$!
  {
    read -r _ <&4
    while [ ! -e ended ] && kill -QUIT $server; do sleep 0.02; done
  } &
  wait $server
fi
true >ended
read -r _ <&4
wait
