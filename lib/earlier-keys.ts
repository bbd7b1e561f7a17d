import { createHash, createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Config } from '../src/config/schema.ts';
import { getErrorMessage } from '../src/core/errors.ts';
import { Sha256 } from '../src/core/names.ts';
import type { Remark } from './remarks.ts';

/** Reduces the keys in `signing.earlier` to fingerprints, which are small enough for a Lambda's environment. */
export function loadEarlierKeys({ signing }: Pick<Config, 'signing'>) {
  const fingerprints: Sha256[] = [];
  const remarks: Remark[] = [];
  for (const entry of signing.earlier ?? []) {
    try {
      fingerprints.push(resolveFingerprint(entry));
    } catch (error) {
      const text = `a key in \`signing.earlier\` is ignored, so that its sets are kept for ever: ${getErrorMessage(error)}`;
      remarks.push({ id: 'ledgerhold:earlier-key', text, warns: true });
    }
  }
  return { fingerprints, remarks };
}

/** `entry` is a fingerprint, a PEM public key, or the path of a PEM file. */
function resolveFingerprint(entry: string): Sha256 {
  const given = Sha256.safeParse(entry);
  if (given.success) return given.data;
  const pem = entry.includes('-----BEGIN') ? entry : readFileSync(entry, 'utf8');
  // Lines may be indented, as in YAML.
  const key = createPublicKey(pem.replace(/^[ \t]+/gm, ''));
  return Sha256.parse(
    createHash('sha256')
      .update(key.export({ type: 'spki', format: 'der' }))
      .digest('hex'),
  );
}
