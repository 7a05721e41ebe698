# This is MySQL's part of sqlhost/preload/keeper.sh. The arguments are: PROGRAM INSTALLER [SETTING...]
# Only MariaDB has an installer. For Oracle's MySQL it is empty.
stop_signal=KILL

install() {
  program=$1 installer=$2
  shift 2
  [ -n "$installer" ] || hooked "$program" --no-defaults --datadir="$home/data" --tmpdir="$home" "$@" --initialize-insecure
  hooked "$installer" --no-defaults --basedir="${program%/*/*}/" --datadir="$home/data" --tmpdir="$home" --skip-test-db \
    --skip-name-resolve --auth-root-authentication-method=normal --innodb-log-file-size=32M --innodb-buffer-pool-size=32M >/dev/null
}

serve() {
  program=$1
  shift 2
  export DRIFTLOCK_SERVES=1
  hooked "$program" --no-defaults --datadir="$home/data" --tmpdir="$home" --socket="$home/socket" --pid-file="$home/pid" "$@"
}
