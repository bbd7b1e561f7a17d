import { S3Client } from '@aws-sdk/client-s3';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createS3MultipartCopier } from '#aws/s3/large-copy.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import type { LogFields } from '#core/ports.ts';
import { parseStepOutput } from '#core/step.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { copyVault } from '#lambdas/copy-vault/contract.ts';
import { run } from '#lambdas/copy-vault/run.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { type FaultyS3, startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { type Operation, OWNER, type S3Request } from '../../fakes/aws/s3-memory.ts';
import { generateKeys, runToyBackup, toyProtocol } from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const day = (n: number): Date => new Date(Date.UTC(2026, 10, n));

let s3: FaultyS3;
let client: S3Client;
beforeEach(async () => {
  s3 = await startFaultyS3();
  const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
  // Whoever is killed tries nothing again.
  const common = { region: 'eu-central-1', credentials, forcePathStyle: true, maxAttempts: 1 };
  client = new S3Client({ ...common, endpoint: s3.endpoint });
});
afterEach(async () => {
  client.destroy();
  await s3.stop();
});

/** Both vaults over HTTP, in one fake; artifacts are large, so that both ways are gone. */
function fixture() {
  const at = { client, bucket: 'bucket', account: OWNER };
  const from = { ...at, prefix: 'first' };
  const to = { ...at, prefix: 'second', partSize: () => 16 };
  const vault = createS3Vault(from);
  const second = createS3Vault({ ...at, prefix: 'second' });
  const large = createS3MultipartCopier(from, to, 64);
  const notes: [string, LogFields][] = [];
  const journal = { note: (what: string, about: LogFields) => void notes.push([what, about]), failure: () => {} };
  const clock = { ticks: 0, now: () => new Date(day(9).getTime() + clock.ticks++ * 1000) };
  const turn = async (milliseconds = 3_600_000) =>
    parseStepOutput(
      copyVault,
      await run(
        { startedAt: clock.now().toISOString() },
        { vault, second, large, clock, journal, timeBudgetMs: milliseconds },
      ),
    );
  return { vault, second, turn, notes };
}

const backUp = async (vault: Vault, ...days: number[]) => {
  for (const n of days) await runToyBackup({ vault, keys, now: () => day(n) }, toSlot(day(n)));
};

const proof = (vault: Vault) =>
  verifyVault({ vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol, depth: 'bytes' });

const READS: readonly Operation[] = ['GetObject', 'HeadObject', 'ListObjectsV2'];
const changes = ({ operation }: S3Request): boolean => !READS.includes(operation);

/** All objects under a prefix, as text. */
const under = (prefix: string) =>
  Object.fromEntries(
    [...s3.memory.objects].flatMap(([key, { body }]) =>
      key.startsWith(`${prefix}/`) ? [[key.slice(prefix.length), body.toString('base64')]] : [],
    ),
  );

describe('one run of the vault copy', () => {
  test('with enough time, one run copies everything to the second vault, which verifies offline', async () => {
    const { vault, second, turn, notes } = fixture();
    await backUp(vault, 1, 2);
    const originals = under('first');
    const first = await turn();
    expect(under('second')).toEqual(originals);
    expect(first).toMatchObject({ done: true, objects: Object.keys(originals).length });
    expect(first.bytes).toBe(Object.values(originals).reduce((sum, b) => sum + Buffer.from(b, 'base64').length, 0));
    const { done, objects, bytes } = first;
    expect(notes).toEqual([['copied', { done, objects, bytes }]]);
    expect((await proof(second)).status).toBe('proven');
    expect(s3.log.filter(({ operation }) => operation === 'UploadPartCopy').length).toBeGreaterThan(0);
    expect(await turn()).toMatchObject({ done: true, objects: 0, bytes: 0, snapshots: [] });
  });

  test('at its time limit, the off-site copy finishes the current files and leaves the rest to later runs', async () => {
    const { vault, second, turn } = fixture();
    await backUp(vault, 1);
    const all = Object.keys(under('first')).length;
    const turns = [];
    do turns.push(await turn(1));
    while (turns.at(-1)?.done === false && turns.length <= all + 1);
    expect(turns.reduce((sum, { objects }) => sum + objects, 0)).toBe(all);
    expect(turns.length).toBeGreaterThan(3);
    expect(turns.map(({ done }) => done)).toEqual([...Array(turns.length - 1).fill(false), true]);
    expect((await proof(second)).status).toBe('proven');
  });

  test('a killed off-site copy leaves only complete backups, and the next run finishes it', async () => {
    const { vault, second, turn } = fixture();
    await backUp(vault, 1);
    s3.log.length = 0;
    await turn();
    // The last write only records the progress in the first vault, and its failure fails no copy.
    const calls = s3.log.filter(changes).length - 1;
    const whole = under('second');
    expect(calls).toBeGreaterThan(15);
    for (let lives = 0; lives < calls; lives += 1) {
      for (const key of [...s3.memory.objects.keys()]) if (key.startsWith('second/')) s3.memory.objects.delete(key);
      let left = lives;
      s3.onRequest = (request) => {
        if (changes(request)) left -= 1;
        if (left < 0) throw new Error('killed');
      };
      await expect(turn()).rejects.toThrow();
      s3.onRequest = () => {};
      expect((await proof(second)).sets.filter(({ status }) => status !== 'proven')).toEqual([]);
      expect(await turn()).toMatchObject({ done: true });
      expect(under('second')).toEqual(whole);
    }
  });

  test('the off-site copy skips damaged files, and fails until they are repaired', async () => {
    const { vault, second, turn } = fixture();
    await backUp(vault, 1);
    const [key = ''] = [...s3.memory.objects.keys()].filter((each) => each.endsWith('/app.bin'));
    const sound = s3.memory.objects.get(key);
    if (sound === undefined) throw new Error('no artifact');
    s3.memory.objects.set(key, { ...sound, body: Buffer.from(sound.body).fill(0, 0, 1) });
    for (let times = 0; times < 2; times += 1) await expect(turn()).rejects.toMatchObject({ name: 'CopyRefused' });
    expect(await second.stat(key.slice('first/'.length))).toBeUndefined();
    s3.memory.objects.set(key, sound);
    expect(await turn()).toMatchObject({ done: true, objects: 1 });
    expect((await proof(second)).status).toBe('proven');
  });

  test('the off-site copy fails and writes nothing if the off-site vault holds another vault’s backups', async () => {
    const { vault, second, turn } = fixture();
    await backUp(vault, 1);
    await runToyBackup({ vault: second, keys: generateKeys(), now: () => day(1) }, toSlot(day(1)));
    const before = under('second');
    await expect(turn()).rejects.toMatchObject({ name: 'VaultOutdated' });
    expect(under('second')).toEqual(before);
  });
});
