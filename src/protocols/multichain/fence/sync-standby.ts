import { formatCount } from '#core/text/format-count.ts';
import type { LedgerCommand, LedgerCommandPorts, LedgerCommandResult } from '../../contracts/ledger-command.ts';
import type { AddressFormat } from '../addresses.ts';
import {
  compareChainsWaitingForCatchUp,
  describeChainComparison,
  FORK_CAUTION,
  type HeightComparison,
  listAddressesWithMinePermission,
} from '../chain.ts';
import { ChainParameters } from '../document.ts';
import { OtherChain } from '../errors.ts';
import { describeUnencryptedTargetWalletRisk, formatRisk, type Risk } from '../health/risks.ts';
import { importMissingEntries, RESCAN_TIMEOUT_MS } from '../import.ts';
import { parseMultisigScript } from '../multisig.ts';
import { createWalletRpc, type WalletRpc } from '../rpc.ts';
import type { MultiChainNode } from '../schema.ts';
import {
  joinFirstTenNames,
  listSubscribedStreamsAndAssets,
  subscribeToKnownMissingEntities,
} from '../subscriptions.ts';
import { exportKeys, isOwnKey, type ListedAddress, listWalletAddresses, type Wallet } from '../wallet.ts';
import { isEncrypted, readWalletInfoUnlessDamaged, withUnlockedWallet } from '../wallet-lock.ts';
import { StandbyActive, StandbyBehind, StandbyFrozen, StandbyMissing, StandbyOutOfStep } from './errors.ts';
import { SyncStandbyJson } from './json.ts';
import { copyNodeConfigWithEndpoint, formatStandbyName, isAutoCombineEnabled, readNodeState } from './other-nodes.ts';

/** The node and its standby. */
export interface StandbyPair {
  readonly node: MultiChainNode;
  readonly from: WalletRpc;
  readonly to: WalletRpc;
}

export const syncStandby: LedgerCommand<MultiChainNode> = {
  name: 'sync-standby',
  schema: SyncStandbyJson,
  summary: 'copy new keys, addresses and subscriptions to the standby, and verify that it has them and every block',
  run: async (node, ports) => {
    if (node.standby === undefined || node.standby.rpc === node.rpc) throw new StandbyMissing(node.name);
    const standby = copyNodeConfigWithEndpoint(node, formatStandbyName(node), node.standby);
    const to = await createWalletRpc(standby, ports, RESCAN_TIMEOUT_MS);
    const { isPaused, isFrozen } = await readNodeState(to);
    const from = await createWalletRpc(node, ports);
    const pair = { node, from, to };
    if (!isPaused)
      throw new StandbyActive(standby.name, node.blockchain, await getWarningIfPausingStandbyStallsChain(pair));
    const parameters = await from.call('getblockchainparams', [], ChainParameters);
    const onStandby = await to.call('getblockchainparams', [], ChainParameters);
    if (onStandby['genesis-hash'] !== parameters['genesis-hash']) {
      throw new OtherChain(standby.name, parameters['chain-name']);
    }
    if (isFrozen) throw new StandbyFrozen(standby.name, node.blockchain);
    return await copyToStandby(pair, parameters, ports);
  },
};

async function copyToStandby(
  pair: StandbyPair,
  format: AddressFormat,
  ports: LedgerCommandPorts,
): Promise<LedgerCommandResult> {
  const { node, from, to } = pair;
  const standby = formatStandbyName(node);
  await assertStandbyCaughtUp(pair, ports);
  const warnings = (await listKeyCopyRisks(pair)).map(formatRisk);
  for (const warning of warnings) ports.warn(warning);
  const { all, keys, others } = await withUnlockedWallet(node, from, ports, () =>
    copyMissingAddressesToStandby(pair, format),
  );
  const { known, unknown } = await subscribeToKnownMissingEntities(to, await listSubscribedStreamsAndAssets(from));
  // Compare the chains again, because the import's rescan can take hours.
  const level = await assertStandbyCaughtUp(pair, ports);
  const blocks = { node: level.otherHeight, standby: level.height };
  const copied = { keys, others, subscriptions: known.length };
  const data = { node: node.name, addresses: all, copied, blocks, warnings };
  const text = [
    `${unknown.length === 0 ? 'In sync' : 'NOT YET IN SYNC'}: ${standby} has all ${all} addresses, and is at block ${level.height} (${node.name}: ${level.otherHeight}).`,
    `Copied now: ${formatCount(keys, 'key')}, ${formatCount(others, 'other address', 'other addresses')}, ${formatCount(known.length, 'subscription')}.`,
  ];
  if (unknown.length === 0) return { code: 'IN_SYNC', data, text };
  const missing = `The standby has not seen these streams or assets yet, so it cannot subscribe to them: ${joinFirstTenNames(unknown)}. Run this again after the next block.`;
  return { code: 'NOT_IN_SYNC', data: { ...data, missing }, text: [...text, missing], status: 'unknown' };
}

async function assertStandbyCaughtUp(
  { node, from, to }: StandbyPair,
  { signal }: LedgerCommandPorts,
): Promise<HeightComparison> {
  const comparison = await compareChainsWaitingForCatchUp(to, from, signal);
  if (comparison.state === 'level') return comparison;
  throw new StandbyOutOfStep(
    describeChainComparison(formatStandbyName(node), node.name, comparison),
    describeForkOrLagRemedy(comparison),
  );
}

