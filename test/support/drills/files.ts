import { DecryptCommand, GenerateDataKeyCommand, KMSClient } from '@aws-sdk/client-kms';
import { mockClient } from 'aws-sdk-client-mock';
import { createDrillKmsDecryption } from '#aws/drills/decryption.ts';
import { createKmsEncryption } from '#aws/kms/kms-envelope.ts';
import { Instant } from '#core/names.ts';
import type { CaptureOrder, Captures, Encryption } from '#core/ports.ts';
import type { Reading } from '#core/sets/positions.ts';
import { type Artifact, Captured } from '#core/sets/receipts.ts';
import { run as finishCapture } from '#lambdas/finish-capture/run.ts';
import { run as planWaves } from '#lambdas/plan-waves/run.ts';
import { run as startCapture } from '#lambdas/start-capture/run.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import { createFakeKms } from '../../fakes/aws/kms.ts';
import { buildToyRun, createToySteps, WITH_IDENTITIES } from '../sets/toy-sets.ts';
import { KEY, keys } from '../snapshots/copies.ts';
import { createSnapshotCaptures } from '../snapshots/sets.ts';
import { type DrillFixture, READING_CONTENT } from './fixture.ts';

/** A mock KMS for backups and restore tests. Set `refusal` to an error name to make decryption fail. */
export function createBackupKmsMock() {
  const client = new KMSClient({ region: 'eu-central-1' });
  const mock = mockClient(client);
  const answers = createFakeKms();
  const callKms = (operation: string, input: unknown) => {
    const { [operation]: give = () => ({}) } = answers;
    return give(input as never) as Readonly<Record<string, string>>;
  };
  const state: { refusal: string | undefined } = { refusal: undefined };
  const decodeBase64 = (text: string) => Buffer.from(text, 'base64');
  mock.on(GenerateDataKeyCommand).callsFake((input) => {
    const { KeyId, Plaintext, CiphertextBlob } = callKms('GenerateDataKey', input);
    return { KeyId, Plaintext: decodeBase64(Plaintext ?? ''), CiphertextBlob: decodeBase64(CiphertextBlob ?? '') };
  });
  mock.on(DecryptCommand).callsFake((input) => {
    if (state.refusal !== undefined) throw Object.assign(new Error('refused'), { name: state.refusal });
    const { Plaintext } = callKms('Decrypt', input);
    return { Plaintext: decodeBase64(Plaintext ?? '') };
  });
  return { state, encryption: createKmsEncryption(client, KEY), decrypt: createDrillKmsDecryption(client) };
}

/** Backs up `app`, `ledger` and `identities`. Those in `files` become encrypted files, the others RDS snapshots. */
export async function backUpWithFiles(
  { vault, here, now }: DrillFixture,
  files: Readonly<Record<string, Reading>>,
  encryption: Encryption,
): Promise<void> {
  const run = buildToyRun('2026-11-01T00:00:00Z', { reason: 'manual', ...WITH_IDENTITIES });
  const steps = createToySteps({ vault, keys, now }, run);
  const inRds = createSnapshotCaptures(vault, { app: 'instance', ledger: 'cluster' }, now, KEY);
  const references: Artifact[] = [];
  const captures: Captures = {
    ...inRds,
    finish: async (handle) => {
      const { component, prefix, network, node } = JSON.parse(handle) as CaptureOrder;
      const reading = files[component];
      if (reading === undefined) {
        const captured = await inRds.finish(handle);
        references.push(...captured.artifacts);
        return captured;
      }
      const body = async function* () {
        yield Buffer.from(JSON.stringify(reading));
      };
      const how = { content: READING_CONTENT, compress: 'gzip', encryption, context: { network, node } } as const;
      const artifacts = [await storeArtifact(vault, `${prefix}${component}.gz.sealed`, body(), how)];
      const at = Instant.parse(now().toISOString());
      return Captured.parse({ startedAt: at, endedAt: at, artifacts, reading, versions: {}, notes: {} });
    },
  };
  const ports = { ...steps.ports, captures };
  const { fence } = await steps.claim();
  for (const ticket of (await planWaves({ run, fence }, ports)).waves.flat()) {
    const { handle } = await startCapture({ ticket, components: run.components }, ports);
    await finishCapture({ ticket, handle }, ports);
  }
  await steps.seal();
  // Creates the snapshots that a real backup would have left in RDS.
  here.state.course = () => () => ({ status: 'available', percent: 100 });
  for (const artifact of references) {
    const { id, kind, source, tags } = await readSnapshotReference(vault, artifact);
    const [action, own, of] =
      kind === 'cluster'
        ? ['CreateDBClusterSnapshot', 'DBClusterSnapshotIdentifier', 'DBClusterIdentifier']
        : ['CreateDBSnapshot', 'DBSnapshotIdentifier', 'DBInstanceIdentifier'];
    await here.call(action, {
      [own]: id,
      [of]: source,
      Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })),
    });
  }
}
