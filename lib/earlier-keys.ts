import { createHash, createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Config } from '../src/config/schema.ts';
import { messageOf } from '../src/core/errors.ts';
import { Sha256 } from '../src/core/names.ts';
import type { Remark } from './remarks.ts';

/** Fingerprints of the keys in `signing.earlier`, which fit into a Lambda's environment. */
export function earlierKeys({ signing }: Pick<Config, 'signing'>) {
  const fingerprints: Sha256[] = [];
  const remarks: Remark[] = [];
  for (const word of signing.earlier ?? []) {
    try {
      fingerprints.push(fingerprintOf(word));
    } catch (error) {
      const text = `a key in \`signing.earlier\` is ignored, so that its sets are kept for ever: ${messageOf(error)}`;
      remarks.push({ id: 'ledgerhold:earlier-key', text, warns: true });
    }
  }
  return { fingerprints, remarks };
}

/** `word`: a fingerprint, PEM, or the path of a PEM file. */
function fingerprintOf(word: string): Sha256 {
  const given = Sha256.safeParse(word);
  if (given.success) return given.data;
  const pem = word.includes('-----BEGIN') ? word : readFileSync(word, 'utf8');
  // Lines may be indented, as in YAML.
  const key = createPublicKey(pem.replace(/^[ \t]+/gm, ''));
  return Sha256.parse(
    createHash('sha256')
      .update(key.export({ type: 'spki', format: 'der' }))
      .digest('hex'),
  );
}
