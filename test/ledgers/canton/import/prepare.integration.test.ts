import { mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { CantonImportJson } from '#ledgers/canton/import/json.ts';
import { createRecordEncoder } from '#protocols/canton/export/import-record.ts';
import type { ScriptPlan } from '#protocols/canton/import/script.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { readTestTime } from '#test/support/clock.ts';
import { readFileMode } from '#test/support/command-fixture.ts';
import { serve } from '#test/support/loopback.ts';
import { createOwnerKey, type OwnerKey } from '#test/support/sets/owner-keys.ts';
import {
  type Created,
  getStore,
  ONE,
  PACKAGE,
  ParticipantLedger,
  parseImportFile,
  TWO,
  toId,
  UID,
} from '#test/support/sets/participant-ledger.ts';

const HEIR = toId('heir');
const LOCAL = toId('local');
const ISSUER = toId('issuer', 'shop');
const DSO = toId('DSO', 'dso');

const KEYS = { alice: createOwnerKey(), bob: createOwnerKey('P-256') };
const ALICE = `alice::${KEYS.alice.fingerprint}`;
const BOB = `bob::${KEYS.bob.fingerprint}`;

let cwd: string;
let old: ParticipantLedger;
let heir: ParticipantLedger;

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-import-'));
  old = new ParticipantLedger(readTestTime());
  heir = new ParticipantLedger(readTestTime(), HEIR).vet(UID, [PACKAGE]);
  for (const ledger of [old, heir]) {
    ledger.host(LOCAL, { hosts: [UID] });
    ledger.host(ALICE, { hosts: [UID], keys: [KEYS.alice.encoded] });
    ledger.host(BOB, { hosts: [UID], keys: [KEYS.bob.encoded] });
  }
});
afterEach(() => rm(cwd, { recursive: true, force: true }));

const read = (...path: string[]): Promise<string> => readFile(join(cwd, ...path), 'utf8');
const runPrepare = (to: string, ...args: string[]) =>
  runCli(['canton', 'prepare-import', 'export', '--from', 'heir.sql', '--to', to, ...args], { cwd });

async function exportOld(): Promise<void> {
  const offset = String(old.commit());
  await writeFile(join(cwd, 'old.sql'), old.toSql());
  await writeFile(join(cwd, 'heir.sql'), heir.toSql());
  const args = ['canton', 'export', '--from', 'old.sql', '--to', 'export', '--never-ran-after', offset];
  expect(await runCli(args, { cwd })).toMatchObject({ exit: 0 });
}

async function prepare(to: string, ...args: string[]) {
  const run = await runPrepare(to, '--json', ...args);
  const result = CantonImportJson.parse(run.json());
  const plan = JSON.parse(await read(to, 'import.json')) as ScriptPlan;

  const files = plan.synchronizers.flatMap(({ contracts }) => contracts ?? []);
  const imported = await Promise.all(files.map(async (file) => parseImportFile(await readFile(join(cwd, to, file)))));
  const ids = imported.flat().map(({ id }) => id);
  return { ...result, exit: run.exit, plan, ids: ids.toSorted() };
}

/** Adds a signature to each line of the hashes whose party has a key here. */
async function sign(keys: Readonly<Record<string, OwnerKey>>): Promise<string[]> {
  await runPrepare('hashes', '--scan', await startScan());
  const lines = (await read('hashes/hashes.jsonl')).trimEnd().split('\n');
  const requests = lines.map((line) => JSON.parse(line) as Record<'party' | 'hash', string>);
  const answers = requests.map((each) => JSON.stringify({ ...each, signature: keys[each.party]?.sign(each.hash) }));
  await writeFile(join(cwd, 'signatures.jsonl'), answers.join('\n'));
  return ['--signatures', 'signatures.jsonl'];
}

let servers: AsyncDisposableStack;
beforeEach(() => {
  servers = new AsyncDisposableStack();
});
afterEach(() => servers.disposeAsync());

/** `answers`: by party, its contracts or a status. */
async function startScan(answers: Readonly<Record<string, readonly Created[] | number>> = {}): Promise<string> {
  const encode = createRecordEncoder({ synchronizer: ONE, representativePackage: PACKAGE, reassignmentCounter: 0 });
  const server = await serve((request, response) => {
    const answer = answers[decodeURIComponent(request.url ?? '').replace('/api/scan/v0/acs/', '')] ?? [];
    if (typeof answer === 'number') return void response.writeHead(answer).end('{"error":"Method not found"}');

    const records = Buffer.concat(answer.map(({ id, blob }) => Buffer.from(encode(id, blob))));
    response.end(JSON.stringify({ acs_snapshot: gzipSync(records).toString('base64') }));
  });
  return servers.use(server).origin;
}

