import type { ChainAgreement } from '../../src/core/chain/chain.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { findEnd } from '../../src/vault/chain/find-end.ts';
import { readAgreement } from '../../src/vault/chain/history.ts';
import { putObservations } from '../../src/vault/chain/observations.ts';
import { agreementOf } from '../../src/vault/chain/run-records.ts';
import { putDocument } from '../../src/vault/documents.ts';
import { agreementKey } from '../../src/vault/layout.ts';
import { assertHeld } from '../../src/vault/leases.ts';
import type { ChainPorts } from '../chain-ports.ts';
import type { agreeEnd } from './contract.ts';

export async function run(
  { run, fence }: InputOf<typeof agreeEnd>,
  ports: ChainPorts,
): Promise<OutputOf<typeof agreeEnd>> {
  const attempt = { node: run.node, slot: run.slot, fence };
  await assertHeld(ports, attempt);
  // A repeated call uses the agreement of the first one.
  const known = await readAgreement(ports.vault, attempt);
  if (known !== undefined) return answer(known.value);
  const { network, node, slot } = run;
  const { observed, ...found } = await findEnd(ports.vault, node, await ports.chainOf(node), ports.signal);
  const agreement: ChainAgreement = { format: 'ledgerhold/chain-agreement/1', network, node, slot, fence, ...found };
  await assertHeld(ports, attempt);
  // First, because a repeated call stops at the agreement.
  await putObservations(ports.vault, { network, node, slot, fence }, observed);
  // If another call of this attempt was faster, its agreement counts.
  await putDocument(ports.vault, agreementKey(attempt), agreement);
  return answer((await agreementOf(ports.vault, attempt)).value);
}

const answer = ({ base, evidence, orphaned }: ChainAgreement): OutputOf<typeof agreeEnd> => ({
  start: base === null ? 0 : base.number + 1,
  end: evidence.end.number,
  orphaned: orphaned.length,
});
