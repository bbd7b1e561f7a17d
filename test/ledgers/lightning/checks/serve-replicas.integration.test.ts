import { once } from 'node:events';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { Notification } from '#features/serve/alarms/alarm-board.ts';
import { refreshAlarms } from '#features/serve/alarms/monitor.ts';
import { prepareServe } from '#features/serve/ports.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import { type PluginSettings, writeSettings } from '#ledgers/lightning/replication/plugin/settings.ts';
import { getSpoolFolder, Spool } from '#ledgers/lightning/replication/plugin/spool.ts';
import { startReplica } from '#test/fakes/lightning/replica.ts';
import { readTestTime } from '#test/support/clock.ts';
import { loadTestContext } from '#test/support/context.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

const nodeKey = generatePrivateKey();
const key = generatePrivateKey();

test('serve notifies once that a Lightning node has no replica, and once when it has one again', async () => {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-replicas-'));
  const folder = join(cwd, 'bitcoin');
  await mkdir(folder);
  await writeFile(join(cwd, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
  await writeFile(
    join(cwd, 'ledgerhold.yaml'),
    `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes: [{ name: shop, protocol: lightning, folder: ${folder} }]
notify: { command: [tee, -a, notices] }
`,
  );
  // It never answers as a replica.
  const silent = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const replica = await startReplica({ folder: join(cwd, 'replica'), key, nodeKey });
  const spool = Spool.open(getSpoolFolder(folder, 'alice'));
  const signal = AbortSignal.any([]);
  try {
    let now = readTestTime().getTime();
    const { ports } = await prepareServe(await loadTestContext({ cwd, signal, clock: { now: () => new Date(now) } }));
    const notices = async (): Promise<Notification[]> => {
      now += 60_000;
      await refreshAlarms({ ...ports, pause: async () => {} }, signal);
      await ports.alarms.flush(signal);
      const lines = await readFile(join(cwd, 'notices'), 'utf8').catch(() => '');
      return lines.split('\n').flatMap((line) => (line === '' ? [] : (JSON.parse(line) as Notification)));
    };
    const use = (port: number, policy: Partial<PluginSettings> = {}) =>
      writeSettings(folder, {
        node: 'alice',
        key: nodeKey,
        lease: 1,
        ...policy,
        replica: { host: '127.0.0.1', port, pin: computePublicKeyPin(key) },
      });

    expect(await notices()).toEqual([]);
    await use(replica.port);
    expect(await notices()).toEqual([]);

    await use((silent.address() as AddressInfo).port, { spool: { afterSeconds: 60, megabytes: 5 } });
    const raised = {
      alarm: 'REPLICA_FAILING',
      node: 'shop',
      state: 'raised',
      what: expect.stringMatching(/replica at 127\.0\.0\.1:\d+ .*\. alice continues alone after 60 s/),
    };
    expect(await notices()).toMatchObject([raised]);
    for (const version of [7, 8]) {
      spool.add({ version, statements: ['any'] }, 1000);
      expect(await notices()).toHaveLength(1);
    }
    expect((await ports.assess()).findings.find(({ id }) => id === 'lightning-replica')?.message).toMatch(
      /only .*alice has the newest changes of alice \(104 B\).* waits for it once they reach 5\.0 MB$/,
    );

    await rm(getSpoolFolder(folder, 'alice'), { recursive: true });
    await use(replica.port);
    expect(await notices()).toMatchObject([raised, { alarm: 'REPLICA_FAILING', node: 'shop', state: 'cleared' }]);
  } finally {
    spool.close();
    silent.close();
    await replica.close();
    await rm(cwd, { recursive: true });
  }
});