const listIds = (...contracts: readonly Created[]): string[] => contracts.map(({ id }) => id).toSorted();
const listParties = (moves: readonly { readonly party: string }[]): string[] => moves.map(({ party }) => party);

describe('the folder of an import', () => {
  test('has the contracts of exactly the parties that it hosts, and the hashes of the others', async () => {
    const hold = (...signatories: string[]) => old.create({ signatories });
    const wanted = [
      hold(LOCAL),
      hold(ALICE, ISSUER),
      hold(ALICE, BOB),
      old.create({ signatories: [ISSUER], observers: [ALICE] }),
    ];
    hold(BOB, ISSUER);
    await exportOld();
    const result = await prepare('out', ...(await sign({ [ALICE]: KEYS.alice })));

    expect(result).toMatchObject({ exit: 0, ids: listIds(...wanted), unsigned: [{ party: BOB }], wrongSignatures: [] });
    expect(result.plan).toMatchObject({
      participant: `PAR::${HEIR}`,
      parties: [
        { party: ALICE, isOwn: false, serial: 4, signed: expect.any(String) },
        { party: LOCAL, isOwn: true, serial: 4, signed: null },
      ],
      others: [{ party: UID }, { party: BOB, isOwn: false }],
    });
    expect(JSON.parse(await read('out/hashes.jsonl'))).toMatchObject({ party: BOB, keys: [KEYS.bob.fingerprint] });
    expect(await read('out', result.plan.dars[0]?.file ?? '')).toBe('the DAR');

    for (const entry of await readdir(join(cwd, 'out'), { recursive: true, withFileTypes: true }))
      expect(await readFileMode(join(entry.parentPath, entry.name))).toBe(entry.isFile() ? '600' : '700');
  });

  test('has a file for each synchronizer, and vets a DAR only where the old participant had last vetted it', async () => {
    for (const ledger of [old, heir]) ledger.host(LOCAL, { hosts: [UID], store: getStore(TWO) });
    heir.vet(UID, [PACKAGE], { store: getStore(TWO) }).vet(UID, [], { store: getStore(TWO), serial: 4 });
    const contracts = [ONE, TWO].map((synchronizer) => old.create({ signatories: [LOCAL], synchronizer }));
    await exportOld();
    const { plan, ids } = await prepare('out');

    expect(ids).toEqual(listIds(...contracts));
    expect(new Set(plan.synchronizers.flatMap(({ contracts: file, mark }) => [file, mark])).size).toBe(4);
    expect(plan.dars).toMatchObject([{ mainPackage: PACKAGE, vetOn: [ONE] }]);
  });

  test('has no contract again for an external party that is hosted, and may have spent it', async () => {
    old.create({ signatories: [ALICE, ISSUER] });
    heir.host(ALICE, { keys: [KEYS.alice.encoded], serial: 4 });
    await exportOld();

    expect(await prepare('out')).toMatchObject({ ids: [], hosted: [{ party: ALICE }] });
  });

  test('keeps a party’s name out of the script', async () => {
    const party = toId('x"); sys.exit(0) ${y}');
    for (const ledger of [old, heir]) ledger.host(party, { hosts: [UID] });
    old.create({ signatories: [party] });
    await exportOld();

    expect(listParties((await prepare('out')).plan.parties)).toContain(party);
    expect(await read('out/import.canton')).not.toContain('sys.exit');
  });
});

