import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import type { Manifest } from '#core/sets/manifest.ts';
import { RecoverJson } from '#protocols/canton/splice/disaster/json.ts';
import { recover } from '#protocols/canton/splice/disaster/recover.ts';
import { SpliceNode } from '#protocols/canton/splice/schema.ts';
import type { DumpCommandPorts } from '#protocols/contracts/ledger-command.ts';
import { type CommandFixture, createCommandFixture } from '#test/support/command-fixture.ts';
import { buildIdentitiesDump } from '#test/support/sets/identities.ts';
import { createOwnerKey } from '#test/support/sets/owner-keys.ts';
import { ParticipantLedger, TEMPLATE, toId } from '#test/support/sets/participant-ledger.ts';

const NOW = new Date('2026-12-30T12:00:00Z');
const IDENTITIES = buildIdentitiesDump('alice');
const UID = IDENTITIES.id.replace(/^PAR::/, '');
const WALLET = UID.replace('alice', 'wallet');
const KEY = createOwnerKey();
const CUSTOMER = `customer::${KEY.fingerprint}`;
const SHARED = toId('shared', 'shop');

const NODE = SpliceNode.parse({
  name: 'validator-1',
  protocol: 'splice',
  identities: {
    url: 'http://wallet.localhost/api/validator',
    auth: { unsafe: { user: 'administrator', audience: 'https://canton.network.global' } },
  },
  components: { participant: { postgres: { url: { env: 'DB' } } } },
  deployment: { compose: { dir: '/opt/splice' } },
});

let fixture: CommandFixture;
beforeAll(async () => {
  fixture = await createCommandFixture('splice');
});
beforeEach(() => fixture.clear());
afterAll(async () => fixture[Symbol.asyncDispose]());

function createCoinsOnly(uid = UID): ParticipantLedger {
  const ledger = new ParticipantLedger(NOW, uid).host(WALLET);
  ledger.rows.par_dars.length = 0;
  ledger.create({ signatories: [WALLET, toId('DSO', 'dso')] });
  ledger.create({ signatories: [WALLET], template: 'splice-wallet:Splice.Wallet.Install:WalletAppInstall' });
  return ledger;
}

function createExchange(): ParticipantLedger {
  const ledger = createCoinsOnly().host(CUSTOMER, { keys: [KEY.encoded] });
  ledger.host(SHARED, { hosts: [UID, toId('shop', 'shop')] });
  ledger.create({ signatories: [WALLET, CUSTOMER] });
  ledger.create({ signatories: [CUSTOMER] });
  ledger.rows.par_dars.push(['1', 'tokens', '1.0.0', Buffer.of(1)], ['2', 'splice-amulet', '0.1.0', Buffer.of(2)]);
  ledger.rows.par_dars.push(['3', 'splice-test-token-v1', '1.0.0', Buffer.of(3)]);
  return ledger;
}

async function* stream(content: ParticipantLedger | string = ''): AsyncGenerator<Buffer> {
  if (typeof content !== 'string') content.commit();
  yield Buffer.from(typeof content === 'string' ? content : content.toSql());
}

async function run(live?: ParticipantLedger, dumped?: ParticipantLedger, options: DumpCommandPorts['options'] = {}) {
  const set = { node: 'validator-1', seq: 12, facts: {}, components: [] } as unknown as Manifest;
  const ports = fixture.ports(
    { partyHint: 'acme', ...options },
    {
      findNewestSet: async () => set,
      openComponent: async () => ({ set, bytes: stream(JSON.stringify(IDENTITIES)) }),
      streamDatabaseSql: () => stream(live),
      streamDumpSql: () => stream(dumped),
    },
  );
  const { data, text } = await recover.run(NODE, ports);
  const result = RecoverJson.parse(data);
  return { ...result, text: text.join('\n'), lines: result.steps.flatMap(({ lines }) => lines) };
}

test('`splice recover` counts what it would leave behind, without the coins', async () => {
  const { leftBehind, text } = await run(createExchange());

  expect(leftBehind).toMatchObject({
    source: 'database',
    contracts: [{ template: TEMPLATE, count: 2 }],
    externalParties: [CUSTOMER],
    sharedParties: [SHARED],
    dars: ['tokens', 'splice-test-token-v1'],
  });
  expect(text).toContain(
    `leave behind:\n  - 2 contracts of ${TEMPLATE}\n  - 1 external party: customer\n  - 2 DARs: tokens`,
  );
});

test('its steps export before the new node starts, and then import, compare, and create the users', async () => {
  const order = [
    /stop validator participant/,
    /canton export --node validator-1 --from database --to export/,
    /start\.sh .* -i /,
    /stop validator\)/,
    /prepare-import export .*--scan SCAN_URL --to import$/,
    /--signatures .* --to import-signed/,
    /cd import-signed && canton run import\.canton/,
    /canton commitments/,
    /start validator/,
    /restore users --export export/,
    /ledgerhold backup/,
  ];
  const { lines } = await run(createExchange());

  const listed = lines.filter((line) => order.some((pattern) => pattern.test(line)));
  expect(listed).toEqual(order.map((pattern) => expect.stringMatching(pattern)));
});

test('if the database is another participant’s, it reads the backup, and the export does too', async () => {
  const { leftBehind, lines } = await run(createCoinsOnly(toId('heir')), createExchange(), { identity: 'my key' });

  expect(leftBehind).toMatchObject({ source: 'validator-1/12', externalParties: [CUSTOMER] });
  expect(lines).toContain("ledgerhold canton export --node validator-1 --set validator-1/12 --identity 'my key'");
});

test('a validator with only coins gets no step of an export', async () => {
  const { text } = await run(createCoinsOnly());

  expect(text).toContain('the steps need no export');
  expect(text).not.toMatch(/canton export|export it/);
});

test.each([
  ['nothing can be read', undefined, {}],
  ['the summary is skipped', createCoinsOnly(), { skipSummary: true }],
])('if %s, it does not say that nothing is left', async (_, live, options) => {
  const { leftBehind, text, steps } = await run(live, undefined, options);

  expect(leftBehind).toBeNull();
  expect(text).toContain('Which of these it has is not known');
  expect(steps[0]?.title).toMatch(/export it now/);
});
