import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { Run } from '#core/sets/run.ts';
import type { RestorePlanRequest } from '#features/restore/contracts/request.ts';
import { resolveFormerNames } from '#features/restore/plan/former-names.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import { canton } from '#protocols/canton/canton.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { loadTestContext } from '#test/support/context.ts';
import { generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';

const keys = generateKeys();
const components = Run.shape.components.parse([{ component: 'participant', role: 'participant' }]);

/** `backups`: the node and the identity of each, oldest first. `configured`: further keys, by a node's name. */
async function resolve(backups: readonly string[], configured: Record<string, object>, request: RestorePlanRequest) {
  const vault = new MemoryVault();
  for (const [at, backup] of backups.entries()) {
    const [node, identity = ''] = backup.split(' ');
    const fixture = { vault, keys, protocol: canton, now: () => new Date(Date.UTC(2026, 11, 1 + at)) };
    const run = { node: NodeName.parse(node), protocol: 'canton', components };
    const participant = { status: 'known' as const, role: 'participant', identity, counters: [] };
    await runToyBackup(fixture, `backup-${at}`, run, { participant });
  }

  await using folder = await mkdtempDisposable(join(tmpdir(), 'ledgerhold-names-'));
  const nodes = Object.entries(configured).map(([name, more]) => ({
    name,
    protocol: 'canton',
    components: { participant: { rds: name } },
    ...more,
  }));
  const site = { network: 'toy-net', vault: { folder: 'vault' }, encryption: 'none', signing: { keyFile: 'key.pem' } };
  await writeFile(join(folder.path, 'ledgerhold.yaml'), JSON.stringify({ ...site, nodes }));
  const loaded = await loadTestContext({ cwd: folder.path, env: { XDG_STATE_HOME: folder.path } });
  const given = { ...loaded, openVault: async () => vault, readTrustedKeys: async () => [keys.publicKey] };

  const [ctx, { node }] = await resolveFormerNames(given, request, { isRun: true });
  const target = () => Object(requireNamedOrOnlyNode(ctx.config, node ?? request.set?.split('/')[0]));
  return { name: target().name, instance: target().components.participant.rds };
}

const RENAMED = ['bank-1 PAR::one', 'bank-2 PAR::two', 'acme PAR::one'];
const LIVE = { 'bank-2': {}, acme: {} };

test.each([
  ['has left the config', LIVE],
  ['is disabled', { ...LIVE, 'bank-1': { enabled: false } }],
])('a named backup of a name that %s goes to the node with its identity', async (_, configured) => {
  expect(await resolve(RENAMED, configured, { set: 'bank-1/1' })).toEqual({ name: 'bank-1', instance: 'acme' });
});

test('a former name does not silently hide the newer backups of the current one', async () => {
  await expect(resolve(RENAMED, LIVE, { node: 'bank-1' })).rejects.toMatchObject({
    remedy: expect.stringMatching(/--node acme.*--set bank-1\/1/),
  });
  expect(await resolve(RENAMED, LIVE, { node: 'acme' })).toEqual({ name: 'acme', instance: 'acme' });
});

test('a node that got its first name back is recovered from the newer backups of its second', async () => {
  const backups = ['acme PAR::one', 'bank-1 PAR::one'];

  expect(await resolve(backups, { acme: {} }, { node: 'acme' })).toEqual({ name: 'bank-1', instance: 'acme' });
});

test.each([
  ['another identity', ['bank-1 PAR::one', 'bank-2 PAR::two'], { 'bank-2': {} }],
  ['no backup, and another address', ['bank-1 PAR::one'], { 'bank-2': {} }],
  ['a twin', ['bank-1 PAR::one', 'bank-2 PAR::one', 'acme PAR::one'], LIVE],
])('a node with %s neither gets a retired node’s data nor is suggested', async (_, backups, configured) => {
  const error = await resolve(backups, configured, { set: 'bank-1/1' }).catch((failure: unknown) => failure);

  expect(error).toMatchObject({ name: 'UnknownNode', remedy: expect.stringContaining('Add bank-1 to the config') });
  expect(`${Object(error).message} ${Object(error).remedy}`).not.toContain('bank-2');
});

test('a retired node that is still in the config is recovered into its own places', async () => {
  const configured = { 'bank-1': { enabled: false }, 'bank-2': {} };

  expect(await resolve(RENAMED.slice(0, 2), configured, { node: 'bank-1' })).toEqual({
    name: 'bank-1',
    instance: 'bank-1',
  });
});
