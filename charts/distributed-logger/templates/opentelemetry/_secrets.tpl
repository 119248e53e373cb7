{{/*
What the presets of collector.mask look for, as RE2 expressions. _mask.tpl explains the kinds p, t, w and c. A match of `whole` is masked
but for its groups.

`hints` spare most lines the statements. They must find, in lower case, each name whose value a statement could mask: a key must match, and
then one of its expressions, if it has any. VALUE, RANDOM and OPTION are those of distributed-logger.maskHints.

Each other entry has a key too: a part of every match, which entries may share. Go is quick only if a key is a literal or begins with one.
The keys of c and `whole` run on every line. Those of the names run in lower case, on the lines with a hint. No two names of a kind may
end at the same place, which would then get two marks.
*/}}
{{- define "distributed-logger.knownSecrets" -}}
passwords:
  hints:
    pass: ['pass(?:w|phrase|\b)']
    pwd: ['pwd\b']
    psk: ['psk\b']
    'identified ': []
    'secret[^\w./-]': [secretVALUE, 'OPTIONsecret[ "''\\]']
  p:
    - [pass, 'pass(?:word|wd|phrase)(?:[-_]?confirm(?:ation)?)?|(?:\b|_|db|store|key|require)pass']
    - [pwd, pwd]
    - [psk, '\bpsk']
    - [identified, 'identified (?:with \S+ )?by']
  t:
    - ['secret[^\w.-]', secret]
  c:
    - [' -', 'mysql\w* +(?:[^\s|;&]+ +)*?-p']
    - [' -', 'mariadb\S* +(?:[^\s|;&]+ +)*?-p']
    - [' -', 'mongo\w* +(?:[^\s|;&]+ +)*?-p +']
    - [' -', 'login +(?:[^\s|;&]+ +)*?-p +']
    - [' -', 'sshpass +-p *']
    - [' -', 'sqlcmd +(?:[^\s|;&]+ +)*?-P *']
    - [' -', 'redis-cli +(?:[^\s|;&]+ +)*?-a +']
    - [' -', 'ldap[a-z]+ +(?:[^\s|;&]+ +)*?-w +']
    - [' -', 'curl +(?:[^\s|;&]+ +)*?(?:-u|--user)[ =]*\\?["'']?[^\s:"'']*:']
    - [IDENTIFIED, 'IDENTIFIED BY +']
    - [_, 'add_user +\S+ +']
    - [' -', 'htpasswd +-\w*b\w* +\S+ +\S+ +']
    - [AUTH, 'AUTH\\?" (?:\\?"[^"]*" )?']
  whole:
    # Anything but a port with a query, as in :8080?mail=ann@example.com.
    - ['@', '(://[^\s:/@"\\]*:)(?:(?:\d*[^\s/"\\?\d]|\d?\?|\d+\?\w*[^\s/"\\\w=])[^\s/"\\]*|\d+(?:\?\w*)?)(@)']
    - ['@', '(:)[^\s:"\\]+(@(?:tcp|unix)\()']
    - [echo, '(echo +(?:-n +)?\\?["'']?)[^\s"''\\$|]+(\\?["'']? *\|[^|]*-password-stdin)']
    - ['@', '(jdbc:oracle:\w+:\w+/)[^\s@"\\]+(@)']
