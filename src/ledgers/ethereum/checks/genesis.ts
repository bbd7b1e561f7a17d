import { existsSync } from 'node:fs';
import type { EthereumNode } from '#config/nodes.ts';
import { advise, DEPLOY, setting } from '#core/checks/remedy.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  toFailFinding,
  toOkFinding,
  toSkippedFinding,
  toUnreadFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { isObject } from '#core/parsing/json.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { parseGenesisJson, readGenesisJson } from '#features/verify/genesis.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import { findGenesisDifferences, findUnsupportedConsensusProblem } from '#protocols/ethereum/restore/genesis-check.ts';
import { describeGenesisFormError } from '#protocols/ethereum/seals/consensus.ts';
import { readStoredGenesis } from '#vault/chain/genesis.ts';
import { getManifestLog, readHeadManifest } from '#vault/logs/manifest-log.ts';
import { compareGenesisWithNodeRules, listNamedNodes, USE_CURRENT_GENESIS } from '../restore/survey.ts';
import { checkChainClient } from './chain-client.ts';

const KEEP_GENESIS_REMEDY = advise`Keep the genesis file that the nodes run with, with all transitions, outside the nodes, and name it as ${setting('restore.genesis')}.${DEPLOY}`;

const PUT_BACK_REMEDY = 'Put the file back. `ledgerhold restore plan` writes the vault’s copy beside the plan.';

/** Checks the genesis that a restore would use: the config's file, or else the vault's. A wrong file is a config error. */
export async function checkGenesis(
  ctx: CheckContext,
  node: EthereumNode,
  monitor: ChainNode,
): Promise<readonly CheckFinding[]> {
  const { signal } = ctx;
  const { name, client, restore } = node;
  const named = restore?.genesis;
  const stored = named !== undefined && existsSync(ctx.path(named)) ? undefined : await readStoredText(ctx, name);
  const file = stored === undefined ? named : 'in the vault';
  const checkClient = async (rules: unknown): Promise<CheckFinding[]> =>
    ctx.isProbing
      ? [...(await checkChainClient(ctx, node, rules, monitor.getVersion?.())), ...(await checkNodeSetup(ctx, node))]
      : [];
  // A stack's config has no path: the deployed function has the file, and stores it with the first backup.
  if (file === undefined && ctx.stack !== undefined && (await isBeforeFirstBackup(ctx, name))) {
    const text = `${name}: the stack stores its genesis with the first backup, so it is not checked yet`;
    const remedy = `Run \`ledgerhold backup --node ${name}\`, and then \`ledgerhold doctor\` again.`;
    return [toSkippedFinding('GENESIS_NOT_STORED_YET', text, remedy), ...(await checkClient(undefined))];
  }
  if (file === undefined)
    return [
      toWarnFinding(
        'GENESIS_MISSING',
        `${name}: a restore needs the genesis file, and neither the config nor the vault has one`,
        KEEP_GENESIS_REMEDY,
      ),
      ...(await checkClient(undefined)),
    ];
  const toGenesisFileFailure = (problemText: string): CheckFinding => ({
    ...toFailFinding('GENESIS_INVALID', `${name}: the genesis ${file} ${problemText}`, KEEP_GENESIS_REMEDY),
    kind: 'usage',
  });
  let genesis: unknown;
  try {
    genesis = stored === undefined ? await readGenesisJson(ctx.path(file), file) : parseGenesisJson(stored, file);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return [
      { ...toFailFinding('GENESIS_UNREADABLE', `${name}: ${error.message}`, KEEP_GENESIS_REMEDY), kind: 'usage' },
    ];
  }
  const formError = describeGenesisFormError(genesis);
  if (formError !== undefined) return [toGenesisFileFailure(`is not a genesis: ${formError}`)];
  if (!hasGenesisConfigObject(genesis)) return [toGenesisFileFailure('is not a genesis: it has no `config`')];
  const engine = findUnsupportedConsensusProblem(genesis, client);
  if (engine !== undefined) return [toGenesisFileFailure(engine)];
  return catchErrorAsFinding(async () => {
    for await (const block of monitor.streamBlocks(0, 0, signal)) {
      const differing = findGenesisDifferences(genesis, block, await createKeccak256());
      if (differing.length > 0)
        return [toGenesisFileFailure(`belongs to another network: ${differing.join(', ')} differ from block 0`)];
    }
    const {
      compared: comparedNodeCount,
      problem,
      failures,
    } = await compareGenesisWithNodeRules(listNamedNodes(ctx, node, signal), genesis);
    if (problem !== undefined) return [{ ...toGenesisFileFailure(problem), remedy: USE_CURRENT_GENESIS }];
    return [
      toOkFinding(
        `${name}: the genesis ${file} gives the chain’s block 0${describeRuleComparisonSuffix(client, comparedNodeCount)}`,
      ),
      ...failures.map((failure) => toUnreadFinding(`${name}: the rules of a node`, failure)),
      ...(stored !== undefined && named !== undefined
        ? [
            toWarnFinding(
              'GENESIS_FILE_MISSING',
              `${name}: the genesis ${named} is missing, so no change to it is backed up`,
              PUT_BACK_REMEDY,
            ),
          ]
        : []),
      ...(await checkClient(genesis)),
    ];
  });
}

const isBeforeFirstBackup = async ({ vault }: CheckContext, node: string): Promise<boolean> =>
  (await readHeadManifest(vault, getManifestLog({ kind: 'chain' }), node)) === undefined;

async function readStoredText(ctx: CheckContext, node: string): Promise<string | undefined> {
  const stored = await readStoredGenesis(ctx.vault, node, await ctx.readTrustedKeys());
  return stored?.value.text;
}

function describeRuleComparisonSuffix(client: EthereumNode['client'], comparedNodeCount: number): string {
  if (comparedNodeCount === 0)
    return '; no node shows its rules (admin_nodeInfo), so only a restore test verifies them';
  const unseen = client === 'besu' ? '; Besu does not show its transitions, so only a restore test verifies them' : '';
  return `, and has the rules of the nodes${unseen}`;
}

const hasGenesisConfigObject = (value: unknown): value is { readonly config: object } =>
  isObject(value) && 'config' in value && typeof value.config === 'object' && value.config !== null;

/** Loaded on demand, because `status` does not need the packages that read a client's config. */
async function checkNodeSetup(ctx: CheckContext, node: EthereumNode): Promise<CheckFinding[]> {
  const setup = await import('./node-setup.ts');
  return setup.checkNodeSetup(ctx, node);
}
