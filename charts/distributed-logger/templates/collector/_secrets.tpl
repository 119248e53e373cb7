{{/*
What the presets of collector.mask look for, as RE2 expressions. _mask.tpl explains the kinds p, t, w and c. A match of `whole` is masked
but for its groups. `hints` must find each name in a line in lower case. Hints, c and `whole` run on every line, so each begins with a literal.
*/}}
{{- define "distributed-logger.knownSecrets" -}}
passwords:
  hints: ['pass(?:w|phrase|\b)', 'pwd\b', 'psk\b', 'secret\b', 'identified ']
  p: ['pass(?:word|wd|phrase)(?:[-_]?confirm(?:ation)?)?', 'pwd', '\bpsk', '(?:\b|_|db|store|key|require)pass', 'identified (?:with \S+ )?by']
  t: [secret]
  c:
    - 'mysql\w* +(?:[^\s|;&]+ +)*?-p'
    - 'mariadb\S* +(?:[^\s|;&]+ +)*?-p'
    - 'mongo\w* +(?:[^\s|;&]+ +)*?-p +'
    - 'login +(?:[^\s|;&]+ +)*?-p +'
    - 'sshpass +-p *'
    - 'sqlcmd +(?:[^\s|;&]+ +)*?-P *'
    - 'redis-cli +(?:[^\s|;&]+ +)*?-a +'
    - 'ldap[a-z]+ +(?:[^\s|;&]+ +)*?-w +'
    - 'curl +(?:[^\s|;&]+ +)*?(?:-u|--user)[ =]*\\?["'']?[^\s:"'']*:'
    - 'IDENTIFIED BY +'
    - 'add_user +\S+ +'
    - 'htpasswd +-\w*b\w* +\S+ +\S+ +'
    - 'AUTH\\?" (?:\\?"[^"]*" )?'
  whole:
    - '(://[^\s:/@"\\]*:)(?:\d*[^\s/"\\?\d][^\s/"\\]*|\d+)(@)'
    - '(:)[^\s:"\\]+(@(?:tcp|unix)\()'
    - '(echo +(?:-n +)?\\?["'']?)[^\s"''\\$|]+(\\?["'']? *\|[^|]*-password-stdin)'
    - '(jdbc:oracle:\w+:\w+/)[^\s@"\\]+(@)'
tokens:
  hints: ['token\b', 'auth(?:orization)?["''\\]*\s*[:=,>\x1b]', 'key(?:[-_.]?(?:base|data))?\b', 'credentials?["''\\]*[:=]', 'sig(?:nature)?["''\\]*[:=]']
  t:
    - token
    - authorization
    - '(?:api|access|secret|private|account|app|auth|client|encryption|license|master|signing|subscription)[-_.]?key(?:[-_.]?(?:base|data))?'
  w: [auth, 'credentials?', '\bsig', signature, '[?&]key']
  whole:
    - 'eyJ[\w-]{8,}\.[\w-]{8,}\.(?:[\w-]*\.[\w-])*[\w-]*'
    - '(uthorization: +)(?:Basic|Bearer|Token|ApiKey|Negotiate) +[^\s"''\\]+'
    - '(earer +)(?:[\w.~+/-]{18}|[a-zA-Z]*\d[\w.~+/-]{8})[\w.~+/-]*=*'
    - '(ookie\\*"?[:=] ?\[?\\*"?[\w.-]+=)[^\s;"\\]+(?:; ?[\w.-]+=[^\s;"\\]*)*'
    - '(://)[\w-]{20,}(@)'
    - '(-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----)(?:[\w\s+/=:,]|-\w|\\+[nr/])+'
    - '(hooks\.slack\.com/services/)[\w/-]{20,}'
    - '(/bot)\d{8,}:[\w-]{30,}'
    - '(/api/webhooks/\d+/)[\w-]{20,}'
    # AWS, Google, GitHub, GitLab, Grafana, Slack, Stripe, OpenAI, Anthropic, Hugging Face, Vault, npm, PyPI, SendGrid, Docker, DigitalOcean, Shopify.
    - 'A[KS]IA[A-Z\d]{16}\b'
    - 'AIza[\w-]{30,}'
    - 'ya29\.[\w.-]{20,}'
    - 'GOCSPX-[\w-]{20,}'
    - 'g(?:h[pousr]_|ithub_pat_|l(?:pat|rt|dt|ptt)-|lsa_|lc_)[\w=-]{20,}'
    - 'xox[abeprs]-[\w-]{10,}'
    - '\bsk(?:_(?:live|test)_\w{16,}|-(?:proj|ant|svcacct)-[\w-]{20,}|-[A-Za-z\d]{20,})'
    - 'rk_(?:live|test)_[A-Za-z\d]{16,}'
    - 'whsec_\w{20,}'
    - 'hf_[A-Za-z\d]{30,}'
    - 'hv[sb]\.[\w-]{20,}'
    - 'npm_[A-Za-z\d]{30,}'
    - 'pypi-AgE[\w-]{20,}'
    - 'SG\.[\w-]{16,}\.[\w-]{20,}'
    - 'dckr_pat_[\w-]{20,}'
    - 'dop_v1_[a-f\d]{32,}'
    - 'shp(?:at|ss|ca)_[a-f\d]{32}'