tokens:
  {{- $keys := list "api" "access" "secret" "private" "account" "app" "auth" "client" "encryption" "license" "master" "signing" "subscription" }}
  hints:
    'token[^\w./-]': [tokenVALUE, 'OPTIONtoken[ "''\\]']
    'key(?:[-_.]?(?:base|data))?VALUE': ['\?key', '&key'{{ range $keys }}, '{{ . }}[-_.]?key'{{ end }}]
    'key(?:[-_.]?(?:base|data))?[ "''\\]': ['OPTION(?:{{ join "|" $keys }})[-_.]?key']
    auth: [authRANDOM, 'authorization[^\w./-]']
    'credentials?RANDOM': []
    sig: ['sig(?:nature)?RANDOM']
  t:
    - ['token[^\w.-]', token]
    - ['authorization[^\w.-]', authorization]
    - ['key(?:[-_.]?(?:base|data))?[^\w.-]', '(?:{{ join "|" $keys }})[-_.]?key(?:[-_.]?(?:base|data))?']
  w:
    - ['auth[^\w.-]', auth]
    - ['credentials?[^\w.-]', 'credentials?']
    - ['sig(?:nature)?[^\w.-]', '\bsig|signature']
    - ['\?key', '\?key']
    - ['&key', '&key']
  whole:
    - [eyJ, 'eyJ[\w-]{8,}\.[\w-]{8,}\.(?:[\w-]*\.[\w-])*[\w-]*']
    - [uthorization, '(uthorization: +)(?:Basic|Bearer|Token|ApiKey|Negotiate) +[^\s"''\\]+']
    - ['earer ', '(earer +)(?:[\w.~+/-]{18}|[a-zA-Z]*\d[\w.~+/-]{8})[\w.~+/-]*=*']
    # Shorter ones too, but not the error_description="…" of a challenge.
    - ['earer ', '(earer +)[\w.~+/-]{16,}=*($|[^\w=\\"]|\\*"(?:$|\W))']
    - [BEARER, '(BEARER +)[\w.~+/-]{16,}=*']
    - [ookie, '(ookie\\*"?[:=] ?\[?\\*"?[\w.-]+=)[^\s;"\\]+(?:; ?[\w.-]+=[^\s;"\\]*)*']
    - ['@', '(://)[\w-]{20,}(@)']
    - [BEGIN, '(-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----)(?:[\w\s+/=:,]|-\w|\\+[nr/])+']
    - [hooks, '(hooks\.slack\.com/services/)[\w/-]{20,}']
    - [/bot, '(/bot)\d{8,}:[\w-]{30,}']
    - [hooks, '(/api/webhooks/\d+/)[\w-]{20,}']
    # AWS, Google, GitHub, GitLab, Grafana, Slack, Stripe, OpenAI, Anthropic, Hugging Face, Vault, npm, PyPI, SendGrid, Docker, DigitalOcean, Shopify.
    - [IA, 'A[KS]IA[A-Z\d]{16}\b']
    - [AIza, 'AIza[\w-]{30,}']
    - [ya29, 'ya29\.[\w.-]{20,}']
    - [GOCSPX, 'GOCSPX-[\w-]{20,}']
    - [_, 'gh[pousr]_[\w=-]{20,}']
    - [_, 'github_pat_[\w=-]{20,}']
    - [gl, 'gl(?:(?:pat|rt|dt|ptt)-|sa_|c_)[\w=-]{20,}']
    - [xox, 'xox[abeprs]-[\w-]{10,}']
    - ['sk[-_]', '\bsk(?:_(?:live|test)_\w{16,}|-(?:proj|ant|svcacct)-[\w-]{20,}|-[A-Za-z\d]{20,})']
    - [_, 'rk_(?:live|test)_[A-Za-z\d]{16,}']
    - [_, 'whsec_\w{20,}']
    - [_, 'hf_[A-Za-z\d]{30,}']
    - [hv, 'hv[sb]\.[\w-]{20,}']
    - [_, 'npm_[A-Za-z\d]{30,}']
    - [pypi, 'pypi-AgE[\w-]{20,}']
    - [SG, 'SG\.[\w-]{16,}\.[\w-]{20,}']
    - [_, 'dckr_pat_[\w-]{20,}']
    - [_, 'dop_v1_[a-f\d]{32,}']
    - [_, 'shp(?:at|ss|ca)_[a-f\d]{32}']
