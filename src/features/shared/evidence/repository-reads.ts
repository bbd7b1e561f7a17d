import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { omitSecretVariables } from '#config/secrets.ts';
import { readOrElse, runBestEffort } from '#core/errors.ts';
import { DEFAULT_READ_BACK_BYTES_PER_DAY, getBytesReadToday } from '#core/evidence/due.ts';
import type { Evidence, Result } from '#core/evidence/record.ts';
import { isInRepository, listData } from '#core/kinds/kinds.ts';
import { formatPgBackRestId, formatRepository } from '#core/sets/pgbackrest.ts';
import { getLocation } from '#core/sets/volumes.ts';
import { formatCount } from '#core/text/format-count.ts';
import type { Vault } from '#core/vault.ts';
import { listBackups, PgBackRestFailed, type Repository, type RepositoryOptions } from '#io/postgres/wal/repository.ts';
import { type BackupVerdict, measureLog, verifyRepository } from '#io/postgres/wal/verify.ts';
import type { RepositoryRead, RepositoryReader } from '#vault/read-back/read-back.ts';
import { readEvidenceWithKeys } from '#vault/records/evidence.ts';
import { readKeptSetsNewestFirst } from '#vault/sets/kept.ts';
import type { BaseContext, VaultContext } from '../context.ts';
import { getDatabaseRepositories, listArchives } from '../inventory/pgbackrest.ts';

type ReadContext = Pick<BaseContext, 'childEnv' | 'signal' | 'report'>;

export const loadEvidence = async (ctx: VaultContext, node: string): Promise<Evidence> =>
  readEvidenceWithKeys(
    await ctx.openVault(),
    await readOrElse(
      () => ctx.readTrustedKeys(),
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without a key, no evidence counts as verified
      () => [],
    ),
    node,
    ctx.clock.now(),
  );

/** The bytes of `readBack.perDay` that a node has left today. */
export const readBudgetLeft = async (ctx: VaultContext, { readBack }: Config, node: string): Promise<number> =>
  (readBack?.perDay ?? DEFAULT_READ_BACK_BYTES_PER_DAY) -
  getBytesReadToday(await loadEvidence(ctx, node), ctx.clock.now());

/** Opens what reads a node's data in pgBackRest, and with `withArchives` what others store there. Undefined without any. */
export function openRepositoryReader(
  ctx: ReadContext,
  config: Config,
  vault: Vault,
  name: string,
  withArchives = false,
): RepositoryReader | undefined {
  const nodes = config.nodes.filter(isSetNode);
  const node = nodes.find((each) => each.name === name);
  const archives = withArchives && node !== undefined ? listArchives(node) : [];
  const owners = node === undefined ? nodes : [node];
  const all = [...archives, ...owners.flatMap((each) => [...getDatabaseRepositories(each).values()])];
  const repositories = [...new Map(all.map((each) => [formatRepository(each), each])).values()];
  if (repositories.length === 0) return undefined;

  // After a node was renamed, the config has the repository of its earlier backups under the new name.
  const select = (kept: readonly KeptBackup[]) =>
    node === undefined ? repositories.filter((each) => hasBackupsOf(each, kept)) : repositories;
  const options = { environment: omitSecretVariables(ctx.childEnv, config), signal: ctx.signal };
  return {
    list: async () => {
      const sizes = new Map<string, number>();
      const measure = async (repository: Repository) => {
        for (const { label, info, isPresent } of await listBackups(repository, options))
          if (isPresent) sizes.set(formatPgBackRestId({ ...repository, label }), info.repository.delta);
        sizes.set(formatRepository(repository), await measureLog(repository, options));
      };
      const kept = await listKeptBackups(vault, name);
      // The checks report an archive that does not answer. It must not keep our own backups from being read.
      for (const each of select(kept))
        await (archives.includes(each) ? runBestEffort(() => measure(each)) : measure(each));
      const present = kept.filter(({ ids }) => ids.every((id) => sizes.has(id)));
      return {
        seqs: present.map(({ seq }) => seq),
        archives: archives.map(formatRepository).filter((each) => sizes.has(each)),
        bytes: [...sizes.values()].reduce((sum, size) => sum + size, 0),
      };
    },
    read: async () => {
      const kept = await listKeptBackups(vault, name);
      return readRepositories(ctx, select(kept), kept, options);
    },
  };
}

