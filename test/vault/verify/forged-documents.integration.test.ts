import { beforeAll, describe, expect, test } from '@jest/globals';
import { parseConfig } from '#config/parse.ts';
import { toCanonicalBytes } from '#core/canonical.ts';
import type { ChainAgreement, ChainRecord, EndEvidence } from '#core/chain/chain.ts';
import { Instant, NetworkName, NodeName, Sha256 } from '#core/names.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { EndReceipt } from '#core/sets/receipts.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { createVaultContext } from '#features/shared/context.ts';
import { createChainVerifier } from '#features/verify/chain-verifier.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getAgreementKey, getChainFileKey, getRecordKey, getTombstoneKey } from '#vault/layout/layout.ts';
import { putSigned } from '#vault/logs/documents.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { recordDrill } from '#vault/sets/drills.ts';
import { verifyVaultUsingCheckpoints } from '#vault/verify/checkpoint.ts';
import { type VerifyReport, verifyVault } from '#vault/verify/verify.ts';
import type { MemoryVault } from '../../fakes/memory-vault.ts';
import { TimedVault } from '../../fakes/timed-vault.ts';
import { CHAIN_NODE, type HistoryFixture } from '../../support/chain/toy-history.ts';
import { createMemoryCheckpoints } from '../../support/checkpoints.ts';
import { createTestContext } from '../../support/context.ts';
import { forgeDocument, type Objects, parseStoredJson } from '../../support/forge.ts';
import { createMemberCopy, createThreeRunHistory } from '../../support/members/copy.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

let fixture: HistoryFixture;
beforeAll(async () => {
  fixture = await createThreeRunHistory();
  const { vault, keys } = fixture;
  await runToyBackup({ vault, keys }, 'slot', { network: NetworkName.parse('acme') });
  const at = Instant.parse('2026-11-01T00:00:00.000Z');
  for (const [folder, name] of [
    ['sets', 'toy-1'],
    ['chain', CHAIN_NODE],
  ] as const) {
    const manifest = sha256((await vault.get(`${folder}/${name}/manifests/00000001.json`)) ?? new Uint8Array());
    await recordDrill(vault, keys.signer, {
      format: 'ledgerhold/drill/1',
      network: NetworkName.parse('acme'),
      node: NodeName.parse(name),
      set: `${name}/1`,
      manifest,
      startedAt: at,
      endedAt: at,
      outcome: 'passed',
      steps: [],
      rtoMilliseconds: 0,
    });
  }
  await prove(vault);
});

/** Of the honest vault. */
const checkpoints = createMemoryCheckpoints();
const BOUNDS = { fewest: 1, alwaysProved: 1 };

/**
 * As `verify --all` does it, and in the plain form without and with a checkpoint. By default there is no config.
 */
async function prove(
  vault: MemoryVault,
  findConfig = () => undefined,
  events: ProgressEvent[] = [],
): Promise<VerifyReport> {
  const ctx = createVaultContext(createTestContext({ cwd: import.meta.dirname, events }), {}, findConfig);
  const options: Parameters<typeof verifyVault>[0] = {
    vault,
    publicKeys: [fixture.keys.publicKey],
    depth: 'bytes',
    deepChain: createChainVerifier(ctx, vault),
    lookupProtocol: (name) => (name === 'toy' ? toyProtocol : getProtocol(name)),
  };
  const report = await verifyVault(options);
  const plain = await verifyVault({ ...options, newest: true });
  const since = await verifyVaultUsingCheckpoints(
    { ...options, newest: true, vault: TimedVault.of(vault) },
    checkpoints,
    BOUNDS,
  );
  expect([since.status, codes(since)]).toEqual([plain.status, codes(plain)]);
  return report;
}

async function changed(change: (objects: Objects) => unknown): Promise<MemoryVault> {
  const vault = TimedVault.of(fixture.vault);
  await change(vault.objects);
  return vault;
}

const codes = ({ findings, sets, chains }: VerifyReport) =>
  [...findings, ...[...sets, ...chains].flatMap((each) => each.findings)]
    .filter(({ level }) => level !== 'note')
    .map(({ code }) => code);

