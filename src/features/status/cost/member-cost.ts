import { isChainNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { ChainRecord } from '#core/chain/chain.ts';
import type { DeliveryVolume } from '#core/cost/member-calls.ts';
import { estimateMemberCost, type MemberCost } from '#core/cost/member-cost.ts';
import { MONTH_SECONDS } from '#core/cost/month.ts';
import { getRegionPrices, type Prices } from '#core/cost/prices.ts';
import { wantsChainFiles } from '#core/members/delivery.ts';
import type { Member } from '#core/members/members.ts';
import { allowsReadBack } from '#core/members/read-back.ts';
import type { Vault } from '#core/vault.ts';
import { getChainManifestsPrefix, getChainPrefix, getRecordsPrefix, parseKeyNumber } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { HISTORY, readHeadManifest } from '#vault/logs/manifest-log.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';
import { readOrAddFinding } from '#vault/logs/verify-log.ts';
import { readMembers } from '#vault/members/members.ts';
import { type GivenSize, isSizeGiven } from './given-size.ts';

/** A member's bucket on AWS. The member may not be registered yet. */
interface Bucket {
  readonly member: string;
  readonly region: string;
  readonly ownKey: boolean;
  readonly reads: boolean;
  readonly chains: readonly string[] | null;
  readonly chainFiles: boolean;
}

/** Objects to deliver to a member. `fileBytes` is the part of `bytes` that is chain files. */
interface DeliveryVolumeWithFileBytes extends DeliveryVolume {
  readonly fileBytes: number;
}

const EMPTY_SHIPMENT: DeliveryVolume = { manifests: 0, records: 0, files: 0, objects: 0, bytes: 0 };

/** Estimates the backfill and monthly cost of each member with a bucket on AWS. Reads only names and sizes. */
export async function estimateMemberCosts(
  { config, region }: { readonly config: Config; readonly region: string },
  vault: Vault,
  overrides: Partial<Prices>,
  given: GivenSize = {},
): Promise<MemberCost[]> {
  const buckets = await listMemberAwsBuckets(config, vault, region);
  if (buckets.length === 0) return [];
  const enabled = config.nodes.filter(isChainNode).filter((node) => node.enabled);
  const monthlyRuns = new Map(enabled.map((node) => [String(node.name), MONTH_SECONDS / getIntervalSeconds(node)]));
  const known = new Set([...(await listVaultSubfolderNames(vault, 'chain')), ...monthlyRuns.keys()]);
  const chains = new Map<string, Awaited<ReturnType<typeof measureChain>>>();
  for (const node of known) chains.set(node, await measureChain(vault, node, given));
  return buckets.map(({ member, region: bucketRegion, ownKey, reads, chains: wanted, chainFiles }) => {
    const toDelivered = chainFiles ? (sized: DeliveryVolumeWithFileBytes): DeliveryVolume => sized : subtractChainFiles;
    const subscribed = [...chains].filter(([node]) => wanted?.includes(node) ?? true);
    const countMonthlyRuns = (node: string) => monthlyRuns.get(node) ?? 0;
    const runsAMonth = subscribed.reduce((sum, [node]) => sum + countMonthlyRuns(node), 0);
    // The size of an average run, over all of the member's chains.
    const runs = subscribed.map(
      ([node, { newest }]) => [toDelivered(newest), countMonthlyRuns(node) / runsAMonth] as const,
    );
    const run = sumWeightedVolumes(runsAMonth === 0 ? [] : runs);
    const history = sumWeightedVolumes(subscribed.map(([, chain]) => [toDelivered(chain.history), 1]));
    const elsewhere = bucketRegion !== region;
    const load = { member, ownKey, reads, elsewhere, onAws: config.aws !== undefined, history, run, runsAMonth };
    return estimateMemberCost(
      load,
      getRegionPrices(region, overrides).prices,
      getRegionPrices(bucketRegion, overrides).prices,
    );
  });
}

/** Lists the members' buckets on AWS. `region` is assumed for a member that has not registered its bucket yet. */
async function listMemberAwsBuckets({ members: listed = [] }: Config, vault: Vault, region: string): Promise<Bucket[]> {
  const registered = (await readMembers(vault)).members.map(({ value }) => value);
  const ids = new Set(registered.map(({ member }) => String(member)));
  const unregistered = listed.flatMap((each): Bucket[] => {
    if (ids.has(each.id) || !('account' in each)) return [];
    const bucketRegion = each.region ?? region;
    return [{ member: each.id, region: bucketRegion, ownKey: false, reads: false, chains: null, chainFiles: true }];
  });
  return [...registered.flatMap(toAwsBucketIfActive), ...unregistered];
}

function toAwsBucketIfActive(member: Member): Bucket[] {
  const { destination, state, chains } = member;
  if (state === 'left' || destination?.kind !== 'bucket' || destination.endpoint !== undefined) return [];
  const { region, kmsKey } = destination;
  const ownKey = kmsKey !== undefined;
  const chainFiles = wantsChainFiles(member);
  return [{ member: member.member, region, ownKey, reads: allowsReadBack(member), chains, chainFiles }];
}

/** The size of a chain's history, and of its newest manifest with its files. Damaged documents count as empty. */
export async function measureChain(
  vault: Vault,
  node: string,
  given: GivenSize = {},
): Promise<{ history: DeliveryVolumeWithFileBytes; newest: DeliveryVolumeWithFileBytes }> {
  if (isSizeGiven(given)) {
    const { size = 0, backupSize = 0 } = given;
    return { history: assumeVolume(size, Math.ceil(size / HISTORY_FILE_BYTES)), newest: assumeVolume(backupSize, 1) };
  }

  const history = { ...EMPTY_SHIPMENT, fileBytes: 0 };
  const isDirectChild = (key: string, prefix: string) =>
    key.startsWith(prefix) && !key.slice(prefix.length).includes('/');
  for await (const { key, size } of vault.list(getChainPrefix(node))) {
    history.objects += 1;
    history.bytes += size;
    if (isDirectChild(key, getRecordsPrefix(node))) history.records += 1;
    if (isDirectChild(key, getChainPrefix(node))) {
      history.files += 1;
      history.fileBytes += size;
    }
    if (isDirectChild(key, getChainManifestsPrefix(node)) && parseKeyNumber(key) !== undefined) history.manifests += 1;
  }
  const head = await readOrAddFinding([], node, () => readHeadManifest(vault, HISTORY, node));
  const sizes = await Promise.all(
    (head?.value.records ?? []).map(async ({ key }) => {
      const record = await readOrAddFinding([], key, () => readDocument(vault, key, ChainRecord));
      return { file: record?.value.file.size ?? 0, record: record?.bytes.length ?? 0 };
    }),
  );
  if (head === undefined) return { history, newest: { ...EMPTY_SHIPMENT, fileBytes: 0 } };
  const files = head.value.records.length;
  const fileBytes = sizes.reduce((sum, { file }) => sum + file, 0);
  const bytes = sizes.reduce((sum, { record }) => sum + record, head.bytes.length + fileBytes);
  // A record for each file, and the agreement, the manifest and its signature.
  return { history, newest: { manifests: 1, records: files, files, objects: 2 * files + 3, bytes, fileBytes } };
}

/** A full file of empty blocks. */
const HISTORY_FILE_BYTES = 100e6;

/** One run that stores these bytes. */
function assumeVolume(bytes: number, files: number): DeliveryVolumeWithFileBytes {
  if (bytes === 0) return { ...EMPTY_SHIPMENT, fileBytes: 0 };
  return { manifests: 1, records: files, files, objects: 2 * files + 3, bytes, fileBytes: bytes };
}

const subtractChainFiles = (volume: DeliveryVolumeWithFileBytes): DeliveryVolume => ({
  ...volume,
  files: 0,
  objects: volume.objects - volume.files,
  bytes: volume.bytes - volume.fileBytes,
});

function sumWeightedVolumes(volumes: readonly (readonly [volume: DeliveryVolume, weight: number])[]): DeliveryVolume {
  const sum = (field: keyof DeliveryVolume) =>
    volumes.reduce((total, [volume, weight]) => total + volume[field] * weight, 0);
  return {
    manifests: sum('manifests'),
    records: sum('records'),
    files: sum('files'),
    objects: sum('objects'),
    bytes: sum('bytes'),
  };
}
