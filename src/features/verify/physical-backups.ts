import { isInRepository, listData } from '#core/kinds/kinds.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { createViolation, type Finding } from '#core/verify/proof.ts';
import { memoize } from '#io/async/memoize.ts';
import { findPhysicalProblems } from '#vault/sets/outside.ts';
import type { VaultContext } from '../shared/context.ts';
import type { Recording } from '../shared/evidence/recording.ts';
import { openRepositoryReader } from '../shared/evidence/repository-reads.ts';
import { listPlaces } from '../shared/inventory/inventory.ts';
import { findValidConfig } from '../shared/vaults.ts';

/**
 * Creates a function that checks that a set's volume snapshots and pgBackRest backups still exist. It lists each node's
 * only once. The vault has only their names, so the result is `unknown` without a config that says where they are.
 */
export function createPhysicalBackupVerifier(ctx: VaultContext): (set: Manifest) => Promise<Finding[]> {
  const list = memoize((key: string) => {
    const [network = '', node = ''] = key.split('/');
    return listPlaces(ctx, network, node);
  });
  return async (set) =>
    listData(set, 'janitor').length === 0 ? [] : findPhysicalProblems(set, await list(`${set.network}/${set.node}`));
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
    const damaged = own.filter((each) => each.kind === 'damaged');
    return [...findings, ...damaged.map((each) => createViolation('REPOSITORY_DAMAGED', each.file, each.text))];
  };
}
