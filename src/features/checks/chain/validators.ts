import { existsSync } from 'node:fs';
import { chooseNodeId, formatNodeId } from '#core/chain/identity.ts';
import { describeSplit, SPLIT_REMEDY } from '#core/chain/observations.ts';
import {
  type CheckFinding,
  catchErrorAsFinding,
  toFailFinding,
  toOkFinding,
  toUnreadFinding,
  toWarnFinding,
} from '#core/checks/results.ts';
import { type LedgerholdError, readOrElse } from '#core/errors.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import type { NodeHead } from '#protocols/ethereum/nodes/chain-source.ts';
import { fetchConsensusHeader } from '#protocols/ethereum/nodes/consensus-header.ts';
import { fetchNodeIds, fetchValidatorTest } from '#protocols/ethereum/nodes/node-id.ts';
import { findSplit } from '#protocols/ethereum/nodes/split.ts';
import { type EthereumNode, hasKeySecrets, listOwnFiles } from '#protocols/schema/chain-node.ts';
import { isNodeAbsent } from '#protocols/shared/answers.ts';
import { openKeySecretProblems } from '#vault/chain/key-secrets.ts';
import { openNodeFileProblems } from '#vault/chain/node-file-problems.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import {
  decryptNodeFile,
  formatOtherKeyRemedy,
  listBackedUpPaths,
  type OwnNode,
  readOwnNode,
} from '../../backup/chain/own-node.ts';
import { openChainClients } from '../../backup/chain/source.ts';
import type { Check, CheckContext } from '../check.ts';
import { askInTime } from './node-answers.ts';

/** Checks that the nodes that answer are on one final branch, and that our own has its key, and the vault too. */
export const validatorsCheck: Check = {
  id: 'validators',
  title: 'validators',
  otherAlarms: ['BLOCKS_REPLACED', 'IDENTITIES_MISSING'],
  run: async (ctx) => (await Promise.all(ctx.chains.map((chain) => checkValidators(ctx, chain)))).flat(),
};

/** Leaves out a node that is absent, which `chainsCheck` reports. */
async function readHeads(nodes: readonly ChainNode[], signal: AbortSignal) {
  const unanswered: LedgerholdError[] = [];
  const readHead = (node: ChainNode): Promise<NodeHead[]> =>
    readOrElse(
      async () => [{ node, head: await askInTime(node, signal, (own) => node.fetchHead(own)) }],
      (failure) => {
        if (!isNodeAbsent(failure)) unanswered.push(failure);
        return [];
      },
    );
  return { heads: (await Promise.all(nodes.map(readHead))).flat(), unanswered };
}

async function checkValidators(ctx: CheckContext, chain: EthereumNode): Promise<CheckFinding[]> {
  const { monitor, validators } = await openChainClients(ctx, chain, () => {});
  const { heads, unanswered } = await readHeads([monitor, ...validators], ctx.signal);
  const { split, failures } = await findSplit(heads, ctx.signal);
  const ofOwnNode = await catchErrorAsFinding(async () => {
    const own = await readOwnNode(ctx.vault, chain, await ctx.readTrustedKeys());
    return [
      ...(await catchErrorAsFinding(() => checkNodeId(ctx, chain, own, heads))),
      ...(await checkStoredFiles(ctx, chain, own, heads)),
      ...(await checkNewKeySecrets(ctx, chain, own)),
      ...checkOutdatedFiles(ctx, chain, own),
      ...(await checkLastStoring(ctx, chain, own)),
    ];
  });
  const ofNetwork: CheckFinding[] = split
    ? [{ ...toFailFinding('SPLIT', describeSplit(split), SPLIT_REMEDY), alarm: 'BLOCKS_REPLACED', occurrence: 'SPLIT' }]
    : [...unanswered, ...failures].map((failure) => toUnreadFinding('the branch of a node', failure));
  return [...ofNetwork, ...ofOwnNode].map((finding) => ({ ...finding, text: `${chain.name}: ${finding.text}` }));
}

