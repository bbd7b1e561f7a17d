import type { Damage, Result } from '#core/evidence/record.ts';
import { parseSetSeq } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { createViolation, FILE_CODES, type Finding } from '#core/verify/proof.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import type { VerifyReport } from './verify.ts';

export const toDamageFinding = ({ file, text, at }: Damage): Finding =>
  createViolation('DAMAGE_RECORDED', file, `${text} (found on ${at.slice(0, 10)})`);

/** Reports the damage that a verification has found, also without reading a file to its end. */
export function reportDamagedFiles(vault: Vault, { sets, chains }: Pick<VerifyReport, 'sets' | 'chains'>): void {
  for (const { about, text } of [...sets, ...chains].flatMap(({ findings }) => findings).filter(isOfDamagedFile))
    vault.onFileCheck?.({ file: about, outcome: 'damaged', text });
}

/** A receipt that is cut cannot be parsed, so its digest is never compared. */
const isOfDamagedFile = ({ code, about }: Finding): boolean =>
  FILE_CODES.test(code) || (code === 'DOCUMENT_DAMAGED' && isKeyOfKind(about, 'receipt'));

/** What a verification has just found in a node's backups, in the form in which an inventory takes it. */
export function listFoundDamage({ sets }: VerifyReport, node: string): Result[] {
  const own = sets.filter(({ set, status }) => set.startsWith(`${node}/`) && status === 'violated');
  return own.flatMap(({ set, findings }) =>
    findings
      .filter(({ level }) => level === 'violation')
      .map(({ about, text }): Result => ({ kind: 'damaged', seq: parseSetSeq(set), file: about, text })),
  );
}
