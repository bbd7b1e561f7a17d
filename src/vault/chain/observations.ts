import { ChainAgreement, type ChainManifest } from '#core/chain/chain.ts';
import {
  ChainObservations,
  getRecoveryPointTime,
  type Observed,
  REPLACED_ALARM_MS,
  type Replacement,
  type Split,
  toReplacement,
} from '#core/chain/observations.ts';
import { ignoreError } from '#core/errors.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { getChainRunsPrefix } from '../layout/layout.ts';
import { putDocumentIfAbsent, readDocument, readIfCited } from '../logs/documents.ts';
import { findNewestChainManifest, readChainManifestsNewestFirst } from './newest-history.ts';

type Attempt = Pick<ChainObservations, 'network' | 'node' | 'slot' | 'fence'>;

const getObservationsKey = ({ node, slot, fence }: Attempt): string =>
  `${getChainRunsPrefix(node, slot)}${fence}/observations.json`;

/** Writes nothing if nothing was observed. */
export async function putObservationsIfAny(vault: Vault, attempt: Attempt, observed: Observed): Promise<void> {
  if (Object.values(observed).every((each) => each === undefined)) return;
  const document: ChainObservations = { format: 'ledgerhold/chain-observations/1', ...attempt, ...observed };
  await putDocumentIfAbsent(vault, getObservationsKey(attempt), document);
}

/** Reads what the manifest's run observed. Rejects with `NotADocument`. */
export async function readObservations(vault: Vault, manifest: ChainManifest): Promise<Observed> {
  return (await readDocument(vault, getObservationsKey(manifest), ChainObservations))?.value ?? {};
}

/**
 * When the validators agreed on the run's last block. The blocks that came during the export are not in it. The seal
 * stands in if the agreement is damaged or in cold storage.
 */
export async function readAgreementTime(vault: Vault, manifest: ChainManifest): Promise<string> {
  const agreement = await readIfCited(vault, manifest.agreement, ChainAgreement).catch(ignoreError(ColdObject));
  const times = agreement?.evidence.answers.map(({ at }) => at) ?? [];
  return times.reduce((earliest, at) => (Date.parse(at) < Date.parse(earliest) ? at : earliest), manifest.sealedAt);
}

/** The time up to which the history with this manifest has every block. */
export async function readRecoveryPoint(vault: Vault, manifest: ChainManifest): Promise<string> {
  const [agreedAt, { backlog }] = await Promise.all([
    readAgreementTime(vault, manifest),
    readObservations(vault, manifest),
  ]);
  return getRecoveryPointTime(agreedAt, backlog);
}

/** Undefined if the manifest's run found no replaced final blocks. */
export async function readFinalBlockReplacement(
  vault: Vault,
  manifest: ChainManifest,
): Promise<Replacement | undefined> {
  if (manifest.orphaned.length === 0) return undefined;
  const { replaced } = await readObservations(vault, manifest);
  return replaced && toReplacement(manifest, replaced);
}

/** Finds the newest case of final blocks being replaced that is recent enough to keep `BLOCKS_REPLACED` raised. */
export async function findRecentFinalBlockReplacement(
  vault: Vault,
  node: string,
  now: Date,
): Promise<Replacement | undefined> {
  for await (const { value } of readChainManifestsNewestFirst(vault, node)) {
    if (now.getTime() - Date.parse(value.sealedAt) > REPLACED_ALARM_MS) break;
    const replacement = await readFinalBlockReplacement(vault, value);
    if (replacement !== undefined) return replacement;
  }
  return undefined;
}

/** The two final branches that the newest run has seen, if any. */
export async function findObservedSplit(vault: Vault, node: string): Promise<Split | undefined> {
  const newest = await findNewestChainManifest(vault, node);
  return newest && (await readObservations(vault, newest)).split;
}
