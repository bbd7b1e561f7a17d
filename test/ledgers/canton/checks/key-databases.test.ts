import { expect, test } from '@jest/globals';
import { ALARMS } from '#core/alarms/alarms.ts';
import type { CheckContext } from '#features/checks/check.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { NotADump } from '#io/postgres/errors.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';
import { queryRows, type Tables } from '#test/support/sets/row-facts.ts';

/** Undefined if the server refuses to list them. */
let databases: Record<string, Tables> | undefined;

await replaceExports('io/postgres/sessions/session', {
  openSession: async () => {
    if (databases === undefined) throw new NotADump('refused');
    const rows = Object.keys(databases).map((name) => [name]);
    return { queryRows: async () => rows, [Symbol.asyncDispose]: async () => {} };
  },
});
await replaceExports('features/restore/survey/parts', {
  withDatabaseSnapshot: ({ url }: { url: string }, _environment: unknown, read: (query: unknown) => unknown) =>
    read(queryRows(() => databases?.[new URL(url).pathname.slice(1)] ?? {})),
});
const { checkKeyDatabases } = await import('#ledgers/canton/checks/key-databases.ts');

const STORE = 'wallet_gateway_signing_store';

function check(onServer: typeof databases, { taken = [] as string[], ignoreDatabases = [] as string[] } = {}) {
  databases = onServer && { participant: {}, ...onServer };
  const names = ['participant', ...taken];
  const prepared = {
    node: { name: 'bank', components: {}, ignoreDatabases },
    components: names.map((database) => ({
      component: database,
      source: { kind: 'database', server: 'db', database },
    })),
    databases: new Map(names.map((name) => [name, { url: `postgres://user@127.0.0.1:1/${name}` }])),
  };
  const ctx = { config: { nodes: [] }, readLivePositions: async () => new Map([['bank/participant', {}]]) };
  return checkKeyDatabases(ctx as unknown as CheckContext, prepared as unknown as PreparedNode);
}

test('a Wallet Gateway’s signing store notifies, under any name and before its first table', async () => {
  const findings = await check({ [STORE]: {}, wallet_gateway_store: {}, custody: { signing_keys: [] }, grafana: {} });

  expect(findings.map(({ occurrence, alarm = 'CHECK_FAILED' }) => [occurrence, ALARMS[alarm].level])).toEqual([
    [STORE, 'notify'],
    ['custody', 'notify'],
  ]);
});

test('a signing store that the config takes or declines does not notify', async () => {
  expect(await check({ [STORE]: {} }, { taken: [STORE] })).toEqual([]);
  expect(await check({ [STORE]: {} }, { ignoreDatabases: [STORE] })).toEqual([]);
});

test('a server that does not list its databases is shown as not checked', async () => {
  expect(await check(undefined)).toMatchObject([{ failure: expect.any(Error), isSkipped: true }]);
});
