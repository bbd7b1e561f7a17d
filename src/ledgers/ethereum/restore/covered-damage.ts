import { isStateEncrypted } from '#core/chain/stored-state.ts';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import type { Vault } from '#core/vault.ts';
import type { ClientOverrides } from '#features/restore/contracts/chain.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { askClientIfInstalled } from './compatible-client.ts';
import type { ChainRestore } from './import-job.ts';
import { isTesseraConnected } from './private-state.ts';
import { resolveClientSettings } from './settings.ts';
import { findFittingBlock, findStates } from './state-source.ts';
import type { HistoryOptions } from './valid-history.ts';

type Allowance = Pick<HistoryOptions, 'findStateBlock' | 'warn'>;

/** Lets a plan pass over damaged chain files that stored state covers. Key and Tessera are known only to the restore. */
export const allowDamageInPlan = (
  ctx: VaultContext,
  request: ClientOverrides,
  node: string,
  vault: Vault,
): Allowance => ({
  warn: (message) => ctx.report({ type: 'warning', message }),
  findStateBlock: async (records) => {
    const found = await findStates(ctx, vault, node);
    if (found.length === 0) return undefined;
    const { client, args, ...program } = await resolveClientSettings(ctx, request, node, async () => records.at(-1));
    const { version } = await askClientIfInstalled(client, program, ctx.childEnv);
    const needs = { database: describeDatabaseFormat(client, args), version, needsPrivateState: false };
    return findFittingBlock(found, { vault, records }, needs);
  },
});

export const allowDamageInRestore = (
  { client, files }: ChainRestorePlan,
  job: Pick<ChainRestore, 'vault' | 'states' | 'places' | 'environment' | 'version' | 'acceptsNoPrivateState'>,
): Allowance => ({
  findStateBlock: (records) => {
    const { found = [], decrypt } = job.states ?? {};
    const database = describeDatabaseFormat(client, job.places.args);
    return findFittingBlock(
      found.filter(({ state }) => decrypt !== undefined || !isStateEncrypted(state)),
      { vault: job.vault, records: records.slice(0, files.length) },
      { database, version: job.version, needsPrivateState: isTesseraConnected({ ...job, client }) },
    );
  },
});
