import type { ChainManifest } from '#core/chain/chain.ts';
import type { Result } from '#core/evidence/record.ts';
import type { Vault } from '#core/vault.ts';
import type { SealRules } from '#protocols/ethereum/export-range.ts';
import { getChainPrefix } from '../layout/layout.ts';
import { resolveTrustedKeys, type SigningPorts } from '../logs/trust.ts';
import { readEvidenceWithKeys, recordResults } from '../records/evidence.ts';
import { recordGenesisCheck } from './record-genesis-check.ts';
import { readValidatorState, replayHistory } from './validator-states.ts';

export interface SealEvidencePorts extends SigningPorts {
  /** The keys of earlier evidence, besides those that the signer's own key leads to. */
  readonly readPublicKeys?: () => Promise<readonly string[]>;
  readonly warn?: (text: string) => void;
  readonly signal?: AbortSignal;
}

/** No file is begun after this time, which leaves the last one 10 of a Lambda's 15 minutes. */
const REPLAY_MS = 5 * 60_000;

const getSubject = (node: string): string => `${getChainPrefix(node)}seals`;

/** Records it if the genesis does not explain the blocks up to a stored manifest. Usually reads no block. */
export async function recordSealEvidence(
  manifest: ChainManifest,
  rules: SealRules | undefined,
  ports: SealEvidencePorts,
): Promise<void> {
  if (rules === undefined) return;
  const { clock, signal } = ports;
  const deadline = clock.now().getTime() + REPLAY_MS;
  const hasTime = () => signal?.aborted !== true && clock.now().getTime() < deadline;

  await Promise.all([
    recordValidatorEvidence(manifest, rules, ports, hasTime),
    rules.headerRules && recordGenesisCheck(manifest, rules.headerRules, ports, hasTime),
  ]);
}

async function recordValidatorEvidence(
  { network, node, head, signer }: ChainManifest,
  rules: SealRules,
  ports: SealEvidencePorts,
  hasTime: () => boolean,
): Promise<void> {
  if (head === null) return;
  const { vault } = ports;
  const chain = { vault, node, rules };
  const file = getSubject(node);
  const results: Result[] = [];
  let state = await readValidatorState(chain, head);
  if (state === undefined) {
    const replayed = await replayHistory(chain, hasTime);
    state = replayed.state;
    // Only blocks that were read again end a finding, because stored states are not signed.
    if (replayed.next > head.number) results.push({ kind: 'passed', file });
    else
      ports.warn?.(
        `${node}: the blocks from ${replayed.next} on are not yet checked against this genesis. The next backup goes on; \`ledgerhold verify --all\` checks them now`,
      );
  }
  if (state?.problem !== undefined)
    results.push({ kind: 'damaged', file, text: `the genesis does not explain ${state.problem}` });
  if (results.length === 0) return;
  const trust = await resolveTrustedKeys(vault, [signer, ...((await ports.readPublicKeys?.()) ?? [])]);
  await recordResults({ ...ports, network, trust, by: 'backup' }, node, results);
}

/** What is on record against a chain's seals or its genesis. */
export async function readSealFinding(vault: Vault, manifest: ChainManifest): Promise<string | undefined> {
  const { node, signer, sealedAt } = manifest;
  const { damage } = await readEvidenceWithKeys(vault, [signer], node, new Date(sealedAt));
  return damage.find(({ file }) => file === getSubject(node))?.text;
}
