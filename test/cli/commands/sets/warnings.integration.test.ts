import { hostname } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { listNodeConfigRisks } from '#features/backup/warnings.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { ledgerChecks } from '#features/checks/nodes/ledgers.ts';
import type { Context } from '#features/shared/context.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { serve } from '#test/support/loopback.ts';

const loaded = (config: object) => ({ config, ledgers: LEDGERS, path: (name: string) => name }) as unknown as Context;
const nodeAt = (host: string) =>
  ({
    node: { protocol: 'canton', components: {} },
    components: [],
    protocol: { laws: [] },
    databases: new Map([['participant', { url: `postgres://u@${host}:5432/d` }]]),
  }) as unknown as PreparedNode;

describe('a vault on the node’s own host', () => {
  const folder = loaded({ vault: { folder: '/tmp' } });
  const own = ['192.0.2.7', '2001:db8::7'];
  const warned = async (host: string, config = folder) =>
    (await listNodeConfigRisks(config, nodeAt(host), own)).length === 1;

  test('doctor warns if the vault is on the database’s machine, be it named localhost or by its own IP', async () => {
    for (const host of ['localhost', '127.0.0.1', '192.0.2.7', '[2001:db8::7]']) expect(await warned(host)).toBe(true);
    expect(await warned('192.0.2.8')).toBe(false);
    expect(await warned('192.0.2.8', loaded({ vault: { folder: '/tmp' } }))).toBe(false);
  });

  test('doctor warns if the node has this machine’s name, or an IPv6 address of it', async () => {
    expect(await warned(hostname())).toBe(true);
    const node = {
      protocol: 'splice',
      components: {},
      identities: { url: 'http://[::1]:5003/api/validator', auth: { unsafe: {} } },
    };
    const prepared = { ...nodeAt('192.0.2.8'), node } as unknown as PreparedNode;
    expect(await listNodeConfigRisks(folder, prepared, own)).toContainEqual(
      expect.stringMatching(/on the node’s own host/),
    );
  });

  test('doctor warns if the only vault is an S3 server on the database’s host', async () => {
    const s3 = (endpoint: string) => ({ s3: { bucket: 'b', endpoint } });
    expect(await warned('127.0.0.1', loaded({ vault: s3('http://192.0.2.7:9000') }))).toBe(true);
    expect(await warned('127.0.0.1', loaded({ vault: s3('http://192.0.2.8:9000') }))).toBe(false);
    const both = { vault: { folder: '/tmp' }, secondVault: s3('http://192.0.2.8:9000') };
    expect(await warned('127.0.0.1', loaded(both))).toBe(false);
  });
});

describe('doctor’s check of Scan', () => {
  const findings = (scan: string | undefined) => {
    const node = { name: 'validator-1', protocol: 'splice', ...(scan === undefined ? {} : { scan }) };
    const signal = AbortSignal.any([]);
    const path = (name: string) => join(import.meta.dirname, 'nowhere', name);
    const loaded = { config: { network: 'acme' }, secrets: { env: process.env }, path };
    const context = { ...loaded, nodes: [{ node }], vault: new MemoryVault(), signal } as unknown as CheckContext;
    return ledgerChecks.find(({ id }) => id === 'scan')?.run(context) ?? [];
  };

  test('`doctor` prints which Splice network a validator is on, as reported by the network’s API', async () => {
    const sequencers = [{ migrationId: 4, synchronizerSerial: 1 }];
    const answers: Record<string, unknown> = {
      '/api/scan/v0/active-synchronizer-serial': { serial: 1 },
      '/api/scan/v0/dso-sequencers': { domainSequencers: [{ domainId: 'global-domain::1220ab', sequencers }] },
    };
    await using server = await serve(
      (request, response) => void response.end(JSON.stringify(answers[request.url ?? ''])),
    );
    const text = 'validator-1: global-domain::1220ab, serial 1, migration 4';
    expect(await findings(server.origin)).toEqual([{ level: 'ok', text }]);
  });

  test('`doctor` warns if a configured Splice network API (Scan) is unreachable', async () => {
    await using server = await serve((_, response) => void response.writeHead(503).end());
    const found = await findings(server.origin);
    expect(found.map(({ level }) => level)).toEqual(['warn', 'warn', 'warn']);
    expect(found[0]?.text).toBe('validator-1: serial is unavailable: Scan answered 503');
    expect(await findings(undefined)).toEqual([]);
  });
});

describe('a database on a volume causes a warning', () => {
  const nodeOn = (name: string, claim: string) => {
    const postgres = { volume: { namespace: 'canton', claim } };
    return { name, protocol: 'canton', components: { participant: { postgres }, sequencer: { postgres: {} } } };
  };
  const warned = (...others: object[]) => {
    const node = nodeOn('node-1', 'data-1');
    const prepared = { ...nodeAt('192.0.2.8'), node } as unknown as PreparedNode;
    return listNodeConfigRisks(loaded({ vault: { folder: '/tmp' }, nodes: [node, ...others] }), prepared, []);
  };
  const noCopy = expect.stringMatching(/^the vault has no data of participant/);

  test('doctor warns that a database backed up by volume snapshot has no copy in the vault', async () => {
    expect(await warned(nodeOn('node-2', 'data-2'))).toEqual([noCopy]);
  });

  test('doctor warns that restoring a volume shared by two nodes rolls back both', async () => {
    const shared = expect.stringMatching(/^node-2 is on the volume canton\/data-1 too/);
    expect(await warned(nodeOn('node-2', 'data-1'), nodeOn('node-3', 'data-3'))).toEqual([noCopy, shared]);
  });
});
