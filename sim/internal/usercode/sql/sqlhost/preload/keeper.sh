# The keeper makes a database in the server's home, and runs its server until standard input ends, as it does when the test
# binary is killed too. Then it empties the home. It has the server's account.
#
#   sh keeper.sh HOME [ARGUMENT...]
#
# A dialect's script comes before this one. It defines the functions install and serve, which get the arguments, and
# stop_signal. The file "ended" appears when the server has exited. Descriptor 3 keeps the janitor waiting.
trap '' HUP INT PIPE TERM
home=$1
shift
cd "$home" || exit
trap 'cd / && rm -rf "$home" 2>/dev/null' EXIT
exec 4<&0 </dev/null

# hooked runs a program in place of its subshell.
hooked() { LD_PRELOAD=${home%/*}/hooks.so DRIFTLOCK_MEMORY=${home%/*}/memory exec "$@" 3>&- 4<&-; }

if (install "$@"); then
  serve "$@" &
  server=$!
  {
    read -r _ <&4
    while [ ! -e ended ] && kill "-$stop_signal" $server; do sleep 0.02; done
  } &
  wait $server
fi
true >ended
read -r _ <&4
wait
