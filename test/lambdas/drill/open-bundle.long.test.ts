import { execFile } from 'node:child_process';
import { createReadStream, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { KMSClient } from '@aws-sdk/client-kms';
import { afterAll, expect, test } from '@jest/globals';
import { createKmsEncryption } from '#aws/kms/kms-envelope.ts';
import { ComponentName, Instant } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { Captured } from '#core/sets/receipts.ts';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import { ensureStepBundleFolder } from '#lib/bundle-step.ts';
import { canton } from '#protocols/canton/canton.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import { startFaultyS3 } from '../../fakes/aws/faulty-s3.ts';
import { createFakeKms } from '../../fakes/aws/kms.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { serveAwsJson } from '../../support/aws-json.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { fillCantonNode } from '../../support/sets/canton-databases.ts';
import { buildToyRun, createToySteps, generateKeys } from '../../support/sets/toy-sets.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-open-bundle-'));
afterAll(() => rmSync(folder, { recursive: true }));

const CONTENT = 'pg_dump-custom';
const ACCOUNT = '111111111111';

async function writeParticipantDump(file: string): Promise<void> {
  const server = await startTestPostgres();
  try {
    fillCantonNode(server, 'postgres', 'participant');
    await promisify(execFile)(join(server.tools, 'pg_dump'), ['-Fc', '-f', file, server.url('postgres')]);
  } finally {
    await server.stop();
  }
}

describeWithPostgres('the bundle that opens the files of a backup', () => {
  test('the restore test’s Lambda reads a Canton participant’s dump, and detects a changed byte in it', async () => {
    const dump = join(folder, 'participant.dump');
    await writeParticipantDump(dump);
    await using kms = await serveAwsJson(createFakeKms());
    const s3 = await startFaultyS3();
    const credentials = { accessKeyId: 'key', secretAccessKey: 'secret' };
    const client = new KMSClient({ region: 'eu-central-1', endpoint: kms.origin, credentials });
    const vault = new MemoryVault();
    const now = () => new Date('2026-11-01T00:00:00Z');
    const participant = { component: ComponentName.parse('participant'), role: 'participant' };
    const run = buildToyRun('2026-11-01T00:00:00Z', { protocol: 'canton', components: [participant] });
    const steps = createToySteps({ vault, keys: generateKeys(), protocol: canton, now }, run);
    steps.ports.captures = {
      ...steps.ports.captures,
      finish: async (handle) => {
        const { prefix, network, node } = JSON.parse(handle) as CaptureOrder;
        const { facts } = await summarizeDump(CONTENT, createReadStream(dump), canton.positions.queries);
        const how = { content: CONTENT, compress: 'zstd', context: { network, node } } as const;
        const encryption = createKmsEncryption(client, 'envelope');
        const artifact = await storeArtifact(vault, `${prefix}participant.dump.kms`, createReadStream(dump), {
          ...how,
          encryption,
        });
        const at = Instant.parse(now().toISOString());
        const reading = canton.positions.read('participant', facts);
        return Captured.parse({ startedAt: at, endedAt: at, artifacts: [artifact], reading, versions: {}, notes: {} });
      },
    };
    try {
      await steps.claim();
      await steps.capture();
      await steps.seal();
      const file = pathToFileURL(join(ensureStepBundleFolder('drill-open', folder), 'index.mjs')).href;
      const open = async () => {
        for (const [key, body] of vault.objects)
          s3.memory.objects.set(`acme/${key}`, { body: Buffer.from(body), metadata: {}, modified: now() });
        const event = JSON.stringify({ node: 'toy-1', seq: 1, component: 'participant' });
        const code = `const { handler } = await import(${JSON.stringify(file)}); console.log(JSON.stringify(await handler(${event})));`;
        const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', code], {
          cwd: folder,
          env: {
            AWS_REGION: 'eu-central-1',
            AWS_ACCESS_KEY_ID: 'key',
            AWS_SECRET_ACCESS_KEY: 'secret',
            AWS_ENDPOINT_URL: kms.origin,
            AWS_ENDPOINT_URL_S3: s3.endpoint,
            AWS_EC2_METADATA_DISABLED: 'true',
            VAULT_BUCKET: 'bucket',
            VAULT_PREFIX: 'acme',
            VAULT_ACCOUNT: ACCOUNT,
            ENVELOPE_KEY: 'envelope',
          },
        });
        return JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
      };
      expect(await open()).toMatchObject({ outcome: 'passed' });
      const [key = '', body = Buffer.of()] = [...vault.objects].find(([name]) => name.endsWith('.dump.kms')) ?? [];
      vault.objects.set(
        key,
        body.map((byte, n) => (n === body.length - 100 ? byte ^ 1 : byte)),
      );
      expect(await open()).toMatchObject({ outcome: 'failed' });
    } finally {
      client.destroy();
      await s3.stop();
    }
  });
});
