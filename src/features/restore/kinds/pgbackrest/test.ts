import { buffer } from 'node:stream/consumers';
import { cannotTell, DONE, notDone } from '#core/restore/steps.ts';
import { findPgBackRestReference, formatPgBackRestId, type PgBackRestReference } from '#core/sets/pgbackrest.ts';
import { parsePgBackRestNeeds } from '#core/sets/pgbackrest-needs.ts';
import { queryOrWarn } from '#features/backup/warn.ts';
import type { VaultContext } from '#features/shared/context.ts';
import type { Recording } from '#features/shared/evidence/recording.ts';
import { openRepositoryReader, readBudgetLeft } from '#features/shared/evidence/repository-reads.ts';
import { queryDatabaseFacts } from '#io/postgres/restore.ts';
import { createOwnerLogin, formatSocketUrl } from '#io/postgres/wal/copy-logins.ts';
import { blameDeadServer } from '#io/postgres/wal/dead-server.ts';
import { openServerCopy } from '#io/postgres/wal/server-copy.ts';
import type { TestCopy } from '../../contracts/recovery.ts';
import type { KindTest, SetTest, TestPart } from '../../contracts/set-test.ts';
import { openArtifactForRestore } from '../../shared/open-artifact.ts';
import { parseReadingOrThrow } from '../../shared/reading.ts';

/** Gives the recovery's steps a temporary place for each server, and reads the positions of its databases. */
export function openPgBackRestTest(test: SetTest): KindTest {
  const { set, options, logins, copies } = test;
  const parts = test.parts.flatMap((part) => {
    const backup = findPgBackRestReference(set.manifest.value, part.component);
    return backup === undefined ? [] : { ...part, backup };
  });
  for (const shared of Map.groupBy(parts, ({ backup }) => formatPgBackRestId(backup)).values()) {
    let copy: TestCopy | undefined;
    for (const part of shared) {
      copy ??= openCopy(test, part, part.backup);
      copies.set(part.component, copy);
    }
  }
  return {
    restore: async ({ component, role }) => {
      const backup = findPgBackRestReference(set.manifest.value, component);
      const address = copies.get(component)?.state.address;
      if (backup === undefined) return undefined;
      return recordLoad(test, backup, `restore ${component}`, async () => {
        if (address === undefined) throw new TypeError(`no step has started the server of ${component}`);
        const url = formatSocketUrl(address, backup.user, 'postgres');
        const facts = await queryDatabaseFacts({ url }, backup.database, set.protocol.positions.queries, options);
        if (options.start !== undefined) logins.set(component, await createOwnerLogin(address, backup, options));
        return parseReadingOrThrow(component, role, facts, set.protocol);
      });
    },
  };
}

function openCopy(test: SetTest, { component, artifact, major }: TestPart, backup: PgBackRestReference): TestCopy {
  const { options, started, conditions } = test;
  const copy = openServerCopy(backup, {
    ...options,
    ...(major && { major }),
    name: `server-${component}`,
    listens: options.start !== undefined,
    readNeeds: async () => parsePgBackRestNeeds(await buffer(openArtifactForRestore(options, artifact))),
  });
  started.push(copy);
  const remedy = 'Correct PostgreSQL’s config, restart it if a change waits for that, and take a backup.';
  // Not a failed step: a person can correct a config, so no plan should give up the backup's data for it.
  conditions.push({
    id: `config-${component}`,
    title: `the server of ${backup.stanza} starts with its stored config`,
    remedy,
    read: async () => {
      const { hasOwnConfig, configError } = copy.state;
      if (hasOwnConfig !== true) return cannotTell();
      return configError === undefined ? DONE : notDone(`${configError}. ${remedy}`);
    },
  });
  return { ...copy, record: async (name, work) => void (await recordLoad(test, backup, name, work)) };
}

function recordLoad<T>({ runStep }: SetTest, backup: PgBackRestReference, name: string, work: () => Promise<T>) {
  const data = formatPgBackRestId(backup);
  const blame = (error: unknown) => Promise.reject(blameDeadServer(error, backup.label));
  return runStep(name, async () => ({ value: await work().catch(blame), text: `from ${data}` }), {
    kind: 'load',
    data,
  });
}

/** A failed test casts doubt on all backups with the same base. Reading the repository shows which of them are whole. */
export async function readRepositoryBack({ ctx, add }: Recording<VaultContext>, node: string): Promise<void> {
  const config = ctx.findConfig()?.config;
  const reader = config && openRepositoryReader(ctx, config, await ctx.openVault(), node);
  if (config === undefined || reader === undefined) return;
  await queryOrWarn(ctx, `the other backups of ${node} were not read`, async () => {
    const { bytes } = await reader.list();
    if (bytes > (await readBudgetLeft(ctx, config, node))) return;
    add(node, { kind: 'bytes-read-back', bytes });
    for (const result of (await reader.read()).results) add(node, result);
  });
}
