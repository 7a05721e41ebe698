# This is PostgreSQL's part of sqlhost/preload/keeper.sh. The arguments are: BIN [ARGUMENT OF postgres...]
stop_signal=QUIT

install() {
  # Text sorts by its bytes on every computer, and all letters have cases.
  ctype=$({ locale -a 2>/dev/null || echo C.UTF-8; } | grep -iE '^(C|en_US)\.utf-?8$' | head -n 1)

  # Transaction IDs and OIDs grow from run to run, and appear in the details of errors. Only their length reaches the hash,
  # so they start at nine digits.
  (hooked "$1/initdb" -D data -U app -A trust -E UTF8 --locale=C --lc-ctype="${ctype:-C}" --no-sync --no-instructions >/dev/null) &&
    "$1/pg_resetwal" -D data -x 100663296 -o 100000000 >/dev/null
}

serve() {
  bin=$1
  shift
  hooked "$bin/postgres" -D data -k "$home" "$@"
}
