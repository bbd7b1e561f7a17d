import { listDamage } from '../../core/evidence/queries.ts';
import type { Damage, Evidence } from '../../core/evidence/record.ts';
import { parseSetSeq } from '../../core/names.ts';
import { createViolation, FILE_CODES, type Finding } from '../../core/proof.ts';
import type { Vault } from '../../core/vault.ts';
import { readManifest } from '../manifests.ts';
import { listBackupFiles } from './file-checks.ts';
import type { SetReport, VerifyReport } from './verify.ts';

export const toDamageFinding = ({ file, text, at }: Damage): Finding =>
  createViolation('DAMAGE_RECORDED', file, `${text} (found on ${at.slice(0, 10)})`);

/** The damage that earlier reads have found in a kept backup, unless its report has it already. */
export async function listRecordedDamage(vault: Vault, evidence: Evidence, report: SetReport): Promise<Damage[]> {
  if (report.expired || report.status === 'violated') return [];
  const [node = ''] = report.set.split('/');
  const seq = parseSetSeq(report.set);
  const hasChunks = evidence.damage.some(({ file }) => file.includes('/pieces/'));
  const manifest = hasChunks ? await readManifest(vault, node, seq) : undefined;
  return listDamage(evidence, { seq, files: manifest ? await listBackupFiles(vault, manifest.value) : [] });
}

/** Reports the damage that a verification has found, also without reading a file to its end. */
export function reportDamagedFiles(vault: Vault, { sets, chains }: Pick<VerifyReport, 'sets' | 'chains'>): void {
  for (const { code, about, text } of [...sets, ...chains].flatMap(({ findings }) => findings))
    if (FILE_CODES.test(code)) vault.onFileCheck?.({ file: about, outcome: 'damaged', text });
}
