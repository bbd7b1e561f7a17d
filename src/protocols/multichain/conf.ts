/** A node's config files, from its data folder. The first value of an option counts, in this order. */
export const CONF_FILES = ['setruntimeparam.conf', 'multichain.conf', '../multichain.conf'];

/** Reads an option from these files, or a parameter from the text of `params.dat`. */
export function readOption(source: string | Readonly<Record<string, string>>, name: string): string | undefined {
  const text = typeof source === 'string' ? source : CONF_FILES.map((file) => source[file] ?? '').join('\n');
  return new RegExp(`^[ \\t]*${name}[ \\t]*=([^#\\n]*)`, 'm').exec(text)?.[1]?.trim();
}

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
