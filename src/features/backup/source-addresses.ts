import { getCaptureSources } from '#config/aws/capture-sources.ts';
import type { SetNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { listCaptureAddresses } from '#core/aws/capture-sources.ts';
import { defineError } from '#core/errors.ts';
import { formatSetId } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Vault } from '#core/vault.ts';
import { formatSourceWithoutCredentials } from '#io/postgres/connection.ts';
import { describeMoves, readSourceAddressesFromReceipts } from '#vault/sets/config-facts.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { PreparedNode } from '../shared/nodes.ts';

/** Source addresses by component, in the form that receipts record. */
export type Addresses = ReadonlyMap<string, string>;

/**
 * Lists the addresses that a stack deployed from this config captures: RDS snapshots, dumps in Fargate, and nodes that
 * a Lambda calls.
 */
export function listDeployedSourceAddresses(config: Config, node: SetNode): Addresses {
  const sources = Object.entries(getCaptureSources(config)[node.name] ?? {});
  const deployed = sources.filter(([, source]) => !('fetched' in source) || config.aws !== undefined);
  return listCaptureAddresses(Object.fromEntries(deployed));
}

/** Lists the deployed addresses and those of the databases that this machine dumps. */
export function listAllSourceAddresses(config: Config, { node, databases }: PreparedNode): Addresses {
  const dumped = [...databases].map(
    ([component, source]) => [component, formatSourceWithoutCredentials(source)] as const,
  );
  return new Map([...dumped, ...listDeployedSourceAddresses(config, node)]);
}

export const DeploymentOutdated = defineError(
  'DeploymentOutdated',
  'usage',
  (set: string, changes: readonly string[]) => [
    `${set} was not taken from the sources in the config: ${changes.join('; ')}`,
    'Deploy the config with `npx cdk deploy --all`, and run `ledgerhold backup`. If the config is the outdated one, correct it.',
  ],
);
export type DeploymentOutdated = InstanceType<typeof DeploymentOutdated>;

/** Compares the sources of a deployed node's set, by default the newest, with the config. Undefined if they match. */
export async function findSourceMismatchError(
  vault: Vault,
  config: Config,
  node: SetNode,
  set?: Manifest,
): Promise<DeploymentOutdated | undefined> {
  const configured = listDeployedSourceAddresses(config, node);
  if (config.aws === undefined || configured.size === 0) return undefined;
  const manifest = set ?? (await findNewestManifest(vault, node.name));
  if (manifest === undefined) return undefined;
  const changes = describeMoves(await readSourceAddressesFromReceipts(vault, manifest), configured);
  return changes.length === 0 ? undefined : new DeploymentOutdated(formatSetId(node.name, manifest.seq), changes);
}
