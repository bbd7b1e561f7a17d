import { stringify } from 'yaml';
import { parseWithSourceMap } from './source-map.ts';

/** A placeholder, so that a config that still has it is refused with its line. */
const MASK = 'put-your-secret-here';

const NAME = String.raw`[\w.-]*(?:pass|pwd|secret|token|key|credential|auth)[\w.-]*`;
const VALUE = String.raw`(?!(?:yes|no|true|false|accept-new)(?:\s|$))(?:'[^']*'|"[^"]*"|[^\s'"]+)`;

/** Where commands and addresses have secrets. The first group of each pattern stays. */
const SECRET_PATTERNS = [
  String.raw`(\b(?:Bearer|Basic) +)${VALUE}`,
  String.raw`(://[^/\s:@]*:)\S+(?=@)`,
  String.raw`(https?://[^\s?'"]*\?)[^\s'"]+`,
  // Providers of nodes and webhooks put long keys with digits into the path.
  String.raw`((?<=https?://[^\s'"]*)/)(?=[\w-]*\d)[\w-]{20,}`,
  String.raw`(\b${NAME}(?:=|['"]?: +))${VALUE}`,
  String.raw`((?:^|\s)--?${NAME} +)(?!-)${VALUE}`,
  String.raw`((?:^|\s)(?:-u|--user)[ =]?['"]?[^\s:'"]+:)(?!\d+(?:\s|$))[^\s'"]+`,
  String.raw`(\bsshpass +-p *)${VALUE}`,
].map((pattern) => new RegExp(pattern, 'gi'));

/** An option whose value is the next item of a list of arguments. */
const SECRET_OPTION = new RegExp(`^--?${NAME}$`, 'i');

/** These have only public keys, names and ids, which the patterns could mistake for secrets. */
const PUBLIC_PATH = /^(?:signing|encryption|aws)$|\.(?:tokenUrl|issuer|audience|scope)$/;

export interface ConfigWithoutSecrets {
  readonly text: string;
  /** The paths of the values that were removed or masked. */
  readonly omitted: string[];
}

/**
 * Rewrites a valid config for others to read. The schema keeps secrets out of most values, but not out of comments,
 * commands, addresses and the receivers of notifications.
 */
export function removeSecrets(configText: string): ConfigWithoutSecrets {
  const omitted: string[] = [];
  const mask = (value: unknown, path: string, previous?: unknown): unknown => {
    if (PUBLIC_PATH.test(path)) return value;
    if (Array.isArray(value)) return value.map((each, at) => mask(each, `${path}[${at}]`, value[at - 1]));
    if (typeof value === 'object' && value !== null)
      return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, mask(each, `${path}.${key}`)]));
    if (typeof value !== 'string') return value;
    const masked =
      typeof previous === 'string' && SECRET_OPTION.test(previous) && !value.startsWith('-')
        ? MASK
        : SECRET_PATTERNS.reduce((text, pattern) => text.replace(pattern, `$1${MASK}`), value);
    if (masked !== value) omitted.push(path);
    return masked;
  };
  const sections = Object.entries(parseWithSourceMap('', configText).root as object).map(([name, value]) => [
    name,
    name === 'notify' ? omitPlainReceivers(value, omitted) : mask(value, name),
  ]);
  return { text: formatConfig(Object.fromEntries(sections)), omitted };
}

export const formatConfig = (root: object): string => stringify(root, { aliasDuplicateObjects: false, lineWidth: 0 });

/** Whoever knows a receiver's address can use it. A placeholder would hold up a restore, so the receiver is left out. */
function omitPlainReceivers(notify: Record<string, { readonly url?: unknown }>, omitted: string[]): object {
  const kept = Object.entries(notify).filter(([name, receiver]) => {
    const hasPlainUrl = typeof receiver === 'string' || typeof receiver.url === 'string';
    // PagerDuty's address is the same for all its customers.
    const isPlain = name === 'command' || (hasPlainUrl && name !== 'pagerDuty');
    if (isPlain) omitted.push(`notify.${name}`);
    return !isPlain;
  });
  return Object.fromEntries(kept);
}