describe('on Splice', () => {
  const TOP_UP = 'splice-wallet:Splice.Wallet.TopUpState:ValidatorTopUpState';
  let token: Created;
  let ofBob: Created;

  beforeEach(async () => {
    old.create({ signatories: [LOCAL, DSO] });
    old.create({ signatories: [DSO], observers: [ALICE] });
    old.create({ signatories: [LOCAL], template: TOP_UP });
    token = old.create({ signatories: [LOCAL, ISSUER] });
    old.rows.par_dars.push([PACKAGE.slice(1), 'splice-amulet', '0.1.0', Buffer.of(1)]);
    old.rows.par_dars.push([PACKAGE.slice(2), 'splice-util-featured-app-proxies', '1.0.0', Buffer.of(1)]);
    ofBob = old.create({ signatories: [BOB, ISSUER] });
    heir.host(LOCAL, { serial: 4 });
    await exportOld();
  });

  test('no coin comes from the export: Splice has imported them, or Scan has the present ones', async () => {
    const shared = heir.create({ signatories: [DSO, ALICE, BOB], argument: Buffer.of(1) });
    const scan = await startScan({ [ALICE]: [shared], [BOB]: [shared], [LOCAL]: 400 });
    const result = await prepare('out', '--scan', scan, ...(await sign({ [ALICE]: KEYS.alice, [BOB]: KEYS.bob })));

    expect(result).toMatchObject({ ids: listIds(token, ofBob, shared), contracts: { fromExport: 2, fromScan: 1 } });
    expect(result.plan.dars.map(({ vetOn }) => vetOn)).toEqual([[ONE], [], [ONE]]);
  });

  test('a party for which Scan fails is left out, and the answers for the others are kept', async () => {
    const coin = heir.create({ signatories: [DSO, ALICE], argument: Buffer.of(1) });
    const scan = await startScan({ [ALICE]: [coin], [BOB]: 400 });
    const result = await prepare('out', '--scan', scan, ...(await sign({ [ALICE]: KEYS.alice, [BOB]: KEYS.bob })));

    expect(result).toMatchObject({ exit: 1, ids: listIds(token, coin), leftOut: [{ party: BOB, reason: 'no-coins' }] });
    expect(listParties(result.plan.parties)).toEqual([ALICE, LOCAL]);
  });

  test.each([
    ['no Scan', undefined, 'UsageError'],
    ['a Scan that fails', 400, 'CoinsUnavailable'],
  ])('with %s, no party is hosted without its coins', async (_, status, name) => {
    const scan = status === undefined ? [] : ['--scan', await startScan({ [ALICE]: status })];
    const run = await runPrepare('out', '--json', ...scan, ...(await sign({ [ALICE]: KEYS.alice })));

    expect(run.json()).toMatchObject({ error: { name } });
    expect(await readdir(cwd)).not.toContainEqual(expect.stringMatching(/^out/));
  });
});

describe('bad input', () => {
  beforeEach(async () => {
    old.create({ signatories: [LOCAL] });
    await exportOld();
  });

  test('a wrong signature is named by its party, and the other parties still move', async () => {
    const run = await runPrepare('out', ...(await sign({ [ALICE]: KEYS.alice, [BOB]: KEYS.alice })));

    expect(run.exit).toBe(1);
    expect(run.stdout).toContain(`${BOB} (signatures.jsonl, line 2): none of its keys`);
    expect(run.stdout).toMatch(/^2 parties can move[^]*Left out until their owners sign:\n.*bob::/);
  });

  const replace = (file: string, from: string | RegExp, to: string) => async () =>
    writeFile(join(cwd, file), (await read(file)).replace(from, to));
  const cutContracts = async () => {
    const file = (await readdir(join(cwd, 'export'))).find((name) => name.endsWith('.gz')) ?? '';
    await truncate(join(cwd, 'export', file), 40);
  };

  test.each<[string, () => Promise<unknown>, RegExp]>([
    ['the old participant’s database', () => writeFile(join(cwd, 'heir.sql'), old.toSql()), /of the old participant/],
    ['a participant of Canton 3.6', replace('heir.sql', /^8\.0$/m, '6.0'), /older than Canton 3\.7/],
    ['an unknown schema', replace('heir.sql', /^8\.0$/m, '9.0'), /unknown version 9\.0/],
    [
      'a participant that has joined nothing',
      () => writeFile(join(cwd, 'heir.sql'), new ParticipantLedger(readTestTime(), HEIR).toSql()),
      /has joined none/,
    ],
    ['no export', () => rm(join(cwd, 'export'), { recursive: true }), /export\.json cannot be opened/],
    [
      'a file outside the export',
      replace('export/export.json', '"file":"dars/', '"file":"../'),
      /unexpected files\.dars/,
    ],
    ['a missing DAR', () => rm(join(cwd, 'export/dars'), { recursive: true }), /\.dar cannot be read/],
    ['a file of contracts that is cut off', cutContracts, /export cannot be imported: .*acs\.gz/],
    [
      'a missing contract',
      replace('export/export.json', '"exported":1,"possibly', '"exported":2,"possibly'),
      /1 of the 2/,
    ],
  ])('%s is refused, and leaves no file', async (_, change, message) => {
    await change();
    const run = await runPrepare('out', '--json');

    expect(run.json()).toMatchObject({ error: { message: expect.stringMatching(message) } });
    expect(await readdir(cwd)).not.toContainEqual(expect.stringMatching(/^out/));
  });
});
