import { dropFailure } from '#core/errors.ts';
import type { Journal } from '#core/ports.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { assertSnapshotQuotaAvailable, type SnapshotQuotas } from '#core/snapshots/quota.ts';
import { DatabaseBusy } from '#core/snapshots/rds.ts';
import { type RdsAddress, type SnapshotKind, toRdsRef } from '#core/snapshots/snapshots.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { preflight } from './contract.ts';

export interface PreflightPorts {
  readonly getSources: (node: string) => readonly RdsAddress[];
  /** Rejects with `DatabaseBusy`, `SourceUnusable` or `UnknownStatus` if no useful snapshot is possible now. */
  readonly inspectSource: (kind: SnapshotKind, id: string) => Promise<unknown>;
  /** Rejects with `SnapshotsUnavailable`. */
  readonly fetchQuotas: () => Promise<SnapshotQuotas>;
  readonly journal?: Journal;
}

export async function run(
  { run: { node } }: InputOf<typeof preflight>,
  { getSources, inspectSource, fetchQuotas, journal }: PreflightPorts,
): Promise<OutputOf<typeof preflight>> {
  const sources = getSources(node).map(toRdsRef);
  if (sources.length === 0) return { snapshots: 0 };
  // Query sequentially, because the RDS API rate limit is shared by the whole account.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- `start-capture` waits for a busy database
  for (const { kind, id } of sources) await inspectSource(kind, id).catch(dropFailure(DatabaseBusy));
  const countSourcesOfKind = (wantedKind: SnapshotKind) => sources.filter(({ kind }) => kind === wantedKind).length;

  // Without the quota, the run finds out from RDS whether its snapshots fit.
  const quotas = await fetchQuotas().catch((error: unknown) => {
    if (!(error instanceof SnapshotsUnavailable)) throw error;
    journal?.failure('quota not checked', { node }, error);
  });
  if (quotas === undefined) return { snapshots: sources.length };

  assertSnapshotQuotaAvailable(
    node,
    { instance: countSourcesOfKind('instance'), cluster: countSourcesOfKind('cluster') },
    quotas,
  );
  return { snapshots: sources.length };
}
