import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { startTestPostgres } from '../support/postgres/test-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { recover } from '../support/restore/recover.ts';
import { startToySynchronizer, type ToyRole, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';
import { IS_LONG_RUN } from '../support/seeds.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

const ROLES = ['app', 'participant', 'mediator', 'sequencer'] as const;

/** What a component can go back to: sets of `bank`, and the one of `sync` between them. The network works all the time. */
type Sets = Readonly<Record<'older' | 'sync' | 'newer', string>>;

interface Disaster {
  readonly name: string;
  /** Left to the long run, because another disaster or `lost-nodes.long.test.ts` has the same loss. */
  readonly isRepeat?: true;
  readonly lost: readonly string[];
  /** After `older`, a copy of this database is kept as `old_ROLE`. */
  readonly copied?: ToyRole;
  /** The network has stopped. */
  happens(): Promise<void>;
  /** The others stay as they are. */
  readonly goesBack: Readonly<Partial<Record<ToyRole, keyof Sets>>>;
}

describeWithPostgres('a synchronizer is restored from a plan and keeps working after', () => {
  let network: ToySynchronizer;
  let folder = '';
  const env: Record<string, string | undefined> = { ...process.env };
  const newServers: ThrowawayPostgres[] = [];

  beforeAll(async () => {
    network = await startToySynchronizer();
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-disasters-'));
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    const component = (role: ToyRole) => `${role}: { postgres: { url: { env: ${role.toUpperCase()} } } }`;
    const yaml = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - { name: sync, protocol: canton, components: { ${component('mediator')}, ${component('sequencer')} } }
  - { name: bank, protocol: canton, components: { ${component('app')}, ${component('participant')} } }
`;
    await writeFile(join(folder, 'ledgerhold.yaml'), yaml);
    for (const role of ROLES) env[role.toUpperCase()] = network.url(role);
  });
  afterAll(async () => {
    await network.stop();
    await network.end();
    for (const server of newServers) await server.stop();
    await rm(folder, { recursive: true });
  });

  const cli = async (...args: string[]) => {
    const { exit, stderr, json } = await runCli([...args, '--json'], { cwd: folder, env });
    return { exit, stderr, json: json() };
  };
  const backup = async (node: string): Promise<string> => {
    await network.oneEvent();
    const { exit, json } = await cli('backup', '--node', node);
    expect({ exit, json }).toMatchObject({ exit: 0, json: { verdict: 'proven' } });
    return String(json['set']);
  };

  /** Runs a command on the server that has this database. */
  const onServerOf = async (role: ToyRole, command: string) => {
    const url = new URL(network.url(role));
    url.pathname = 'postgres';
    const client = await connectPostgres(url.href);
    await client.query(command);
    await client.end();
  };
  const lose = (role: ToyRole) => onServerOf(role, `DROP DATABASE ${role} WITH (FORCE)`);
  const setBack = async (role: ToyRole) => {
    await lose(role);
    await onServerOf(role, `ALTER DATABASE old_${role} RENAME TO ${role}`);
  };
  const killSequencer = async () => {
    const server = await startTestPostgres();
    newServers.push(server);
    network.start();
    await network.oneEvent();
    await network.crash(['sequencer']);
    network.move('sequencer', server.url('sequencer'));
    env['SEQUENCER'] = network.url('sequencer');
  };
  const removeNewestDump = async () => {
    const runs = join(folder, 'vault/sets/bank/runs');
    const dumps = (await readdir(runs, { recursive: true })).filter((file) => file.includes('participant.dump'));
    await rm(join(runs, dumps.toSorted().at(-1) ?? ''));
  };

  const allOfIt = { sequencer: 'sync', mediator: 'sync', participant: 'older', app: 'older' } as const;
  const disasters: readonly Disaster[] = [
    {
      name: 'the loss of a participant',
      isRepeat: true,
      lost: ['bank/participant'],
      happens: () => lose('participant'),
      goesBack: { participant: 'newer', app: 'newer' },
    },
    {
      name: 'the loss of an app',
      isRepeat: true,
      lost: ['bank/app'],
      happens: () => lose('app'),
      goesBack: { app: 'newer' },
    },
    {
      name: 'the loss of a mediator',
      isRepeat: true,
      lost: ['sync/mediator'],
      happens: () => lose('mediator'),
      goesBack: { mediator: 'sync' },
    },
    {
      name: 'the loss of a participant and a mediator',
      lost: ['bank/participant', 'sync/mediator'],
      happens: async () => void (await Promise.all([lose('participant'), lose('mediator')])),
      goesBack: { participant: 'newer', app: 'newer', mediator: 'sync' },
    },
    {
      name: 'the loss of a sequencer',
      isRepeat: true,
      lost: ['sync/sequencer'],
      happens: () => lose('sequencer'),
      goesBack: allOfIt,
    },
    {
      name: 'a crash of a busy sequencer’s server',
      lost: ['sync/sequencer'],
      happens: killSequencer,
      goesBack: allOfIt,
    },
    {
      name: 'the loss of everything',
      isRepeat: true,
      lost: ['sync', 'bank'],
      happens: async () => void (await Promise.all(ROLES.map(lose))),
      goesBack: allOfIt,
    },
    {
      name: 'the loss of a participant whose newest backup lacks a file',
      lost: ['bank/participant'],
      happens: async () => void (await Promise.all([lose('participant'), removeNewestDump()])),
      goesBack: { participant: 'older', app: 'older' },
    },
    {
      name: 'a participant was restored without its app',
      lost: ['bank/app'],
      copied: 'participant',
      happens: () => setBack('participant'),
      goesBack: { app: 'older' },
    },
    {
      name: 'a sequencer came back on an old disk',
      isRepeat: true,
      lost: ['sync/sequencer'],
      copied: 'sequencer',
      happens: () => setBack('sequencer'),
      goesBack: allOfIt,
    },
  ];

  test.each(disasters.filter(({ isRepeat }) => IS_LONG_RUN || !isRepeat))(
    'a Canton network is restored from a plan and keeps working after $name',
    async ({ lost, copied, happens, goesBack }) => {
      network.start();
      const older = await backup('bank');
      if (copied !== undefined) {
        await network.stop();
        await onServerOf(copied, `CREATE DATABASE old_${copied} TEMPLATE ${copied}`);
        network.start();
      }
      const sets: Sets = { older, sync: await backup('sync'), newer: await backup('bank') };
      await network.oneEvent();
      await network.stop();
      await happens();

      const planned = await cli('restore', 'plan', '--lost', ...lost);
      expect(planned).toMatchObject({ exit: 0, json: { code: 'PLANNED' } });
      const { folder: plans, plan } = planned.json as { folder?: string; plan?: NetworkPlan };
      const chosen = plan?.parts.map(({ component, choice }) => [
        component,
        'set' in choice ? choice.set : choice.kind,
      ]);
      const wanted = ROLES.map((role) => {
        const set = goesBack[role];
        return [role, set === undefined ? 'stay' : sets[set]];
      });
      expect(Object.fromEntries(chosen ?? [])).toEqual(Object.fromEntries(wanted));

      let isStarted = false;
      // The toy's nodes start together.
      const start = async () => {
        if (!isStarted) expect(await network.forks()).toEqual([]);
        if (!isStarted) network.start();
        isStarted = true;
        await network.oneEvent();
        await network.oneEvent();
      };
      const { steps, recoveryMilliseconds } = await recover(
        (args) => runCli(args, { cwd: folder, env }),
        [plans ?? '', '--timeout', '2 minutes'],
        {
          'outside-members': () => {},
          'additions-sync': () => {},
          'additions-bank': () => {},
          'start-sync': start,
          'start-bank': start,
        },
      );
      expect(steps).toContainEqual(expect.objectContaining({ id: 'compare', outcome: 'ran' }));
      expect(recoveryMilliseconds).toBeGreaterThan(0);
      await network.stop();
      expect(await network.forks()).toEqual([]);
    },
  );
});
