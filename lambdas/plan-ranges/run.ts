import { type BlockRange, splitBlockRange } from '#core/chain/chain.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { listUnsealedRecordsContinuingBase, requireAgreement } from '#vault/chain/run-records.ts';
import { confirmLease, type LeasePorts } from '#vault/records/leases.ts';
import type { planRanges } from './contract.ts';

export interface PlanRangesPorts extends LeasePorts {
  readonly blocksPerFile: (node: string) => number;
}

export async function run(
  { run, fence }: InputOf<typeof planRanges>,
  ports: PlanRangesPorts,
): Promise<OutputOf<typeof planRanges>> {
  const attempt = { node: run.node, slot: run.slot, fence };
  await confirmLease(ports, attempt);
  const { value: agreement } = await requireAgreement(ports.vault, attempt);
  const found: BlockRange[] = (await listUnsealedRecordsContinuingBase(ports.vault, agreement)).map(
    ({ value: { start, end } }) => ({
      start: start.number,
      end: end.number,
    }),
  );
  const next = (found.at(-1)?.end ?? agreement.base?.number ?? -1) + 1;
  return { ranges: [...found, ...splitBlockRange(next, agreement.evidence.end.number, ports.blocksPerFile(run.node))] };
}