interface KeptBackup {
  readonly seq: number;
  /** Of its pgBackRest backups; at least one. */
  readonly ids: readonly string[];
}

const hasBackupsOf = (repository: Repository, kept: readonly KeptBackup[]): boolean =>
  kept.some(({ ids }) => ids.some((id) => id.startsWith(`${formatRepository(repository)}/`)));

async function listKeptBackups(vault: Vault, node: string): Promise<KeptBackup[]> {
  const backups: KeptBackup[] = [];
  for await (const { manifest } of readKeptSetsNewestFirst(vault, node)) {
    const ids = listData(manifest.value).flatMap(({ id }) => (isInRepository(id) ? id : []));
    if (ids.length > 0) backups.push({ seq: manifest.value.seq, ids: [...new Set(ids)] });
  }
  return backups.toReversed();
}

/** A repository that fails does not hide what the others have lost. */
async function readRepositories(
  { report }: ReadContext,
  repositories: readonly Repository[],
  kept: readonly KeptBackup[],
  options: RepositoryOptions,
): Promise<RepositoryRead> {
  const verdicts = new Map<string, BackupVerdict>();
  const results: Result[] = [];
  let failure: RepositoryRead['failure'];
  for (const repository of repositories) {
    const { stanza } = repository;
    const remedy = `\`pgbackrest --stanza=${stanza} --log-level-console=detail verify\` names the files.`;
    report({ type: 'progress', message: `pgBackRest verifies ${stanza}` });
    try {
      const { backups, segments, invalidLogFiles } = await verifyRepository(repository, options);
      const listIds = (wanted: BackupVerdict['state']) =>
        [...backups, ...segments].flatMap(([label, { state }]) =>
          state === wanted ? formatPgBackRestId({ ...repository, label }) : [],
        );
      const found = { damaged: listIds('damaged'), unread: listIds('unread') };
      results.push({ kind: 'repository-damage', repository: formatRepository(repository), ...found });
      for (const [label, verdict] of backups) {
        const id = formatPgBackRestId({ ...repository, label });
        verdicts.set(id, verdict);
        if (verdict.state === 'whole') continue;
        if (!kept.some(({ ids }) => ids.includes(id))) report({ type: 'warning', message: `${id}: ${verdict.why}` });
        else if (verdict.state === 'unread') failure ??= new PgBackRestFailed(stanza, verdict.why, remedy);
      }
      // Each backup has its own copy of the log that it needs.
      const message = `the archived log of ${stanza} has ${formatCount(invalidLogFiles, 'invalid file')}, which a restore with --at cannot get past. ${remedy}`;
      if (invalidLogFiles > 0) report({ type: 'warning', message });
    } catch (error) {
      if (!(error instanceof PgBackRestFailed)) throw error;
      failure ??= error;
    }
  }
  return { results: [...results, ...kept.flatMap((backup) => toResults(backup, verdicts))], failure };
}

function toResults({ seq, ids }: KeptBackup, verdicts: ReadonlyMap<string, BackupVerdict>): Result[] {
  if (ids.every((id) => verdicts.get(id)?.state === 'whole')) return [{ kind: 'repository-read', seq }];
  return ids.flatMap((file): Result[] => {
    const verdict = verdicts.get(file);
    return verdict?.state === 'damaged'
      ? [{ kind: 'damaged', seq, file, text: `${getLocation(file)}: ${verdict.why}` }]
      : [];
  });
}