async function checkNodeId(
  { signal }: CheckContext,
  { restore }: EthereumNode,
  { name, id }: OwnNode,
  heads: readonly NodeHead[],
): Promise<CheckFinding[]> {
  const own = heads.find(({ node }) => node.name === name);
  if (own === undefined) return [];
  const seen = (await fetchNodeIds([own.node], signal)).get(name);
  if (seen === undefined) return [toOkFinding(`${name} does not tell its id (net_enode or admin_nodeInfo)`)];
  const text = `${name} has the id ${formatNodeId(seen)}`;
  if (id === undefined || id === seen) return [toOkFinding(text)];
  const highest = heads.reduce((one, other) => (other.head > one.head ? other : one));
  const isValidator = await fetchValidatorTest(highest.node, highest.head, signal);
  if ((restore?.nodeId ?? chooseNodeId(id, seen, isValidator)) === seen) return [toOkFinding(text)];
  const problem = `${text} instead of ${formatNodeId(id)}`;
  if (isValidator(id) === true && isValidator(seen) === false)
    return [
      toFailFinding('VALIDATOR_KEY_CHANGED', `${problem}, so it is no validator any more`, formatOtherKeyRemedy(seen)),
    ];
  // A monitor that the config does not claim may be a provider's, with many nodes behind one address.
  const isClaimed = (restore?.validator ?? restore?.datadir ?? restore?.keyFile ?? restore?.nodeId) !== undefined;
  return [isClaimed ? toWarnFinding('NODE_KEY_CHANGED', problem, formatOtherKeyRemedy(seen)) : toOkFinding(text)];
}

async function checkStoredFiles(
  ctx: CheckContext,
  chain: EthereumNode,
  own: OwnNode,
  heads: readonly NodeHead[],
): Promise<CheckFinding[]> {
  const { reads, decrypt } = ctx;
  const { name, stored } = own;
  const missing = listOwnFiles(chain).filter((path) => !stored.has(path));
  if (missing.length > 0) {
    const remedy = `Run \`ledgerhold backup --node ${chain.name}\` on the machine of ${name}, and read its warnings.`;
    const hasBackup = (await reads.readChainState(chain.name)).head !== undefined;
    return [
      (hasBackup ? toFailFinding : toWarnFinding)('NODE_FILES_MISSING', `no backup has ${missing.join(', ')}`, remedy),
    ];
  }
  if (decrypt !== undefined) for (const record of stored.values()) await decryptNodeFile(record, decrypt);
  await decryptKeySecrets(ctx, chain, own);
  return checkKeyHasBackup(ctx, chain, own, heads);
}

/** The backups of the blocks work, and only the node's own part is missing, so these findings notify and never page. */
const toNotifyingFinding = (problem: string, text: string, remedy: string): CheckFinding => ({
  ...toFailFinding(problem, text, remedy),
  alarm: 'IDENTITIES_MISSING',
});

async function checkKeyHasBackup(
  ctx: CheckContext,
  chain: EthereumNode,
  own: OwnNode,
  heads: readonly NodeHead[],
): Promise<CheckFinding[]> {
  const { name, id, stored, secrets } = own;
  const { keyFile, keyKeptElsewhere = false } = chain.restore ?? {};
  const isInRecord = id !== undefined && [...stored.values(), ...secrets].some(({ hasKeyOf }) => hasKeyOf === id);
  if (keyFile !== undefined || isInRecord) return [toOkFinding(`the vault has the key of ${name}`)];

  const kept = toOkFinding(`the key of ${name} is kept by you; \`restore.keyFile\` would back it up`);
  // A member's copy cannot hold a key.
  if (keyKeptElsewhere || ctx.config.vault.readOnly === true) return [kept];

  // `chainsCheck` reports that no node answers.
  const [asked] = [...heads.filter(({ node }) => node.name === name), ...heads];
  if (asked === undefined) return [];
  if (!(await maySign(ctx, chain, own, asked))) return [kept];

  // `keySecretsCheck` reports that no backup has stored a secret, and why.
  if (hasKeySecrets(chain) && secrets.length === 0) return [];

  // Without the node's id, nothing shows which key the secrets have.
  const mayBeInSecret = hasKeySecrets(chain) && id === undefined;
  return [
    (mayBeInSecret ? toWarnFinding : toNotifyingFinding)(
      'VALIDATOR_KEY_MISSING',
      `no backup has the key of ${name}, without which a restored validator signs nothing`,
      'Name its file as `restore.keyFile`, or its secret in `restore.keySecrets`. Both need `encryption`. If you keep it safe yourself, set `restore.keyKeptElsewhere: true`.',
    ),
  ];
}

