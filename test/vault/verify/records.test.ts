import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { getProtocol } from '#protocols/registry.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { type CommandFixture, createCommandFixture } from '../../support/command-fixture.ts';
import { parseStoredJson } from '../../support/forge.ts';

const DUMP = 'ledgers/splice/data-snapshots/v/1.dump';
const RECORD = 'ledgers/splice/data-snapshots/v/1.json';
const SEEN = 'ledgers/canton/rotations/v/slot.json';

describe('verify reads the records of a ledger’s own commands', () => {
  let fixture: CommandFixture;
  beforeAll(async () => {
    fixture = await createCommandFixture('splice');
  });
  afterAll(async () => {
    await fixture[Symbol.asyncDispose]();
  });
  beforeEach(async () => {
    await fixture.clear();
    const { records } = fixture.ports();
    const dump = await records.store('data-snapshots/v/1.dump', bytes(), 'x');
    await records.putSigned('data-snapshots/v/1.json', { format: 'ledgerhold/splice-data-snapshot/1', dump });
    const seen = { network: 'acme', node: 'v', slot: 'slot', at: '2026-11-01T00:00:00.000Z', keys: {} };
    const [, signer] = /keys\/(\w+)\.pem/.exec([...fixture.vault.objects.keys()].join()) ?? [];
    await records.putSigned('seen.json', { format: 'ledgerhold/keys-seen/1', ...seen, signer });
    move('ledgers/splice/seen', SEEN.replace('.json', ''));
  });

  /** A document with its signature. */
  function move(from: string, to: string): void {
    const { objects } = fixture.vault;
    for (const [key, stored] of [...objects].filter(([each]) => each.startsWith(from) && !each.endsWith('.dump'))) {
      objects.delete(key);
      objects.set(key.replace(from, to), stored);
    }
  }

  const edit = (key: string, change: object) => () =>
    fixture.vault.objects.set(
      key,
      toCanonicalBytes({ ...parseStoredJson<object>(fixture.vault.objects, key), ...change }),
    );

  async function* bytes() {
    yield Buffer.alloc(5000, 'state');
  }

  function prove(more: Partial<Parameters<typeof verifyVault>[0]> = {}) {
    const { vault } = fixture;
    const publicKeys = [...vault.objects].flatMap(([key, pem]) =>
      key.endsWith('.pem') ? [Buffer.from(pem).toString()] : [],
    );
    return verifyVault({ vault, publicKeys, lookupProtocol: getProtocol, depth: 'bytes', ...more });
  }

  async function codes(more: Parameters<typeof prove>[0] = {}): Promise<string[]> {
    const { findings } = await prove(more);
    return findings.filter(({ about }) => about.startsWith('ledgers/')).map(({ code }) => code);
  }

  const changed = (key: string): Uint8Array => {
    const stored = Buffer.from(fixture.vault.objects.get(key) ?? '');
    stored.writeUInt8(stored.readUInt8(stored.length - 9) ^ 1, stored.length - 9);
    return stored;
  };

  test('unmodified Splice state exports and Canton key lists pass verification', async () => {
    expect(await codes()).toEqual([]);
    expect(await codes({ publicKeys: [] })).toEqual(['NO_PUBLIC_KEY', 'NO_PUBLIC_KEY']);
  });

  test('verify says so if it has skipped the Splice data snapshots', async () => {
    expect((await prove()).skipped).toEqual([]);
    expect((await prove({ newest: true })).skipped).toMatchObject([{ code: 'RECORDS' }]);
  });

  test.each([
    ['a changed snapshot', () => fixture.vault.objects.set(DUMP, changed(DUMP)), 'BYTES_CHANGED'],
    ['a missing snapshot', () => fixture.vault.objects.delete(DUMP), 'ARTIFACT_MISSING'],
    ['a snapshot without a record', () => fixture.vault.objects.delete(RECORD), 'OBJECT_UNCITED'],
    [
      'a record without a signature',
      () => {
        for (const key of fixture.vault.objects.keys()) if (key.endsWith('.sig')) fixture.vault.objects.delete(key);
      },
      'SIGNATURE_MISSING',
    ],
    ['a truncated record', () => fixture.vault.objects.set(RECORD, Buffer.from('{')), 'DOCUMENT_DAMAGED'],
    ['a record that no longer names its snapshot', edit(RECORD, { dump: undefined }), 'DOCUMENT_DAMAGED'],
    [
      'a record of a newer version',
      edit(RECORD, { format: 'ledgerhold/splice-data-snapshot/2', dump: 1 }),
      'FORMAT_UNKNOWN',
    ],
    ['a record under a later time', () => move(RECORD.slice(0, -5), RECORD.replace('1.json', '2')), 'LINK_FOREIGN'],
    ['keys that were changed', edit(SEEN, { keys: { participant: ['1220'] } }), 'SIGNATURE_MISSING'],
    ['keys moved to another backup', () => move(SEEN.slice(0, -5), SEEN.replace('slot.json', 'other')), 'LINK_FOREIGN'],
  ])('verifying Splice data snapshots and Canton key inventories detects %s', async (_, harm, code) => {
    harm();
    expect(await codes()).toContain(code);
  });
});
