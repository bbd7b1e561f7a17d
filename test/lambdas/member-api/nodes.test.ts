import { describe, expect, test } from '@jest/globals';
import { StoredSettings } from '#core/chain/settings.ts';
import { Fence, NodeName, Slot } from '#core/names.ts';
import { getAgreementKey, getSettingsKey } from '#vault/layout/layout.ts';
import { putDocumentIfAbsent } from '#vault/logs/documents.ts';
import { HISTORY } from '#vault/logs/manifest-log.ts';
import { claimSlotLease } from '#vault/records/leases.ts';
import { BANK_A, createApiFixture, OPERATOR, STRANGER } from '../../support/members/api-fixture.ts';
import { ToyHistory } from '../../support/members/toy-deliveries.ts';

const URL = '/nodes/consortium/backup';

describe('the backup of a chain', () => {
  test('each API change to a chain’s backup settings creates a new version', async () => {
    const fixture = createApiFixture();
    const initial = (await fixture.call(OPERATOR, 'GET', URL)).json;
    expect(initial).toEqual({
      node: 'consortium',
      enabled: false,
      timesADay: 4,
      version: 0,
      at: null,
      by: null,
      inProgress: null,
    });
    const patched = await fixture.call(OPERATOR, 'PATCH', URL, { enabled: true });
    expect(patched).toMatchObject({ status: 200, json: { enabled: true, timesADay: 4, version: 1 } });
    const put = await fixture.call(OPERATOR, 'PUT', URL, { enabled: true, timesADay: 2 });
    expect(put.json).toMatchObject({
      enabled: true,
      timesADay: 2,
      version: 2,
      by: expect.stringMatching(/^arn:aws:sts/),
    });
    expect((await fixture.call(OPERATOR, 'PUT', URL, { enabled: true, timesADay: 2 })).json).toEqual(put.json);
    expect(await fixture.call(OPERATOR, 'GET', URL)).toEqual(put);
  });

  test('two concurrent changes to a chain’s settings are both applied', async () => {
    const fixture = createApiFixture();
    await Promise.all([{ enabled: true }, { timesADay: 3 }].map((body) => fixture.call(OPERATOR, 'PATCH', URL, body)));
    expect((await fixture.call(OPERATOR, 'GET', URL)).json).toMatchObject({ enabled: true, timesADay: 3, version: 2 });
  });

  test.each([
    ['PUT', { enabled: true }],
    ['PUT', { enabled: true, timesADay: 5 }],
    ['PUT', { enabled: true, timesADay: '2' }],
    ['PATCH', {}],
    ['PATCH', { timesADay: 0 }],
    ['PATCH', { enabled: true, every: 60 }],
  ])('the API rejects an invalid %s of a chain’s backup settings with HTTP 400: %j', async (method, body) => {
    const fixture = createApiFixture();
    expect((await fixture.call(OPERATOR, method, URL, body)).status).toBe(400);
    expect(fixture.vault.objects.size).toBe(0);
  });

  test.each(['GET', 'PUT', 'PATCH'])('only the operator may %s a chain’s backup settings', async (method) => {
    const fixture = createApiFixture();
    for (const [who, name] of [
      [BANK_A, 'OperatorOnly'],
      [STRANGER, 'OperatorOnly'],
      [undefined, 'CallerUnknown'],
    ] as const) {
      const { status, json } = await fixture.call(who, method, URL, { enabled: true, timesADay: 1 });
      expect({ status, name: json.error.name }).toEqual({ status: 403, name });
    }
    expect(fixture.vault.objects.size).toBe(0);
  });

  test.each(['another', '__proto__', '..%2fmembers', 'CONSORTIUM'])(
    'the API answers 404 to a change of backup settings for the unknown chain %s',
    async (node) => {
      const fixture = createApiFixture();
      const { status, json } = await fixture.call(OPERATOR, 'PUT', `/nodes/${node}/backup`, {
        enabled: true,
        timesADay: 1,
      });
      expect({ status, name: json.error.name }).toEqual({ status: 404, name: 'NoSuchNode' });
      expect(fixture.vault.objects.size).toBe(0);
    },
  );

  test('the API answers 500 if an old version of a chain’s backup settings was altered in the vault', async () => {
    const fixture = createApiFixture();
    await fixture.call(OPERATOR, 'PATCH', URL, { enabled: true });
    await fixture.call(OPERATOR, 'PATCH', URL, { timesADay: 1 });
    const first = StoredSettings.parse(
      JSON.parse(String(Buffer.from(fixture.vault.objects.get(getSettingsKey('consortium', 1)) ?? []))),
    );
    fixture.vault.objects.delete(getSettingsKey('consortium', 1));
    await putDocumentIfAbsent(fixture.vault, getSettingsKey('consortium', 1), { ...first, enabled: false });
    expect((await fixture.call(OPERATOR, 'GET', URL)).status).toBe(500);
  });

  test('the API reports a chain backup’s scheduled time, current step and newest finished file', async () => {
    const fixture = createApiFixture();
    const { vault } = fixture;
    const clock = { now: () => new Date() };
    const slot = Slot.parse('slot-1');
    await claimSlotLease({ vault, clock, isHolderGone: () => false }, HISTORY, 'a test', {
      node: NodeName.parse('consortium'),
      slot,
    });
    const call = async (seconds = 0) => {
      fixture.setClock(new Date(Date.now() + seconds * 1000));
      return (await fixture.call(OPERATOR, 'GET', URL)).json.inProgress;
    };
    expect(await call()).toEqual({
      run: 'slot-1',
      since: vault.modifiedAt.toISOString(),
      step: 'agreeing on the end',
      file: null,
    });
    // What a run leaves before its manifest: the agreement, a file and its record.
    await new ToyHistory(vault).seal(Buffer.from('blocks'));
    expect(vault.objects.has(getAgreementKey({ node: 'consortium', slot, fence: Fence.parse(1) }))).toBe(true);
    expect(await call()).toMatchObject({ step: 'exporting files, or sealing them', file: 'slot-1-block-0-0.rlp' });
    expect(await call(3600)).toBeNull();
  });
});
