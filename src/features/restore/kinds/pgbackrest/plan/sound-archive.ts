import { readOrElse } from '#core/errors.ts';
import { type Evidence, NO_EVIDENCE } from '#core/evidence/record.ts';
import { isInRepository, listData } from '#core/kinds/kinds.ts';
import { listRecordedFaults } from '#core/restore/faults.ts';
import type { ServerRecovery } from '#core/restore/server-steps.ts';
import { formatPgBackRestId } from '#core/sets/pgbackrest.ts';
import type { Context } from '#features/shared/context.ts';
import { loadEvidence } from '#features/shared/evidence/repository-reads.ts';
import { type Archive, readArchiveRecoverableSpans } from '#io/postgres/wal/archive.ts';
import { type Backrest, createPgBackRestClient, type Stanza } from '#io/postgres/wal/backrest.ts';
import { listBackups } from '#io/postgres/wal/repository.ts';
import { countLaterServers, omitLaterServers } from '#io/postgres/wal/stanza-servers.ts';
import { withoutV8NewSpaceGrowth } from '#io/system/new-space.ts';
import { readKeptSetsNewestFirst } from '#vault/sets/kept.ts';

interface SoundArchiveOptions {
  readonly timeline?: number | undefined;
  /** Reads the log of an earlier server of the stanza: the one so many before the present one, or that of a recovery. */
  readonly of?: number | Pick<ServerRecovery, 'repo' | 'backup'>;
  /** Also looks for the folders of the base backups, which starts several programs. */
  readonly findsVanished?: boolean;
  /** Gets a sentence for each thing that is left out. */
  readonly warn?: (text: string) => void;
}

/** Reads a server's archive without the base backups and log segments that have a fault. Rejects with `ArchiveUnusable`. */
export async function readSoundArchive(
  ctx: Context,
  node: string,
  server: Stanza,
  { timeline, of = 0, findsVanished = false, warn }: SoundArchiveOptions = {},
): Promise<Archive> {
  const client = createPgBackRestClient(server, ctx.childEnv);
  const info = await client.readInfo();
  const toId = (repo: number, label: string) => formatPgBackRestId({ ...server, repo, label });
  // The log restores a server without the vault, which may have been lost with it.
  const records = await readOrElse(
    () => readRecords(ctx, node),
    ({ message }): undefined => {
      warn?.(`it is not known which base backups are damaged: ${message}`);
    },
  );
  const { evidence = NO_EVIDENCE, seqs } = records ?? {};
  const gone = new Set<string>();
  for (const repo of new Set(findsVanished ? info.backup.map(({ database }) => database['repo-key']) : [])) {
    const options = { environment: ctx.childEnv, signal: ctx.signal };
    const listed = await readOrElse(
      () => listBackups({ ...server, repo }, options),
      ({ message }): undefined => {
        warn?.(`it is not checked whether base backups have vanished from repo${repo}: ${message}`);
      },
    );
    for (const { label, isPresent } of listed ?? []) if (!isPresent) gone.add(toId(repo, label));
  }
  const isSound = (id: string, fault: string | undefined) => {
    if (fault !== undefined) warn?.(`${id} is left out: ${fault}`);
    return fault === undefined;
  };
  const backup = info.backup.filter(({ database, label }) => {
    const id = toId(database['repo-key'], label);
    const [fault] = listRecordedFaults(evidence, { seq: seqs?.get(id), data: [{ id }] });
    return isSound(id, gone.has(id) ? 'it, or a backup that it builds on, has vanished' : fault?.text);
  });
  const damaged = new Set(evidence.repositoryDamage);
  const listFiles: Backrest['listFiles'] = async (folder) => {
    const files = await client.listFiles(folder);
    if (damaged.size === 0) return files;

    const segments = files.segments.filter((segment) => {
      const id = toId(folder.repo, files.getName(segment));
      return isSound(id, damaged.has(id) ? 'this part of the log is damaged' : undefined);
    });
    return { ...files, segments };
  };
  const archive = omitLaterServers(info, typeof of === 'number' ? of : countLaterServers(info, of));
  const sound = { ...client, readInfo: async () => ({ ...info, archive, backup }), listFiles };
  return withoutV8NewSpaceGrowth(() => readArchiveRecoverableSpans(sound, timeline));
}

const runningReads = new Map<string, Promise<Archive>>();

/** Like `readSoundArchive`, for checks: those that ask about one server at the same time share a listing of its log. */
export function readArchiveForCheck(ctx: Context, node: string, server: Stanza): Promise<Archive> {
  const key = JSON.stringify([ctx.config.network, node, server.stanza, server.via]);
  const read = runningReads.get(key) ?? readSoundArchive(ctx, node, server).finally(() => runningReads.delete(key));
  runningReads.set(key, read);
  return read;
}

/** What is known about the repositories. `seqs` has the numbers of our backups by id, if any has a fault. */
async function readRecords(ctx: Context, node: string): Promise<{ evidence: Evidence; seqs: Map<string, number> }> {
  const vault = await ctx.openVault();
  const all = await loadEvidence(ctx, node);
  // A damaged file in the vault does not spoil a base backup.
  const evidence = { ...all, damage: all.damage.filter(({ file }) => isInRepository(file)) };
  const seqs = new Map<string, number>();
  if (evidence.repositoryDamage !== undefined || evidence.restores.some(({ failure }) => failure))
    for await (const { manifest } of readKeptSetsNewestFirst(vault, node))
      for (const { id } of listData(manifest.value)) seqs.set(id, manifest.value.seq);
  return { evidence, seqs };
}
