import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, DeleteObjectCommand, PutBucketPolicyCommand, PutObjectCommand } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import type { HistoryFixture } from '#test/support/chain/toy-history.ts';
import { runCli } from '#test/support/cli/cli.ts';
import {
  createVersitygwAccount,
  findVersitygw,
  startVersitygw,
  type Versitygw,
} from '#test/support/emulators/versitygw.ts';
import { copyMemberFiles, createThreeRunHistory, forkHistory } from '#test/support/members/copy.ts';

const binary = findVersitygw();

if (binary === undefined) {
  describe.skip('a member’s bucket on versitygw (not in the cache nor on PATH: run scripts/install-versitygw.sh)', () => {
    test('verifying a member’s bucket is not tested here, since the S3 server versitygw is not installed', () => {});
  });
} else {
  describe('a member’s bucket on versitygw', () => {
    let server: Versitygw;
    let fixture: HistoryFixture;
    let cwd: string;
    const members: Record<string, Awaited<ReturnType<typeof createVersitygwAccount>>> = {};

    beforeAll(async () => {
      server = await startVersitygw(binary);
      fixture = await createThreeRunHistory();
      cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-member-'));
      await writeFile(join(cwd, 'public-key.pem'), fixture.keys.publicKey);
      for (const [id, from] of [
        ['bank-a', fixture.vault],
        ['bank-b', await forkHistory(fixture)],
      ] as const) {
        const account = await createVersitygwAccount(server, id);
        members[id] = account;
        const client = createS3Client({ ...server, credentials: account });
        await client.send(new CreateBucketCommand({ Bucket: id }));
        await copyMemberFiles(from, createS3Vault({ client, bucket: id, prefix: prefixOf(id) }));
        client.destroy();
      }
    });
    afterAll(async () => {
      await server.stop();
      await rm(cwd, { recursive: true });
    });

    const prefixOf = (id: string) => `ledgerhold/acme/${id}/`;
    const urlOf = (id: string) =>
      `s3://${id}/${prefixOf(id)}?region=${server.region}&endpoint=${encodeURIComponent(server.endpoint)}`;

    /** With one member's credentials and no others. */
    async function verify(id: string, ...args: string[]) {
      const before = { ...process.env };
      Object.assign(process.env, {
        AWS_ACCESS_KEY_ID: members[id]?.accessKeyId,
        AWS_SECRET_ACCESS_KEY: members[id]?.secretAccessKey,
      });
      try {
        return await runCli(
          [
            'verify',
            '--vault',
            urlOf(id),
            '--public-key',
            'public-key.pem',
            '--remember',
            `${id}.json`,
            ...args,
            '--json',
          ],
          { cwd, now: () => new Date('2026-11-01T12:00:00Z') },
        );
      } finally {
        process.env = before;
      }
    }

    test('a consortium member verifies its bucket with its own credentials, and with nobody else’s', async () => {
      const own = await verify('bank-a');
      expect(own.exit).toBe(0);
      expect(own.json()).toMatchObject({ code: 'PROVEN', remembered: { written: true }, heads: [{ seq: 3 }] });
      const foreign = await verify('bank-a', '--compare', urlOf('bank-b'));
      expect(foreign.exit).toBe(4);
      expect(foreign.json()).toMatchObject({ error: { name: 'VaultUnavailable' } });
    });

    test('`verify --compare` detects that two consortium members’ backups have diverged', async () => {
      expect((await verify('bank-b')).exit).toBe(0);
      const byFile = await verify('bank-a', '--quick', '--compare', 'bank-b.json');
      expect(byFile.exit).toBe(1);
      await readableBy('bank-b', 'bank-a', 'chain/consortium/manifests/');
      const byUrl = await verify('bank-a', '--quick', '--compare', urlOf('bank-b'));
      for (const { json } of [byFile, byUrl]) expect(json()).toMatchObject({ findings: [{ code: 'HISTORY_FORKED' }] });
    });

    test('a member’s bucket fails verification if an object is removed, changed or rolled back', async () => {
      await verify('bank-a');
      const client = createS3Client({ ...server, ...(members['bank-a'] && { credentials: members['bank-a'] }) });
      const vault = createS3Vault({ client, bucket: 'bank-a', prefix: prefixOf('bank-a') });
      const at = (key: string) => ({ Bucket: 'bank-a', Key: prefixOf('bank-a') + key });
      const damage = async (key: string, change: (bytes: Uint8Array) => Uint8Array | undefined, code: string) => {
        const bytes = (await vault.get(key)) ?? new Uint8Array();
        const Body = change(bytes);
        await client.send(
          Body === undefined ? new DeleteObjectCommand(at(key)) : new PutObjectCommand({ ...at(key), Body }),
        );
        const found = await verify('bank-a');
        expect([found.exit, JSON.stringify(found.json())]).toEqual([1, expect.stringContaining(`"${code}"`)]);
        await client.send(new PutObjectCommand({ ...at(key), Body: bytes }));
      };
      const file = 'chain/consortium/one-block-0-3.rlp';
      await damage(file, () => undefined, 'ARTIFACT_MISSING');
      await damage(file, (bytes) => bytes.map((byte, n) => (n === 9 ? byte ^ 1 : byte)), 'BYTES_CHANGED');
      await damage('chain/consortium/manifests/00000003.json', () => undefined, 'HISTORY_ROLLED_BACK');
      expect((await verify('bank-a')).exit).toBe(0);
      client.destroy();
    });

    /** Listed are names only; read are the objects under `prefix`. The owner must be named, too, on this server. */
    async function readableBy(id: string, reader: string, prefix: string) {
      const client = createS3Client({ ...server, ...(members[id] && { credentials: members[id] }) });
      const bucket = `arn:aws:s3:::${id}`;
      const allow = (who: string, Action: string, Resource: string | string[]) => ({
        Effect: 'Allow',
        Principal: { AWS: [who] },
        Action,
        Resource,
      });
      const Policy = JSON.stringify({
        Version: '2012-10-17',
        Statement: [
          allow(id, 's3:*', [bucket, `${bucket}/*`]),
          allow(reader, 's3:ListBucket', bucket),
          allow(reader, 's3:GetObject', `${bucket}/${prefixOf(id)}${prefix}*`),
        ],
      });
      await client.send(new PutBucketPolicyCommand({ Bucket: id, Policy }));
      client.destroy();
    }
  });
}
