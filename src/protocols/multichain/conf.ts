/** A node's config files, from its data folder. The first value of an option counts, in this order. */
export const CONF_FILES = ['setruntimeparam.conf', 'multichain.conf', '../multichain.conf'];

/** Reads an option from these files, or from the text of one file, such as `params.dat`. */
export function readOption(source: string | Readonly<Record<string, string>>, name: string): string | undefined {
  const texts = typeof source === 'string' ? [source] : CONF_FILES.map((file) => source[file] ?? '');
  return texts.flatMap(parseOptions).find(([found]) => found === normalizeName(name))?.[1];
}

const normalizeName = (name: string): string => name.trim().replaceAll(/[-_]/g, '');

/** Parses as MultiChain does. Quotes are part of a value, and no option counts after a section or a line without `=`. */
function parseOptions(text: string): [name: string, value: string][] {
  const options: [string, string][] = [];
  for (const line of text.replaceAll(/#[^\n]*/g, '').split('\n')) {
    if (line.trim() === '') continue;

    const at = line.indexOf('=');
    if (at === -1) break;
    options.push([normalizeName(line.slice(0, at)), line.slice(at + 1).trim()]);
  }
  return options;
}

/** A node has no default user: without `rpcuser`, it accepts only an empty one. */
export const readRpcUser = (source: string | Readonly<Record<string, string>>): string =>
  readOption(source, 'rpcuser') ?? '';

const BEGIN = '# For the first start. `ledgerhold restore run` removes these lines.';
const END = '# End of the lines for the first start.';
const DISABLED = '# After the first start: ';

export const hasFirstStartOptions = (text: string): boolean => text.includes(BEGIN);

/** What multichaind writes at any start where there is no such file: a random login, or nothing in the parent folder. */
export const isGeneratedConf = (text: string): boolean => /^(rpcuser=multichainrpc\nrpcpassword=\w+\n)?$/.test(text);

/** With `addnode`, a node asks for a grant although `key` has one. */
export function addFirstStartOptions(text: string, key: string | undefined, rpcPort?: string): string {
  if (hasFirstStartOptions(text)) return text;
  const first = [BEGIN, 'paused=4', ...(rpcPort === undefined ? [] : [`rpcport=${rpcPort}`])];
  if (key === undefined) return [...first, END, text].join('\n');
  return [...first, `initprivkey=${key}`, END, text.replace(/^[ \t]*addnode/gm, `${DISABLED}$&`)].join('\n');
}

export const removeFirstStartOptions = (text: string): string =>
  text.replace(new RegExp(`${BEGIN}.*?${END}\\r?\\n`, 's'), '').replaceAll(DISABLED, '');
