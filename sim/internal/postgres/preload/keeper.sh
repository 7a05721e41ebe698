# The keeper makes a folder with a cluster, and runs its server until standard input ends, as it does when the test binary
# is killed too. Then it leaves nothing behind.
#
#   sh keeper.sh BIN TEMP [ARGUMENT OF postgres...]
#
# It prints the folder, and starts the server when it has read a line. The file "ended" appears when that has exited.
trap '' HUP INT PIPE TERM
bin=$1 temp=$2
shift 2
folder=$(mktemp -d "$temp/simpg.XXXXXX" 2>/dev/null || mktemp -d /tmp/simpg.XXXXXX) || exit
trap 'cd / && rm -rf "$folder"' EXIT
cd "$folder" && : >log || exit
echo "$folder"
exec >>log 2>&1 3<&0 </dev/null

# Transaction IDs and OIDs grow from run to run, and appear in the text of a deadlock. Their length at least stays the same.
"$bin/initdb" -D data -U app -A trust -E UTF8 --locale=C --no-sync --no-instructions >/dev/null &&
  "$bin/pg_resetwal" -D data -x 100663296 -o 100000000 >/dev/null || : >ended
read -r _ <&3 || exit

LD_PRELOAD=$folder/hooks.so DRIFTLOCK_MEMORY=$folder/memory "$bin/postgres" -D data -k "$folder" "$@" 3<&- &
server=$!
{
  read -r _ <&3
  while [ ! -e ended ] && kill -QUIT $server; do sleep 0.02; done
} &
wait $server
: >ended
wait