const NOON = '2026-11-01T12:00:00.000Z';
const FIRST = 'one-block-0-3.rlp';
const record = getRecordKey(CHAIN_NODE, FIRST);
const agreement = getAgreementKey({ node: CHAIN_NODE, slot: 'one', fence: 1 });
const end = 'sets/toy-1/runs/slot/1/receipts/app.end.json';
const other = `0x${'7'.repeat(64)}`;

const saying =
  <T extends object>(key: string, change: (value: T) => object) =>
  (objects: Objects) =>
    forgeDocument<T>(objects, fixture.keys.signer, key, change);

const evidence = (change: (value: EndEvidence) => object) => (value: { readonly evidence: EndEvidence }) => ({
  evidence: { ...value.evidence, ...change(value.evidence) },
});

/** Other blocks in the first file, with a record of these bytes. */
const storing = (change: (blocks: Uint8Array[]) => Uint8Array[]) => async (objects: Objects) => {
  const bytes = Buffer.concat(change(fixture.node.chain.blocks.slice(0, 4).map((block) => Uint8Array.from(block))));
  objects.set(getChainFileKey(CHAIN_NODE, FIRST), bytes);
  const { length } = bytes;
  await forgeDocument<ChainRecord>(objects, fixture.keys.signer, record, ({ file }) => ({
    file: { ...file, size: length, blockBytes: length, sha256: sha256(bytes) },
  }));
};

type Lie = readonly [what: string, tell: (objects: Objects) => unknown, code: string];

const OF_A_CHAIN: readonly Lie[] = [
  [
    'an agreement in which one validator answers for another',
    saying<ChainAgreement>(
      agreement,
      evidence(({ answers }) => ({ answers: [...answers, ...answers] })),
    ),
    'EVIDENCE_WRONG',
  ],
  ['an agreement of another run', saying(agreement, () => ({ slot: 'two' })), 'EVIDENCE_WRONG'],
  [
    'a block range whose last block no validator confirmed',
    saying<ChainRecord>(
      record,
      evidence(({ answers }) => ({ answers: answers.map((each) => ({ ...each, outcome: 'differs', hash: other })) })),
    ),
    'EVIDENCE_WRONG',
  ],
  [
    'a record with evidence for an earlier block',
    saying<ChainRecord>(
      record,
      evidence(({ answers }) => ({
        end: { number: 1, hash: other },
        answers: answers.map((each) => ({ ...each, number: 1, hash: other })),
      })),
    ),
    'EVIDENCE_WRONG',
  ],
  [
    'a false hash of the genesis block',
    saying<ChainRecord>(record, ({ start }) => ({ start: { ...start, hash: other } })),
    'RECORD_WRONG',
  ],
  [
    'a false parent of a file’s last block',
    saying<ChainRecord>(record, (value) => ({ end: { ...value.end, parentHash: other } })),
    'RECORD_WRONG',
  ],
  ['a false number of transactions', saying(record, () => ({ transactions: 1 })), 'RECORD_WRONG'],
  ['a file without one of its blocks', storing(([a, _, ...rest]) => [a ?? Buffer.of(), ...rest]), 'BLOCKS_WRONG'],
  [
    'a file with two blocks swapped',
    storing(([a, b, c, d]) => [a, c, b, d].map((block) => block ?? Buffer.of())),
    'BLOCKS_WRONG',
  ],
  [
    'a file with a changed block',
    storing((blocks) =>
      blocks.map((block, n) => (n === 2 ? block.map((byte, at) => (at === 90 ? byte ^ 1 : byte)) : block)),
    ),
    'BLOCKS_WRONG',
  ],
];

const PIECE = 'sets/toy-1/pieces/slot/1/app-000001';

/** Stores an artifact as one piece, and says how many bytes are in it. */
const inPieces = (more: number, at: string) => async (objects: Objects) => {
  const [artifact] = parseStoredJson<EndReceipt>(objects, end).artifacts;
  if (artifact === undefined) throw new Error('the toy has no artifact');
  objects.set(at, objects.get(artifact.key) ?? Buffer.of());
  const list = { format: 'ledgerhold/pieces/1', recipients: '7'.repeat(64), pieces: [{ ...artifact, key: at }] };
  const key = artifact.key.replace(/app\..*/, 'app.pieces.json');
  const bytes = toCanonicalBytes(list);
  objects.set(key, bytes);
  const brief = { key, size: bytes.length, sha256: sha256(bytes) };
  const plain = { size: artifact.plain.size + more };
  await forgeDocument<EndReceipt>(objects, fixture.keys.signer, end, () => ({
    artifacts: [{ ...artifact, ...brief, encodings: [], plain }],
  }));
  await forgeDocument<Manifest>(objects, fixture.keys.signer, MANIFEST, ({ components }) => ({
    components: components.map((each) => (each.component === 'app' ? { ...each, artifacts: [brief] } : each)),
  }));
};