# A word with a digit after a letter, and one in which letters and digits alternate twice.
mixed: '[^\s"''\\/=<>(]*[a-zA-Z][^\s"''\\/=<>(]*\d(?:[^\s"''\\/=]*[^\s"''\\/=,.)])?'
random: '(?:\w[\w+/%]*)?(?:[A-Za-z]\d+[A-Za-z]+\d|\d[A-Za-z]+\d+[A-Za-z])[\w+/%=-]*'
{{- /* Parts of code: a name in snake case, camel case or capitals, a type, and arguments or an index. */}}
{{- $name := `(?:[a-z_]{2,}(?:[A-Z][a-z]+)*|[A-Z_]{2,})(?:MARK.)?` }}
{{- $type := `(?:[A-Z][a-z]{2,})+(?:MARK.)?` }}
{{- $call := `(?:\((?:[A-Za-z"''\\][\w ,.="''\\MARK-]*)?\)|\[[\w"''\\MARK-]+\])` }}
{{- $path := `(?:/[a-z.][a-z\d._-]*(?:MARK.)?)` }}
{{- /* A name of several words that goes on with numbers, or with a suffix that Kubernetes generates. Those have no vowels. */}}
{{- $numbered := `[a-z]+\d?(?:MARK.)?[-.][a-z]+(?:MARK.)?(?:[-.](?:[a-z]+\d{0,3}|\d{1,4}|[bcdfghj-np-tv-xz24-9]{5,10})(?:MARK.)?)+` }}
{{- $namespace := `[a-z]+\d{0,2}(?:-(?:[a-z]+\d{0,2}|\d{1,3}))*(?:MARK.)?/` }}
{{- /* PWD is also ODBC's password, so the folder must have a usual root. */}}
{{- $folder := `/(?:(?:app|builds?|code|data|etc|go|home|mnt|opt|root|run|src|srv|tmp|Users|usr|var|work|workspace)(?:/[\w.@+MARK-]+)*/?)?` }}
# Values that are no secrets. _mask.tpl requires that `value` fits from quote to quote, or else to the end of the word. `name` limits a rule to some names.
harmlessValues:
  # A state.
  - kinds: ptc
    value: '\[?(?i:true|false|yes|no|on|off|null|nil|none|undefined|empty|(?:un|not ?)?set|missing|required|(?:in)?valid|incorrect|expired|(?:en|dis)abled|redacted|filtered|hidden|masked|ok|eof|str|string|timeout)\]?|\*(?:true|false)|\d+ bytes'
  # A placeholder or a variable.
  - kinds: ptc
    value: '\*+|\?|%[sv]|\$\d|\$[A-Z_]+|\$[{(][A-Za-z][\w.:-]+(?:MARK.)?[})]|<(?:[a-z _-]+|[A-Z _-]+)(?:MARK.)?>|\{\{[\w .|$MARK-]+\}\}'
  # A file or an address.
  - kinds: ptc
    value: '[~.]*{{ $path }}+/?|https?://[a-z\d.:MARK-]+(?:/[a-z._-]*\d?(?:MARK.)?)*|arn:aws[a-z-]*:[a-z\d-]+:[a-z\d-]*:\d*:[\w:/.MARK-]+'
  # Code in a stack trace.
  - kinds: ptc
    value: '{{ $type }}(?:::{{ $type }})+|(?:(?:self|this|os|req|request|config|settings|args)\.{{ $name }}|[a-z]{2,}(?:[._]{{ $name }})+{{ $call }})(?:\.{{ $name }}|{{ $call }})*'
  # The complaint of a form.
  - kinds: ptc
    value: '(?i:is|must|should|does|can(?:not|''t)|not|too) (?:[a-z]+ |\d{1,3} )*(?:short|long|weak|common|blank|empty|null|required|missing|(?:in)?valid|incorrect|found|provided|configured|match|characters)\.?'
  # A measurement.
  - kinds: t
    value: '(?:-?\d+\.\d+(?:e-?\d+)?|-\d+|\d{1,3})(?:[nµm]?s|%)?'
  # The name of a Secret in Kubernetes. With numbers it could be a passphrase, so it then needs its namespace, or words that fit only a Secret.
  - kinds: t
    name: '(?:^|[^\w.-]|(?i:tls|pull|existing))[Ss]ecret'
    value: '[a-z]+\d?(?:[-/.](?:[a-z]+\d?|\d{1,2})(?:MARK.)?)+(?:-[a-z\d]{5})?|{{ $namespace }}{{ $numbered }}'
  - kinds: t
    name: '(?i:(?:(?:missing|no such|(?:to|not) (?:find|get|fetch|mount|sync|delete)) |(?:tls|pull) ?|existing)secret)'
    value: '{{ $numbered }}|{{ $namespace }}[a-z]+-\d{1,4}'
  # A shell's working directory.
  - kinds: p
    name: '(?:^|[^\w.-]|\\n)(?:OLD)?PWD'
    value: '{{ $folder }}'
