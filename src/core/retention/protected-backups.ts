import { listDeletionRefusals } from '../deletion-gate.ts';
import { type Evidence, NO_EVIDENCE } from '../evidence/record.ts';
import { RDS } from '../kinds/rds.ts';
import { ComponentName, toInstant } from '../names.ts';

/** Backups of a node in RDS, each by its age: the number of backups after it. */
export interface ProvenBackups {
  /** The newest that has passed a restore test. */
  readonly tested?: number | undefined;
  /** The newest whose files were read back. */
  readonly read?: number | undefined;
  /** The one that a running restore test holds. */
  readonly held?: number | undefined;
}

const NEWEST_SEQ = 10_000_000;

/** Asks the rules of retention which of these backups stay, whatever the policy says. Returns their ages. */
export function listProtectedAges({ tested, read, held }: ProvenBackups): number[] {
  const toSeqs = (...ages: (number | undefined)[]) =>
    [...new Set(ages)].flatMap((age) => (age === undefined ? [] : NEWEST_SEQ - age));
  const at = toInstant(new Date(0));
  const evidence = {
    ...NO_EVIDENCE,
    restores: toSeqs(tested).map((seq) => ({ seq, at })),
    read: { ...NO_EVIDENCE.read, first: toSeqs(read).map((seq) => ({ from: seq, to: seq, at })) },
  } as Evidence;
  const data = [{ kind: RDS, id: 'snapshot', key: 'snapshot', component: ComponentName.parse('database') }];
  const backups = toSeqs(0, tested, read, held).map((seq) => ({ seq, isWhole: true, data }));

  const refusals = listDeletionRefusals({ network: '', store: { name: '', network: undefined }, backups, evidence });
  return [...new Set([...refusals.keys(), ...toSeqs(held)])].map((seq) => NEWEST_SEQ - seq);
}
