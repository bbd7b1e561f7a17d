import { createHash } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import { putSigned } from '#vault/logs/documents.ts';
import { BANK_A, createApiFixture, OPERATOR, STRANGER } from '../../support/members/api-fixture.ts';
import { sharedToySigner, ToyHistory } from '../../support/members/toy-deliveries.ts';

const sha256 = (bytes: Uint8Array | string) => createHash('sha256').update(bytes).digest('hex');

describe('the operator’s access to a chain’s backups', () => {
  const listing = '/nodes/consortium/history';
  const download = (seq: number | string, key: string) =>
    `${listing}/download?seq=${seq}&key=${encodeURIComponent(key)}`;
  const sealed = async () => {
    const fixture = createApiFixture();
    const history = new ToyHistory(fixture.vault);
    await history.seal(Buffer.from('blocks'), Buffer.from('more'));
    await history.seal(Buffer.from('newer'));
    await new ToyHistory(fixture.vault, undefined, 'another').seal(Buffer.from('of another'));
    return fixture;
  };

  test('the members’ API gives the chain’s operator and a member the same list of chain backups', async () => {
    const fixture = await sealed();
    const all = (await fixture.call(OPERATOR, 'GET', listing)).json;
    expect(all).toEqual((await fixture.call(BANK_A, 'GET', '/members/bank-a/history?node=consortium')).json);
    const { json } = await fixture.call(OPERATOR, 'GET', `${listing}?after=1`);
    expect(json).toMatchObject({ manifests: [{ seq: 2 }], next: null });
    expect((await fixture.call(OPERATOR, 'GET', '/nodes/another/history')).json.manifests).toHaveLength(1);
    expect((await createApiFixture().call(OPERATOR, 'GET', listing)).json).toEqual({
      node: 'consortium',
      manifests: [],
      next: null,
    });
    expect(await fixture.call(OPERATOR, 'GET', '/nodes/third/history')).toMatchObject({
      status: 404,
      json: { error: { name: 'NoSuchNode' } },
    });
  });

  test('the API returns a download URL, size and SHA-256 for each file of a chain backup', async () => {
    const fixture = await sealed();
    const { json } = await fixture.call(OPERATOR, 'GET', listing);
    const { key, size, sha256: digest } = json.manifests[0].files[1];
    expect(await fixture.call(OPERATOR, 'GET', download(1, key))).toEqual({
      status: 200,
      json: {
        key,
        size,
        sha256: digest,
        url: `https://vault.invalid/${key}?for=900`,
        expiresAt: '2026-11-01T00:15:00.000Z',
      },
    });
    const keys = [...fixture.vault.objects.keys()].filter((each) => each.startsWith('chain/consortium/'));
    const asked = keys.flatMap((each) => [1, 2].map((seq) => fixture.call(OPERATOR, 'GET', download(seq, each))));
    const found = (await Promise.all(asked)).filter(({ status }) => status === 200);
    // Each of them once: under the manifest that lists it.
    expect(found.map((each) => each.json)).toMatchObject(
      keys.map((each) => {
        const bytes = fixture.vault.objects.get(each) ?? Buffer.from('');
        return { key: each, size: bytes.length, sha256: sha256(bytes) };
      }),
    );
  });

  test.each([
    ['of another chain', 'chain/another/slot-1-block-0-0.rlp'],
    ['of another manifest', 'chain/consortium/slot-2-block-2-2.rlp'],
    ['that no manifest lists', 'chain/consortium/slot-1-block-9-9.rlp'],
    ['of a database backup', 'sets/validator-1/runs/slot-1/1/participant'],
    ['of a database backup by path traversal', 'chain/consortium/../../sets/validator-1/manifests/00000001.json'],
    ['of a member', 'members/bank-a/00000001.json'],
    ['of the public keys', 'keys/a.pem'],
    ['of the whole vault', '../acme-2/chain/consortium/slot-1-block-0-0.rlp'],
    ['of the chain’s folder', 'chain/consortium/'],
    ['with an invalid name', '\0'],
  ])('the members’ API answers 404 to a download request for a file %s', async (_what, key) => {
    const fixture = await sealed();
    for (const path of ['sets/validator-1/runs/slot-1/1/participant', 'keys/a.pem', 'chain/consortium/x-block-9-9.rlp'])
      fixture.vault.objects.set(path, Buffer.from('private'));
    const { status, json } = await fixture.call(OPERATOR, 'GET', download(1, key));
    expect({ status, name: json.error.name }).toEqual({ status: 404, name: 'NoSuchFile' });
    expect(fixture.failures).toEqual([]);
  });

  test('the API offers no download of a file outside the chain’s folder, even if a manifest lists it', async () => {
    const fixture = await sealed();
    const key = 'chain/consortium/manifests/00000003.json';
    const second = Buffer.from(fixture.vault.objects.get('chain/consortium/manifests/00000002.json') ?? '');
    const manifest = JSON.parse(second.toString());
    const cited = { key: 'sets/validator-1/runs/slot-1/1/receipts/participant.end.json', sha256: sha256('private') };
    fixture.vault.objects.set(cited.key, Buffer.from('private'));
    const forged = { ...manifest, seq: 3, agreement: cited, records: [cited] };
    await putSigned(fixture.vault, sharedToySigner, key, forged);
    expect(await fixture.call(OPERATOR, 'GET', download(3, key))).toMatchObject({ status: 200 });
    expect(await fixture.call(OPERATOR, 'GET', download(3, cited.key))).toMatchObject({ status: 404 });
  });

  test('a file that differs from the manifest gets no download URL, and the reason is logged', async () => {
    for (const spoil of [
      { key: 'chain/consortium/slot-1-block-0-0.rlp', bytes: undefined },
      { key: 'chain/consortium/slot-1-block-0-0.rlp', bytes: Buffer.from('longer than it was') },
      { key: 'chain/consortium/records/slot-1-block-0-0.rlp.json', bytes: Buffer.from('{}') },
      { key: 'chain/consortium/runs/slot-1/1/agreement.json', bytes: Buffer.from('{}') },
      { key: 'chain/consortium/manifests/00000001.json', bytes: Buffer.from('{}') },
    ]) {
      const fixture = await sealed();
      if (spoil.bytes === undefined) fixture.vault.objects.delete(spoil.key);
      else fixture.vault.objects.set(spoil.key, spoil.bytes);
      const { status, json } = await fixture.call(OPERATOR, 'GET', download(1, spoil.key));
      expect({ status, name: json.error?.name }).toEqual({ status: 500, name: 'NotAnswered' });
      expect(fixture.failures).toHaveLength(1);
    }
  });

  test.each([download(1, ''), download(0, 'a'), download('x', 'a'), `${listing}/download?key=a`, `${listing}?node=a`])(
    'the malformed request %s is rejected with HTTP 400',
    async (url) => {
      const { status, json } = await (await sealed()).call(OPERATOR, 'GET', url);
      expect({ status, name: json.error.name }).toEqual({ status: 400, name: 'RequestInvalid' });
    },
  );

  test.each([listing, download(1, 'chain/consortium/slot-1-block-0-0.rlp')])(
    'the operator’s list of chain backups is denied to members, outsiders and unsigned requests: %s',
    async (url) => {
      const fixture = await sealed();
      for (const who of [BANK_A, STRANGER, undefined]) {
        const { status, json } = await fixture.call(who, 'GET', url);
        expect({ status, name: json.error.name }).toEqual({
          status: 403,
          name: who === undefined ? 'CallerUnknown' : 'OperatorOnly',
        });
      }
    },
  );
});
