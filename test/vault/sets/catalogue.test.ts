import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { ignoreError } from '#core/errors.ts';
import { NO_EVIDENCE } from '#core/evidence/record.ts';
import { listFaults, listUnchecked } from '#core/restore/faults.ts';
import { NoSafeSet } from '#core/restore/objections.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { recordResults } from '#vault/records/evidence.ts';
import { type CataloguePorts, openCatalogue } from '#vault/sets/catalogue.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

type Node = ReturnType<typeof createNotedNode>;

async function requireManifest({ vault }: Node, seq: number): Promise<Manifest> {
  const found = await readManifest(vault, 'toy-1', seq);
  if (found === undefined) throw new Error(`there is no backup ${seq}`);
  return found.value;
}

const getFile = ({ components }: Manifest) => components[0]?.artifacts[0]?.key ?? '';
const getReceipt = ({ components }: Manifest) => components[0]?.end.key ?? '';
const record = async (node: Node, ...results: Parameters<typeof recordResults>[2]) =>
  recordResults({ ...node, trust: await node.readTrust(), by: 'test' }, 'toy-1', results);

const MISHAPS: Record<string, (node: Node, manifest: Manifest) => unknown> = {
  nothing: () => {},
  'file deleted': ({ vault }, manifest) => vault.objects.delete(getFile(manifest)),
  'file cut': ({ vault }, manifest) => vault.objects.set(getFile(manifest), new Uint8Array(1)),
  'receipt deleted': ({ vault }, manifest) => vault.objects.delete(getReceipt(manifest)),
  'receipt changed': ({ vault }, manifest) => vault.objects.get(getReceipt(manifest))?.reverse(),
  'test failed': (node, { seq }) => record(node, { kind: 'restore', seq, failure: 'it does not load' }),
  'damage found': (node, manifest) => {
    node.vault.objects.get(getFile(manifest))?.fill(7);
    return record(node, { kind: 'damaged', seq: manifest.seq, file: getFile(manifest), text: 'it has changed' });
  },
  'file archived': ({ vault }, manifest) => {
    const list = vault.list.bind(vault);
    vault.list = async function* (...args) {
      for await (const each of list(...args))
        yield each.key === getFile(manifest) ? { ...each, isArchived: true } : each;
    };
  },
};

test('a recovery chooses the backup that `status` names, and retention keeps it', async () => {
  const mishaps = fc.array(fc.constantFrom(...Object.keys(MISHAPS)), { minLength: 1, maxLength: 3 });
  const property = fc.property(fc.constantFrom('nothing', 'file deleted'), mishaps, async (first, later) => {
    const node = createNotedNode();
    for (const [index, name] of [first, ...later].entries()) {
      await node.backUp({});
      await MISHAPS[name]?.(node, await requireManifest(node, index + 1));
    }
    const chosen = await node.choose().catch(ignoreError(NoSafeSet));
    expect((await node.readRecovery()).backup).toBe(chosen && `toy-1/${chosen}`);
    if (chosen !== undefined) expect(await node.listKept()).toContain(chosen);
  });
  const examples = Object.keys(MISHAPS).map((name): ['nothing', string[]] => ['nothing', [name]]);
  await fc.assert(property, { numRuns: 30, examples });
});

test('a restore uses a backup with a risk only if the user asks for it by name', async () => {
  const node = createNotedNode();
  await node.backUp({});
  await MISHAPS['test failed']?.(node, await requireManifest(node, 1));
  await expect(node.choose({ accept: ['unproven'] })).rejects.toThrow(NoSafeSet);
  expect(await node.choose({ accept: ['unproven'], set: 'toy-1/1' })).toBe(1);
});

test('data outside the vault is not checked until it is looked for, or if its place does not answer', async () => {
  const node = createNotedNode({ isInRds: true });
  await node.backUp({});
  const manifest = await requireManifest(node, 1);
  const verifySnapshots: CataloguePorts['verifySnapshots'] = async () => [
    { level: 'unknown', code: 'SNAPSHOT_UNSEEN', about: '', text: 'RDS does not answer' },
  ];
  const ports = { vault: node.vault, now: node.clock.now(), readEvidence: async () => NO_EVIDENCE, verifySnapshots };
  const catalogue = openCatalogue('toy-1', ports);
  expect(listUnchecked(await catalogue.describe(manifest))).toContain('its data outside the vault was not looked for');
  const facts = await catalogue.describe(manifest, await catalogue.lookOutside(manifest));
  expect(listFaults(facts)).toEqual([]);
  expect(listUnchecked(facts)).toEqual([
    'its documents and files were not verified',
    'RDS does not answer',
    expect.stringMatching(/no config names the node$/),
  ]);
});
