import { READ_BACK_LAMBDA } from '#core/cost/read-back-cost.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { Clock, Journal, Signer } from '#core/ports.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { listExistingNodes } from '#vault/audit/nodes.ts';
import { recordAudit } from '#vault/audit/schedule.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import type { NodeOutlook } from '#vault/read-back/load.ts';
import { readBackNode, toFailedReport } from '#vault/read-back/read-back.ts';
import type { ReadBackSettings, readBack } from './contract.ts';

export interface ReadBackStepPorts extends Omit<ReadBackSettings, 'second'> {
  readonly vault: Vault;
  readonly second: Vault | undefined;
  readonly network: string;
  readonly clock: Clock;
  readonly signer: Signer;
  readonly journal: Journal;
}

/** Of the call's 15 minutes, a node may start in the first 4 and read for 10. The last is for recording the results. */
const START_MS = 4 * 60_000;
/** The audit comes first. The next call continues one that takes longer than this. */
const AUDIT_MS = 2 * 60_000;
const END_MS = 14 * 60_000;
const LIMITS = { bytesPerPass: READ_BACK_LAMBDA.bytesPerPass, capacityPerDay: 24 * READ_BACK_LAMBDA.bytesPerPass };

export async function run(
  _: InputOf<typeof readBack>,
  { second, bytesPerDay, earlierKeys = [], retention, journal, ...ports }: ReadBackStepPorts,
): Promise<OutputOf<typeof readBack>> {
  const { vault, clock, signer } = ports;
  const began = clock.now().getTime();
  const signal = AbortSignal.timeout(END_MS);
  const trust = await resolveTrustedKeys(vault, [await signer.publicKeyPem(), ...earlierKeys]);
  await recordAudit({ vault, role: 'first', trust, clock, signal }, { signer, deadline: began + AUDIT_MS }).catch(
    (error: unknown) => {
      if (!(error instanceof LedgerholdError)) throw error;
      journal.failure('not audited', {}, error);
    },
  );
  // `copy-vault` replaces what is missing in the second vault.
  const passPorts = { ...ports, trust, signal, second: second && { vault: second, isReadOnly: true } };
  const nodes = await listExistingNodes({ vaults: [vault] });
  // Each hour starts with another node, so that none waits for ever behind large ones.
  const first = Math.floor(began / 3_600_000) % nodes.length;
  const total = { whole: 0, bytes: 0, repaired: 0, damaged: 0 };
  for (const { name: node, kind } of [...nodes.slice(first), ...nodes.slice(0, first)]) {
    if (clock.now().getTime() - began > START_MS) break;
    const outlook = getNodeOutlook(retention, node, second !== undefined);
    const report = await readBackNode(passPorts, { node, kind, bytesPerDay, ...LIMITS, ...outlook }).catch(
      (error: unknown) => toFailedReport(error, signal),
    );
    for (const text of [...report.repaired, ...report.damaged]) journal.note('damaged', { node, text });
    if (report.failure !== undefined) journal.failure('not read back', { node }, report.failure);
    total.whole += report.whole;
    total.bytes += report.bytes;
    total.repaired += report.repaired.length;
    total.damaged += report.damaged.length;
  }
  return total;
}

function getNodeOutlook(retention: ReadBackSettings['retention'], node: string, hasSecond: boolean): NodeOutlook {
  if (retention === undefined) return {};

  const { keep, own, second = {}, timeZone, pruningWindows } = retention;
  const first = own?.find(({ nodes }) => nodes.includes(node))?.keep ?? keep;
  return { policies: { first, second: hasSecond ? second : undefined, timeZone }, pruningWindows };
}
