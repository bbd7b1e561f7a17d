import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import type { Manifest } from '#core/sets/manifest.ts';
import { RecoverJson } from '#protocols/canton/splice/disaster/json.ts';
import { recover } from '#protocols/canton/splice/disaster/recover.ts';
import { SpliceNode } from '#protocols/canton/splice/schema.ts';
import type { DumpCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { type CommandFixture, createCommandFixture, readFileMode } from '#test/support/command-fixture.ts';
import { captureRejection, dumpError } from '#test/support/errors.ts';
import { buildIdentitiesDump, buildKmsDump, buildParticipantId } from '#test/support/sets/identities.ts';

const nodeWith = (more: object = {}): SpliceNode =>
  SpliceNode.parse({
    name: 'validator-1',
    protocol: 'splice',
    identities: {
      url: 'http://wallet.localhost/api/validator',
      auth: { unsafe: { user: 'administrator', audience: 'https://canton.network.global' } },
    },
    components: { participant: { postgres: { url: { env: 'DB' } } } },
    ...more,
  });
const compose = (start?: string) => ({ deployment: { compose: { dir: '/opt/splice', ...(start && { start }) } } });

async function* once(bytes: Buffer) {
  yield Buffer.from(bytes);
}

/** The rows of an app's `store_descriptors`, with a wallet's store and another validator's among them. */
async function* listStores(id: string, hints: readonly string[]) {
  const namespace = id.split('::').at(-1);
  const stores = [
    { name: 'DbUserWalletStore', party: `a-user::${namespace}` },
    { name: 'DbValidatorStore', party: `other::1220${'0'.repeat(64)}` },
    ...hints.map((hint) => ({ name: 'DbValidatorStore', party: `${hint}::${namespace}` })),
  ];
  for (const store of stores) {
    yield { database: '', table: 'store_descriptors', row: { descriptor: JSON.stringify(store) } };
  }
}

/** A set with these identities, and an app with these party hints. */
function holding(dump: object, migrationId?: string, hints = ['alice']): Partial<DumpCommandPorts> {
  const facts = migrationId === undefined ? {} : { 'identities.migrationId': migrationId };
  const set = { node: 'validator-1', seq: 12, facts, components: [] } as unknown as Manifest;
  return {
    findNewestSet: async () => set,
    readDumpRows: () => listStores('id' in dump ? String(dump.id) : '', hints),
    openComponent: async () => ({ set, bytes: once(Buffer.from(JSON.stringify(dump))) }),
  };
}

describe('splice recover', () => {
  let fixture: CommandFixture;
  beforeAll(async () => {
    fixture = await createCommandFixture('splice');
  });
  beforeEach(() => fixture.clear());
  afterAll(async () => {
    await fixture[Symbol.asyncDispose]();
  });

  test('splice recover writes an owner-only identities file, and prints the exact compose command', async () => {
    const dump = buildIdentitiesDump('alice');
    const node = nodeWith(compose('./start.sh -s https://sv.example.com -p acme-validator-1 -m 3'));
    const { code, data, text } = await recover.run(node, fixture.ports({}, holding(dump, '3', [])));
    expect(code).toBe('READY_TO_ONBOARD');
    const file = join(fixture.folder, 'identities-acme-validator-1-20261223.json');
    expect(data).toMatchObject({ file, partyHint: 'acme-validator-1', keys: 'plaintext' });
    expect(JSON.parse(await readFile(file, 'utf8'))).toEqual(dump);
    expect(await readFileMode(file)).toBe('600');
    const lines = text.join('\n');
    expect(lines).toContain(
      `(cd /opt/splice && ./start.sh -s https://sv.example.com -p acme-validator-1 -m 3 -o '' -i ${file} -P acme-validator-1-20261223 -w)`,
    );
    expect(lines).toContain(`rm ${file}`);
    for (const { keyPair } of dump.keys as { keyPair: string }[])
      expect(lines + JSON.stringify(data)).not.toContain(keyPair);
  });

  test('`splice recover` warns about payments, wallet users, external parties and traffic before its first step', async () => {
    const ports = fixture.ports({}, holding(buildIdentitiesDump('alice')));
    const { data, text } = await recover.run(nodeWith(compose()), ports);

    const warnings = [
      /payment can be made twice.*deduplication is lost/,
      /no wallet user register.*parties of the wallet users are not known/,
      /external parties.*owner’s signature and its contracts/,
      /traffic.*is lost/,
    ];
    const [introduction] = text.join('\n').split('Stop the old node');
    for (const warning of warnings) expect(introduction).toMatch(warning);
    expect(data).toMatchObject({ cautions: warnings.map((warning) => expect.stringMatching(warning)) });
  });

  test('`splice recover` says that no offset fits an application with its own records', async () => {
    const postgres = { url: { env: 'DB' } };
    const exchange = { role: 'app', postgres, resumes: { by: 'record-time' } };
    const node = nodeWith({ ...compose(), components: { participant: { postgres }, exchange } });
    const { data, text } = await recover.run(node, fixture.ports({}, holding(buildIdentitiesDump('alice'))));

    expect(RecoverJson.parse(data).notices).toContainEqual(
      expect.objectContaining({ code: 'APP_MUST_RECONCILE', component: 'exchange' }),
    );
    expect(text.join('\n')).toContain('Keep the database of validator-1/exchange');
  });

  test('`splice recover` prints the validator’s start command, and says which placeholder to fill in', async () => {
    const { text } = await recover.run(
      nodeWith(compose()),
      fixture.ports({}, holding(buildIdentitiesDump('alice'), '3')),
    );
    expect(text.join('\n')).toContain('./start.sh -s SPONSOR_SV_URL -p alice -m 3 -o');
    expect(text.join('\n')).toContain('Put your sponsor’s address in place of SPONSOR_SV_URL');
  });

  test('`splice recover` takes the migration id from the backup of the app, if Scan gave none', async () => {
    const ports = holding(buildIdentitiesDump('alice'), 'none: the serial counts');
    const { facts } = (await ports.findNewestSet?.()) ?? {};
    Object.assign(facts ?? {}, { 'validator-app.partyHint': 'alice', 'validator-app.migrationId': '4' });
    const { text } = await recover.run(nodeWith(compose()), fixture.ports({}, ports));
    expect(text.join('\n')).toContain('-p alice -m 4 -o');
  });

  test('`splice recover` prints MIGRATION_ID in the node’s start command if it does not know that id', async () => {
    const { text } = await recover.run(nodeWith(compose()), fixture.ports({}, holding(buildIdentitiesDump('alice'))));
    expect(text.join('\n')).toContain('-p alice -m MIGRATION_ID -o');
    expect(text.join('\n')).toMatch(/Put your .* and the migration id .* in place of MIGRATION_ID/);
  });

  test('`splice recover` adds no migration id if the node’s configured start command has none', async () => {
    const node = nodeWith(compose('./start.sh -s https://sv.example.com -p alice'));
    const { text } = await recover.run(node, fixture.ports({}, holding(buildIdentitiesDump('alice'), '3')));
    expect(text.join('\n')).toContain("./start.sh -s https://sv.example.com -p alice -o '' -i ");
  });

  test('splice recover prints the Helm values and the secret for Kubernetes', async () => {
    const deployment = { kubernetes: { namespace: 'validator', deployments: ['validator-app', 'participant'] } };
    const { text } = await recover.run(
      nodeWith({ deployment }),
      fixture.ports({}, holding(buildIdentitiesDump('alice'))),
    );
    const lines = text.join('\n');
    const file = join(fixture.folder, 'identities-alice-20261223.json');
    expect(lines).toContain(
      `kubectl -n validator create secret generic participant-bootstrap-dump --from-file=content=${file}`,
    );
    expect(lines).toContain('nodeIdentifier: alice-20261223');
    const values = join(fixture.folder, 'values-alice-20261223.yaml');
    expect(parse(await readFile(values, 'utf8'))).toEqual({
      participantIdentitiesDumpImport: {
        secretName: 'participant-bootstrap-dump',
        newParticipantIdentifier: 'alice-20261223',
      },
      migrateValidatorParty: true,
      enableRepairCommands: true,
      enableAutoInit: false,
    });
    expect(lines).toMatch(/get secret (splice-app-validator-onboarding-validator) \|\| .* create secret generic \1 /);
    expect(lines).toMatch(new RegExp(`-f ${values}.*without ${values}.*delete secret`, 's'));
  });

  test('in the chart’s pod, `splice recover` prints commands for the operator’s own account', async () => {
    const deployment = { kubernetes: { namespace: 'validator', deployments: ['validator-app'] } };
    const podExec = 'kubectl -n validator exec deployment/ledgerhold --';
    const ports = fixture.ports({}, { ...holding(buildIdentitiesDump('alice')), podExec });
    const { data, text } = await recover.run(nodeWith({ deployment }), ports);
    expect(text.map((line) => line.trim()).filter((line) => line.startsWith(podExec))).toEqual([
      `${podExec} cat ${String(data['file'])} | kubectl -n validator create secret generic participant-bootstrap-dump --from-file=content=/dev/stdin`,
      `${podExec} cat ${String(data['valuesFile'])} > values-alice-20261223.yaml`,
      `${podExec} ledgerhold backup --node validator-1 --reason config-change`,
      `${podExec} rm -f ${String(data['file'])} ${String(data['valuesFile'])}`,
    ]);
  });

  describe('the wallet users', () => {
    const dump = buildIdentitiesDump('alice');
    const toParty = (hint: string) => `${hint}::${dump.id.split('::').at(-1)}`;

    async function* listRows(wallets: Record<string, string>) {
      yield* listStores(dump.id, ['acme-1']);
      for (const [user, party] of Object.entries(wallets))
        yield { database: '', table: 'validator_acs_store', row: { user_name: user, user_party: party } };
    }

    async function run(inBackup: Record<string, string>, live: Record<string, string> = {}) {
      const readDumpRows = () => listRows({ administrator: toParty('acme-1'), ...inBackup });
      const ports = fixture.ports({}, { ...holding(dump), readDumpRows, readDatabaseRows: () => listRows(live) });
      const { data, text } = await recover.run(nodeWith(compose()), ports);
      return { ...RecoverJson.parse(data), text: text.join('\n') };
    }

    test('a user with a named party gets the administrator’s call before the backup, and no advice to register', async () => {
      const { wallets, text } = await run({ 'auth0|carol': toParty('treasury') });

      const body = { name: 'auth0|carol', party_id: toParty('treasury') };
      const call = { method: 'POST', url: 'http://wallet.localhost/api/validator/v0/admin/users', body };
      expect(wallets).toMatchObject([{ user: 'auth0|carol', mayRegister: false, call }]);
      expect(text.split('ledgerhold backup')[0]).toContain(`-d '${JSON.stringify(body)}' ${call.url}`);
      expect(text).not.toContain('v0/register');
    });

    test.each([
      ['these identities', toParty('treasury'), ['carol']],
      ['another validator', 'treasury::1220ff', null],
    ])(
      'after a backup by snapshots, a database in RDS counts only with wallets of these identities: %s',
      async (_, party, users) => {
        const readRdsUsers = async () => ({ walletParties: [{ user: 'carol', party }] });
        const ports = fixture.ports({ partyHint: 'acme-1' }, { ...holding(dump, '3', []), readRdsUsers });
        const { walletUsers, wallets, notices } = RecoverJson.parse(
          (await recover.run(nodeWith(compose()), ports)).data,
        );

        expect(walletUsers).toEqual(users);
        expect(wallets).toMatchObject((users ?? []).map((user) => ({ user, party, mayRegister: false })));
        expect(notices.map(({ code }) => code)).toEqual(['DUPLICATE_PAYMENTS', 'WALLET_PARTY_UNKNOWN']);
      },
    );

    test('only users whose name gives their party are told that they may register', async () => {
      const { steps } = await run({ 'auth0|a_b': toParty('auth0_007ca__b'), carol: toParty('treasury') });
      expect(steps.filter(({ title }) => title.includes('v0/register'))).toMatchObject([
        { title: expect.stringContaining('parties: auth0|a_b. '), lines: [expect.stringContaining('auth0_007ca__b')] },
      ]);
    });

    test('several users of the operator’s party are all bound, because Splice binds only those of its settings', async () => {
      const { wallets } = await run({ auditor: toParty('acme-1') });
      expect(wallets.map(({ user }) => user)).toEqual(['administrator', 'auditor']);
    });

    test('the app’s database adds later users, but changes no party of the backup', async () => {
      const { wallets } = await run({ carol: toParty('treasury') }, { carol: toParty('carol'), dave: toParty('fees') });
      expect(wallets.map(({ party }) => party)).toEqual([toParty('treasury'), toParty('fees')]);
    });

    test('a user whose party has other keys is named as not recovered', async () => {
      const { wallets, notices } = await run({ erin: `erin::1220${'1'.repeat(64)}` });
      expect(wallets).toEqual([]);
      expect(notices.at(-1)).toMatchObject({ code: 'WALLET_NOT_RECOVERED', message: expect.stringContaining('erin') });
    });
  });

  describe('the party hint', () => {
    const dump = buildIdentitiesDump('alice');
    const kubernetes = { deployment: { kubernetes: { namespace: 'validator', deployments: ['validator-app'] } } };
    const run = (node: object, hints: string[], options = {}, more: Partial<DumpCommandPorts> = {}) =>
      recover.run(nodeWith(node), fixture.ports(options, { ...holding(dump, '3', hints), ...more }));

    test('`splice recover` reads validatorPartyHint from the validator app’s dump, or else from its database', async () => {
      const { data, text } = await run(kubernetes, ['acme-treasury-7']);
      expect(text).toContain('     validatorPartyHint: acme-treasury-7');
      expect(data['partyHintSource']).toBe('read from validator-app of validator-1/12');
      const stored = () => listStores(dump.id, ['acme-2']);
      expect((await run(kubernetes, [], {}, { readDatabaseRows: stored })).data['partyHint']).toBe('acme-2');
    });

    test('`splice recover` takes the party hint from the manifest of a backup without a dump', async () => {
      const set = {
        node: 'validator-1',
        seq: 12,
        components: [],
        facts: { 'validator-app.partyHint': 'acme-3' },
      } as unknown as Manifest;
      const openComponent = async () => ({ set, bytes: once(Buffer.from(JSON.stringify(dump))) });
      expect((await run(kubernetes, [], {}, { openComponent })).data).toMatchObject({
        partyHint: 'acme-3',
        walletUsers: null,
      });
    });

    test.each([
      [[], 'has no party of these identities'],
      [['acme-1', 'acme-2'], 'has several: acme-1, acme-2'],
    ])('`splice recover` asks for the validator’s account name if it finds none or several: %j', async (hints, why) => {
      const error = { name: 'PartyHintUnknown', message: expect.stringContaining(why) };
      expect(await captureRejection(run(kubernetes, hints))).toMatchObject(error);
      expect([...fixture.vault.objects.keys()]).toEqual([]);
    });

    test.each([
      ['-p old', ['acme-1'], {}, 'the party hint is old from the start command in the config, but acme-1 in'],
      ['-p old', ['old'], { partyHint: 'acme-1' }, 'the party hint is acme-1 as given, but old in'],
      ['-p acme-$N', ['acme-1'], {}, 'reading the party hint'],
    ])(
      '`splice recover` corrects the option %s in the start command to the validator’s real name, and warns',
      async (option, hints, options, warning) => {
        const { text } = await run(compose(`./start.sh -s https://sv.example.com ${option}`), hints, options);
        expect(text.join('\n')).toContain(`${option} -p acme-1 -o ''`);
        expect(fixture.messages.at(-2)).toContain(warning);
      },
    );
  });

  test('restoring a backup of a Splice node that `splice recover` has since replaced gives a warning', async () => {
    const dump = buildIdentitiesDump('alice');
    const check = (id: unknown) => {
      const set = { facts: { 'participant.identity': id } } as unknown as Manifest;
      return recover.checkRestore?.(set, fixture.recordsWith({}));
    };
    expect(await check(dump.id)).toEqual([]);
    const { data } = await recover.run(nodeWith(), fixture.ports({}, holding(dump)));
    const warning = expect.stringMatching(
      /named alice-20261223 as the replacement of its participant alice .* do not restore/,
    );
    expect(await check(dump.id)).toEqual([warning]);
    expect(await check(dump.id.replace('PAR::', ''))).toEqual([warning]);
    expect(await check(data['participant'])).toEqual([]);
  });

  test('`splice recover` never assigns the same new node id twice, even in twenty concurrent runs', async () => {
    const dump = buildIdentitiesDump('alice');
    const run = (n: number) => recover.run(nodeWith(), fixture.ports({ to: `${n}.json` }, holding(dump)));
    const given = (await Promise.all(Array.from({ length: 20 }, (_, n) => run(n)))).map(
      ({ data }) => data['participant'],
    );
    expect(new Set(given).size).toBe(20);
    const { data, text } = await run(20);
    expect(given).not.toContain(data['participant']);
    expect(data['usedBefore']).toHaveLength(20);
    expect(text.join('\n')).toContain('given out 2026-12-23T23:10:00.000Z to op on night-machine');
  });

  test.each([
    ['was given out before', 'second', buildIdentitiesDump('alice')],
    ['is the old participant’s own', 'alice', buildIdentitiesDump('alice')],
    [
      'is in the old participant’s topology',
      'forgotten',
      {
        ...buildIdentitiesDump('alice'),
        authorizedStoreSnapshot: Buffer.from(
          `\u0001${buildParticipantId('alice').replace('PAR::alice', 'forgotten')}`.padEnd(2000),
        ).toString('base64'),
      },
    ],
  ])('splice recover refuses a new participant id that %s', async (_, newId, dump) => {
    await recover.run(nodeWith(), fixture.ports({ newId: 'second' }, holding(dump)));
    const again = recover.run(nodeWith(), fixture.ports({ newId, to: 'again.json' }, holding(dump)));
    expect(await captureRejection(again)).toMatchObject({ name: 'ParticipantIdTaken', kind: 'refused' });
    await expect(readFile(join(fixture.folder, 'again.json'))).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('splice recover never overwrites an identities file, and picks the next free participant id', async () => {
    const dump = buildIdentitiesDump('alice');
    const newFile = async (name: string) => {
      if ((await readdir(fixture.folder)).includes(name)) throw new Error(`${name} exists`);
      return join(fixture.folder, name);
    };
    const run = (options = {}) =>
      recover.run(nodeWith(), fixture.ports(options, { ...holding(dump), resolveNewFilePath: newFile }));
    await writeFile(join(fixture.folder, 'identities-second.json'), '');
    await expect(run({ newId: 'second' })).rejects.toThrow('identities-second.json exists');
    expect([...fixture.vault.objects.keys()]).toEqual([]);
    await run();
    expect((await run()).data['file']).toBe(join(fixture.folder, 'identities-alice-20261223-2.json'));
    expect(await captureRejection(run({ newId: 'alice-20261223' }))).toMatchObject({ name: 'ParticipantIdTaken' });
  });

  test('`splice recover` run on an already recovered validator reuses its account name (party hint)', async () => {
    const dump = buildIdentitiesDump('alice');
    const first = await recover.run(nodeWith(), fixture.ports({ partyHint: 'acme-1' }, holding(dump)));
    const next = { ...dump, id: first.data['participant'] };
    const { data } = await recover.run(nodeWith(), fixture.ports({}, holding(next, undefined, [])));
    expect(data).toMatchObject({ partyHint: 'acme-1', from: next.id });
    expect(data['participant']).not.toBe(next.id);
  });

  test('`splice recover` can use a file of previously extracted node keys, and leaves that file in place', async () => {
    const { version: _, ...dump } = buildIdentitiesDump('alice');
    await writeFile(join(fixture.folder, 'derived.json'), JSON.stringify(dump), { mode: 0o600 });
    const { data, text } = await recover.run(
      nodeWith(compose()),
      fixture.ports({ from: 'derived.json', partyHint: 'alice' }),
    );
    const file = join(fixture.folder, 'derived.json');
    expect(data).toMatchObject({ set: null, file, from: dump.id });
    expect(text.join('\n')).toContain(`-i ${file} -P alice-20261223`);
    expect(await readdir(fixture.folder)).toEqual(['derived.json', 'signing-key.pem']);
  });

  test.each(['utf8', 'utf16le'] as const)(
    'splice recover refuses an identities file in %s with a byte order mark',
    async (encoding) => {
      await writeFile(
        join(fixture.folder, 'saved.json'),
        `\ufeff${JSON.stringify(buildIdentitiesDump('alice'))}`,
        encoding,
      );
      const error = await captureRejection(recover.run(nodeWith(), fixture.ports({ from: 'saved.json' })));
      expect(error).toMatchObject({ name: 'IdentitiesUnusable', remedy: expect.stringContaining('dos2unix') });
      expect([...fixture.vault.objects.keys()]).toEqual([]);
    },
  );

  test('`splice recover` says where else to get the node’s keys if no backup has them', async () => {
    const facts = { 'identities.absent': 'kept-elsewhere', 'identities.why': 'the safe' };
    const newest = { components: [{ component: 'identities', role: 'identities' }], facts } as unknown as Manifest;
    const error = await captureRejection(
      recover.run(nodeWith(), fixture.ports({}, { findNewestSet: async () => newest })),
    );
    expect(error).toMatchObject({ name: 'NoIdentities', remedy: expect.stringContaining('--from FILE') });
    expect(error.message).toContain('the safe');
  });

  test('`splice recover` says where else to get the node’s keys if there is no backup at all', async () => {
    const error = await captureRejection(recover.run(nodeWith(), fixture.ports()));
    expect(error).toMatchObject({ name: 'NoIdentities', remedy: expect.stringContaining('--from FILE') });
  });

  test('splice recover warns that keys held in a KMS are not in the identities file', async () => {
    const { text } = await recover.run(nodeWith(), fixture.ports({}, holding(buildKmsDump('alice'))));
    expect(text.join('\n')).toContain('in KMS, which the new participant must use too: key-of-encryption');
  });

  test.each([
    ['a name that Canton refuses', { newId: 'a b' }, buildIdentitiesDump('alice'), 'NameRefused'],
    ['a hint with a path', { partyHint: '../x' }, buildIdentitiesDump('alice'), 'NameRefused'],
    ['identities without a key', {}, { ...buildIdentitiesDump('alice'), keys: [] }, 'IdentitiesUnusable'],
  ])(
    'recovering a Splice validator from its keys fails and writes nothing, given %s',
    async (_, options, dump, name) => {
      const error = await captureRejection(recover.run(nodeWith(), fixture.ports(options, holding(dump))));
      expect(error).toMatchObject({ name });
      expect(dumpError(error)).not.toContain(buildIdentitiesDump('alice').authorizedStoreSnapshot);
      expect([...fixture.vault.objects.keys()]).toEqual([]);
    },
  );
});