const OF_SETS: readonly Lie[] = [
  [
    'the positions of another role',
    saying<EndReceipt>(end, ({ reading }) => ({ reading: { ...reading, role: 'ledger' } })),
    'READING_FOREIGN',
  ],
  [
    'a file of another component',
    async (objects) => {
      const mine = parseStoredJson<EndReceipt>(objects, end);
      const theirs = parseStoredJson<EndReceipt>(objects, end.replace('app', 'ledger'));
      const { artifacts } = theirs;
      const brief = artifacts.map(({ key, size, sha256: digest }) => ({ key, size, sha256: digest }));
      await forgeDocument(objects, fixture.keys.signer, end, () => ({ ...mine, artifacts }));
      await forgeDocument<Manifest>(
        objects,
        fixture.keys.signer,
        'sets/toy-1/manifests/00000001.json',
        ({ components }) => ({
          components: components.map((each) => (each.component === 'app' ? { ...each, artifacts: brief } : each)),
        }),
      );
    },
    'ARTIFACT_FOREIGN',
  ],
  [
    'a false digest of the original bytes',
    saying<EndReceipt>(end, ({ artifacts }) => ({
      artifacts: artifacts.map((each) => ({ ...each, plain: { ...each.plain, sha256: '7'.repeat(64) } })),
    })),
    'PLAIN_WRONG',
  ],
  [
    'a false encoding under the encryption',
    saying<EndReceipt>(end, ({ artifacts }) => ({
      artifacts: artifacts.map((each) => ({ ...each, encodings: ['age', 'zstd'] })),
    })),
    'BYTES_CHANGED',
  ],
  ['chunks that hold less than their metadata says', inPieces(11, PIECE), 'PLAIN_WRONG'],
  ['a chunk of another node', inPieces(0, PIECE.replace('toy-1', 'toy-2')), 'ARTIFACT_FOREIGN'],
  [
    'a restore test of another manifest',
    saying('drills/toy-1/00000001.json', () => ({ manifest: '7'.repeat(64) })),
    'DRILL_WRONG',
  ],
  ['a restore test of another node', saying('drills/toy-1/00000001.json', () => ({ node: 'toy-2' })), 'DRILL_WRONG'],
];

/** What whoever may write to the vault can add or change. */
const hold = { format: 'ledgerhold/hold/1', node: 'toy-1', n: 1, seq: 1, by: 'me', at: NOON, until: NOON };
const settings = {
  format: 'ledgerhold/settings/1',
  network: 'acme',
  node: CHAIN_NODE,
  n: 1,
  previous: null,
  at: NOON,
  by: 'me',
  enabled: true,
  timesADay: 1,
};
const takeover = { format: 'ledgerhold/takeover/1', node: 'toy-1', n: 1, seq: 1, at: NOON, to: 'http://new', seen: [] };
const HOLD = 'holds/toy-1/00000001.json';
const SETTINGS = `settings/${CHAIN_NODE}/00000001.json`;
const SEEN = 'leases/toy-1/slot/seen/1-app/010.json';
const MANIFEST = 'sets/toy-1/manifests/00000001.json';

