import { createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Config } from '#config/schema.ts';
import { getErrorMessage } from '#core/errors.ts';
import { Sha256 } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import type { Remark } from './remarks.ts';

/** Reduces the keys in `signing.earlier` to fingerprints, which are small enough for a Lambda's environment. */
export function loadEarlierKeyFingerprints({
  signing,
  vault,
}: Pick<Config, 'signing'> & Partial<Pick<Config, 'vault'>>) {
  const fingerprints: Sha256[] = [];
  const remarks: Remark[] = [];
  // With `asOf` they may be stolen, and are trusted only in the old vault.
  const keys = signing.earlier !== undefined && vault?.s3?.asOf === undefined ? signing.earlier : [];
  for (const fingerprintOrPemOrPath of keys) {
    try {
      fingerprints.push(resolveFingerprint(fingerprintOrPemOrPath));
    } catch (error) {
      const text = `a key in \`signing.earlier\` is ignored, so that its sets are kept for ever: ${getErrorMessage(error)}`;
      remarks.push({ id: 'ledgerhold:earlier-key', text, warns: true });
    }
  }
  return { fingerprints, remarks };
}

/** `fingerprintOrPemOrPath` is a fingerprint, a PEM public key, or the path of a PEM file. */
function resolveFingerprint(fingerprintOrPemOrPath: string): Sha256 {
  const parsed = Sha256.safeParse(fingerprintOrPemOrPath);
  if (parsed.success) return parsed.data;
  const pem = fingerprintOrPemOrPath.includes('-----BEGIN')
    ? fingerprintOrPemOrPath
    : readFileSync(fingerprintOrPemOrPath, 'utf8');
  // Lines may be indented, as in YAML.
  const key = createPublicKey(pem.replace(/^[ \t]+/gm, ''));
  return sha256(key.export({ type: 'spki', format: 'der' }));
}
