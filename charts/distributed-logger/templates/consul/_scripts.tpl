{{/*
Succeeds if the server knows a leader and has its vote. Without a leader the response is 200 with an empty name, so the status code alone
is not enough. A server with a new volume has no vote at first, and the next drain must wait for it. ACLs may hide the votes.
*/}}
{{- define "distributed-logger.consulIsReady" -}}
api() { curl --silent --max-time 2 --header "X-Consul-Token: $CONSUL_HTTP_TOKEN" http://127.0.0.1:8500/v1/"$@"; }
api status/leader --fail | grep -q ':8300' || exit 1
read -r id < /consul/data/node-id
api operator/raft/configuration --write-out ' %{http_code}' | grep -q -e "$id"'[^}]*"Voter":true' -e ' 403$'
{{- end -}}

{{/*
The part of the start script that makes an unready server join the others again. Consul (1.14.11 to 1.22.7, agent/retry_join.go) ends
retry_join at its first success, and later tries only the addresses that it knew. Those are useless once the others have new pods.

DNS may still name an address that a server of another release has taken, and a join would merge the two clusters. So each server has its
release in its node metadata, and the loop joins only the exact address that responded with the same release.

A server that has had no leader since its start may not have loaded any ACL token. Consul accepts the agent recovery token even then.
That token is a digest of the management token, so all servers have the same one, and a wrong recipient does not learn the latter.
A token in consul.extraConfig replaces it. Consul accepts each block there as an object or as a list of one object.

The loop is not in the readiness probe, whose timeout is too short for unreachable servers. Kubernetes would turn $$ into $, hence ${$}.
*/}}
{{- define "distributed-logger.consulRejoin" -}}
release=$POD_NAMESPACE/{{ include "distributed-logger.fullname" . }}
set -- "$@" "-node-meta=distributed-logger-release:$release"
{{- $tokens := .Values.consul.extraConfig | default dict }}
{{- range $key := list "acl" "tokens" }}
{{- $tokens = get $tokens $key | default dict }}
{{- if kindIs "slice" $tokens }}
{{- $tokens = first $tokens | default dict }}
{{- end }}
{{- end }}
{{- with $tokens.agent_recovery | default $tokens.agent_master }}
token={{ regexReplaceAll `['$]` (toString .) `'\${0}'` | squote }}
{{- else }}
{{- if .Values.consul.acl.managementSecret.name }}
token=`echo "agent recovery $CONSUL_HTTP_TOKEN" | sha256sum`
token=${token%% *}
set -- "$@" "-hcl=acl { tokens { agent_recovery = \"$token\" } }"
{{- end }}
{{- end }}
agent() { curl --silent --fail --noproxy '*' --max-time 5 --max-filesize 1000000 --header "X-Consul-Token: $token" "$@"; }
while sleep 5 && kill -0 ${$}; do
  (
    {{- include "distributed-logger.consulIsReady" . | nindent 4 }}
  ) && continue
  for url in {{ include "distributed-logger.consulUrls" (list . (include "distributed-logger.knownNamespace" . | default "$POD_NAMESPACE")) | replace "," " " }}; do
    case $url in *"//$HOSTNAME."*) continue; esac
    peer=`agent {{ if .Values.consul.tls.secretName }}--cacert /secrets/tls/ca.crt {{ end }}--write-out ' %{remote_ip}' "$url/v1/agent/self"` || continue
    case $peer in
      *'"distributed-logger-release":"'"$release"'"'*) agent --request PUT "http://127.0.0.1:8500/v1/agent/join/${peer##* }"
    esac
  done
done > /dev/null 2>&1 &
{{- end -}}
