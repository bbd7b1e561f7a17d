import { writeFile } from 'node:fs/promises';
import { expect, test } from '@jest/globals';
import { assessNetwork } from '#features/checks/assess.ts';
import { createNextSigningKey } from '#features/keys/rotate-signing-key.ts';
import type { Notification } from '#features/serve/alarms/alarm-board.ts';
import { createAlarmBoard } from '#features/serve/alarms/alarm-board.ts';
import { openAlarmBoard } from '#features/serve/alarms/alarm-setup.ts';
import { refreshAlarms } from '#features/serve/alarms/monitor.ts';
import { serveOnce } from '#features/serve/serve.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { createStateStore } from '#features/shared/state.ts';
import { verifySecondVault } from '#features/verify/second-vault.ts';
import { toTestAssessment } from '#test/support/alarms/assessment.ts';
import { generateKeys, runToyBackup, toyProtocol } from '#test/support/sets/toy-sets.ts';
import { BACKED_UP_AT, SET_NODE, useStatusFolder } from '#test/support/status-folder.ts';
import { storeSignerPublicKey } from '#vault/logs/trust.ts';

const folder = useStatusFolder();
const SLOT = '2026-11-01T00:00:00Z';

test('after the signing key is replaced, the off-site vault is verified with the new key at once', async () => {
  await folder.sealSet(SLOT);
  const ctx = await folder.load([SET_NODE], { more: 'secondVault: { folder: ./second }' });
  await serveOnce(ctx);
  const next = generateKeys();
  await writeFile(folder.resolve('next.pem'), next.privateKey, { mode: 0o600 });
  await createNextSigningKey(ctx, { keyFile: folder.resolve('next.pem') });
  const options = { vault: folder.openVault(), lookupProtocol: () => toyProtocol, depth: 'bytes' } as const;
  const verifyWith = async (key: string) => (await verifySecondVault(ctx, { ...options, publicKeys: [key] }))?.status;
  expect(await verifyWith(next.publicKey)).toBe('proven');
  expect(await verifyWith(generateKeys().publicKey)).toBe('violated');
});

test('an unreadable vault raises its own alarm in addition to the failed-backup alarm', async () => {
  const sent: Notification[] = [];
  const channels = [{ name: 'test', send: async (each: Notification) => void sent.push(each) }];
  const alarms = createAlarmBoard({ network: 'net', clock: { now: () => BACKED_UP_AT }, channels, warn: () => {} });
  const signal = AbortSignal.any([]);
  await alarms.raise('RUN_FAILED', 'a', '', { what: 'the vault is unreachable' }, signal);
  const found = toTestAssessment([{ id: 'restorable', subject: 'a', alarm: 'CHECK_FAILED' }]);
  const findings = found.findings.map((each) => ({ ...each, severity: 'unknown' as const }));
  const nothing = async () => {};
  const assess = async () => ({ ...found, findings });
  await refreshAlarms({ alarms, assess, pause: nothing, log: () => {}, ping: nothing }, signal);
  expect(sent.map(({ alarm }) => alarm)).toEqual(['RUN_FAILED', 'CHECK_FAILED']);
});

test('the alarms of a node or a second vault that has left the config are cleared', async () => {
  await folder.sealSet(SLOT);
  const events: ProgressEvent[] = [];
  const ctx = await folder.load([SET_NODE], { events });
  const known = createStateStore(ctx, 'alarms-toy-net.json');
  await known.write({ 'renamed/RUN_FAILED': 'down', 'toy-1/SECOND_VAULT_BEHIND': 'full' });
  await serveOnce(ctx);
  const log = events.map(({ message }) => message).join('\n');
  expect(log).toMatch(/renamed: RUN_FAILED cleared[^]*toy-1: SECOND_VAULT_BEHIND cleared/);
});

test('`serve` warns if only a dead man’s switch would hear of its alarms', async () => {
  const events: ProgressEvent[] = [];
  const ctx = await folder.load([SET_NODE], {
    events,
    more: "notify: { deadMansSwitch: { url: 'http://127.0.0.1:9/' } }",
  });
  await openAlarmBoard({ ...ctx, vault: folder.openVault() }, []);
  expect(events).toMatchObject([{ type: 'warning', message: expect.stringMatching(/withholds its ping.* Add slack/) }]);
});

test('the health check reports an unknown signing key in the vault only once it has signed a backup', async () => {
  await folder.sealSet(SLOT);
  const vault = folder.openVault();
  const keys = generateKeys();
  const ctx = await folder.load([SET_NODE]);
  const check = async () =>
    (await assessNetwork(ctx, { reach: ['config'] })).findings.filter(({ id }) => id === 'signing');
  await storeSignerPublicKey(vault, keys.signer);
  expect(await check()).toEqual([]);
  await runToyBackup({ vault, keys, now: () => BACKED_UP_AT }, 'other');
  expect(await check()).toMatchObject([{ severity: 'fail', remedy: expect.stringMatching(/who made toy-1\/2/) }]);
});

test('the health check warns of a configured consortium member that `members add` was never run for', async () => {
  await folder.sealSet(SLOT);
  const more = 'members: [{ id: bank-z, folder: ./z }, { id: bank-y, folder: ./y, enabled: false }]';
  const { findings } = await assessNetwork(await folder.load([SET_NODE], { more }), { reach: ['vault'] });
  expect(findings.filter(({ id }) => id === 'members')).toMatchObject([
    { subject: 'bank-z', severity: 'warn', remedy: 'Run `ledgerhold members add bank-z`.' },
  ]);
});
