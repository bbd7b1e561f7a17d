import { isIP } from 'node:net';
import { type FileCompression, NodeUnavailable } from '#core/chain/chain.ts';
import { LedgerholdError } from '#core/errors.ts';
import { normalizeServerUrl } from '#core/parsing/normalize-url.ts';
import type { Clock } from '#core/ports.ts';
import { getPushback } from '#io/async/pushback.ts';
import { HostUnreachable } from '#io/http/http-errors.ts';
import { createOriginAllowlist, type Resolve, resolveWithSystemDns } from '#io/http/http-guard.ts';
import { type RpcAddress, toRpcEndpoint } from '../../schema/rpc-address.ts';
import { isNodeAbsent } from '../../shared/answers.ts';
import { systemRetryTiming } from '../../shared/retry.ts';
import type { Client } from '../clients.ts';
import {
  compareBlockWithValidators,
  fetchExportableHeight,
  fetchHeadsOfRespondingNodes,
  findHighestAgreedBlock,
} from './agreement.ts';
import { createChainHttp } from './chain-http.ts';
import { type ChainNode, openChainNode } from './chain-node.ts';
import type { ChainSource, NodeHead } from './chain-source.ts';
import { type AgreementRule, chooseAgreement } from './quorum.ts';

export interface ChainAddresses {
  readonly client: Client;
  readonly monitor: RpcAddress;
  readonly validators: readonly RpcAddress[];
  readonly agreement?: AgreementRule;
  readonly confirmations: number;
  readonly blocksPerFile: number;
  readonly compression: FileCompression;
}

/**
 * Calls go only to the origins of these addresses. `warn` is called if a node is a different client than the config
 * says, and if two validators have the same address: they count as one. Throws `NodeAddressInvalid`.
 */
export async function openChainNodes(
  { client, monitor, validators }: ChainAddresses,
  warn: (text: string) => void = () => {},
  resolve: Resolve = resolveWithSystemDns,
) {
  const distinct = await deduplicateValidators(validators, warn, resolve);
  const outbound = createOriginAllowlist([monitor, ...distinct].map((address) => toRpcEndpoint(address).url));
  const http = createChainHttp(outbound);
  const shared = { ...systemRetryTiming, client, http, warn };
  const openNode = (at: RpcAddress) => withUnavailableErrors(openChainNode({ ...toRpcEndpoint(at), ...shared }), at);
  return { monitor: openNode(monitor), validators: distinct.map(openNode) };
}

/** Config validation cannot find all duplicates: it cannot compare secret URLs, or a hostname with an IP address. */
async function deduplicateValidators(
  validators: readonly RpcAddress[],
  warn: (text: string) => void,
  resolve: Resolve,
): Promise<readonly RpcAddress[]> {
  const byAddress = new Set(validators.flatMap(({ url }) => (hasIpHost(url) ? [normalizeServerUrl(url)] : [])));
  const names = new Map<string, string>();
  const unique: RpcAddress[] = [];
  for (const validator of validators) {
    const { name, url } = validator;
    const looksUp = byAddress.size > 0 && URL.canParse(url) && !hasIpHost(url);
    const servers = looksUp ? await resolveUrlToIpUrls(url, resolve) : [];
    const node = servers.find((server) => byAddress.has(server)) ?? normalizeServerUrl(url) ?? url;
    const first = names.get(node);
    if (first !== undefined) {
      warn(`${name} has the same address as ${first}: they count as one validator`);
      continue;
    }
    names.set(node, name);
    unique.push(validator);
  }
  return unique;
}

const hasIpHost = (url: string): boolean => isIP(URL.parse(url)?.hostname.replace(/^\[(.*)\]$/, '$1') ?? '') !== 0;

/** Returns an empty list for a hostname that cannot be resolved here, such as one that only a proxy knows. */
async function resolveUrlToIpUrls(url: string, resolve: Resolve): Promise<(string | undefined)[]> {
  const target = new URL(url);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a name that only a proxy knows cannot be compared
  const addresses = await resolve(target.hostname).catch(() => []);
  return addresses.map(({ address, family }) => {
    target.hostname = family === 6 ? `[${address}]` : address;
    return normalizeServerUrl(target.href);
  });
}

