// What the presets of collector.mask look for, as RE2 expressions. mask.ts explains the marks and their kinds.

const { raw } = String;

export const MARK = '\ufdd0';

/** A key is a part of every match, and spares other lines the expression. V8 runs it, so it must not repeat anything. */
export type Keyed = readonly [key: RegExp, source: string];

export interface Preset {
  /** The names of each kind, in any case. No two names of a kind may end at the same place, which would then get two marks. */
  readonly p: readonly Keyed[];
  readonly t: readonly Keyed[];
  readonly w: readonly Keyed[];
  /** What directly precedes a value. */
  readonly c: readonly Keyed[];
  /** A match is masked but for its two groups. */
  readonly whole: readonly Keyed[];
}

const ARGUMENTS = raw` +(?:[^\s|;&]+ +)*?`;

const passwords: Preset = {
  p: [
    [/pass/i, raw`pass(?:word|wd|phrase)(?:[-_]?confirm(?:ation)?)?|(?:\b|_|db|store|key|require)pass`],
    [/pwd/i, 'pwd'],
    [/psk/i, raw`\bpsk`],
    [/identified /i, raw`identified (?:with \S+ )?by`],
  ],
  t: [[/secret[^\w.-]/i, 'secret']],
  w: [],
  c: [
    [/mysql/, raw`mysql\w*${ARGUMENTS}-p`],
    [/mariadb/, raw`mariadb\S*${ARGUMENTS}-p`],
    [/mongo/, raw`mongo\w*${ARGUMENTS}-p +`],
    [/login /, `login${ARGUMENTS}-p +`],
    [/sshpass /, 'sshpass +-p *'],
    [/sqlcmd /, `sqlcmd${ARGUMENTS}-P *`],
    [/redis-cli /, `redis-cli${ARGUMENTS}-a +`],
    [/ldap/, `ldap[a-z]+${ARGUMENTS}-w +`],
    [/curl /, raw`curl${ARGUMENTS}(?:-u|--user)[ =]*\\?["']?[^\s:"']*:`],
    [/IDENTIFIED BY /, 'IDENTIFIED BY +'],
    [/add_user /, raw`add_user +\S+ +`],
    [/htpasswd /, raw`htpasswd +-\w*b\w* +\S+ +\S+ +`],
    [/AUTH[\\"]/, raw`AUTH\\?" (?:\\?"[^"]*" )?`],
  ],
  whole: [
    // Anything but a port with a query, as in :8080?mail=ann@example.com.
    [
      /@/,
      raw`(://[^\s:/@"\\]*:)(?:(?:\d*[^\s/"\\?\d]|\d?\?|\d+\?\w*[^\s/"\\\w=])[^\s/"\\]*|\d+(?:\?\w*)?)(@)`,
    ],
    [/@(?:tcp|unix)/, raw`(:)[^\s:"\\]+(@(?:tcp|unix)\()`],
    [/-password-stdin/, raw`(echo +(?:-n +)?\\?["']?)[^\s"'\\$|]+(\\?["']? *\|[^|]*-password-stdin)`],
    [/jdbc:oracle/, raw`(jdbc:oracle:\w+:\w+/)[^\s@"\\]+(@)`],
  ],
};

const KINDS_OF_KEYS =
  'api|access|secret|private|account|app|auth|client|encryption|license|master|signing|subscription';

const tokens: Preset = {
  p: [],
  t: [
    [/token[^\w.-]/i, 'token'],
    [/authorization[^\w.-]/i, 'authorization'],
    [/key(?:[-_.]?(?:base|data))?[^\w.-]/i, `(?:${KINDS_OF_KEYS})[-_.]?key(?:[-_.]?(?:base|data))?`],
  ],
  w: [
    [/auth[^\w.-]/i, 'auth'],
    [/credentials?[^\w.-]/i, 'credentials?'],
    [/sig(?:nature)?[^\w.-]/i, raw`\bsig|signature`],
    [/\?key/i, raw`\?key`],
    [/&key/i, '&key'],
  ],
  c: [],
  whole: [
    [/eyJ/, raw`eyJ[\w-]{8,}\.[\w-]{8,}\.(?:[\w-]*\.[\w-])*[\w-]*`],
    [/uthorization: /, raw`(uthorization: +)(?:Basic|Bearer|Token|ApiKey|Negotiate) +[^\s"'\\]+`],
    [/earer /, raw`(earer +)(?:[\w.~+/-]{18}|[a-zA-Z]*\d[\w.~+/-]{8})[\w.~+/-]*=*`],
    // Shorter ones too, but not the error_description="…" of a challenge.
    [/earer /, raw`(earer +)[\w.~+/-]{16,}=*($|[^\w=\\"]|\\*"(?:$|\W))`],
    [/BEARER /, raw`(BEARER +)[\w.~+/-]{16,}=*`],
    [/ookie/, raw`(ookie\\*"?[:=] ?\[?\\*"?[\w.-]+=)[^\s;"\\]+(?:; ?[\w.-]+=[^\s;"\\]*)*`],
    [/@/, raw`(://)[\w-]{20,}(@)`],
    [/PRIVATE KEY/, raw`(-----BEGIN [A-Z ]*PRIVATE KEY[A-Z ]*-----)(?:[\w\s+/=:,*]|-\w|\\+[nr/])+`],
    [/hooks\.slack/, raw`(hooks\.slack\.com/services/)[\w/-]{20,}`],
    [/\/bot\d/, raw`(/bot)\d{8,}:[\w-]{30,}`],
    [/webhooks\//, raw`(/api/webhooks/\d+/)[\w-]{20,}`],
    // AWS, Google, GitHub, GitLab, Grafana, Slack, Stripe, OpenAI, Anthropic, Hugging Face, Vault, npm, PyPI, SendGrid, Docker, DigitalOcean, Shopify.
    [/A[KS]IA/, raw`A[KS]IA[A-Z\d]{16}\b`],
    [/AIza/, raw`AIza[\w-]{30,}`],
    [/ya29\./, raw`ya29\.[\w.-]{20,}`],
    [/GOCSPX-/, raw`GOCSPX-[\w-]{20,}`],
    [/gh[pousr]_/, raw`gh[pousr]_[\w=-]{20,}`],
    [/github_pat_/, raw`github_pat_[\w=-]{20,}`],
    [/gl(?:pat|rt|dt|ptt|sa|c)[-_]/, raw`gl(?:(?:pat|rt|dt|ptt)-|sa_|c_)[\w=-]{20,}`],
    [/xox[abeprs]-/, raw`xox[abeprs]-[\w-]{10,}`],
    [/\bsk[-_]/, raw`\bsk(?:_(?:live|test)_\w{16,}|-(?:proj|ant|svcacct)-[\w-]{20,}|-[A-Za-z\d]{20,})`],
    [/rk_(?:live|test)_/, raw`rk_(?:live|test)_[A-Za-z\d]{16,}`],
    [/whsec_/, raw`whsec_\w{20,}`],
    [/hf_/, raw`hf_[A-Za-z\d]{30,}`],
    [/hv[sb]\./, raw`hv[sb]\.[\w-]{20,}`],
    [/npm_/, raw`npm_[A-Za-z\d]{30,}`],
    [/pypi-AgE/, raw`pypi-AgE[\w-]{20,}`],
    [/SG\./, raw`SG\.[\w-]{16,}\.[\w-]{20,}`],
    [/dckr_pat_/, raw`dckr_pat_[\w-]{20,}`],
    [/dop_v1_/, raw`dop_v1_[a-f\d]{32,}`],
    [/shp(?:at|ss|ca)_/, raw`shp(?:at|ss|ca)_[a-f\d]{32}`],
  ],
};

export const PRESETS: ReadonlyMap<string, Preset> = new Map([
  ['passwords', passwords],
  ['tokens', tokens],
]);

/** A word with a digit after a letter, and one in which letters and digits alternate twice. */
export const MIXED = raw`[^\s"'\\/=<>(]*[a-zA-Z][^\s"'\\/=<>(]*\d(?:[^\s"'\\/=]*[^\s"'\\/=,.)])?`;
export const RANDOM = raw`(?:\w[\w+/%]*)?(?:[A-Za-z]\d+[A-Za-z]+\d|\d[A-Za-z]+\d+[A-Za-z])[\w+/%=-]*`;

/** A harmless value may contain a name that has got a mark. */
const MARKED = `(?:${MARK}.)?`;
// Parts of code: a name in snake case, camel case or capitals, a type, and arguments or an index.
const NAME = `(?:[a-z_]{2,}(?:[A-Z][a-z]+)*|[A-Z_]{2,})${MARKED}`;
const TYPE = `(?:[A-Z][a-z]{2,})+${MARKED}`;
const CALL = raw`(?:\((?:[A-Za-z"'\\][\w ,.="'\\${MARK}-]*)?\)|\[[\w"'\\${MARK}-]+\])`;
const PATH = raw`(?:/[a-z.][a-z\d._-]*${MARKED})`;
/** A name of several words that goes on with numbers, or with a suffix that Kubernetes generates. Those have no vowels. */
const NUMBERED = raw`[a-z]+\d?${MARKED}[-.][a-z]+${MARKED}(?:[-.](?:[a-z]+\d{0,3}|\d{1,4}|[bcdfghj-np-tv-xz24-9]{5,10})${MARKED})+`;
const NAMESPACE = raw`[a-z]+\d{0,2}(?:-(?:[a-z]+\d{0,2}|\d{1,3}))*${MARKED}/`;
/** PWD is also ODBC's password, so the folder must have a usual root. */
const FOLDER = raw`/(?:(?:app|builds?|code|data|etc|go|home|mnt|opt|root|run|src|srv|tmp|Users|usr|var|work|workspace)(?:/[\w.@+${MARK}-]+)*/?)?`;
const PORT = raw`:(?:\d{2,5}|v?\d+\.[\d.]+|latest)${PATH}*/?END`;

interface HarmlessValue {
  readonly kinds: string;
  /** Limits the rule to some names. */
  readonly name?: Keyed;
  /** It must fit from quote to quote, or else to the end of the word. */
  readonly value: string;
}

export const HARMLESS_VALUES: readonly HarmlessValue[] = [
  // A state.
  {
    kinds: 'ptc',
    value: raw`\[?(?i:true|false|yes|no|on|off|null|nil|none|undefined|empty|(?:un|not ?)?set|missing|required|(?:in)?valid|incorrect|expired|(?:en|dis)abled|redacted|filtered|hidden|masked|ok|eof|str|string|timeout)\]?|\*(?:true|false)|\d+ bytes`,
  },
  // A placeholder or a variable.
  {
    kinds: 'ptc',
    value: raw`\*+|\?|%[sv]|\$\d|\$[A-Z_]+|\$[{(][A-Za-z][\w.:-]+${MARKED}[})]|<(?:[a-z _-]+|[A-Z _-]+)${MARKED}>|\{\{[\w .|$${MARK}-]+\}\}`,
  },
  // A file or an address.
  {
    kinds: 'ptc',
    value: raw`[~.]*${PATH}+/?|https?://[a-z\d.:${MARK}-]+(?:/[a-z._-]*\d?${MARKED})*|arn:aws[a-z-]*:[a-z\d-]+:[a-z\d-]*:\d*:[\w:/.${MARK}-]+`,
  },
  // Code in a stack trace.
  {
    kinds: 'ptc',
    value: raw`${TYPE}(?:::${TYPE})+|(?:(?:self|this|os|req|request|config|settings|args)\.${NAME}|[a-z]{2,}(?:[._]${NAME})+${CALL})(?:\.${NAME}|${CALL})*`,
  },
  // The complaint of a form.
  {
    kinds: 'ptc',
    value: raw`(?i:is|must|should|does|can(?:not|'t)|not|too) (?:[a-z]+ |\d{1,3} )*(?:short|long|weak|common|blank|empty|null|required|missing|(?:in)?valid|incorrect|found|provided|configured|match|characters)\.?`,
  },
  // A measurement.
  { kinds: 't', value: raw`(?:-?\d+\.\d+(?:e-?\d+)?|-\d+|\d{1,3})(?:[nµm]?s|%)?` },
  // The name of a Secret in Kubernetes. With numbers it could be a passphrase, so it then needs its namespace, or words that fit only a Secret.
  {
    kinds: 't',
    name: [/ecret/, raw`(?:^|[^\w.-]|(?i:tls|pull|existing))[Ss]ecret`],
    value: raw`[a-z]+\d?(?:[-/.](?:[a-z]+\d?|\d{1,2})${MARKED})+(?:-[a-z\d]{5})?|${NAMESPACE}${NUMBERED}`,
  },
  {
    kinds: 't',
    name: [
      /secret/i,
      '(?i:(?:(?:missing|no such|(?:to|not) (?:find|get|fetch|mount|sync|delete)) |(?:tls|pull) ?|existing)secret)',
    ],
    value: raw`${NUMBERED}|${NAMESPACE}[a-z]+-\d{1,4}`,
  },
  // A shell's working directory.
  { kinds: 'p', name: [/PWD/, raw`(?:^|[^\w.-]|\\n)(?:OLD)?PWD`], value: FOLDER },
];

/** The working directory before further variables. Nothing shows where their values end, so they are masked in its place. */
export const FOLDER_IN_LIST = raw`(\b(?:OLD)?PWD)${MARK}p(=${FOLDER}[;,][A-Z_]+${MARKED}=)`;

const WORD_OF_SENTENCE = raw`()${MARK}t(: +(?:[a-z][a-z\d/]{0,11}: |[A-Za-z][a-z]{0,14}${MARKED},? (?:[A-Za-z][a-z]{0,14}END|\\?["'/]|\d{1,3}END)|[A-Za-z][a-z]{2,12}(?:ed|ing|den|able)END|[\w.]+(?:Error|Exception)END))`;

/**
 * Places where no value follows a name. Each removes the mark between its groups. LINK stands for what joins a name and its value. A rule
 * that looks at a word goes on to a space or to END, the end of that word, because a secret can begin with any characters.
 */
export const HARMLESS_PLACES: readonly string[] = [
  // A scope, a comparison, no value, and the end of a quoted prompt.
  raw`()${MARK}[pt]((?:::(?:${NAME}|${TYPE}))+(?:<\w+>|${CALL})?END| ===? |=\s+${NAME}=[^\s=]|LINK(?:""|\\"\\"|'')(?:$|[\s,;)}])|[:=] ?\\?" ${NAME}=)`,
  // An empty field of a structure in Go, before its sibling.
  `()${MARK}[pt](: (?:Bearer)?(?:Password|Secret|Token)(?:File|Path|Name|Ref):)`,
  // The next option of a command.
  raw`()${MARK}[pt]((?: +|\\*["'],? ?\\*["'])(?:-[A-Za-z]?END|--?[a-z][a-z.-]+END|--[a-z][a-z.-]+${MARKED}=))`,
  // The start of a sentence or of an expression.
  raw`()${MARK}[ptc]((?:LINK| +)?\[?(?i:is|must|should|does|can(?:not|'t)|not|too|await|new|<set) )`,
  raw`()${MARK}[ptc]((?:\\*["'])?:? +(?i:was|can|could|failed|unable|error|unexpected|unknown|wrong|user|password${MARKED}|permission|access|connection|context|dial|open|read|rpc|sql|pq|crypto/\w+|to|or|and|via|flag|option|argument):? )`,
  // A token is no word of a sentence. One match can cover the next mark, hence twice.
  WORD_OF_SENTENCE,
  WORD_OF_SENTENCE,
  // Nor is it a sign or a structure.
  raw`()${MARK}t(: ?(?:'[^\w\s]'|[^\w\s"'\\])END|[:=] ?\{(?:END|\\*["']${NAME}\\*["']:)|: ?&?(?:\w+\.)?${TYPE}\{(?:${TYPE}:.*?)?\}END)`,
  // A host with its port, or an image with its version.
  `()${MARK}t(${PORT})`,
];

/** The same for some names. */
export const HARMLESS_NAMES: readonly Keyed[] = [
  [/-passw/, `(-(?:password|passwd))${MARK}p(${PORT})`],
  // A test or a step.
  [/pass\ufdd0/i, raw`((?:^|[\s"'])(?i:pass))${MARK}p(:? |(?:=|\\*": ?)\d{1,3}END)`],
  // Tokens of paging, parsers and language models. The whole name must fit, which STATUSPAGE_TOKEN and git_sync_token do not.
  [
    /(?:page|next|continue|resume|sync|unexpected|first|per|max|[eb]os|pad|ation)[-_ ]?token/i,
    raw`((?i:(?:^|[^\w-])(?:next[-_]?)?(?:page|next|continue|resume|sync|unexpected|first|per|max|eos|bos|pad)|continuation|pagination|cancellation|_per|to[-_]?first)[-_ ]?[Tt]oken)${MARK}t()`,
  ],
  // The name of a secret in an ARN.
  [/:secret/, raw`(:\d{12}:secret)${MARK}t(:)`],
];