const UNSIGNED: readonly (readonly [what: string, key: string, value: object, codes: readonly string[]])[] = [
  ['a deletion protection', HOLD, hold, []],
  ['another node’s deletion protection', HOLD, { ...hold, node: 'toy-2' }, ['LINK_FOREIGN']],
  ['a deletion protection without its predecessor', 'holds/toy-1/00000002.json', { ...hold, n: 2 }, ['LINK_MISSING']],
  ['a deletion protection in a newer format', HOLD, { format: 'ledgerhold/hold/2' }, ['FORMAT_UNKNOWN']],
  ['a damaged deletion protection', HOLD, {}, ['DOCUMENT_DAMAGED']],
  ['settings of a chain', SETTINGS, settings, []],
  ['settings of another network', SETTINGS, { ...settings, network: 'other' }, ['LINK_FOREIGN']],
  ['settings with a broken hash link', SETTINGS, { ...settings, previous: '7'.repeat(64) }, ['LINK_BROKEN']],
  ['a takeover', 'takeovers/toy-1/00000001.json', takeover, []],
  ['a damaged takeover', 'takeovers/toy-1/00000001.json', {}, ['DOCUMENT_DAMAGED']],
  ['the progress of a dump', SEEN, { format: 'ledgerhold/seen/1', at: NOON }, []],
  ['damaged progress', SEEN, {}, ['DOCUMENT_DAMAGED']],
  ['progress of a newer version', SEEN, { format: 'ledgerhold/seen/2', at: NOON }, ['FORMAT_UNKNOWN']],
  ['a backup number 0', MANIFEST.replace('1.json', '0.json'), {}, ['MANIFEST_FOREIGN']],
  ['a history number 0', `chain/${CHAIN_NODE}/manifests/00000000.json`, {}, ['MANIFEST_FOREIGN']],
];

test.each(UNSIGNED)(
  'verify accepts or reports a vault’s unsigned file, depending on its content: %s',
  async (_, key, value, expected) => {
    const report = await prove(await changed((objects) => objects.set(key, toCanonicalBytes(value))));
    expect(codes(report)).toEqual(expected);
  },
);

describe('documents signed by someone who has the signing key', () => {
  test('a vault with correctly signed, unaltered metadata passes verification', async () => {
    const report = await prove(fixture.vault);
    expect([codes(report), report.status]).toEqual([[], 'proven']);
    expect(checkpoints.kept?.logs).toMatchObject([{ kind: 'chain', files: 3 }]);
  });

  test('verify passes with a warning that block signatures are unchecked if the config is unreadable', async () => {
    const events: ProgressEvent[] = [];
    const { status } = await prove(fixture.vault, () => void parseConfig('ledgerhold.yaml', 'not a config'), events);
    const warnings = events.filter(({ type }) => type === 'warning').map(({ message }) => message);
    expect(status).toBe('proven');
    expect(warnings).toEqual([expect.stringContaining('blocks’ signatures are not checked')]);
  });

  test.each(OF_A_CHAIN)('verify detects forged metadata, also in a member’s bucket: %s', async (_, tell, code) => {
    const vault = await changed(tell);
    for (const place of [vault, await createMemberCopy(vault)]) {
      const report = await prove(place);
      expect([report.status, [...new Set(codes(report))]]).toEqual(['violated', [code]]);
    }
  });

  test.each(OF_SETS)('verify detects forged metadata in the vault: %s', async (_, tell, code) => {
    const report = await prove(await changed(tell));
    expect([report.status, [...new Set(codes(report))]]).toEqual(['violated', [code]]);
  });

  test('an untampered backup that is stored in chunks passes verification', async () => {
    const report = await prove(await changed(inPieces(0, PIECE)));
    expect(codes(report)).toEqual([]);
  });

  test('a chain backup verifies, with a note, if one validator stopped confirming its blocks', async () => {
    const vault = await changed(
      saying<ChainAgreement>(
        agreement,
        evidence(({ answers }) => ({
          answers: [...answers, ...answers.map((each) => ({ ...each, validator: 'bank-z' }))],
        })),
      ),
    );
    const { status, chains } = await prove(vault);
    expect(status).toBe('proven');
    expect(chains[0]?.findings).toMatchObject([
      { code: 'VALIDATOR_LEFT_OUT', text: expect.stringContaining('bank-z') },
    ]);
  });
});

test('verify is inconclusive if a backup that had a restore test has vanished from the vault', async () => {
  const vault = await changed((objects) => {
    for (const key of objects.keys()) if (/^(leases|sets)\/toy-1\/(slot|manifests)/.test(key)) objects.delete(key);
  });
  const report = await prove(vault);
  expect([report.status, codes(report)]).toEqual(['unknown', ['SET_MISSING']]);
});

test('verify detects a restore test record from another network', async () => {
  const vault = await changed((objects) => {
    const key = [...objects.keys()].find((each) => /^drills\/toy-1\/\d+\.json$/.test(each)) ?? '';
    return forgeDocument(objects, fixture.keys.signer, key, () => ({ network: 'other' }));
  });
  expect(codes(await prove(vault))).toEqual(['DRILL_WRONG']);
});

