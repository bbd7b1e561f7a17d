import { X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import profiles from 'aws-ssl-profiles';

/**
 * Writes the certificate authorities that the probe trusts into a new folder of `parent`, and returns the file. They are
 * those of RDS in this Region, which the bundle has, and those in `runtimeFile`, if that exists. A Region that is newer
 * than the bundle has only the latter.
 */
export function writeAuthorities(region: string, runtimeFile: string, parent: string): string {
  const bundled = profiles.ca.filter((pem) =>
    new X509Certificate(pem).subject.includes(`Amazon RDS ${region} Root CA `),
  );
  const ofRuntime = existsSync(runtimeFile) ? [readFileSync(runtimeFile, 'utf8')] : [];

  const file = join(mkdtempSync(join(parent, 'authorities-')), 'rds.pem');
  writeFileSync(file, [...bundled, ...ofRuntime].join('\n'));
  return file;
}
