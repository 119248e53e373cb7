#!/usr/bin/env bash
# Guess:     A client that watches a key learns of a snapshot restore at once: its blocking query returns the restored value
#            with a lower index, and the client resets its index, as the documentation advises.
# Package:   consul 1.8.7 (Debian bullseye, the last Debian release that has it).
# Source:    Consul's HTTP API, "Blocking Queries": clients should reset the index if it goes backwards, for example after a
#            snapshot restore.
# Behaviour: The restore wakes the query, but the answer has the value and the index from before the restore. The next query
#            uses that index, which is higher than the restored one, and blocks until its wait ends: five minutes by
#            default. Until then the watcher keeps a value that Consul no longer has. Consul 1.19.2 does the same.
# Seen:      woken early: yes, with: new; stored: old; next query woken early: no, with: old
set -euo pipefail

work=$(mktemp -d)
agent=
trap '[ -z "$agent" ] || { kill "$agent"; wait "$agent" || true; }; rm -rf "$work"' EXIT
cd "$work"

# bullseye from the mirror that apt is set up for; lists and cache stay in the temporary folder.
mkdir lists cache
mirror=$(apt-get --print-uris update | sed -nE "s,^'([^']+/debian)/dists/.*,\1,p" | sed -n 1p)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bullseye main" > sources.list
apt=(apt-get -qq -o Dir::Etc::SourceList="$work/sources.list" -o Dir::Etc::SourceParts=/dev/null -o Acquire::Languages=none
  -o Dir::State::Lists="$work/lists" -o Dir::Cache="$work/cache" -o APT::Sandbox::User=root)
"${apt[@]}" update
"${apt[@]}" download 'consul=1.8.7*'
dpkg -x consul_*.deb tree

port=$((20000 + RANDOM % 8000))
ports="http = $port, dns = -1, grpc = -1, serf_wan = -1, server = $((port + 1)), serf_lan = $((port + 2))"
echo "ports { $ports }" > agent.hcl
tree/usr/bin/consul agent -server -bootstrap -data-dir data -bind 127.0.0.1 -config-file agent.hcl > agent.log 2>&1 &
agent=$!
api="http://127.0.0.1:$port/v1"
key="$api/kv/setting"
for _ in $(seq 60); do
  curl -sf -o /dev/null -X PUT -d old "$key" && break
  sleep 0.5
done

curl -sf -o backup "$api/snapshot"
curl -sf -o /dev/null -X PUT -d new "$key"
index=$(curl -sf "$key" | sed -nE 's/.*"ModifyIndex": ?([0-9]+).*/\1/p')

# One blocking query with a wait of eight seconds.
watch() {
  local before=$SECONDS value early=no
  value=$(curl -sf "$key?raw&consistent&index=$index&wait=8s")
  [ $((SECONDS - before)) -gt 5 ] || early=yes
  echo "woken early: $early, with: $value"
}

watch > first &
watcher=$!
sleep 1
curl -sf -X PUT --data-binary @backup "$api/snapshot"
wait "$watcher"
seen="$(cat first); stored: $(curl -sf "$key?raw&consistent"); next query $(watch)"
echo "$seen"
[ "$seen" = 'woken early: yes, with: new; stored: old; next query woken early: no, with: old' ]
