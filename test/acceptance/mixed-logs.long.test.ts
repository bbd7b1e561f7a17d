import { exec } from 'node:child_process';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { buildPgBackRestRestoreSteps } from '#core/restore/server-steps.ts';
import type { ServerProcess } from '#io/postgres/servers/process.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { readArchiveRecoverableSpans } from '#io/postgres/wal/archive.ts';
import { createPgBackRestClient } from '#io/postgres/wal/backrest.ts';
import { runCli } from '../support/cli/cli.ts';
import {
  type BackrestRepository,
  createBackrestRepository,
  hasBackrest,
  waitForWalArchive,
} from '../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { type RdsNetwork, startRdsNetwork } from '../support/restore/rds-network.ts';
import { startToySynchronizer, type ToyRole, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';

const ROLES = ['app', 'participant', 'mediator', 'sequencer'] as const;
const APART = 2;
/** How far the logs of RDS are behind. Its stand-in lives that much later, so that they reach up to now. */
const BEHIND_MS = 300_000;

const suite = (): void => {
  let toy: ToySynchronizer;
  let network: RdsNetwork;
  let repository: BackrestRepository;
  const old = new Map<ToyRole, ThrowawayPostgres>();
  const restored: ServerProcess[] = [];
  const folders: string[] = [];

  beforeAll(async () => {
    repository = await createBackrestRepository();
    toy = await startToySynchronizer(repository.settings);
    for (const role of ROLES) old.set(role, toy.server(role));
    await repository.archive(old);
    network = await startRdsNetwork((component) => toy.url(component as ToyRole));
    await network.backup('bank', network.clock.now - 3_600_000);
    const own = (role: ToyRole) => {
      const data = join(toy.server(role).socketDir, 'data');
      return `${role}: { postgres: { url: { env: ${role.toUpperCase()} }, pgbackrest: { stanza: ${role}, data: ${data} } } }`;
    };
    const file = join(network.folder, 'ledgerhold.yaml');
    const sync = `{ name: sync, protocol: canton, components: { ${own('mediator')}, ${own('sequencer')} } }`;
    await writeFile(file, (await readFile(file, 'utf8')).replace(/\{ name: sync, .*/, sync));
    Object.assign(process.env, repository.environment);
  });
  afterAll(async () => {
    await toy?.stop();
    for (const server of restored) await server.stop();
    await toy?.end();
    await network?.[Symbol.asyncDispose]();
    await repository?.remove();
    for (const folder of folders) await rm(folder, { recursive: true, force: true });
  });

  const cli = async (...args: string[]) => {
    network.clock.now = Date.now() + BEHIND_MS;
    const { exit, json } = await runCli(['restore', ...args, '--json'], { cwd: network.folder });
    return { exit, json: json() };
  };

  /** Restores as the command says, and starts the server on the new folder. */
  async function restore(role: ToyRole, command = ''): Promise<void> {
    const like = toy.server(role);
    const data = /--pg1-path=(\S+)/.exec(command)?.[1] ?? '';
    folders.push(like.socketDir);
    await promisify(exec)(command, { env: { ...process.env } });
    const server = await repository.start(like, data);
    restored.push(server);
    const url = like.url(role).replace(/:\d+\//, `:${server.port}/`);
    toy.move(role, url);
    process.env[role.toUpperCase()] = url;
  }

  test('a point-in-time restore across RDS and self-hosted servers leaves all Canton nodes consistent', async () => {
    toy.start();
    await sleep(3 * APART * 1000 + 3000);
    await waitForWalArchive(old.values());
    // Its archive stops, so the survivors get ahead of it.
    await rm(join(toy.server('sequencer').socketDir, 'stanza'));
    await toy.oneEvent();
    await toy.crash(['sequencer']);
    const times = ['--at', 'latest', '--apart', String(APART)];
    const planned = await cli('plan', '--lost', 'sync/sequencer', ...times, '--out', 'plans');
    expect(planned).toMatchObject({ exit: 0, json: { code: 'PLANNED' } });
    const { servers, restores } = planned.json['plan'] as NetworkPlan;
    expect((await cli('check', 'plans/network.json')).exit).toBe(3);
    for (const server of old.values()) await server.stop();
    for (const role of ['mediator', 'sequencer'] as const) {
      await restore(role, servers?.restore.find(({ run }) => run.includes(`--stanza=${role} `))?.run);
    }
    // What RDS does, by the same logs.
    const plan = join('plans', restores[0]?.file ?? '');
    const { components }: RestorePlan = JSON.parse(await readFile(join(network.folder, plan), 'utf8'));
    for (const { component, target } of components) {
      const role = component as string as ToyRole;
      const at = Date.parse((target.kind === 'rds' && target.log?.to) || '');
      const data = join(toy.server(role).socketDir, 'data');
      const archive = await readArchiveRecoverableSpans(createPgBackRestClient({ stanza: role, via: [] }, process.env));
      const recovery = await archive.planRecovery(at);
      await restore(role, buildPgBackRestRestoreSteps({ stanza: role, data, recovery, parts: [], at }).restore[1]?.run);
    }
    const applied = await pollUntilDefined(async () => {
      const found = await cli('apply', plan, '--fenced');
      return found.exit === 0 ? found : undefined;
    }, 'the databases in RDS answer');
    expect(applied).toMatchObject({ json: { code: 'RESTORED', positionsUnknown: [] } });
    const checked = await pollUntilDefined(async () => {
      const found = await cli('check', 'plans/network.json');
      return found.exit === 3 ? undefined : found;
    }, 'all servers have read their logs');
    expect(checked).toMatchObject({ exit: 0, json: { code: 'FITS', forks: [], open: [], compared: 3 } });
    expect(await toy.forks()).toEqual([]);
  });
};

if (hasBackrest || process.env['CI'] !== undefined)
  describeWithPostgres('a network with RDS and self-hosted databases', suite);
else describe.skip('a network in RDS and on own servers (pgBackRest is not installed)', suite);