# A word with a digit after a letter, and one in which letters and digits alternate twice.
mixed: '[^\s"''\\/=<>(]*[a-zA-Z][^\s"''\\/=<>(]*\d(?:[^\s"''\\/=]*[^\s"''\\/=,.)])?'
random: '(?:\w[\w+/%]*)?(?:[A-Za-z]\d+[A-Za-z]+\d|\d[A-Za-z]+\d+[A-Za-z])[\w+/%=-]*'
# Each removes the mark between its groups. LINK joins a name and its value, OPENING includes the value's quote, and END follows a value.
harmless:
  # A scope, a comparison, no value, and the end of a quoted prompt.
  - '()MARK[pt](::| ?==|=\s+[\w.-]+=|LINK(?:""|\\"\\"|'''')(?:$|[\s,;)}])|[:=] ?\\?" \w+=)'
  # A state.
  {{- $state := `(?i:true|false|yes|no|on|off|null|nil|none|undefined|empty|(?:un|not ?)?set|missing|required|(?:in)?valid|incorrect|expired|(?:en|dis)abled|redacted|filtered|hidden|masked|ok|eof|str|string|timeout)` }}
  - '()MARK[ptc]((?:LINK| +|>)?\[?(?:{{ $state }}END|\\*["'']\[?{{ $state }}\]?\\*["'']|\d+ bytes))'
  # A placeholder, a variable, a file, an address, or code in a stack trace.
  - '()MARK[ptc](OPENING(?:(?:\*+|\?|%[sv]|\$\d|\$[A-Z_]+|\$[{(][\w.:-]+(?:MARK.)?[})]|<[\w -]+>|[~.]*(?:/[a-z.][a-z\d._-]*)+)END|\{\{|https?://|arn:|[A-Z][a-zA-Z]+::|(?:self|this|os|req|request|config|settings|args)\.|[a-z]+[._][\w.]+(?:MARK.)?\(\D|(?:await|new|<set) ))'
  # The start of a sentence.
  - '()MARK[ptc](OPENING(?i:is|must|should|does|can(?:not|''t)|not|too) )'
  - '()MARK[ptc]((?:\\*["''])?:? +(?i:was|can|could|failed|unable|error|unexpected|unknown|wrong|user|password(?:MARK.)?|permission|access|connection|context|dial|open|read|rpc|sql|pq|crypto/\w+|to|or|and|via|flag|option|argument):? )'
  # A token is no word of a sentence. One match can cover the next mark, hence twice.
  {{- range until 2 }}
  - '()MARKt(: +(?:[a-z][a-z\d/]{0,11}: |[A-Za-z][a-z]{0,14}(?:MARK.)?,? (?:[A-Za-z][a-z]{0,14}END|\\?["''/]|\d{1,3}END)|[A-Za-z][a-z]{2,12}(?:ed|ing|den|able)END|[\w.]+(?:Error|Exception)END))'
  {{- end }}
  # Nor is it a port, a version, a measurement, a sign or a structure.
  - '()MARKt(:(?:\d{2,5}|v?\d+\.[\d.]+|latest)(?:/|END)|OPENING(?:-?\d+\.\d+(?:e-?\d+)?|-\d+|\d{1,3})(?:[nµm]?s|%)?END|[:=] ?(?:''[^\w\s]''|[^\w\s"''\\]END|&?\w*\{))'
  - '(-(?:password|passwd))MARKp(:(?:\d{2,5}|v?\d+\.[\d.]+|latest)(?:/|END))'
  # A test or a step.
  - '((?:^|[\s"''])(?i:pass))MARKp(:? |(?:=|\\*": ?)\d{1,3}END)'
  # Tokens of paging, parsers and language models.
  - '((?i:(?:page|next|continuation|continue|pagination|cancellation|resume|sync|unexpected|first|\bper|_per|max|eos|bos|pad)[-_ ]?token))MARKt()'
  # The name of a Secret, in an ARN and in Kubernetes.
  - '(\d:secret)MARKt(:)'
  - '((?i:(?:^|[^\w.-]|tls|pull|existing)secret))MARKt(OPENING[a-z]+\d?(?:[-/.][a-z\d]+)+END)'
{{- end -}}
