/** The number of signatures that a multisig script requires, and its public keys. */
export interface Multisig {
  readonly signatures: number;
  /** In hexadecimal, in the script's order. */
  readonly keys: string[];
}

const OP_1 = 0x51;
const OP_CHECKMULTISIG = 0xae;
const KEY_LENGTHS = [33, 65];

/** Parses an M-of-N multisig script. Returns undefined for any other script. */
export function parseMultisigScript(script: string): Multisig | undefined {
  const bytes = Buffer.from(script, 'hex');
  const signatures = bytes[0] ?? 0;
  const count = bytes.at(-2) ?? 0;
  const end = bytes.at(-1);
  const keys: string[] = [];
  let at = 1;
  while (at < bytes.length - 2) {
    const length = bytes[at] ?? 0;
    if (!KEY_LENGTHS.includes(length)) return undefined;
    keys.push(bytes.toString('hex', at + 1, at + 1 + length));
    at += 1 + length;
  }
  const isMultisig =
    end === OP_CHECKMULTISIG && at === bytes.length - 2 && count - OP_1 + 1 === keys.length && signatures >= OP_1;
  return isMultisig ? { signatures: signatures - OP_1 + 1, keys } : undefined;
}
