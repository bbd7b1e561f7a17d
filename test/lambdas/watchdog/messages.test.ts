import { expect, test } from '@jest/globals';
import { MessageTopicUnavailable } from '#aws/deployment/messages.ts';
import type { Message } from '#core/checks/messages.ts';
import { WatchedNode } from '#core/checks/watched-node.ts';
import { Fence, NetworkName, NodeName, Sha256, toInstant } from '#core/names.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { run as claimSlot } from '#lambdas/claim-slot/run.ts';
import { run as failRun } from '#lambdas/fail-run/run.ts';
import { createMessenger } from '#lambdas/shared/messenger.ts';
import type { WatchdogPorts } from '#lambdas/watchdog/ports.ts';
import { run } from '#lambdas/watchdog/run.ts';
import { forwardVault } from '#vault/access/forward.ts';
import { recordOlderTest } from '#vault/sets/older-tests.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildToyRun, generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const SLOT = '2026-11-01T08:00:00Z';
const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/backups';
const network = NetworkName.parse('toy-net');

async function startWatch(names = ['toy-1']) {
  const stored = new MemoryVault();
  const keys = generateKeys();
  for (const node of names) {
    const fixture = { vault: stored, keys, now: () => new Date('2026-11-01T08:01:00Z') };
    await runToyBackup(fixture, SLOT, { node: NodeName.parse(node) });
  }

  const world = {
    time: Date.parse('2026-11-01T08:05:00Z'),
    keyFault: undefined as string | undefined,
    outage: undefined as string | undefined,
    isTopicDown: false,
    usedSnapshots: 0,
  };
  const requests: string[] = [];
  const request = (key: string) => {
    requests.push(key);
    if (world.outage !== undefined) throw new VaultUnavailable(world.outage, 'Check the bucket’s policy.');
  };
  const vault: Vault = {
    ...forwardVault(stored),
    get: async (key, limit) => request(key) ?? stored.get(key, limit),
    putOnce: async (key, body) => request(key) ?? stored.putOnce(key, body),
    list: async function* (prefix, after) {
      request(prefix);
      yield* stored.list(prefix, after);
    },
  };

  const messages: Message[] = [];
  const staggered: boolean[] = [];
  const publish = async (message: Message, { isStaggered = false } = {}) => {
    staggered.push(isStaggered);
    requests.push('publish');
    if (world.isTopicDown) throw new MessageTopicUnavailable('SNS is away', 'Wait.');
    messages.push(message);
  };
  const gauges = new Map<string, number>();
  const ports: WatchdogPorts = {
    vault,
    gauges: { set: (name, value) => void gauges.set(name, value) },
    journal: { note: () => {}, failure: () => {} },
    keys: [KEY],
    vaultKeys: [],
    clock: { now: () => new Date(world.time) },
    lookupProtocol: () => toyProtocol,
    publicKeyPem: async () => keys.publicKey,
    findKeyProblem: async () => world.keyFault,
    inspectKey: async () => ({}),
    listRetainedSets: async () => ({ all: [], byKey: new Map() }),
    secretState: async () => ({}),
    fetchSnapshotInventory: async () => ({ available: new Set(), keys: new Set() }),
    fetchRdsReplicationInfo: async () => ({ engine: 'postgres', multiAz: false, replicas: [] }),
    fetchSnapshotQuotas: async () => ({
      instance: { used: world.usedSnapshots, max: 100 },
      cluster: { used: 0, max: 100 },
    }),
  };
  const nodes = names.map((node) =>
    WatchedNode.parse({ node, everySeconds: 14_400, timeZone: 'UTC', components: ['app', 'ledger'], credentials: [] }),
  );
  const input = { network, stack: 'Ledger', snapshots: true, ofNetwork: true, keys: [], nodes };

  /** Starts an instance of the function. Each of its runs is 5 minutes after the last one, and resolves to its messages. */
  const startInstance = () => {
    const messenger = createMessenger({ ...ports, topic: { publish, listSubscriptions: async () => [] } });
    return async (more = {}) => {
      world.time += 300_000;
      requests.length = 0;
      await run({ ...input, ...more }, { ...ports, messenger });
      return messages.splice(0);
    };
  };
  const listOwnRequests = () => requests.filter((each) => each === 'publish' || each.startsWith('canary/'));
  return { stored, keys, nodes, world, gauges, startInstance, turn: startInstance(), listOwnRequests, staggered };
}