test.each([
  ['a matching one passes', {}, 'proven'],
  ['one of another network fails', { network: 'other' }, 'violated'],
  ['one in a newer format is inconclusive', { format: 'ledgerhold/tombstone/2' }, 'unknown'],
])('verify checks an expired backup’s deletion record: %s', async (_, change, status) => {
  const vault = await changed(() => {});
  const removed = parseStoredJson<Manifest>(vault.objects, MANIFEST).components.flatMap(({ artifacts }) => artifacts);
  await putSigned(vault, fixture.keys.signer, getTombstoneKey('toy-1', 1), {
    format: 'ledgerhold/tombstone/1',
    network: 'acme',
    node: 'toy-1',
    seq: 1,
    expiredAt: NOON,
    reasons: ['old'],
    removed,
    manifest: sha256(vault.objects.get(MANIFEST) ?? Buffer.of()),
    signer: parseStoredJson<Manifest>(vault.objects, MANIFEST).signer,
    ...change,
  });
  for (const { key } of removed) vault.objects.delete(key);
  expect((await prove(vault)).status).toBe(status);
});

describe('the record of a restore', () => {
  const OTHER = Sha256.parse('7'.repeat(64));
  async function restored(change: Partial<Parameters<typeof appendRestoreEntry>[2]>, signer = fixture.keys.signer) {
    const vault = await changed(() => {});
    await appendRestoreEntry(vault, signer, {
      network: NetworkName.parse('acme'),
      node: NodeName.parse('toy-1'),
      act: 'restored',
      plan: OTHER,
      set: 'toy-1/1',
      manifest: sha256(vault.objects.get(MANIFEST) ?? Buffer.of()),
      at: Instant.parse(NOON),
      user: 'me',
      by: 'me',
      ...change,
    });
    return codes(await prove(vault));
  }

  test.each([
    ['a backup that is here', {}, []],
    ['no backup', { set: undefined, manifest: undefined }, []],
    ['a backup that is gone', { set: 'toy-1/2' }, ['SET_MISSING']],
    ['another manifest', { manifest: OTHER }, ['RESTORE_WRONG']],
    ['a backup without its manifest', { manifest: undefined }, ['RESTORE_WRONG']],
    ['a backup of another node', { set: 'toy-2/1' }, ['RESTORE_WRONG']],
  ])(
    'verify checks that a logged restore refers to a real backup (the log entry names %s)',
    async (_, change, expected) => {
      expect(await restored(change)).toEqual(expected);
    },
  );

  test('both full and incremental verify detect a restore log entry signed by an unknown key', async () => {
    expect(await restored({}, generateKeys().signer)).toEqual(['SIGNATURE_WRONG']);
  });
});

test.each(['sets/toy-1', `chain/${CHAIN_NODE}`])(
  'a stray manifest numbered 99999999 in %s gives one missing-manifest error, not millions',
  async (log) => {
    const vault = await changed((objects) => objects.set(`${log}/manifests/99999999.json`, Buffer.of()));
    const report = await prove(vault);
    expect([report.status, codes(report)]).toEqual(['violated', ['MANIFEST_MISSING', 'DOCUMENT_DAMAGED']]);
  },
);

describe('a vault of a newer format', () => {
  test('verification is inconclusive for a vault whose format version is not 1', async () => {
    const vault = await changed((objects) => {
      objects.set('format.json', Buffer.from('{"format":"ledgerhold/vault/2","network":"acme"}'));
    });
    expect(await prove(vault)).toMatchObject({ status: 'unknown', sets: [], findings: [{ code: 'FORMAT_UNKNOWN' }] });
  });

  test('verify is inconclusive for a vault that was partly upgraded to a newer format', async () => {
    const vault = await changed((objects) => {
      objects.set('format-2.json', Buffer.from('{"from":"2027-01-01"}'));
    });
    const report = await prove(vault);
    expect([report.status, codes(report)]).toEqual(['unknown', ['FORMAT_UNKNOWN']]);
    expect(report.chains).toMatchObject([{ status: 'proven' }]);
    expect(parseStoredJson(vault.objects, 'format.json')).toMatchObject({ format: 'ledgerhold/vault/1' });
  });
});
