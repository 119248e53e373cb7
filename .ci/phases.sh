# Runs named phases under one deadline, and reports their times. The caller sets `deadline_seconds` before it sources this file.
# A red phase does not hide the later ones, but the run ends red.

# Results are kept in files, because some phases run in a subshell.
results=$(mktemp -d)
touch "$results"/{times,failed,ends,files,not-begun}
export TEST_TIMES=$results/files
idle_group=
# Twice the longest suite. One that hangs must leave time for the others.
phase_max_seconds=$((180 * 60))

# phase NAME COMMAND...: `timeout` puts the command in a process group of its own, so that whatever the command started ends with it.
phase() {
  local name=$1 left=$((deadline_seconds - SECONDS)) status=0 log=$results/phase-$BASHPID TIMEFORMAT='%0R %0U %0S' clock user system
  shift
  if [ "$left" -le 0 ]; then
    echo "$name" >>"$results/not-begun"
    return 1
  fi
  if [ "$left" -gt "$phase_max_seconds" ]; then left=$phase_max_seconds; fi
  printf '\n=== %s: %s\n' "$name" "$*"
  : >"$log"
  # In the background, because Bash runs no trap while it waits for a command in the foreground.
  { time timeout --kill-after=20 "$left" "$@" > >(tee "$log") 2>&1 </dev/null; } 2>"$log.time" &
  wait $! || status=$?
  read -r clock user system < <(tail -n 1 "$log.time")
  printf '%d\t%d\t%s\n' "$clock" $((user + system)) "$name" >>"$results/times"
  if [ "$status" -eq 0 ]; then
    printf '=== %s: green after %d s\n' "$name" "$clock"
    return 0
  fi
  printf '=== %s: RED after %d s, status %d\n' "$name" "$clock" "$status"
  echo "$name" >>"$results/failed"
  sleep 1 # tee may still be writing
  {
    printf '\n=== the end of %s\n' "$name"
    # If a test process aborts, the runner's summary says only "test failed".
    grep -a -m 2 -B 4 -A 12 -E 'Native stack trace|Fatal error in' "$log" || true
    tail -n 100 "$log"
  } >>"$results/ends"
  return 1
}

# start_lane NAME COMMAND...: runs phases beside the next ones, until `await_lane NAME`.
start_lane() {
  local name=$1
  shift
  "$@" >"$results/lane-$name" 2>&1 &
  echo $! >"$results/lane-$name.pid"
}

# await_lane NAME: prints the lane's output, and has its status.
await_lane() {
  local status=0
  wait "$(<"$results/lane-$1.pid")" || status=$?
  cat "$results/lane-$1"
  return "$status"
}

# For lanes that only compute. `nice` yields only within its own session, and so not to pods; an idle control group yields to all.
make_idle_group() {
  local root
  for root in /sys/fs/cgroup/cpu /sys/fs/cgroup; do
    [ -e "$root/cgroup.procs" ] && mkdir "$root/ci-idle-$$" 2>/dev/null || continue
    idle_group=$root/ci-idle-$$
    { echo 1 >"$idle_group/cpu.idle"; } 2>/dev/null || true
    return
  done
}

# idly COMMAND...: for `start_lane`. The command gets the processor time that everything else leaves.
idly() {
  local self=$BASHPID
  if [ -n "$idle_group" ]; then echo "$self" >"$idle_group/cgroup.procs" || true; fi
  renice 19 "$self" >/dev/null || true
  "$@"
}

# Ends the `timeout` of each running phase, which ends its process group, and the lanes around them.
stop_phases() {
  local child children
  children=$(pgrep -P "$1") || true
  if [ "$1" != $$ ]; then kill "$1" 2>/dev/null || true; fi
  for child in $children; do stop_phases "$child"; done
}

slowest() {
  [ -s "$2" ] || return 0
  printf '\n%7s %10s  %s\n' clock processor "$1"
  sort -rn "$2" | awk -F '\t' -v rows="$3" 'NR <= rows { printf "%5d s %8d s  %s\n", $1, $2, $3 }'
}

# report STATUS: prints the failures and the times, and has the run's status. The times of processors omit pods.
report() {
  local status=$1
  # Later phases print so much that a failure is hard to find, or is cut off.
  cat "$results/ends"
  slowest 'the slowest test files' "$results/files" 15
  slowest 'phases, the slowest first' "$results/times" 100
  echo
  if [ -s "$results/failed" ] || [ -s "$results/not-begun" ]; then status=1; fi
  if [ "$status" -ne 0 ] && [ "$SECONDS" -ge "$deadline_seconds" ]; then
    printf 'The deadline of %d s has passed. The slowest phases: %s\n' "$deadline_seconds" \
      "$(sort -rn "$results/times" | head -n 3 | cut -f 3 | paste -sd ';')"
  fi
  if [ -s "$results/not-begun" ]; then printf 'not begun: %s\n' "$(paste -sd ';' "$results/not-begun")"; fi
  if [ -s "$results/failed" ]; then printf 'red: %s\n' "$(paste -sd ';' "$results/failed")"; fi
  if [ "$status" -eq 0 ]; then printf 'what ran is green, after %d s\n' "$SECONDS"; fi
  if [ -n "$idle_group" ]; then rmdir "$idle_group" 2>/dev/null || true; fi
  rm -r "$results"
  return "$status"
}