export async function openChainSource(
  addresses: ChainAddresses,
  clock: Clock,
  warn?: (text: string) => void,
): Promise<ChainSource> {
  const { monitor, validators } = await openChainNodes(addresses, warn);
  const source = createSource(addresses, { monitor, validators }, clock);
  const isValidator = addresses.validators.some(({ url }) => url === addresses.monitor.url);
  if (!isValidator || addresses.agreement === 'all' || validators.length === 1) return source;
  const { agreement } = addresses;
  let chosen = source;
  async function chooseMonitor(signal: AbortSignal = AbortSignal.any([])): Promise<ChainSource> {
    const [own] = await fetchHeadsOfRespondingNodes([chosen.monitor], { clock, signal });
    // This is asked before each file, so a silent validator must not hold up a monitor that answers.
    const heads = await fetchHeadsOfRespondingNodes(validators, { clock, signal, ...(own && { patienceMs: 5000 }) });
    const ranked = heads.toSorted((one, other) => other.head - one.head);
    const [highest] = ranked;
    if (highest === undefined || (own && own.head >= highest.head)) return chosen;

    const needed = own ? (agreement ?? (await chooseAgreement(own.node, own.head, validators.length, signal))) : 1;
    const next = ranked[needed - 1];
    if (next === undefined || (own && !(await staysBehind(own, next, clock, signal)))) return chosen;
    const why = own ? `is behind, at block ${own.head}` : 'does not answer';
    warn?.(`${chosen.monitor.name} ${why}, so the blocks are read from ${next.node.name}`);
    chosen = createSource(addresses, { monitor: next.node, validators }, clock);
    return chosen;
  }
  return { ...source, chooseMonitor };
}

/** Whether a node lacks blocks of its own branch, also after the time in which a new block reaches it. */
async function staysBehind({ node, head }: NodeHead, other: NodeHead, clock: Clock, signal: AbortSignal) {
  if (head >= other.head) return false;
  await systemRetryTiming.pause(2, signal);
  if ((await node.fetchHead(signal)) >= other.head) return false;
  const [hash = ''] = await node.fetchHashes([head], signal);
  const [answer] = await compareBlockWithValidators([other.node], { number: head, hash }, { clock, signal });
  return answer?.outcome === 'agrees';
}

/** A source over nodes that are open already. It keeps its monitor. */
export function createSource(
  { client, agreement, confirmations, blocksPerFile, compression }: Omit<ChainAddresses, 'monitor' | 'validators'>,
  nodes: { readonly monitor: ChainNode; readonly validators: readonly ChainNode[] },
  clock: Clock,
): ChainSource {
  return {
    client,
    monitor: nodes.monitor,
    blocksPerFile,
    compression,
    fetchHeight: (signal) => fetchExportableHeight(nodes.monitor, confirmations, signal),
    agree: (lowest, highest, signal) =>
      findHighestAgreedBlock(lowest, highest, { ...nodes, rule: agreement, clock, signal, confirmations }),
    queryValidators: (block, signal) => compareBlockWithValidators(nodes.validators, block, { clock, signal }),
    readHeads: (names, signal) =>
      fetchHeadsOfRespondingNodes(
        nodes.validators.filter(({ name }) => names.includes(name)),
        { clock, signal },
      ),
  };
}

/** Converts every transient failure to `NodeUnavailable`, the only node error that the workflow retries. */
function withUnavailableErrors(node: ChainNode, address: RpcAddress): ChainNode {
  const mapErrors = <T>(work: Promise<T>) => work.catch((error) => Promise.reject(toNodeUnavailable(error, address)));
  return {
    ...node,
    fetchHead: (signal) => mapErrors(node.fetchHead(signal)),
    fetchFinalized: (signal) => mapErrors(node.fetchFinalized(signal)),
    fetchHashes: (numbers, signal) => mapErrors(node.fetchHashes(numbers, signal)),
    async *streamBlocks(first, last, signal) {
      try {
        yield* node.streamBlocks(first, last, signal);
      } catch (error) {
        throw toNodeUnavailable(error, address, SMALLER_FILES_REMEDY);
      }
    },
  };
}

const START_NODE_REMEDY = 'Start that node, or correct its `rpc` address in the config. Then try again.';

/** A file that is not finished starts again, and a Lambda has 15 minutes for it. */
const SMALLER_FILES_REMEDY =
  'With a lower `blocksPerFile`, each file needs fewer requests, and finished files are kept.';

function toNodeUnavailable(error: unknown, { name, url, isHostShown }: RpcAddress, rateLimitRemedy?: string): unknown {
  if (!(error instanceof LedgerholdError) || error.kind !== 'external') return error;
  const message = isHostShown ? error.message.replace(name, `${name} at ${URL.parse(url)?.host}`) : error.message;
  const ownRemedy = error instanceof HostUnreachable ? START_NODE_REMEDY : error.remedy;
  const remedy = rateLimitRemedy && getPushback(error) ? `${ownRemedy} ${rateLimitRemedy}` : ownRemedy;
  // The checks tell a node that fails from one that is stopped by the cause.
  const keepsCause = !isHostShown || !isNodeAbsent(error);
  return new NodeUnavailable(message, remedy, keepsCause ? { cause: error } : {});
}
