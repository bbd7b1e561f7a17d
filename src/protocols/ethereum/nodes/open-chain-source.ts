import { isIP } from 'node:net';
import { type FileCompression, NodeUnavailable } from '../../../core/chain/chain.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import type { Clock } from '../../../core/ports.ts';
import { serverBehind } from '../../../core/server-behind.ts';
import { guardedHttp } from '../../../io/http.ts';
import { outboundTo, type Resolve, systemResolve } from '../../../io/http-guard.ts';
import { realPatience } from '../../patience.ts';
import type { Client } from '../clients.ts';
import { placeOf, type RpcAddress, type RpcPlace } from './address.ts';
import { agree, exportableHeight, queryValidators, readHeads } from './agreement.ts';
import { type ChainNode, openChainNode, RPC_BODY_BYTES } from './chain-node.ts';
import type { ChainSource } from './chain-source.ts';

export interface ChainAddresses {
  readonly client: Client;
  readonly monitor: RpcAddress;
  readonly validators: readonly RpcAddress[];
  readonly agreement: 'all' | number;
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
  resolve: Resolve = systemResolve,
) {
  const places = (await withoutTwins(validators, warn, resolve)).map(placeOf);
  const outbound = outboundTo([placeOf(monitor), ...places].map(({ url }) => url));
  const http = guardedHttp(outbound, { maxBytes: RPC_BODY_BYTES, keepAlive: true });
  const nodeOf = (place: RpcPlace) => translated(openChainNode({ ...place, ...realPatience, client, http, warn }));
  return { monitor: nodeOf(placeOf(monitor)), validators: places.map(nodeOf) };
}

/** The check of the config cannot compare secret addresses, nor a host's name with an IP address. */
async function withoutTwins(
  validators: readonly RpcAddress[],
  warn: (text: string) => void,
  resolve: Resolve,
): Promise<readonly RpcAddress[]> {
  const byAddress = new Set(validators.flatMap(({ url }) => (isByAddress(url) ? [serverBehind(url)] : [])));
  const names = new Map<string, string>();
  const kept: RpcAddress[] = [];
  for (const validator of validators) {
    const { name, url } = validator;
    const looksUp = byAddress.size > 0 && URL.canParse(url) && !isByAddress(url);
    const servers = looksUp ? await serversBehind(url, resolve) : [];
    const node = servers.find((server) => byAddress.has(server)) ?? serverBehind(url) ?? url;
    const first = names.get(node);
    if (first !== undefined) {
      warn(`${name} has the same address as ${first}: they count as one validator`);
      continue;
    }
    names.set(node, name);
    kept.push(validator);
  }
  return kept;
}

const isByAddress = (url: string): boolean => isIP(URL.parse(url)?.hostname.replace(/^\[(.*)\]$/, '$1') ?? '') !== 0;

/** None for a name that cannot be looked up here, such as one that only a proxy knows. */
async function serversBehind(url: string, resolve: Resolve): Promise<(string | undefined)[]> {
  const target = new URL(url);
  const addresses = await resolve(target.hostname).catch(() => []);
  return addresses.map(({ address, family }) => {
    target.hostname = family === 6 ? `[${address}]` : address;
    return serverBehind(target.href);
  });
}

export async function openChainSource(
  addresses: ChainAddresses,
  clock: Clock,
  warn?: (text: string) => void,
): Promise<ChainSource> {
  const { client, agreement, confirmations, blocksPerFile, compression } = addresses;
  const nodes = await openChainNodes(addresses, warn);
  return {
    ...{ client, monitor: nodes.monitor, blocksPerFile, compression },
    height: (signal) => exportableHeight(nodes.monitor, confirmations, signal),
    agree: (lowest, highest, signal) =>
      agree(lowest, highest, { ...nodes, rule: agreement, clock, signal, confirmations }),
    queryValidators: (block, signal) => queryValidators(nodes.validators, block, { clock, signal }),
    readHeads: (names, signal) =>
      readHeads(
        nodes.validators.filter(({ name }) => names.includes(name)),
        { clock, signal },
      ),
  };
}

/** Every temporary failure becomes `NodeUnavailable`: the workflow tries again after this error only. */
function translated(node: ChainNode): ChainNode {
  const or = async <T>(work: Promise<T>): Promise<T> => {
    try {
      return await work;
    } catch (error) {
      throw asUnavailable(error);
    }
  };
  return {
    name: node.name,
    head: (signal) => or(node.head(signal)),
    finalized: (signal) => or(node.finalized(signal)),
    hashes: (numbers, signal) => or(node.hashes(numbers, signal)),
    async *blocks(first, last, signal) {
      try {
        yield* node.blocks(first, last, signal);
      } catch (error) {
        throw asUnavailable(error);
      }
    },
  };
}

function asUnavailable(error: unknown): unknown {
  if (!(error instanceof LedgerholdError) || error.kind !== 'external') return error;
  return new NodeUnavailable(`${error.name}: ${error.message}`, error.remedy, { cause: error });
}
