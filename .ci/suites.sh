# Runs the suites of a lane as phases. The caller defines `tiers`, and has sourced phases.sh.
#
# The release tier takes hours, so it records each attempt, and skips the suites that were green on the same tree. An attempt is a file:
# its first line has the tree, the start, the result and the suite. In a red one, the suite's output follows.

attempts=.cache/release-tier
tested_tree=

# Git's name for the files as they are now, also those that are not committed. A copy of the index leaves the real one as it is.
tree_now() {
  local index=$results/index-$BASHPID
  cp -p "$(git rev-parse --git-path index)" "$index" &&
    GIT_INDEX_FILE=$index git add --all &&
    GIT_INDEX_FILE=$index git write-tree
}

# Call it before anything is built from the tree.
record_attempts() {
  mkdir -p "$attempts"
  tested_tree=$(tree_now)
}

# Prints the first line of each attempt and its file, the oldest first.
list_attempts() {
  local file
  for file in "$attempts"/*; do
    if [ -s "$file" ]; then printf '%s\t%s\n' "$(head -n 1 "$file")" "$file"; fi
  done
}

# result_of NAME: the suite's last result on the tested tree.
result_of() {
  list_attempts | awk -F '\t' -v tree="$tested_tree" -v name="$1" \
    '$1 == tree && $4 == name { result = $3 } END { print result ? result : "missing" }'
}

# attempt NAME COMMAND...: a phase whose result is recorded, unless it is green already.
attempt() {
  local name=$1 start file result=green format='%s\t%s\t%s\t%s\n'
  if [ "$(result_of "$name")" = green ]; then
    printf '\n=== %s: green in an earlier run of this tree\n' "$name"
    return 0
  fi
  start=$(date -u +%FT%TZ)
  file=$attempts/$(date +%s%N)-$BASHPID
  # This stays if the run is ended meanwhile.
  printf "$format" "$tested_tree" "$start" interrupted "$name" >"$file"
  phase "$@" || result=red
  if grep -qxF "$name" "$results/not-begun"; then
    rm "$file"
    return 1
  fi
  if [ "$result" = green ] && [ "$(tree_now)" != "$tested_tree" ]; then
    result='files changed'
    echo "$name, since files changed during the run" >>"$results/failed"
  fi
  printf "$format" "$tested_tree" "$start" "$result" "$name" >"$file"
  if [ "$result" = red ]; then cat "$results/phase-$BASHPID" >>"$file"; fi
  [ "$result" = green ]
}

# suites LANE: runs that lane's suites, one after another.
suites() {
  local commands command runner=phase
  if [ -n "$tested_tree" ]; then runner=attempt; fi
  commands=$(tiers commands "$1") || { phase "list the suites of $1" false || true; }
  while read -r command; do
    # Each word of a command is an argument.
    [ -z "$command" ] || "$runner" "${command#npm run }" $command || true
  done <<<"$commands"
}

# Prints each suite's result, and every attempt that was not green, also of other trees. Fails unless all suites are green.
report_attempts() {
  local commands command result status=0
  [ -n "$tested_tree" ] || return 0
  printf '\nthe suites on tree %s:\n' "$tested_tree"
  commands=$(tiers commands) || return 1
  while read -r command; do
    result=$(result_of "${command#npm run }")
    printf '  %-13s  %s\n' "$result" "${command#npm run }"
    [ "$result" = green ] || status=1
  done <<<"$commands"
  list_attempts | awk -F '\t' '$3 != "green" {
    if (!count++) print "attempts that were not green:"
    printf "  %s  tree %.8s  %s: %s (%s)\n", $2, $1, $3, $4, $5
  }'
  return "$status"
}
