import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { dataSnapshot as verb } from '#protocols/canton/splice/disaster/data-snapshot.ts';
import { type DumpFacts, extractMigrationDump } from '#protocols/canton/splice/disaster/dump.ts';
import { saveDataSnapshot } from '#protocols/canton/splice/disaster/fetch-snapshot.ts';
import { placeSnapshot } from '#protocols/canton/splice/disaster/place-snapshot.ts';
import { removeSnapshot } from '#protocols/canton/splice/disaster/remove-snapshot.ts';
import { SpliceNode } from '#protocols/canton/splice/schema.ts';
import type { LedgerCommandPorts } from '#protocols/contracts/ledger-command.ts';
import {
  buildDataSnapshot,
  REFUSALS,
  type SpliceValidator,
  startSpliceValidator,
} from '#test/fakes/splice-validator.ts';
import { type CommandFixture, createCommandFixture, readFileMode } from '#test/support/command-fixture.ts';
import { captureRejection, dumpError } from '#test/support/errors.ts';
import { buildIdentitiesDump, buildParticipantId } from '#test/support/sets/identities.ts';

const AT = '2026-12-23T19:12:02Z';
const unsafe = { user: 'administrator', audience: 'https://canton.network.global' };

const nodeAt = ({ url }: SpliceValidator, more: object = {}): SpliceNode =>
  SpliceNode.parse({
    name: 'validator-1',
    protocol: 'splice',
    identities: { url, auth: { unsafe } },
    components: { participant: { postgres: { url: { env: 'DB' } } } },
    ...more,
  });

/** The participant's database has events up to this time. */
const receivedUpTo = (time: string): Partial<LedgerCommandPorts> => ({
  queryFacts: async () => {
    const rows = [{ ts: String(Date.parse(time) * 1000) }];
    return { facts: { received: [{ schema: 'participant', status: 'rows', rows }] } };
  },
});

describe('parsing a migration dump from a response', () => {
  const text = JSON.stringify(buildDataSnapshot({ acsBytes: 100_000 }), null, 1);
  const refuse = (why: string): never => {
    throw new Error(why);
  };
  async function read(body: Buffer, size: number) {
    let facts: DumpFacts | undefined;
    async function* pieces() {
      for (let at = 0; at < body.length; at += size) yield Buffer.from(body.subarray(at, at + size));
    }
    const passed: Buffer[] = [];
    for await (const piece of extractMigrationDump(pieces(), refuse, (found) => (facts = found)))
      passed.push(Buffer.from(piece));
    return { dump: Buffer.concat(passed).toString(), facts };
  }

  test('a Splice state export (migration dump) is streamed unchanged when it arrives byte by byte', async () => {
    const small = JSON.stringify(buildDataSnapshot());
    expect(JSON.parse((await read(Buffer.from(small), 1)).dump)).toEqual(JSON.parse(small).data_snapshot);
  });

  test.each([97, 4096, 1_000_000])(
    'a Splice state export (migration dump) is streamed unchanged, however it is split: %i',
    async (size) => {
      const { dump, facts } = await read(Buffer.from(text), size);
      expect(text).toContain(dump);
      expect(JSON.parse(dump)).toEqual(JSON.parse(text).data_snapshot);
      expect(facts).toMatchObject({
        participant: buildParticipantId('alice'),
        migrationId: 4,
        users: 1,
        packages: 1,
        stateOf: AT,
      });
    },
  );

  const { data_snapshot: whole } = buildDataSnapshot();
  const long = 'A'.repeat(100_000);
  test.each([
    ['null', 'null', 'at the top'],
    ['a dump that is null', JSON.stringify({ data_snapshot: null }), 'data_snapshot'],
    ['a dump without ledger state', JSON.stringify({ data_snapshot: { ...whole, acs_snapshot: '' } }), 'acs_snapshot'],
    ['a dump without packages', JSON.stringify({ data_snapshot: { ...whole, dars: [] } }), 'dars'],
    [
      'a long state that is not Base64',
      JSON.stringify({ data_snapshot: { ...whole, acs_snapshot: `${long}!` } }),
      'Base64',
    ],
    ['a truncated response', text.slice(0, -3), 'truncated'],
    ['a response truncated within the ledger state', text.slice(0, 90_000), 'truncated'],
    ['HTML', '<!doctype html><p>Sign in', 'not JSON'],
    ['two dumps', `{"data_snapshot":{},"data_snapshot":${JSON.stringify(whole)}}`, 'twice'],
    ['nothing', '', 'not JSON'],
  ])('%s is rejected as a Splice state export (migration dump)', async (_, body, why) => {
    await expect(read(Buffer.from(body), 5000)).rejects.toThrow(why);
  });
});

