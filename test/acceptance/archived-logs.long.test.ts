import { exec } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatRestorePlan } from '#cli/render/restore/plan.ts';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import { planRestore } from '#features/restore/plan/plan.ts';
import type { ServerProcess } from '#io/postgres/servers/process.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { loadTestContext } from '../support/context.ts';
import {
  type BackrestRepository,
  createBackrestRepository,
  hasBackrest,
  waitForWalArchive,
} from '../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { startToySynchronizer, type ToyRole, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';

const ROLES = ['app', 'participant', 'mediator', 'sequencer'] as const;
const APART = 2;

const suite = (): void => {
  let network: ToySynchronizer;
  let repository: BackrestRepository;
  let folder = '';
  let env: Record<string, string | undefined>;
  const old = new Map<ToyRole, ThrowawayPostgres>();
  const restored = new Map<ToyRole, ServerProcess>();
  const folders: string[] = [];

  beforeAll(async () => {
    repository = await createBackrestRepository();
    network = await startToySynchronizer(repository.settings);
    for (const role of ROLES) old.set(role, network.server(role));
    await repository.archive(old);
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-logs-'));
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    const component = (role: ToyRole) => {
      const data = join(network.server(role).socketDir, 'data');
      return `${role}: { postgres: { url: { env: ${role.toUpperCase()} }, pgbackrest: { stanza: ${role}, data: ${data} } } }`;
    };
    const yaml = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: sync, protocol: canton, components: { ${component('mediator')}, ${component('sequencer')} } }
  - { name: bank, protocol: canton, components: { ${component('app')}, ${component('participant')} } }
`;
    await writeFile(join(folder, 'ledgerhold.yaml'), yaml);
    const urls = ROLES.map((role) => [role.toUpperCase(), network.url(role)]);
    env = { ...process.env, ...repository.environment, ...Object.fromEntries(urls) };
  });
  afterAll(async () => {
    await network.stop();
    for (const server of restored.values()) await server.stop();
    await network.end();
    await repository.remove();
    for (const each of [folder, ...folders]) await rm(each, { recursive: true, force: true });
  });

  const plan = async (at: string): Promise<{ plan: NetworkPlan; folder: string; text: string }> => {
    const ctx = await loadTestContext({ cwd: folder, env });
    const result = await planRestore(ctx, { at, apart: APART, lost: ['sync/sequencer'] });
    if (result.kind !== 'servers') throw new Error(`planned ${result.kind}, not servers`);
    expect(result.status).toBe('planned');
    return {
      plan: result.plan,
      folder: result.folder ?? '',
      text: formatRestorePlan(result, false, createAdviceRenderer()).join('\n'),
    };
  };
  const check = async (plans: string) => {
    const { exit, json } = await runCli(['restore', 'check', join(plans, 'network.json'), '--json'], {
      cwd: folder,
      env,
    });
    return { exit, json: json() };
  };

  /** Does what the command says, then starts the server on the new folder. */
  async function restore(role: ToyRole, command: string): Promise<void> {
    const data = /--pg1-path=(\S+)/.exec(command)?.[1] ?? '';
    folders.push(join(data, '..'));
    await promisify(exec)(command, { env: { ...process.env, ...repository.environment } });
    await restored.get(role)?.stop();
    const like = old.get(role);
    if (like === undefined) throw new Error(`no server of ${role}`);
    const server = await repository.start(like, data);
    restored.set(role, server);
    const url = like.url(role).replace(/:\d+\//, `:${server.port}/`);
    network.move(role, url);
    env = { ...env, [role.toUpperCase()]: url };
  }

  const commandOf = ({ servers }: NetworkPlan, role: ToyRole): string =>
    servers?.restore.find(({ run }) => run.includes(`--stanza=${role} `))?.run ?? '';

  test('a network that lost its sequencer’s server is restored from archived WAL, and resumes', async () => {
    network.start();
    await sleep(3 * APART * 1000 + 3000);
    await waitForWalArchive(old.values());
    const doctor = await runCli(['doctor', '--verbose', '--node', 'sync'], { cwd: folder, env });
    expect(doctor.stdout).toMatch(/sync\/sequencer: its archived log is \d+ s behind/);
    expect(await runCli(['backup', '--node', 'bank'], { cwd: folder, env })).toMatchObject({ exit: 0 });
    // Its archive stops, so the survivors get ahead of it.
    await rm(join(network.server('sequencer').socketDir, 'stanza'));
    await network.oneEvent();
    await network.crash(['sequencer']);
    const planned = await plan('latest');
    expect(planned.text).toMatch(/bank\/app +survives, but goes back to .*sync\/sequencer: what was committed after/s);
    expect((await check(planned.folder)).exit).not.toBe(0);
    for (const server of old.values()) await server.stop();
    await Promise.all(ROLES.map((role) => restore(role, commandOf(planned.plan, role))));
    const checked = await pollUntilDefined(async () => {
      const found = await check(planned.folder);
      return found.exit === 3 ? undefined : found;
    }, 'all servers have read their logs');
    expect(checked).toMatchObject({ exit: 0, json: { code: 'FITS', forks: [], open: [] } });
    expect(await network.forks()).toEqual([]);
    // Later plans must know which events are undone.
    const status = await runCli(['status', '--verbose'], { cwd: folder, env });
    expect(status.stdout).toMatch(/restored +to \S+Z by transaction logs, at \S+, by .*: app, participant/);
    network.start();
    await network.oneEvent();
    await network.stop();
    // Its clock is late, so the same time gives an earlier state.
    const command = commandOf(planned.plan, 'sequencer');
    const earlier = new Date(Date.parse(/restored_to=(\S+)/.exec(command)?.[1] ?? '') - 2 * APART * 1000 - 1000);
    const target = earlier.toISOString().replace('T', ' ').replace(/\..*/, '+00');
    const late = command.replace(/--type=.* --target-action/, `--type=time --target='${target}' --target-action`);
    await restore('sequencer', late.replaceAll(/(\/data-\w+)/g, '$1-late'));
    const forked = await pollUntilDefined(async () => {
      const found = await check(planned.folder);
      return found.exit === 3 ? undefined : found;
    }, 'the sequencer has read its log');
    expect(forked).toMatchObject({ exit: 1, json: { code: 'FORKED' } });
    expect(await network.forks()).not.toEqual([]);
  });
};

if (hasBackrest || process.env['CI'] !== undefined) describeWithPostgres('a network with archived logs', suite);
else describe.skip('a network with archived logs (pgBackRest is not installed)', suite);
