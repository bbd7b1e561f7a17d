import type { Clock, Signer } from '#core/ports.ts';
import { getLastCompletePeriod } from '#core/reports/period.ts';
import type { ReportPolicy } from '#core/reports/report.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { buildVaultReport } from '#vault/reports/build.ts';
import { createSnapshotLookup, type ListSnapshotIds } from '#vault/sets/snapshot-scope.ts';
import { sealReport, storeReport } from '#vault/verify/report-files.ts';
import type { writeReport } from './contract.ts';

export interface ReportPorts {
  readonly vault: Vault;
  readonly second: Vault | undefined;
  readonly clock: Clock;
  readonly signer: Signer;
  readonly policy: ReportPolicy;
  readonly lookupProtocol: (name: string) => Protocol;
  /** The ids of the network's available snapshots in RDS. */
  readonly listSnapshots: ListSnapshotIds;
}

export async function run(
  { last }: InputOf<typeof writeReport>,
  { clock, signer, listSnapshots, ...ports }: ReportPorts,
): Promise<OutputOf<typeof writeReport>> {
  const now = clock.now();
  const listAvailable = createSnapshotLookup(ports.vault, listSnapshots);
  const report = await buildVaultReport({
    ...ports,
    openListings: () => ({ listAvailable }),
    publicKeys: [await signer.publicKeyPem()],
    period: getLastCompletePeriod(last, now, ports.policy.timeZone),
    now,
    createdBy: 'the schedule on AWS',
    signal: AbortSignal.any([]),
  });
  const { name, files } = await sealReport(report, signer);
  return { key: await storeReport(ports.vault, name, files), outcome: report.result };
}
