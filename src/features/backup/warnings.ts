import { writesUnencrypted } from '#config/from-aws.ts';
import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { getTopologyWarnings } from '#config/sections/topology.ts';
import { listTimeZoneWarnings } from '#core/time/zone-abbreviations.ts';
import type { Vault } from '#core/vault.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { isThisMachine } from '#io/system/local-host.ts';
import { getSetLedger, listNonDatabaseComponents } from '#protocols/registry.ts';
import { formatVolumeLocation } from '#protocols/schema/volumes.ts';
import type { LoadedConfig } from '../shared/config.ts';
import type { BaseContext } from '../shared/context.ts';
import { getDatabaseVolumes, listNodeVolumes } from '../shared/inventory/node-snapshots.ts';
import { areVaultsOnThisMachine } from '../shared/inventory/vault-place.ts';
import type { PreparedNode } from '../shared/nodes.ts';
import { listSigningKeyWarnings } from '../shared/signing-keys.ts';
import { loadBackupHooks } from './ledger.ts';

type ConfigWithLedgers = LoadedConfig & Pick<BaseContext, 'ledgers'>;

/** Lists the risks of backing up a node with this config. `plan` and `backup` always show them. */
export async function listBackupWarnings(
  ctx: ConfigWithLedgers,
  prepared: PreparedNode,
  vault?: Vault,
): Promise<string[]> {
  const unencrypted =
    'encryption: none: every reader of the vault can read the node’s private keys. Give encryption.recipients.';
  return [
    ...(writesUnencrypted(ctx.config, prepared.node) ? [unencrypted] : []),
    ...(await listNodeConfigRisks(ctx, prepared)),
    ...listTimeZoneWarnings(ctx.config.timeZone),
    ...(await listSigningKeyWarnings(ctx, vault)),
  ];
}

/** Lists the risks that are specific to one node. `addresses` are this machine's IP addresses. */
export async function listNodeConfigRisks(
  ctx: ConfigWithLedgers,
  prepared: PreparedNode,
  addresses?: readonly string[],
): Promise<string[]> {
  const { vault } = ctx.config;
  const { node } = prepared;
  const ledger = await loadBackupHooks(ctx.ledgers, node.protocol);
  const volumes = [...getDatabaseVolumes(node).keys()];
  const isLocalHost = (host: string) => isThisMachine(host, addresses);
  const sharesHost = isLocalNode(prepared, isLocalHost) && (await areVaultsOnThisMachine(ctx, addresses));
  const at = vault.folder ?? 'the vault';
  const sameHost = `${at} is on the node’s own host: both can be lost together. Move it, or keep a secondVault on another host.`;
  return [
    ...(getSetLedger(node.protocol).warnings?.(node) ?? []),
    ...getTopologyWarnings(prepared.components, prepared.protocol),
    ...(ledger.listLayoutWarnings?.(ctx.config, prepared) ?? []),
    ...(sharesHost ? [sameHost] : []),
    ...(volumes.length === 0 ? [] : [describeSnapshotOnlyRisk(volumes), ...listSharedVolumeWarnings(ctx.config, node)]),
  ];
}

const describeSnapshotOnlyRisk = (components: readonly string[]): string =>
  `the vault has no data of ${components.join(', ')}, only the names of volume snapshots: a loss of their storage loses every backup.`;

/** Warns about volumes that the node shares, because restoring a volume also rolls back the other nodes on it. */
function listSharedVolumeWarnings({ nodes }: Config, node: SetNode): string[] {
  const volumes = new Set(listNodeVolumes(node).map(formatVolumeLocation));
  return nodes.filter(isSetNode).flatMap((other) => {
    const shared =
      other.name === node.name
        ? undefined
        : listNodeVolumes(other)
            .map(formatVolumeLocation)
            .find((at) => volumes.has(at));
    if (shared === undefined) return [];
    const loss = `a restore of ${node.name} also rolls ${other.name} back, and its ledger may not accept that`;
    return [`${other.name} is on the volume ${shared} too: ${loss}. Give each node its own volume.`];
  });
}

/** Whether the node runs on this machine, judged by its address, folder, socket or local container. */
function isLocalNode({ node, databases }: PreparedNode, isLocalHost: (host: string) => boolean): boolean {
  const locations = listNonDatabaseComponents(node).map(({ source }) => source.at);
  if (locations.some((at) => at.startsWith('/') || isLocalHost(URL.parse(at)?.hostname ?? ''))) return true;
  return [...databases.values()].map(parseConnection).some(({ host, via }) => {
    if (via.length > 0) return !REMOTE_COMMANDS.includes(via[0]?.split('/').at(-1) ?? '');
    return host.startsWith('/') || isLocalHost(host);
  });
}

/** Programs that connect to another machine. */
const REMOTE_COMMANDS = ['kubectl', 'ssh', 'oc'];
