import { LedgerholdError } from '../../core/errors.ts';
import { getKindOfId, isInRepository, listData } from '../../core/kinds/kinds.ts';
import { createViolation, type Finding } from '../../core/proof.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import { getLocation, listWithRetained, type VolumeListing, wasLocationListed } from '../../core/sets/volumes.ts';
import { memoize } from '../../io/async/memoize.ts';
import type { VaultContext } from '../shared/context.ts';
import { openPhysicalBackupJanitors } from '../shared/janitors.ts';
import type { Recording } from '../shared/recording.ts';
import { openRepositoryReader } from '../shared/repository-reads.ts';
import { findValidConfig } from '../shared/vaults.ts';

/** What one place has, or why that is not known. */
type Answer = VolumeListing | string;

/**
 * Creates a function that checks that a set's volume snapshots and pgBackRest backups still exist. It lists each node's
 * only once. The vault has only their names, so the result is `unknown` without a config that says where they are.
 */
export function createPhysicalBackupVerifier(ctx: VaultContext): (set: Manifest) => Promise<Finding[]> {
  const list = memoize((key: string) => {
    const [network = '', node = ''] = key.split('/');
    return listPlaces(ctx, network, node).catch((error: unknown) => [getReason(error)]);
  });
  return async (set) => {
    const needed = Map.groupBy(listData(set, 'janitor'), ({ id }) => id);
    if (needed.size === 0) return [];
    const addRetained = async (each: Answer): Promise<Answer> =>
      typeof each === 'string' ? each : { ...each, snapshots: await listWithRetained(each, [set]) };
    const listed = await list(`${set.network}/${set.node}`);
    const answers = await Promise.all(listed.map((each) => addRetained(each).catch(getReason)));
    return [...needed].flatMap(
      ([id, parts]) => findProblem(id, parts.map(({ component }) => component).join(' and '), answers) ?? [],
    );
  };
}

/**
 * Extends a check that a set's data exists: pgBackRest reads it too, once for each node. What that shows about any kept
 * backup goes into the recording.
 */
export function withRepositoryReads(
  recording: Recording<VaultContext>,
  verifyExistence: (set: Manifest) => Promise<readonly Finding[]>,
  withArchives: boolean,
): (set: Manifest) => Promise<readonly Finding[]> {
  const { ctx } = recording;
  const read = memoize(async (node: string) => {
    const config = findValidConfig(ctx)?.config;
    const found =
      config && (await openRepositoryReader(ctx, config, await ctx.openVault(), node, withArchives)?.read());
    for (const result of found?.results ?? []) recording.add(node, result);
    if (found?.failure && withArchives) ctx.report({ type: 'warning', message: `not read: ${found.failure.message}` });
    return found;
  });
  return async (set) => {
    const findings = await verifyExistence(set);
    const id = listData(set).find(({ kind }) => kind.readBy === 'repository')?.id;
    if (withArchives && set.network === findValidConfig(ctx)?.config.network) await read(set.node);
    if (id === undefined || findings.some(({ about }) => isInRepository(about))) return findings;
    const { results = [], failure } = (await read(set.node)) ?? {};
    const own = results.filter((each) => 'seq' in each && each.seq === set.seq);
    const text = `its data in pgBackRest was not read: ${failure?.message ?? 'the backup is not among the kept ones'}`;
    if (own.length === 0) return [...findings, { level: 'unknown', code: 'REPOSITORY_UNREAD', about: id, text }];
    return [
      ...findings,
      ...own.flatMap((each) =>
        each.kind === 'damaged' ? createViolation('REPOSITORY_DAMAGED', each.file, each.text) : [],
      ),
    ];
  };
}

/** A place that fails does not hide what the others have lost. */
async function listPlaces(ctx: VaultContext, network: string, node: string): Promise<Answer[]> {
  const config = ctx.findConfig()?.config;
  if (config?.network !== network) return ['there is no config of its network'];
  const janitors = await openPhysicalBackupJanitors(ctx, config, node);
  return Promise.all(janitors.map(({ janitor }) => janitor.list(node).catch(getReason)));
}

function getReason(error: unknown): string {
  if (error instanceof LedgerholdError) return error.message;
  throw error;
}

function findProblem(id: string, names: string, answers: readonly Answer[]): Finding | undefined {
  const { outside } = getKindOfId(id);
  if (outside === undefined) throw new TypeError(`${id} is in the vault`);
  const listing = answers.filter((each) => typeof each !== 'string').find((each) => wasLocationListed(each, id));
  if (listing === undefined) {
    const reason = answers.find((each) => typeof each === 'string') ?? `the config does not name ${getLocation(id)}`;
    const text = `cannot check whether ${id}, which has ${names}, still exists: ${reason}`;
    return { level: 'unknown', code: outside.unseenCode, about: id, text };
  }
  const found = listing.snapshots.find((each) => each.id === id);
  return found?.isReady === true ? undefined : outside.describeLoss(id, names, found !== undefined);
}