/** The files on this machine that the next backup must store. */
function checkOutdatedFiles(ctx: CheckContext, chain: EthereumNode, { stored, doubts }: OwnNode): CheckFinding[] {
  if (ctx.config.vault.readOnly === true) return [];

  const remedy = `Run \`ledgerhold backup --node ${chain.name}\`, as a user who can read it.`;
  const present = listBackedUpPaths(ctx.config, chain).filter((path) => existsSync(ctx.path(path)));

  return present.flatMap((path) => {
    const doubt = doubts?.get(path);
    if (doubt !== undefined)
      return toWarnFinding('NODE_FILES_OUTDATED', `the backup of ${path} may be outdated: ${doubt}`, remedy);

    // `checkStoredFiles` reports those that the config names.
    const isCovered = stored.has(path) || listOwnFiles(chain).includes(path);
    return isCovered ? [] : toWarnFinding('NODE_FILES_OUTDATED', `no backup has ${path} yet`, remedy);
  });
}

/** The files whose stored version the last backup could not bring up to date. Other checks report those without one. */
async function checkLastStoring(ctx: CheckContext, { name }: EthereumNode, own: OwnNode): Promise<CheckFinding[]> {
  if (own.stored.size === 0) return [];

  const trust = await resolveTrustedKeys(ctx.vault, await ctx.readTrustedKeys());
  const problems = await openNodeFileProblems(ctx.vault, name, { trust }).read();

  return problems
    .filter(({ path }) => own.stored.has(path))
    .map(({ path, isOutdated, text, remedy }) =>
      isOutdated
        ? toNotifyingFinding(
            'NODE_FILES_OUTDATED',
            `the backup of ${path} is outdated: ${text}`,
            `${remedy} Then run \`ledgerhold backup --node ${name}\`.`,
          )
        : toNotifyingFinding('NODE_FILES_OUTDATED', `the last backup did not store ${path}: ${text}`, remedy),
    );
}

/** The entries of `restore.keySecrets` that were added after the last backup. */
async function checkNewKeySecrets(
  ctx: CheckContext,
  { name, restore }: EthereumNode,
  own: OwnNode,
): Promise<CheckFinding[]> {
  const unstored = (restore?.keySecrets ?? []).filter((arn) => !own.secrets.some(({ path }) => path === arn));
  if (unstored.length === 0) return [];

  // `keySecretsCheck` reports that no backup has read any secret, and each secret that a backup could not store.
  const trust = await resolveTrustedKeys(ctx.vault, await ctx.readTrustedKeys());
  const problems = await openKeySecretProblems(ctx.vault, name, { trust }).read();
  if (problems === null || problems.filter(({ kind }) => kind === 'not-stored').length >= unstored.length) return [];

  const remedy = `Run \`ledgerhold backup --node ${name}\`. If its backups run on AWS, deploy the config first.`;
  return [toWarnFinding('KEY_SECRETS_UNREAD', `no backup has the key in ${unstored.join(', ')} yet`, remedy)];
}

/** Shows that the user's age identity opens the newest version of each secret. KMS opens none of them. */
async function decryptKeySecrets({ decrypt }: CheckContext, { restore }: EthereumNode, own: OwnNode): Promise<void> {
  if (decrypt?.recipients === undefined) return;

  for (const arn of restore?.keySecrets ?? []) {
    const newest = own.secrets.findLast(({ path }) => path === arn);
    if (newest !== undefined) await decryptNodeFile(newest, decrypt);
  }
}

/** Whether nodes sign blocks with their node key, and the own node is among them by the headers, or else by the config. */
async function maySign(
  { signal }: CheckContext,
  chain: EthereumNode,
  { name, id }: OwnNode,
  { node, head }: NodeHead,
): Promise<boolean> {
  if (!(await fetchConsensusHeader(node, head, signal)).isFinal) return false;

  const known = id ?? (node.name === name ? (await fetchNodeIds([node], signal)).get(name) : undefined);
  const isValidator = known === undefined ? undefined : (await fetchValidatorTest(node, head, signal))(known);
  return isValidator ?? chain.validators.some((each) => each.name === name);
}