export const describeForkOrLagRemedy = ({ state }: HeightComparison): string =>
  state === 'forked'
    ? `${FORK_CAUTION} If the node’s branch is the one to keep, stop the standby, and set it up in a new data folder.`
    : 'Check that it has peers (`getpeerinfo`) and an unlocked wallet, and wait until it has caught up.';

/**
 * Reports addresses that may mine and whose key only the standby has. They can stall the chain, because
 * `mining-diversity` counts every address that may mine, even one that never does. Undefined if there are none.
 */
export async function findStandbyOnlyMinerKeyRisk({ node, from, to }: StandbyPair): Promise<Risk | undefined> {
  const ofNode = await listWalletAddresses(from);
  const ofStandby = await listWalletAddresses(to);
  const miners = await listAddressesWithMinePermission(from);
  const owned = miners.filter(
    (address) => ofStandby.get(address)?.ismine === true && ofNode.get(address)?.ismine !== true,
  );
  if (owned.length === 0) return undefined;
  const grant = owned.length === miners.length ? `give \`mine\` to an address of ${node.name}, and only then ` : '';
  return {
    text: `${formatStandbyName(node)} may mine with an address of its own, so the chain can stop while it is paused`,
    remedy: `Let an administrator ${grant}run \`revoke ${owned.join()} mine\`. If the chain has stopped, let the standby mine until that is confirmed.`,
  };
}

/** Returns advice to put before a remedy that pauses the standby, or an empty string if pausing is safe. */
export async function getWarningIfPausingStandbyStallsChain(pair: StandbyPair): Promise<string> {
  if ((await readNodeState(pair.from)).isPaused) {
    return `Do not pause the standby yet: ${pair.node.name} is paused, so the chain would stop. If the standby has taken over, swap the two in the config. Otherwise, when ${pair.node.name} has every block, do the following and then resume its mining: `;
  }
  const risk = await findStandbyOnlyMinerKeyRisk(pair);
  return risk === undefined ? '' : `Do not pause the standby yet: ${formatRisk(risk)} When it is confirmed: `;
}

/**
 * Lists the risks of copying keys to the standby: it may send transactions by itself, or store the keys unencrypted.
 */
export async function listKeyCopyRisks({ node, from, to }: StandbyPair): Promise<Risk[]> {
  const standby = formatStandbyName(node);
  const losesEncryption =
    isEncrypted(await readWalletInfoUnlessDamaged(from)) && !isEncrypted(await readWalletInfoUnlessDamaged(to));
  const combining = {
    text: `${standby} can send by itself: it combines the outputs of its addresses, which ${node.name} may spend at the same time`,
    remedy: 'Write paused=4 and autocombinemaxinputs=0 into its multichain.conf, and restart it.',
  };
  return [
    ...((await isAutoCombineEnabled(to)) ? [combining] : []),
    ...(losesEncryption ? [describeUnencryptedTargetWalletRisk(node.name, standby, node.blockchain)] : []),
  ];
}

/** Addresses created during a round are copied in the next one. */
const MAX_COPY_ROUNDS = 3;

async function copyMissingAddressesToStandby(
  { node, from, to }: StandbyPair,
  format: AddressFormat,
): Promise<{ readonly all: number; readonly keys: number; readonly others: number }> {
  const standby = formatStandbyName(node);
  const copies = { keys: 0, others: 0 };
  let { all, missing } = await findMissingAddresses(from, to);
  for (let round = 0; round < MAX_COPY_ROUNDS; round += 1) {
    // Import even if nothing is missing: an interrupted copy may still need its rescan.
    const { keys, others } = await importMissingEntries(
      standby,
      to,
      await exportWalletEntries(node.name, from, missing, format),
    );
    copies.keys += keys;
    copies.others += others;
    ({ all, missing } = await findMissingAddresses(from, to));
    if (missing.length === 0) return { all, ...copies };
  }
  throw new StandbyBehind(
    standby,
    missing.map(({ address }) => address),
  );
}

/** Finds the addresses whose entry, private key or script the standby is missing. `all` counts the source's. */
export async function findMissingAddresses(
  sourceRpc: WalletRpc,
  standbyRpc: WalletRpc,
): Promise<{ readonly all: number; readonly missing: readonly ListedAddress[] }> {
  const master = await listWalletAddresses(sourceRpc);
  const onStandby = await listWalletAddresses(standbyRpc);
  const missing = [...master.values()].filter(({ address, ismine, hex }) => {
    const known = onStandby.get(address);
    return known === undefined || (ismine && !known.ismine) || (hex !== undefined && known.hex === undefined);
  });
  return { all: master.size, missing };
}

/** Exports only the keys of the `listed` addresses. Rejects with `KeyOfOtherAddress`. */
async function exportWalletEntries(
  node: string,
  rpc: WalletRpc,
  listed: readonly ListedAddress[],
  format: AddressFormat,
): Promise<Wallet> {
  const owned = listed.filter(isOwnKey);
  const addresses = owned.map(({ address }) => address);
  const exported = await exportKeys(node, rpc, format, addresses);
  const keys = exported.map((each, at) => ({ ...each, label: owned[at]?.account }));
  const watchOnly = listed.flatMap(({ address, account, ismine, isscript }) =>
    ismine || isscript ? [] : [{ address, label: account }],
  );
  const scripts = listed.flatMap(({ address, account, isscript, hex: script = '' }) =>
    isscript ? [{ address, label: account, script, multisig: parseMultisigScript(script) }] : [],
  );
  return { keys, watchOnly, scripts };
}
