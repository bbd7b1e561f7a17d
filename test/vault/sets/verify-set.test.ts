import { describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { EndReceipt } from '#core/sets/receipts.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { verifyBackupContents, verifyReceiptContents } from '#vault/sets/verify-set.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { buildReading, generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

// Signatures are checked elsewhere, so each test changes a copy of one backup's documents.

const original = new MemoryVault();
await runToyBackup({ vault: original, keys: generateKeys() }, 'first');
const stored = await readManifest(original, 'toy-1', 1);
const OTHER_DIGEST = sha256(Buffer.of());

type Part = Manifest['components'][number];

interface Copy {
  readonly vault: MemoryVault;
  readonly manifest: Manifest;
  readonly part: Part;
}

/** The codes of the findings that are not notes, after a change to the backup's `component`. */
async function verifyAfter(change: (copy: Copy) => unknown, component = 'ledger'): Promise<string[]> {
  const vault = new MemoryVault();
  for (const [key, bytes] of original.objects) vault.objects.set(key, bytes);
  const manifest: Manifest = JSON.parse(JSON.stringify(stored?.value));
  const part = manifest.components.find((each) => each.component === component);
  if (stored === undefined || part === undefined) throw new Error(`the backup has no ${component}`);
  change({ vault, manifest, part });

  const lookUp = (name: string) => (name === 'toy' ? toyProtocol : getProtocol(name));
  const proof = await verifyBackupContents(vault, { ...stored, value: manifest }, lookUp);
  return [...proof.findings, ...verifyReceiptContents(proof)].flatMap(({ level, code }) =>
    level === 'note' ? [] : code,
  );
}

/** Changes the end receipt, and cites it and its files in the manifest. */
const changeReceipt =
  (change: (receipt: EndReceipt) => object) =>
  ({ vault, part }: Copy): void => {
    const before: EndReceipt = JSON.parse(Buffer.from(vault.objects.get(part.end.key) ?? []).toString());
    const after = { ...before, ...change(before) };
    vault.objects.set(part.end.key, toCanonicalBytes(after));
    part.end.sha256 = sha256(toCanonicalBytes(after));
    part.artifacts = after.artifacts.map(({ key, size, sha256: digest }) => ({ key, size, sha256: digest }));
  };

const changeArtifact = (change: (artifact: EndReceipt['artifacts'][number]) => object) =>
  changeReceipt(({ artifacts }) => ({ artifacts: artifacts.map((each) => ({ ...each, ...change(each) })) }));

test('an unchanged backup has no problem', async () => {
  expect(await verifyAfter(() => {})).toEqual([]);
});

describe.each(['app', 'ledger'])('a backup whose %s', (component) => {
  test.each<[string, string, (copy: Copy) => unknown]>([
    ['has no start receipt', 'RECEIPT_MISSING', ({ vault, part }) => vault.objects.delete(part.start.key)],
    ['has no end receipt', 'RECEIPT_MISSING', ({ vault, part }) => vault.objects.delete(part.end.key)],
    ['has another start receipt', 'RECEIPT_CHANGED', ({ part }) => Object.assign(part.start, { sha256: OTHER_DIGEST })],
    ['has another end receipt', 'RECEIPT_CHANGED', ({ part }) => Object.assign(part.end, { sha256: OTHER_DIGEST })],
    ['cites a receipt elsewhere', 'RECEIPT_FOREIGN', ({ part }) => Object.assign(part.end, { key: 'sets/other.json' })],
    [
      'has another file in the manifest',
      'ARTIFACTS_DIFFER',
      ({ part }) => Object.assign(part.artifacts[0] ?? {}, { size: 1 }),
    ],
    ['has a file of another attempt', 'ARTIFACT_FOREIGN', changeArtifact(({ key }) => ({ key: `other/${key}` }))],
    [
      'has a file of another component',
      'ARTIFACT_FOREIGN',
      changeArtifact(({ key }) => ({ key: key.replace('.bin', 's.bin') })),
    ],
    ['has a file of two sizes', 'PLAIN_WRONG', changeArtifact(() => ({ plain: { size: 1 } }))],
    [
      'has a file of two digests',
      'PLAIN_WRONG',
      changeArtifact(({ size }) => ({ plain: { size, sha256: OTHER_DIGEST } })),
    ],
    [
      'has the positions of another role',
      'READING_FOREIGN',
      changeReceipt(() => ({ reading: buildReading('index', 'end', 7) })),
    ],
    [
      'has unknown positions',
      'POSITIONS_UNKNOWN',
      changeReceipt(() => ({ reading: { status: 'unknown', reason: 'too new' } })),
    ],
    ['is absent', 'COMPONENT_MISSING', changeArtifact(() => ({ content: 'identities-absent' }))],
  ])('%s is reported with %s', async (_case, code, change) => {
    expect(await verifyAfter(change, component)).toContain(code);
  });
});

test.each<[string, string[], (copy: Copy) => unknown]>([
  [
    'a reader ahead of its source',
    ['POSITIONS_VIOLATED', 'VERDICT_WRONG'],
    changeReceipt(() => ({ reading: buildReading('ledger', 'end', 4) })),
  ],
  [
    'other positions than its verdict',
    ['VERDICT_WRONG'],
    changeReceipt(() => ({ reading: buildReading('ledger', 'end', 8) })),
  ],
  ['another verdict', ['VERDICT_WRONG'], ({ manifest }) => Object.assign(manifest.verdict, { status: 'unknown' })],
  ['its waves reversed', ['ORDER_VIOLATED'], ({ manifest }) => manifest.waves.reverse()],
  ['no order', ['ORDER_VIOLATED'], ({ manifest }) => manifest.order.pop()],
  ['an unknown ledger', ['PROTOCOL_UNKNOWN'], ({ manifest }) => Object.assign(manifest, { protocol: 'later' })],
  ['a compressed file', [], changeArtifact(() => ({ encodings: ['zstd'], plain: { size: 1000 } }))],
])('a backup with %s has the findings %j', async (_case, codes, change) => {
  expect(await verifyAfter(change)).toEqual(codes);
});

test('a source that was captured before its reader had ended is out of order', async () => {
  const changeReader = changeReceipt(() => ({ notes: { later: 'yes' } }));

  expect(await verifyAfter(changeReader, 'app')).toContain('ORDER_VIOLATED');
});

test('a backup without a database that its ledger needs is incomplete', async () => {
  expect(await verifyAfter(({ manifest }) => manifest.components.pop())).toContain('COMPONENT_MISSING');
});