# The same before further variables. Nothing shows where their values end, so they are masked in its place.
folderInList: '(\b(?:OLD)?PWD)MARKp(={{ $folder }}[;,][A-Z_]+(?:MARK.)?=)'
# Places where no value follows a name. Each removes the mark between its groups. LINK joins a name and its value. A rule that looks at
# a word goes on to a space or to END, the end of that word, because a secret can begin with any characters.
harmlessPlaces:
  # A scope, a comparison, no value, and the end of a quoted prompt.
  - '()MARK[pt]((?:::(?:{{ $name }}|{{ $type }}))+(?:<\w+>|{{ $call }})?END| ===? |=\s+{{ $name }}=[^\s=]|LINK(?:""|\\"\\"|'''')(?:$|[\s,;)}])|[:=] ?\\?" {{ $name }}=)'
  # An empty field of a structure in Go, before its sibling.
  - '()MARK[pt](: (?:Bearer)?(?:Password|Secret|Token)(?:File|Path|Name|Ref):)'
  # The next option of a command.
  - '()MARK[pt]((?: +|\\*["''],? ?\\*["''])(?:-[A-Za-z]?END|--?[a-z][a-z.-]+END|--[a-z][a-z.-]+(?:MARK.)?=))'
  # The start of a sentence or of an expression.
  - '()MARK[ptc]((?:LINK| +)?\[?(?i:is|must|should|does|can(?:not|''t)|not|too|await|new|<set) )'
  - '()MARK[ptc]((?:\\*["''])?:? +(?i:was|can|could|failed|unable|error|unexpected|unknown|wrong|user|password(?:MARK.)?|permission|access|connection|context|dial|open|read|rpc|sql|pq|crypto/\w+|to|or|and|via|flag|option|argument):? )'
  # A token is no word of a sentence. One match can cover the next mark, hence twice.
  {{- range until 2 }}
  - '()MARKt(: +(?:[a-z][a-z\d/]{0,11}: |[A-Za-z][a-z]{0,14}(?:MARK.)?,? (?:[A-Za-z][a-z]{0,14}END|\\?["''/]|\d{1,3}END)|[A-Za-z][a-z]{2,12}(?:ed|ing|den|able)END|[\w.]+(?:Error|Exception)END))'
  {{- end }}
  # Nor is it a sign or a structure.
  - '()MARKt(: ?(?:''[^\w\s]''|[^\w\s"''\\])END|[:=] ?\{(?:END|\\*["'']{{ $name }}\\*["'']:)|: ?&?(?:\w+\.)?{{ $type }}\{(?:{{ $type }}:.*?)?\}END)'
  # A host with its port, or an image with its version.
  {{- $port := print `:(?:\d{2,5}|v?\d+\.[\d.]+|latest)` $path `*/?END` }}
  - '()MARKt({{ $port }})'
  - '(-(?:password|passwd))MARKp({{ $port }})'
  # A test or a step.
  - '((?:^|[\s"''])(?i:pass))MARKp(:? |(?:=|\\*": ?)\d{1,3}END)'
  # Tokens of paging, parsers and language models. The whole name must fit, which STATUSPAGE_TOKEN and git_sync_token do not.
  - '((?i:(?:^|[^\w-])(?:next[-_]?)?(?:page|next|continue|resume|sync|unexpected|first|per|max|eos|bos|pad)|continuation|pagination|cancellation|_per|to[-_]?first)[-_ ]?[Tt]oken)MARKt()'
  # The name of a secret in an ARN.
  - '(:\d{12}:secret)MARKt(:)'
{{- end -}}