describe('splice data-snapshot', () => {
  let fixture: CommandFixture;
  beforeAll(async () => {
    fixture = await createCommandFixture('splice');
  });
  beforeEach(() => fixture.clear());
  afterAll(async () => {
    await fixture[Symbol.asyncDispose]();
  });

  test('a Splice data snapshot is stored encrypted, and extracted with the commands to load it', async () => {
    const answer = buildDataSnapshot({ acsBytes: 300_000 });
    await using validator = await startSpliceValidator({
      answer: (response) => void response.end(JSON.stringify(answer)),
    });
    const node = nodeAt(validator, {
      deployment: { compose: { dir: '/opt/splice', start: './start.sh -s S -p acme -m 3' } },
    });
    const taken = await verb.run(node, fixture.ports({ at: AT, force: true }, receivedUpTo('2026-12-23T20:00:00Z')));
    expect(validator.asked.map(String)).toEqual([String(new URLSearchParams({ timestamp: AT, force: 'true' }))]);
    expect(taken).toMatchObject({ code: 'SNAPSHOT_KEPT', data: { confirmed: AT, isForced: true, migrationId: 4 } });
    expect(taken.text.join('\n')).toContain(
      'caught-up: the participant has received events up to 2026-12-23T20:00:00.000Z',
    );
    const secret = answer.data_snapshot.acs_snapshot.slice(0, 40);
    for (const stored of fixture.vault.objects.values())
      expect(Buffer.from(stored).toString('latin1')).not.toContain(secret);

    const { data, text } = await placeSnapshot.run(node, fixture.ports());
    const file = join(fixture.folder, 'domain_migration_dump.json');
    expect(data).toMatchObject({ file, confirmed: AT, place: '/domain-upgrade-dump/domain_migration_dump.json' });
    expect(JSON.parse(await readFile(file, 'utf8'))).toEqual(answer.data_snapshot);
    expect(await readFileMode(file)).toBe('600');
    const lines = text.join('\n');
    expect(lines).toContain(
      `docker compose exec -T validator sh -c 'umask 077 && cat > /domain-upgrade-dump/domain_migration_dump.json' < ${file})`,
    );
    expect(lines).toContain(`(cd /opt/splice && ./start.sh -s S -p acme -m 3 -o '' -m 4 -M)`);
  });

  test('the Kubernetes instructions for loading a Splice data snapshot include the new migration id', async () => {
    await using validator = await startSpliceValidator();
    const node = nodeAt(validator, {
      deployment: { kubernetes: { namespace: 'v', deployments: ['participant', 'validator-app'] } },
    });
    await verb.run(node, fixture.ports({ at: AT }));
    const { text } = await placeSnapshot.run(node, fixture.ports({ at: AT }));
    const lines = text.join('\n');
    expect(lines).toContain('kubectl -n v exec -i deployment/validator-app -- sh -c');
    expect(lines.match(/id: "4"/g)).toHaveLength(2);
    expect(lines.match(/migrating: true/g)).toHaveLength(1);
  });

  test('`splice data-snapshot` warns if the node has not caught up to the requested time', async () => {
    await using validator = await startSpliceValidator();
    const behind = await verb.run(nodeAt(validator), fixture.ports({ at: AT }, receivedUpTo('2026-12-23T19:00:00Z')));
    expect(behind.data['health']).toMatchObject({ status: 'behind' });
    expect(fixture.messages[0]).toContain('only up to 2026-12-23T19:00:00.000Z');
  });

  test.each([
    ['0.4.15', '0.5.8'],
    ['0.5.18', '0.6.2'],
  ])('loading a data snapshot from Splice %s warns that Splice %s and later cannot use it', async (version, from) => {
    const answer = buildDataSnapshot({ participant: { ...buildIdentitiesDump('alice'), version } });
    await using validator = await startSpliceValidator({
      answer: (response) => void response.end(JSON.stringify(answer)),
    });
    await verb.run(nodeAt(validator), fixture.ports({ at: AT }));
    const { text } = await placeSnapshot.run(nodeAt(validator), fixture.ports());
    expect(text.join('\n')).toContain(`${version}. Splice ${from} and later cannot start from this state`);
  });

  test('taking or loading a Splice data snapshot warns if it is not from the time that the network agreed on', async () => {
    await using validator = await startSpliceValidator();
    const taken = await verb.run(nodeAt(validator), fixture.ports({ at: '2026-12-23T19:00:00Z' }));
    const placed = await placeSnapshot.run(nodeAt(validator), fixture.ports());
    for (const { text } of [taken, placed]) expect(text.join('\n')).toContain(`${AT}, which is NOT the confirmed time`);
  });

  test.each([
    ['2026-12-23T19:12:02.123456789Z', '2026-12-23T19:12:02.123456789Z'],
    ['2026-12-23 19:12:02.123456 UTC', '2026-12-23T19:12:02.123456Z'],
    ['2026-12-23T20:12:02+01:00', AT],
  ])('`splice data-snapshot` reads %j as %s', async (at, confirmed) => {
    await using validator = await startSpliceValidator();
    expect((await verb.run(nodeAt(validator), fixture.ports({ at }))).data).toMatchObject({ confirmed });
  });

  test.each([
    ['2026-12-23 UTC', 'no time of day'],
    ['2026-12-23T19:12:02', 'no time zone'],
    ['2 h ago', 'not a date or time'],
    ['2026-12-23T19:12:02.1234567891Z', 'nine decimals'],
    ['2026-02-30T00:00:00Z', 'there is no'],
    ['2027-01-01T00:00:00Z', 'in the future'],
    ['', 'not a date or time'],
  ])('exporting a Splice validator’s state as of %j is refused before any request', async (at, cause) => {
    await using validator = await startSpliceValidator();
    expect(await captureRejection(verb.run(nodeAt(validator), fixture.ports({ at })))).toMatchObject({
      name: 'TimeRefused',
      message: expect.stringContaining(cause),
    });
    expect(validator.asked).toEqual([]);
  });

  test.each(['signer', 'encryption'] as const)(
    '`splice data-snapshot` fails before contacting the validator if its %s key is unavailable',
    async (key) => {
      await using validator = await startSpliceValidator();
      const records = fixture.recordsWith({ [key]: () => Promise.reject(new Error(`no ${key}`)) });
      await expect(verb.run(nodeAt(validator), fixture.ports({ at: AT }, { records }))).rejects.toThrow(`no ${key}`);
      expect(validator.asked).toEqual([]);
    },
  );

  /** Without waiting; returns how long it would have waited. */
  async function outcome(validator: SpliceValidator) {
    const pauses: number[] = [];
    const patience = { random: () => 0.5, pause: async (seconds: number) => void pauses.push(seconds) };
    const api = { url: validator.url, auth: { unsafe }, origins: [validator.url] };
    const wanted = { at: AT, isForced: false, migrationId: '7' };
    const ports = fixture.ports();
    const store = (dump: AsyncIterable<Uint8Array>) => ports.records.store('a/b.dump', dump, 'x');
    const fetched = saveDataSnapshot(api, wanted, { store, check: () => {} }, ports, patience);
    const result = await fetched.then(
      ({ facts }) => facts.participant,
      (error: unknown) => error,
    );
    return { result, pauses };
  }

  test('`splice data-snapshot` waits and retries while the validator is busy or deleting old data', async () => {
    await using validator = await startSpliceValidator({ refuses: ['busy', 'pruning', 'busy'] });
    expect(await outcome(validator)).toEqual({ result: buildParticipantId('alice'), pauses: [5, 10, 20] });
    expect(validator.asked.map((query) => query.get('migration_id'))).toEqual(['7', '7', '7', '7']);
  });

  test.each([
    ['pruned', 'StatePruned', '0.5.18'],
    ['not-reached', 'StateNotReached', '0.5.18'],
    ['bad-request', 'SnapshotRefused', '0.5.18'],
    ['forbidden', 'NotAnAdministrator', '0.5.18'],
    ['cut-off', 'SnapshotCutOff', '0.5.18'],
    ['gone', 'SnapshotNotServed', '0.5.18'],
    ['gone', 'SnapshotsEnded', '0.6.2'],
    ['gone', 'SnapshotsEnded', '0.10.1'],
    ['gone', 'SnapshotNotServed', '0.6.1'],
  ] as const)(
    'exporting a Splice validator’s state is not retried after the refusal "%s" (error %s, Splice %s)',
    async (refusal, name, version) => {
      await using validator = await startSpliceValidator({ version, refuses: [refusal] });
      const { result, pauses } = await outcome(validator);
      expect(result).toMatchObject({ name });
      expect(pauses).toEqual([]);
      expect(validator.asked).toHaveLength(1);
      const [, body] = REFUSALS[refusal];
      expect(dumpError(result)).not.toContain(typeof body === 'string' ? body : body.error);
    },
  );

  test('`splice data-snapshot` gives up on a validator that stays busy', async () => {
    await using validator = await startSpliceValidator({ refuses: Array.from({ length: 9 }, () => 'busy' as const) });
    const { result, pauses } = await outcome(validator);
    expect(result).toMatchObject({ name: 'ValidatorFailed', kind: 'external' });
    expect(pauses).toHaveLength(5);
  });

  const key = randomBytes(30).toString('base64');
  test.each([
    ['null', 'null', 'NotASnapshot'],
    ['a dump that is null', '{"data_snapshot":null,"migration_id":4}', 'NotASnapshot'],
    ['a truncated dump', JSON.stringify(buildDataSnapshot()).slice(0, -9), 'NotASnapshot'],
    [
      'a dump without its encryption key',
      JSON.stringify(
        buildDataSnapshot({
          participant: { ...buildIdentitiesDump('alice'), keys: [{ keyPair: key, name: 'namespace' }] },
        }),
      ),
      'NotASnapshot',
    ],
    [
      'another participant',
      JSON.stringify(buildDataSnapshot({ participant: buildIdentitiesDump('mallory') })),
      'ForeignParticipant',
    ],
  ])('`splice data-snapshot` stores nothing if the validator returns %s', async (_, body, name) => {
    await using validator = await startSpliceValidator({ answer: (response) => void response.end(body) });
    const node = nodeAt(validator, { participant: buildParticipantId('alice') });
    const error = await captureRejection(verb.run(node, fixture.ports({ at: AT })));
    expect(error).toMatchObject({ name, kind: 'violation' });
    expect(dumpError(error)).not.toContain(key);
    expect([...fixture.vault.objects.keys()].filter((stored) => stored.startsWith('ledgers/'))).toEqual([]);
  });

  test('`splice data-snapshot` stores nothing if the connection breaks', async () => {
    const text = JSON.stringify(buildDataSnapshot({ acsBytes: 500_000 }));
    await using validator = await startSpliceValidator({
      answer: (response) => {
        response.writeHead(200, { 'content-length': text.length });
        response.write(text.slice(0, 200_000), () => response.destroy());
      },
    });
    const error = await captureRejection(verb.run(nodeAt(validator), fixture.ports({ at: AT })));
    expect(error).toMatchObject({ name: 'HostUnreachable', kind: 'external' });
    expect([...fixture.vault.objects.keys()].filter((stored) => stored.startsWith('ledgers/'))).toEqual([]);
  });

  test('a Splice data snapshot is not used if its metadata was tampered with', async () => {
    await using validator = await startSpliceValidator();
    await verb.run(nodeAt(validator), fixture.ports({ at: AT }));
    const [name = ''] = [...fixture.vault.objects.keys()].filter((stored) => stored.endsWith('Z.json'));
    const changed = Buffer.from(fixture.vault.objects.get(name) ?? '')
      .toString()
      .replace('"migrationId":4', '"migrationId":5');
    fixture.vault.objects.set(name, Buffer.from(changed));
    expect(await captureRejection(placeSnapshot.run(nodeAt(validator), fixture.ports()))).toMatchObject({
      name: 'RecordUntrusted',
    });
  });

  const stored = (): string[] => [...fixture.vault.objects.keys()].filter((key) => key.startsWith('ledgers/'));

  test('deleting one Splice state export from the vault leaves the other exports untouched', async () => {
    await using validator = await startSpliceValidator();
    const node = nodeAt(validator);
    await verb.run(node, fixture.ports({ at: AT }));
    const others = stored();
    const later = { now: () => new Date('2026-12-23T23:11:00.000Z') };
    await verb.run(node, fixture.ports({ at: '2026-12-23T18:00:00Z' }, later));
    const { data } = await removeSnapshot.run(node, fixture.ports({ at: '2026-12-23 19:00:00.000+01:00' }));
    expect(data).toMatchObject({ removed: ['data-snapshots/validator-1/2026-12-23T231100.000Z'], remains: [] });
    expect(stored()).toEqual(others);
    const again = await captureRejection(removeSnapshot.run(node, fixture.ports({ at: '2026-12-23T18:00:00Z' })));
    expect(again).toMatchObject({ name: 'NoSnapshot', remedy: expect.stringContaining(AT) });
  });

  test('deleting a Splice data snapshot can be completed by a second run if the first is interrupted', async () => {
    await using validator = await startSpliceValidator();
    const node = nodeAt(validator);
    await verb.run(node, fixture.ports({ at: AT }));
    let left = 2;
    const janitor = {
      remove: async (key: string) => {
        left -= 1;
        if (left < 0) throw new Error('the power is gone');
        return fixture.vault.remove(key);
      },
    };
    const records = fixture.recordsWith({
      deletion: async () => ({ places: [{ vault: fixture.vault, janitor }], remains: [] }),
    });
    await expect(removeSnapshot.run(node, fixture.ports({ at: AT }, { records }))).rejects.toThrow('power');
    expect(stored()).toHaveLength(1);
    await removeSnapshot.run(node, fixture.ports({ at: AT }));
    expect(stored()).toEqual([]);
  });

  test('deleting a Splice data snapshot also deletes old dump files that belong to no snapshot', async () => {
    const { records } = fixture.ports();
    for (const day of ['21', '23']) {
      const name = `data-snapshots/validator-1/2026-12-${day}T230000.000Z.dump`;
      await records.store(name, Readable.from([Buffer.from('state')]), 'x');
    }
    await using validator = await startSpliceValidator();
    await removeSnapshot.run(nodeAt(validator), fixture.ports({ at: AT }));
    expect(stored()).toEqual(['ledgers/splice/data-snapshots/validator-1/2026-12-23T230000.000Z.dump']);
  });

  test('restoring a Splice state export fails with NoSnapshot if the vault has none', async () => {
    await using validator = await startSpliceValidator();
    expect(await captureRejection(placeSnapshot.run(nodeAt(validator), fixture.ports()))).toMatchObject({
      name: 'NoSnapshot',
    });
  });
});
