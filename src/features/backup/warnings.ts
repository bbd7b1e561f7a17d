import { statfs } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { writesUnencrypted } from '../../config/from-aws.ts';
import type { SetNode } from '../../config/nodes.ts';
import { isSetNode } from '../../config/order.ts';
import type { Config, VaultLocation } from '../../config/schema.ts';
import { getTopologyWarnings } from '../../config/topology.ts';
import type { Vault } from '../../core/vault.ts';
import { parseConnection } from '../../io/postgres/connection.ts';
import { getSetLedger, listFetchedComponents } from '../../protocols/registry.ts';
import { formatVolumeLocation } from '../../protocols/volumes.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import { listKeyWarnings } from '../shared/signing-keys.ts';
import { databaseVolumes, volumesOf } from './own-snapshots.ts';

/** Risks of the config. `plan` and `backup` always show them. */
export async function warningsOf(loaded: LoadedConfig, prepared: PreparedNode, vault?: Vault): Promise<string[]> {
  const clear =
    'encryption: none: every reader of the vault can read the node’s private keys. Give encryption.recipients.';
  return [
    ...(writesUnencrypted(loaded.config, prepared.node) ? [clear] : []),
    ...(await nodeWarnings(loaded, prepared)),
    ...(await listKeyWarnings(loaded, vault)),
  ];
}

/** Risks of one node. `addresses`: of this machine. */
export async function nodeWarnings(
  loaded: LoadedConfig,
  prepared: PreparedNode,
  addresses: readonly string[] = ownAddresses(),
): Promise<string[]> {
  const { vault } = loaded.config;
  const { node } = prepared;
  const volumes = [...databaseVolumes(node).keys()];
  const isHere = (host: string) => LOOPBACK.test(host) || addresses.includes(host);
  const liesHere = (place: VaultLocation) => isHereToo(place, loaded, isHere);
  const { secondVault } = loaded.config;
  const secondElsewhere = secondVault !== undefined && !(await liesHere(secondVault));
  const together = nodeIsHere(prepared, isHere) && (await liesHere(vault)) && !secondElsewhere;
  const at = vault.folder ?? 'the vault';
  const lost = `${at} is on the node’s own host: both can be lost together. Move it, or give a secondVault.`;
  return [
    ...(getSetLedger(node.protocol).warnings?.(node) ?? []),
    ...getTopologyWarnings(prepared.components, prepared.protocol),
    ...(together ? [lost] : []),
    ...(volumes.length === 0 ? [] : [onlyThere(volumes), ...sharedVolumes(loaded.config, node)]),
  ];
}

const onlyThere = (components: readonly string[]): string =>
  `of ${components.join(', ')} the vault has no data, only the names of volume snapshots: a loss of their storage loses every set.`;

/** A restore brings a whole volume back, with whatever other nodes have on it. */
function sharedVolumes({ nodes }: Config, node: SetNode): string[] {
  const own = new Set(volumesOf(node).map(formatVolumeLocation));
  return nodes.filter(isSetNode).flatMap((other) => {
    const shared =
      other.name === node.name
        ? undefined
        : volumesOf(other)
            .map(formatVolumeLocation)
            .find((at) => own.has(at));
    if (shared === undefined) return [];
    const loss = `a restore of ${node.name} takes ${other.name} back too, and its ledger may not accept that`;
    return [`${other.name} is on the volume ${shared} too: ${loss}. Give each node its own volume.`];
  });
}

const LOOPBACK = /^(localhost|.*\.localhost|127\.\d+\.\d+\.\d+|::1)$/;

const ownAddresses = (): string[] =>
  Object.values(networkInterfaces()).flatMap((each) => each?.map(({ address }) => address) ?? []);

/** Is the node on this machine? By its address or folder, a socket, or a local container. */
function nodeIsHere({ node, databases }: PreparedNode, isHere: (host: string) => boolean): boolean {
  const places = listFetchedComponents(node).map(({ source }) => source.at);
  if (places.some((at) => at.startsWith('/') || isHere(URL.parse(at)?.hostname ?? ''))) return true;
  return [...databases.values()].map(parseConnection).some(({ host, via }) => {
    if (via.length > 0) return !REMOTE_COMMANDS.includes(via[0]?.split('/').at(-1) ?? '');
    return host.startsWith('/') || isHere(host);
  });
}

/** Programs that connect to another machine. */
const REMOTE_COMMANDS = ['kubectl', 'ssh', 'oc'];

async function isHereToo(
  { folder, s3 }: VaultLocation,
  { path }: LoadedConfig,
  isHere: (host: string) => boolean,
): Promise<boolean> {
  if (folder !== undefined) return !(await onNetworkMount(path(folder)));
  return isHere(URL.parse(s3?.endpoint ?? '')?.hostname.replace(/^\[(.*)\]$/, '$1') ?? '');
}

/** Magic numbers of Linux (`statfs(2)`): NFS, SMB (three of them), Ceph. */
const NETWORK_FILE_SYSTEMS = new Set([0x6969, 0x517b, 0xff534d42, 0xfe534d42, 0x00c36400]);

/** False if unknown: then there may be a needless warning. */
async function onNetworkMount(folder: string): Promise<boolean> {
  const found = await statfs(folder).catch(() => undefined);
  return found !== undefined && NETWORK_FILE_SYSTEMS.has(found.type);
}
