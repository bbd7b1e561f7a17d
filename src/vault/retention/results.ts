import { LedgerholdError } from '#core/errors.ts';
import { type Result, SNAPSHOT_MISSING } from '#core/evidence/record.ts';
import type { RetentionPlan } from './retain.ts';

/**
 * What a finished retention has learned: it lists the files and snapshots of all kept backups, which the checks do not.
 * A missing snapshot is no damaged file, because reading the backup's files must not end it. The next retention does.
 */
export function toRetentionResults({ damaged, hasFailedBefore, sets, coldRecord }: RetentionPlan): Result[] {
  const getCode = ({ set, key }: (typeof damaged)[number]) => set.row.defects.find(({ about }) => about === key)?.code;
  // What pgBackRest has found is on record already.
  const news = damaged.filter((each) => getCode(each) !== 'DATA_DAMAGED');
  const isStopped = sets.some(({ reasons }) => reasons.some(({ code }) => code === 'record-cold'));
  if (news.length === 0 && !hasFailedBefore && !isStopped) return [];

  const { files = [], snapshots = [] } = Object.groupBy(news, (each) =>
    getCode(each) === 'DATA_MISSING' ? 'snapshots' : 'files',
  );
  const message = snapshots.map(({ set, key }) => `${set.stored.id}: the snapshot ${key} is missing`).join('; ');
  const failure = {
    name: SNAPSHOT_MISSING,
    message,
    remedy: 'Once there is a newer backup, give these up with `ledgerhold prune --damaged`.',
  };
  const cold = {
    name: 'ColdObject',
    message: `no backup expires while ${coldRecord} is in an archive class`,
    remedy: 'Move it back to a readable class, and limit the lifecycle rule to the dumps of older backups.',
  };

  return [
    ...files.map(
      ({ set: { seq }, key }): Result => ({ kind: 'damaged', seq, file: key, text: `${key} is missing or incomplete` }),
    ),
    { kind: 'task', task: 'retention', ...(isStopped && { failure: cold }), ...(snapshots.length > 0 && { failure }) },
  ];
}

export function toRetentionFailure(error: unknown): Result {
  const { name, message } = error instanceof Error ? error : new Error(String(error));
  const remedy = error instanceof LedgerholdError ? { remedy: error.remedy } : {};
  return { kind: 'task', task: 'retention', failure: { name, message, ...remedy } };
}
