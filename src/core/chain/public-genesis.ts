import { isObject } from '../parsing/json.ts';

/** The fields of an account that decide its state. Tutorials and generators put keys and notes beside them. */
const ACCOUNT_FIELD = /^(?:balance|nonce|code|storage|version)$/i;
/** Outside the accounts, other fields stay: one that a newer client reads may decide the hash of block 0. */
const PRIVATE_FIELD =
  /priv(?:ate)?[-_]?key|keys?$|secret|mnemonic|pass(?:word|phrase)|comment|^(?:_|\/\/|notes?$|accounts$)/i;

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** The text of a genesis without its private keys. It gives the same chain. `text` must be JSON. */
export function toPublicGenesis(text: string): string {
  // Numbers pass as marked strings, because JavaScript would round a balance or a total difficulty.
  const marked = text.replace(STRING_OR_NUMBER, (token) => (token.startsWith('"') ? token : `"\\u0000${token}"`));
  const written = JSON.stringify(JSON.parse(marked), omitPrivateFields, 2);
  return `${written.replace(/"\\u0000(-?\d[\d.eE+-]*)"/g, '$1')}\n`;
}

function omitPrivateFields(name: string, value: unknown): unknown {
  if (PRIVATE_FIELD.test(name)) return undefined;
  if (name.toLowerCase() !== 'alloc' || !isObject(value)) return value;
  const pickState = (account: unknown) =>
    isObject(account)
      ? Object.fromEntries(Object.entries(account).filter(([field]) => ACCOUNT_FIELD.test(field)))
      : account;
  return Object.fromEntries(Object.entries(value).map(([address, account]) => [address, pickState(account)]));
}
