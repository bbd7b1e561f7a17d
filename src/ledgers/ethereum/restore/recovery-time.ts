import type { EthereumNode } from '#config/nodes.ts';
import {
  describeRecoveryTime,
  estimateRecoveryTime,
  isRecoverySlow,
  type RecoveryTime,
} from '#core/chain/recovery-time.ts';
import { explainStateUnfit, type StoredState } from '#core/chain/stored-state.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { Vault } from '#core/vault.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { getCanonicalRecords, readHistory } from '#vault/chain/history.ts';
import type { ChainState } from '#vault/chain/state.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestPassedDrill } from '#vault/sets/drills.ts';
import { explainPassingOver, findStates } from './state-source.ts';

/** Estimates from the highest stored state that `explainUnfit` accepts, or else from the last test that has passed. */
export async function readRecoveryTime(
  ctx: VaultContext,
  { vault, node, lastBlock }: { readonly vault: Vault; readonly node: string; readonly lastBlock: number },
  explainUnfit: (state: StoredState) => Promise<string | undefined>,
): Promise<RecoveryTime> {
  for (const { state } of await findStates({ ...ctx, report: () => {} }, vault, node))
    if ((await explainUnfit(state)) === undefined) return estimateRecoveryTime(lastBlock, state, undefined);
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  return estimateRecoveryTime(lastBlock, undefined, await findNewestPassedDrill(vault, node, trust));
}

/** For the newest backup. Undefined if there is none, or if something is wrong that other checks report. */
export async function readCurrentRecoveryTime(
  ctx: VaultContext,
  { name: node, client, restore, components }: EthereumNode,
  chain: Promise<ChainState>,
): Promise<RecoveryTime | undefined> {
  try {
    const { last, reorganisations } = await chain;
    if (last === undefined) return undefined;
    const vault = await ctx.openVault();
    const lastBlock = last.value.end.number;
    const database = describeDatabaseFormat(client, restore?.args ?? []);
    const needs = { database, lastBlock, needsPrivateState: components !== undefined };
    // Reading the whole history takes long, and only a later reorganisation can have left a state's branch.
    return await readRecoveryTime(ctx, { vault, node, lastBlock }, async (state) =>
      reorganisations.some(({ seq }) => seq > state.seq)
        ? explainPassingOver(state, { vault, records: getCanonicalRecords(await readHistory(vault, node)) }, needs)
        : explainStateUnfit(state, needs),
    );
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an estimate, on which no verdict depends
    return undefined;
  }
}

/** What a plan and a run's preview say about the time. */
export function describePlannedTime({ recoveryTime: time, survivors = [] }: ChainRestorePlan): string[] {
  if (time === undefined) return [];
  const expected = `The recovery time is ${describeRecoveryTime(time)}.`;
  const peers = survivors.filter(({ kind, state }) => kind === 'node' && (state === 'ahead' || state === 'same'));
  // Peers send every block, so they lose against a state that saves most of them.
  const savesLittle = time.stateBlock === undefined || (time.stateBlock < time.blocksToImport && isRecoverySlow(time));
  if (peers.length === 0 || !savesLittle) return [expected];
  return [
    expected,
    `Live peers may be faster: these blocks are also on ${peers.map(({ name }) => name).join(', ')}. A node with its key and an empty directory syncs from them about as fast as this import, and faster with snap sync.`,
  ];
}
