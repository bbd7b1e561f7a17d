import { formatConfig } from './format.ts';
import { parseWithSourceMap } from './source-map.ts';

/** A placeholder, so that a config that still has it is refused with its line. */
export const MASK = 'put-your-secret-here';

/** The settings of a node that are commands. A test makes sure that each new setting with free text is considered. */
const COMMAND_SETTING = /\.(?:via|command|start|stop|open|close)$/;
const ADDRESS_SETTING = /\.(?:url|rpc|scan|ledgerApi)$/;
const CLIENT_OPTION_SETTING = /\.args\[\d+\]$/;

/** A program without arguments, such as `./start.sh`. */
const BARE_PROGRAM = /^[\w./-]+$/;

/** The options of a chain's client that say how it stores the chain. A restore needs them, and chains are seldom encrypted. */
const STORAGE_OPTION =
  /^--(?:cache|data-storage-format|db\.engine|gcmode|history\.(?:logs|state|transactions|trienode)|network-?id|profile|state\.scheme|sync-?mode)(?:=[\w.-]+)?$/;
const BARE_OPTION = /^--[\w.-]+(?:=(?:true|false))?$/;

/** No path, or the one that Splice itself gives an API. */
const STANDARD_PATH = /^(?:\/api\/(?:validator|sv|scan))?\/?$/;
/** A query, or a part of a path that is long enough to be a provider's key. */
const KEY_IN_PATH = /[?#]|\/(?=[\w-]*\d)[\w-]{20}/;

interface MaskOptions {
  readonly getMask?: (value: string) => string;
  /** Exempts a node's value. For an item of a list, `text` starts with the item before it. */
  readonly isReadable?: (text: string) => boolean;
}

export interface ConfigWithoutSecrets {
  readonly text: string;
  /** The paths of the values that were removed or masked. */
  readonly omitted: string[];
}

/**
 * Rewrites a valid config for others to read. The schema keeps secrets out of most values, but not out of comments,
 * commands, addresses and the receivers of notifications. A password in a command can look like any word, so the whole
 * command goes.
 */
export function removeSecrets(configText: string): ConfigWithoutSecrets {
  const { document, omitted } = maskSecrets(parseWithSourceMap('', configText).root as object);
  return { text: formatConfig(document), omitted };
}

/** Like `removeSecrets`, for a config that has been parsed. */
export function maskSecrets(
  root: object,
  { getMask = () => MASK, isReadable = () => false }: MaskOptions = {},
): { readonly document: object; readonly omitted: string[] } {
  const omitted: string[] = [];
  const maskText = (value: string, path: string, previous: unknown): string => {
    if (isReadable(typeof previous === 'string' ? `${previous} ${value}` : value)) return value;
    if (COMMAND_SETTING.test(path)) return BARE_PROGRAM.test(value) ? value : getMask(value);
    if (CLIENT_OPTION_SETTING.test(path)) {
      const isStorageValue = typeof previous === 'string' && STORAGE_OPTION.test(`${previous}=${value}`);
      if (isStorageValue || STORAGE_OPTION.test(value) || BARE_OPTION.test(value)) return value;
      return `${/^--[\w.-]+=/.exec(value)?.[0] ?? ''}${getMask(value)}`;
    }
    const [, server, rest = ''] = /^\s*(https?:\/\/[^/?#]*)(.*)$/is.exec(value) ?? [];
    if (server === undefined) return value;
    if (path.endsWith('.tokenUrl')) return value.replace(/\?.*/s, (query) => `?${getMask(query)}`);
    // A deployment has these addresses in its functions anyway, and `--stack` needs them.
    const isPublic = 'aws' in root ? !KEY_IN_PATH.test(rest) : STANDARD_PATH.test(rest);
    return isPublic || !ADDRESS_SETTING.test(path) ? value : `${server}/${getMask(value)}`;
  };
  const mask = (value: unknown, path: string, previous?: unknown): unknown => {
    if (Array.isArray(value)) return value.map((each, at) => mask(each, `${path}[${at}]`, value[at - 1]));
    if (typeof value === 'object' && value !== null)
      return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, mask(each, `${path}.${key}`)]));
    if (typeof value !== 'string') return value;
    const masked = maskText(value, path, previous);
    if (masked !== value || value.includes(MASK)) omitted.push(path);
    return masked;
  };
  const sections = Object.entries(root).map(([name, value]) => [
    name,
    name === 'notify' ? omitPlainReceivers(value, omitted) : name === 'nodes' ? mask(value, name) : value,
  ]);
  return { document: Object.fromEntries(sections), omitted };
}

/** Whoever knows a receiver's address can use it. A placeholder would hold up a restore, so the receiver is left out. */
function omitPlainReceivers(notify: Record<string, { readonly url?: unknown }>, omitted: string[]): object {
  const kept = Object.entries(notify).filter(([name, receiver]) => {
    const hasPlainUrl = typeof receiver === 'string' || typeof receiver.url === 'string';
    // PagerDuty's own path is the same for all its customers.
    const isPagerDuty = name === 'pagerDuty' && /^https?:\/\/[^/?#]+\/v2\/enqueue$/.test(String(receiver.url));
    const isPlain = name === 'command' || (hasPlainUrl && !isPagerDuty);
    if (isPlain) omitted.push(`notify.${name}`);
    return !isPlain;
  });
  return Object.fromEntries(kept);
}