test('a new problem is sent once, with its node, cause and remedy', async () => {
  const { stored, turn, startInstance } = await startWatch();
  expect(await turn()).toEqual([]);

  await stored.remove(`sets/toy-1/runs/${SLOT}/1/app.bin`);
  const messages = await turn();
  expect(messages).toEqual([
    {
      subject: 'Ledgerhold: SET_DAMAGED in toy-net: toy-1',
      text: expect.stringMatching(/^Concerns: toy-1.*Cause: .*app\.bin.*Remedy: .*`ledgerhold .* --stack Ledger`/s),
    },
  ]);

  expect([...(await turn()), ...(await startInstance()())]).toEqual([]);
});

test('the problems of one run share a message, and each is sent once', async () => {
  const names = Array.from({ length: 25 }, (_, n) => `toy-${n}`);
  const { stored, turn } = await startWatch(names);
  for (const node of names) await stored.remove(`sets/${node}/runs/${SLOT}/1/app.bin`);

  const [message, ...others] = await turn();

  expect(others).toEqual([]);
  expect(message?.subject).toMatch(/^Ledgerhold: SET_DAMAGED in toy-net: toy-\d+ \(and 24 more\)$/);
  expect(message?.text.match(/^Remedy: /gm)).toHaveLength(25);
  expect(await turn()).toEqual([]);
});

test('only the schedules of further stacks stagger their messages', async () => {
  const { stored, turn, staggered } = await startWatch();
  await stored.remove(`sets/toy-1/runs/${SLOT}/1/app.bin`);

  for (const ofNetwork of [true, false]) await turn({ ofNetwork });

  expect(staggered).toEqual([false, true]);
});

test('the message of a failed backup does not quote a library’s error', async () => {
  const { stored, world, turn } = await startWatch();
  const secret = crypto.randomUUID();
  const ports = { vault: stored, clock: { now: () => new Date(world.time) }, isHolderGone: () => false };
  const failed = buildToyRun('2026-11-01T08:04:00Z');
  await claimSlot({ run: failed, holder: 'execution' }, ports);
  const failure = { Error: 'SyntaxError', Cause: `${secret} is not valid JSON` };
  await failRun({ run: failed, fence: Fence.parse(1), failure }, ports);

  const texts = (await turn()).map(({ text }) => text).join();

  expect(texts).toContain('an unexpected error (error code SyntaxError)');
  expect(texts).not.toContain(secret);
});

test('a failed test of an older backup is sent', async () => {
  const { stored, keys, turn } = await startWatch();
  const at = toInstant(new Date('2026-11-01T08:02:00Z'));
  await recordOlderTest(stored, keys.signer, {
    format: 'ledgerhold/drill/1',
    network,
    node: NodeName.parse('toy-1'),
    set: 'toy-1/1',
    manifest: Sha256.parse('a'.repeat(64)),
    steps: [{ name: 'open app', milliseconds: 1, outcome: 'failed', text: 'no tables' }],
    rtoMilliseconds: 1,
    outcome: 'failed',
    startedAt: at,
    endedAt: at,
  });

  expect(await turn()).toMatchObject([
    { text: expect.stringMatching(/the older backup .* no tables\n\n.*\n\nAlarm: OLDER_TEST_FAILED/) },
  ]);
});

test('a database that lacks its declared standby is sent', async () => {
  const { nodes, turn } = await startWatch();
  const databases = [{ component: 'ledger', role: 'ledger', rds: { instance: 'ledger-db' }, mode: 'synchronous' }];
  const replicated = WatchedNode.parse({ ...nodes[0], replication: { protocol: 'toy', databases } });

  expect(await turn({ nodes: [replicated] })).toMatchObject([
    { subject: 'Ledgerhold: REPLICATION_UNSAFE in toy-net: toy-1' },
  ]);
});

