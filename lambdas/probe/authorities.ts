import { X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import profiles from 'aws-ssl-profiles';
import type { OutputOf } from '#core/step.ts';
import type { probe } from './contract.ts';

const listBundled = (region: string): string[] =>
  profiles.ca.filter((pem) => new X509Certificate(pem).subject.includes(`Amazon RDS ${region} Root CA `));

/**
 * Writes the certificate authorities that the probe trusts into a new folder of `parent`, and returns the file. They are
 * those of RDS in this Region, which the bundle has, and those in `runtimeFile`, if that exists. A Region that is newer
 * than the bundle has only the latter.
 */
export function writeAuthorities(region: string, runtimeFile: string, parent: string): string {
  const bundled = listBundled(region);
  const ofRuntime = existsSync(runtimeFile) ? [readFileSync(runtimeFile, 'utf8')] : [];

  const file = join(mkdtempSync(join(parent, 'authorities-')), 'rds.pem');
  writeFileSync(file, [...bundled, ...ofRuntime].join('\n'));
  return file;
}

/** The usual remedy for a server that is not verified names settings that a probe does not have. */
export function explainUnverified(output: OutputOf<typeof probe>, region: string): OutputOf<typeof probe> {
  if (!('failure' in output) || output.failure?.name !== 'ServerNotVerified') return output;

  const remedy =
    listBundled(region).length > 0
      ? 'Give the database a current certificate of RDS, with the authority rds-ca-rsa2048-g1.'
      : `Ledgerhold lacks the certificate authorities of RDS in ${region}, and Lambda’s runtime has not supplied them. No probe works there until one of the two does, so give the node \`probe: false\`, and rely on its restore tests.`;
  return { failure: { ...output.failure, remedy } };
}
