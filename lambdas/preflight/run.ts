import { refuseWithoutRoom, type SnapshotQuotas } from '../../src/core/snapshots/quota.ts';
import { DatabaseBusy } from '../../src/core/snapshots/rds.ts';
import { type RdsAddress, rdsNamed, type SnapshotKind } from '../../src/core/snapshots/snapshots.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { preflight } from './contract.ts';

export interface PreflightPorts {
  readonly sourcesOf: (node: string) => readonly RdsAddress[];
  /** Rejects with `DatabaseBusy`, `SourceUnusable` or `UnknownStatus` if no useful snapshot is possible now. */
  readonly look: (kind: SnapshotKind, id: string) => Promise<unknown>;
  readonly quotas: () => Promise<SnapshotQuotas>;
}

export async function run(
  { run: { node } }: InputOf<typeof preflight>,
  { sourcesOf, look, quotas }: PreflightPorts,
): Promise<OutputOf<typeof preflight>> {
  const sources = sourcesOf(node).map(rdsNamed);
  if (sources.length === 0) return { snapshots: 0 };
  // One after the other, because RDS throttles all callers of an account together.
  for (const { kind, id } of sources) await look(kind, id).catch(unlessBusy);
  const count = (of: SnapshotKind) => sources.filter(({ kind }) => kind === of).length;
  refuseWithoutRoom(node, { instance: count('instance'), cluster: count('cluster') }, await quotas());
  return { snapshots: sources.length };
}

/** A busy database is no reason to refuse: `start-capture` waits for it. */
function unlessBusy(error: unknown): void {
  if (!(error instanceof DatabaseBusy)) throw error;
}
