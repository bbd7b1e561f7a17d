const MASK = '***';

/** The names of variables, options and parameters whose value is a secret, such as PGPASSWORD or --api-key. */
const SECRET_NAME = String.raw`[\w.-]*?(?:pass(?:word|wd|phrase)?|pwd|secret|token|auth|credentials?|signature|macaroon|(?<![a-z])rune|(?:api|access|secret|private|account|routing)[_-]?key|keyhex)`;

/** What stands before a secret. */
const LEADS = [
  String.raw`(?<![\w.-])${SECRET_NAME}=`,
  String.raw`(?<![\w.-])password += *`,
  String.raw`(?<![\w.-])(?:--${SECRET_NAME}|walletpassphrase) +(?!-)`,
  String.raw`(?<![\w.-])${SECRET_NAME}"?: *(?:(?:bearer|basic|token) +)?`,
  String.raw`\bauthorization: *(?:\w+ +)?`,
  String.raw`[?&](?:key|sig|code)=`,
  String.raw`\bsshpass +-p *`,
  String.raw`\b(?:redis-cli|docker login)\b[^;|&]*? -[ap] +`,
  String.raw`\b(?:mysql|mariadb)[\w-]*(?= )[^;|&]*? -p`,
  String.raw`\b(?:alter|create) +(?:role|user)\b[^;|&]*? password +(?=')`,
  String.raw`\becho +(?=\S+ *\| *sudo +-[a-z]*S)`,
  String.raw`\bcurl\b[^;|&]*? (?:-[a-z]*u *|--user[ =])['"]?[\w.@-]*:`,
];

/** A shell word ends at any character that could start another command. */
const VALUE = String.raw`'[^']*'(?![\w./-])|"[^"]*"(?![\w./-])|(?:\\.|[^\s;|&<>()'"\x60\\])+`;
const SECRET = new RegExp(`(${LEADS.join('|')})(${VALUE})`, 'gi');

/** In a web address, a slash ends the host, so what follows it is no password. */
const URL_PASSWORD =
  /(\bhttps?:\/\/[^\s/:@]*:)([^\s/?#'"]+)(?=@)|(\b(?!https?:)[a-z][\w+]*:\/\/[^\s/:@]*:)([^\s'"]+)(?=@)/gi;
const URL_TOKEN = /(?<=\bhttps?:\/\/)[\w-]{20,}(?=@)/gi;
const WEB_PATH = /(\bhttps?:\/\/[^\s/?#'"]+)([^\s?#'";|&]*)/gi;
const KEY_IN_PATH = /(?<=[/:])(?=[\w-]*[\dA-Z])[\w-]{16,}([\w-]{4})(?![\w.-])/g;

/**
 * Masks the values of passwords and tokens in a command, for a person who looks for an intruder's edit. Whatever a shell
 * might run stays visible. Unlike `maskCommand`, it misses a secret that nothing names as one.
 */
export function maskCredentials(command: string): string {
  return command
    .replace(
      URL_PASSWORD,
      (_, web, webPassword, other, password) => (web ?? other) + maskValue(webPassword ?? password),
    )
    .replace(URL_TOKEN, MASK)
    .replace(SECRET, (_, lead: string, value: string) => lead + maskValue(value))
    .replace(WEB_PATH, (_, server: string, path: string) => server + path.replace(KEY_IN_PATH, '…$1'));
}

/** After such a program or option, an argument may be a whole script. */
const STARTS_SCRIPT = /(?:^|\/)(?:\w*sh|su)$|^-[a-z]*[cS]$|^--command$/;

/** Like `maskCredentials`, for a program and its arguments, in which a secret may contain any character. */
export function maskCredentialArguments(argv: readonly string[]): string {
  const assignment = new RegExp(`^(${SECRET_NAME}=)(.+)$`, 'is');
  const option = new RegExp(`^--${SECRET_NAME}$`, 'i');

  const masked = argv.map((word, index) => {
    const before = argv.slice(0, index);
    if (/\s/.test(word) && before.some((each) => STARTS_SCRIPT.test(each))) return word;

    const isValue = option.test(before.at(-1) ?? '') || before.slice(-2).join(' ').endsWith('sshpass -p');
    if (isValue && !word.startsWith('-')) return maskValue(word);
    return word.replace(assignment, (_, name: string, value: string) => name + maskValue(value));
  });
  return maskCredentials(masked.join(' '));
}

function maskValue(value: string): string {
  const text = value.replace(/^(['"])(.*)\1$/s, '$2');
  const isReference = /^(?:\$\{?[A-Z_][A-Z\d_]*\}?|\$|\*\*\*.*|(?:\.|~|\/[a-z][\w.-]*)(?:\/[\w.-]+)+)$/.test(text);
  const runsCommand = /\$\(|`.*`/s.test(text);
  if (text === '' || isReference || runsCommand) return value;

  // `ssh` and `sh -c` would run what follows a separator, even inside quotes.
  const [rest] = /[;|&<>\n].*/s.exec(text) ?? [];
  if (rest === undefined) return MASK;
  return /[\s/]/.test(rest) ? MASK + rest : `${MASK}[contains-shell-operator]`;
}