test('while nothing changes, messages cost no request', async () => {
  const { world, turn, listOwnRequests } = await startWatch();
  for (const fault of [undefined, 'Disabled']) {
    world.keyFault = fault;
    await turn();
    await turn();
    expect(listOwnRequests()).toEqual([]);
  }
});

test('a problem that comes back is sent again, also if another instance has seen it end', async () => {
  const { world, turn, startInstance } = await startWatch();
  world.keyFault = 'Disabled';
  expect(await turn()).toHaveLength(1);

  world.keyFault = undefined;
  expect(await startInstance()()).toEqual([]);

  world.keyFault = 'Disabled';
  expect(await turn()).toMatchObject([{ text: expect.stringContaining(`${KEY} is in danger (Disabled)`) }]);
});

test('a failed message hides no alarm, and is sent by the next run', async () => {
  const { world, gauges, turn, startInstance } = await startWatch();
  Object.assign(world, { keyFault: 'Disabled', isTopicDown: true });
  expect(await turn()).toEqual([]);
  expect(Object.fromEntries(gauges)).toMatchObject({ KeysEndangered: 1, NodesWatched: 1 });

  world.isTopicDown = false;
  expect(await startInstance()()).toHaveLength(1);
});

test('an outage is sent in its third run, once for all nodes, and does not make an open problem new', async () => {
  const { stored, world, turn } = await startWatch(['toy-1', 'toy-2']);
  await stored.remove(`sets/toy-1/runs/${SLOT}/1/app.bin`);
  expect(await turn()).toHaveLength(1);

  const counts = [];
  const messages = [];
  for (const n of [1, 2, 3, 4]) {
    world.outage = `S3 denies request ${n}`;
    const sent = await turn();
    counts.push(sent.length);
    messages.push(...sent);
  }
  expect(counts).toEqual([0, 0, 1, 0]);
  expect(messages[0]?.subject).toMatch(/WATCHDOG_SILENT in toy-net: toy-1, toy-2/);

  world.outage = undefined;
  expect(await turn()).toEqual([]);
});

test('a message has no password or token, but keeps the ARN of a secret', async () => {
  const { world, turn } = await startWatch();
  const secret = crypto.randomUUID();
  const arn = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:login-AbCdEf';
  world.keyFault = `postgres://app:${secret}@db/app password=${secret} Bearer ${secret} https://h/?token=${secret} ${arn} `;

  const [message] = await turn();
  expect(message?.text).toContain(arn);
  expect(message?.text).not.toContain(secret);
});

test.each([
  '{"user": "app", "password": "SECRET"}',
  '{"client_secret" : "two SECRET"}',
  'pg_dump --password SECRET --host db',
  "host=db password='two SECRET'",
  'host=db password = SECRET',
  'Authorization: Token SECRET',
  'the token eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhIn0.SECRET has expired',
  'arn:aws:rds:eu-central-1:111111111111:db:one,password=SECRET',
])('a message masks the secret in the quoted output %s', async (output) => {
  const { world, turn } = await startWatch();
  const secret = crypto.randomUUID();
  world.keyFault = `${output.replace('SECRET', secret)} `;

  const [message] = await turn();
  expect(message?.text).toContain('***');
  expect(message?.text).not.toContain(secret);
});

test('a quota that fills up is one problem, although its number changes', async () => {
  const { world, turn } = await startWatch();
  const texts = [];
  for (const used of [70, 71, 80]) {
    world.usedSnapshots = used;
    texts.push(...(await turn()).map(({ text }) => text));
  }
  expect(texts).toEqual([expect.stringMatching(/71 of its 100 .*request-service-quota-increase/s)]);
});

test('a test message says that it is one, and measures nothing', async () => {
  const { gauges, turn } = await startWatch();
  expect(await turn({ test: { sender: 'ann' } })).toEqual([
    { subject: expect.stringContaining('TEST'), text: expect.stringMatching(/^This is a test.* ann ran/) },
  ]);
  expect(gauges.size).toBe(0);
});
