import type { AnyNode } from '#config/nodes.ts';
import { isChainNode } from '#config/order.ts';
import { isExecutionArn } from '#core/aws/executions.ts';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import { NodeName } from '#core/names.ts';
import type { Lease } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { readAgreement } from '#vault/chain/history.ts';
import { getAttemptPrefix, getReceiptKey, getRecordsPrefix } from '#vault/layout/layout.ts';
import { findNewerFormatMarkers, readVaultFormat } from '#vault/logs/format.ts';
import { findHeadSeq, HISTORY, SETS } from '#vault/logs/manifest-log.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { readNewestAttempts } from '../backup/node-status.ts';
import { openExecutionsClientsForNodes } from '../backup/open-executions.ts';
import type { Context } from '../shared/context.ts';
import type { ConsoleStateJson, NodeActivityJson, RunJson } from './contract.ts';
import { toProblem } from './service.ts';
import { listConfiguredNodes } from './vault-reader.ts';
import { readCapture } from './views/backups.ts';

/** A node of the config or of the vault, and its newest backup when it was listed. */
export interface KnownNode {
  readonly name: string;
  readonly isChain: boolean;
  readonly config: AnyNode | undefined;
  readonly newest: number;
}

export async function listKnownNodes(vault: Vault, configured: Context | undefined): Promise<KnownNode[]> {
  const [withSets, chains] = await Promise.all([
    listVaultSubfolderNames(vault),
    listVaultSubfolderNames(vault, 'chain'),
  ]);
  const configs = listConfiguredNodes(configured);
  const stored = [...withSets, ...chains].filter((name) => NodeName.safeParse(name).success);
  return mapConcurrent(new Set([...configs.map(({ name }) => name), ...stored]), async (name) => {
    const config = configs.find((each) => each.name === name);
    const isChain = config === undefined ? chains.includes(name) : isChainNode(config);
    const newest = await (isChain ? findHeadSeq(vault, HISTORY, name) : findHeadSeq(vault, SETS, name));
    return { name, isChain, config, newest };
  });
}

/** Reads what changes from second to second. The number of requests does not depend on the number of backups. */
export async function readNodeActivity(
  vault: Vault,
  configured: Context | undefined,
  node: KnownNode,
  now: Date,
): Promise<NodeActivityJson> {
  const { name, isChain, config } = node;
  const { running, lastFailure } = await readNewestAttempts(vault, name, { now, sealedAt: undefined }, []);
  const [held] = running;
  const isRunning = held !== undefined && !(await wasExecutionStopped(configured, held));
  let { newest } = node;
  while ((await vault.stat((isChain ? HISTORY : SETS).getKey(name, newest + 1))) !== undefined) newest += 1;
  return {
    name,
    isChain,
    isConfigured: config !== undefined,
    newest,
    run: isRunning ? await readRun(vault, held, node) : null,
    lastFailure: lastFailure
      ? { at: lastFailure.at, message: lastFailure.error?.message ?? 'no reason was recorded' }
      : null,
  };
}

/** An execution that is stopped from outside leaves its lease valid. */
async function wasExecutionStopped(configured: Context | undefined, { node, holder }: Lease): Promise<boolean> {
  if (configured === undefined || !isExecutionArn(holder)) return false;
  const askAws = async () => {
    const [client] = await openExecutionsClientsForNodes(configured.config, [node]);
    return client !== undefined && (await client.describe(holder))?.status !== 'running';
  };
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the lease then decides, and it expires by itself
  return readOrElse(askAws, () => false);
}

/** Reads how far an attempt has got. */
export const readRun = (vault: Vault, lease: Lease, node: Pick<KnownNode, 'isChain' | 'config'>): Promise<RunJson> =>
  node.isChain ? readChainRun(vault, lease) : readSetRun(vault, lease, node.config);

async function readSetRun(vault: Vault, lease: Lease, config: AnyNode | undefined): Promise<RunJson> {
  const components = new Set(config === undefined || isChainNode(config) ? [] : Object.keys(config.components));
  for await (const { key } of vault.list(`${getAttemptPrefix(lease.node, lease.slot, lease.fence)}receipts/`)) {
    const [, component] = /([^/]+)\.start\.json$/.exec(key) ?? [];
    if (component !== undefined) components.add(component);
  }
  const captures = await mapConcurrent(components, (component) =>
    readCapture(vault, component, getReceiptKey(lease, component, 'start'), getReceiptKey(lease, component, 'end')),
  );
  const [since = lease.at] = captures.flatMap(({ startedAt }) => startedAt ?? []).toSorted();
  return { slot: lease.slot, since, captures, blocks: null };
}

async function readChainRun(vault: Vault, lease: Lease): Promise<RunJson> {
  const { node, slot } = lease;
  const agreement = (await readOrAddFinding([], slot, () => readAgreement(vault, lease)))?.value;
  if (agreement === undefined) return { slot, since: lease.at, captures: [], blocks: null };
  const first = (agreement.base?.number ?? -1) + 1;
  const lastByFirst = new Map<number, number>();
  for await (const { key } of vault.list(getRecordsPrefix(node, `${slot}-block-`))) {
    const [, from, to] = /-block-(\d+)-(\d+)[^/]*$/.exec(key) ?? [];
    if (from !== undefined) lastByFirst.set(Number(from), Number(to));
  }
  const exported = [...lastByFirst].reduce((sum, [from, to]) => sum + to - from + 1, 0);
  const { end, answers } = agreement.evidence;
  return { slot, since: answers[0]?.at ?? lease.at, captures: [], blocks: { first, last: end.number, exported } };
}

/** Reads the vault's network, or why the vault cannot be used. */
export async function readVaultCondition(vault: Vault): Promise<Pick<ConsoleStateJson, 'network' | 'fault'>> {
  try {
    const [format, [newer]] = await Promise.all([readVaultFormat(vault), findNewerFormatMarkers(vault)]);
    const network = format?.network ?? null;
    if (newer !== undefined) {
      const remedy = 'Newer backups are not shown here. Update Ledgerhold.';
      return { network, fault: { kind: 'newer', name: newer.code, message: newer.text, remedy } };
    }
    return { network, fault: format === undefined ? await describeMissingFormat(vault) : null };
  } catch (error) {
    return { network: null, fault: toVaultFault(error) };
  }
}

async function describeMissingFormat(vault: Vault): Promise<ConsoleStateJson['fault']> {
  for (const prefix of ['sets/', 'chain/']) {
    for await (const _ of vault.list(prefix)) {
      const message = `${vault.url} has backups, but no format.json`;
      return { kind: 'damaged', name: 'FormatMissing', message, remedy: 'Run `ledgerhold verify --all`.' };
    }
  }
  const remedy =
    'If you expect backups here, check the address and that the disk is mounted. Otherwise take the first.';
  return { kind: 'empty', name: 'VaultEmpty', message: `there is no backup in ${vault.url}`, remedy };
}

export function toVaultFault(error: unknown): ConsoleStateJson['fault'] {
  const kind = error instanceof LedgerholdError ? error.kind : 'external';
  return { kind: kind === 'violation' ? 'damaged' : kind === 'unknown' ? 'newer' : 'unreachable', ...toProblem(error) };
}
