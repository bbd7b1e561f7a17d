import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ECSClient } from '@aws-sdk/client-ecs';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { combineCaptureTrackers, createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { type DeployedSource } from '#aws/sets/deployed-source.ts';
import { createFinishedCaptureTracker, createLambdaSource, type StoreBytes } from '#aws/sets/lambda-captures.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import { CaptureSources } from '#core/aws/capture-sources.ts';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { ComponentName, Fence, Instant, NetworkName, NodeName, Slot } from '#core/names.ts';
import type { CaptureOrder, Encryption } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { createCaptureSourceByKind } from '#lambdas/start-capture/sources.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createFakeSecretsManager } from '../../fakes/aws/secrets-manager.ts';

let folder: string;
let vault: Vault;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-lambda-captures-'));
  vault = createFolderVault(folder);
});
afterEach(() => rmSync(folder, { recursive: true }));

const SENTINEL = 'a key that nobody may see';
const at = Instant.parse('2026-01-01T00:00:00.000Z');
const order = (component: string): CaptureOrder => ({
  network: NetworkName.parse('acme'),
  node: NodeName.parse('validator-1'),
  slot: Slot.parse('2026-01-01T00:00:00Z'),
  fence: Fence.parse(1),
  component: ComponentName.parse(component),
  role: component,
  prefix: 'sets/validator-1/runs/2026-01-01T00:00:00Z/1/',
  protocol: 'splice',
  predecessors: [],
});

/** Turns every byte over, and remembers what it was bound to. */
const bound: unknown[] = [];
const encryption: Encryption = {
  encoding: 'kms-envelope-v1',
  filter: (context) => {
    bound.push(context);
    return async function* (source) {
      for await (const bytes of source) yield bytes.map((byte) => ~byte);
    };
  },
};

const take = async (store: StoreBytes) => {
  const artifact = await store(Buffer.from(SENTINEL), { content: 'splice-identities-json' });
  return { startedAt: at, endedAt: at, artifacts: [artifact], versions: {}, notes: { class: 'plaintext' } };
};
const trackers = { identities: createFinishedCaptureTracker() };
const captures = () => {
  const sources: Record<string, DeployedSource> = {
    identities: createLambdaSource(
      { kind: 'identities', at: 'https://validator.example.com', take },
      { vault, encryption },
    ),
    participant: { kind: 'postgres', at: 'postgres://db/participant' },
  };
  return createCaptureDispatcher({ trackers, findSource: (_, component) => sources[component] });
};

describe('backing up a component in a Lambda', () => {
  test('a backup step that runs inside a Lambda reports that it is finished on the first poll', async () => {
    const handle = await captures().start(order('identities'));
    const later = combineCaptureTrackers(trackers);
    expect(await later.poll(handle, 0)).toEqual({ ended: true, progress: { bytes: SENTINEL.length } });
    const { artifacts, notes } = await later.finish(handle);
    expect(notes).toEqual({ class: 'plaintext' });
    expect(artifacts).toMatchObject([
      { encodings: ['gzip', 'kms-envelope-v1'], content: 'splice-identities-json', plain: { size: SENTINEL.length } },
    ]);
    expect(await vault.stat(artifacts[0]?.key ?? '')).toMatchObject({ size: artifacts[0]?.size });
  });

  test('a Lambda encrypts a node’s identity keys with the node and backup time as the KMS encryption context', async () => {
    const handle = await captures().start(order('identities'));
    expect(handle).not.toContain(SENTINEL);
    expect(bound.at(-1)).toEqual({
      network: 'acme',
      node: 'validator-1',
      slot: '2026-01-01T00:00:00Z',
      component: 'identities',
      content: 'splice-identities-json',
    });
  });

  test('each retry of a Lambda’s backup step writes to a new file', async () => {
    const keys: unknown[] = [];
    for (let n = 0; n < 3; n++) {
      const handle = await captures().start(order('identities'));
      keys.push((await combineCaptureTrackers(trackers).finish(handle)).artifacts[0]?.key);
    }
    expect(new Set(keys).size).toBe(3);
  });

  test('a Lambda rethrows a KMS outage unchanged, so that the backup step is retried', async () => {
    const throttled: Encryption = {
      encoding: 'kms-envelope-v1',
      filter: () => () =>
        (async function* () {
          yield await Promise.reject(new KmsUnavailable('a key', 'ThrottlingException'));
        })(),
    };
    const source = createLambdaSource({ kind: 'identities', at: 'https://v', take }, { vault, encryption: throttled });
    await expect(source.start?.(order('identities'))).rejects.toMatchObject({ name: 'KmsUnavailable' });
  });

  test('a Lambda refuses to dump a database, and suggests running `ledgerhold backup`', async () => {
    await expect(captures().start(order('participant'))).rejects.toMatchObject({
      name: 'NotInLambda',
      message: expect.stringContaining('postgres://db/participant'),
      remedy: expect.stringContaining('ledgerhold backup'),
    });
  });

  test('asking for the result of a Lambda backup that was never started fails', async () => {
    await expect(combineCaptureTrackers(trackers).finish('{}')).rejects.toMatchObject({ name: 'CaptureFailed' });
  });

  test('a Lambda refuses to back up a part of a node that it was not configured for', async () => {
    await expect(captures().start(order('wallet'))).rejects.toMatchObject({ name: 'NotInLambda' });
  });
});

describe('a component’s source on AWS', () => {
  const auth = {
    tokenUrl: 'https://auth.example.com/token',
    clientId: 'backup',
    clientSecretArn: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:x',
  };
  const reach = () => ({
    vault,
    encryption,
    rds: createRdsClient('eu-central-1'),
    clock: { now: () => new Date(0) },
    secrets: createFakeSecretsManager().client,
    ecs: new ECSClient({ region: 'eu-central-1' }),
    place: undefined,
  });

  test('a validator’s identities can be backed up on AWS from their HTTP endpoint', () => {
    const source = { identities: { url: 'https://validator.example.com/api/validator/', auth } };
    expect(createCaptureSourceByKind(source, reach())).toEqual({
      kind: 'identities',
      at: 'https://validator.example.com/api/validator/v0/admin/participant/identities',
      start: expect.any(Function),
    });
  });

  test('a Lambda’s settings give only the type and address of a database that is backed up elsewhere', () => {
    const elsewhere = { kind: 'postgres', at: 'postgres://db/participant' };
    expect(createCaptureSourceByKind({ elsewhere }, reach())).toEqual(elsewhere);
    expect(createCaptureSourceByKind(undefined, reach())).toBeUndefined();
  });

  test.each([
    // identities-on-aws.integration.test.ts shows that plain HTTP is refused when the address is called.
    ['another scheme than HTTP', { url: 'ftp://validator.example.com', auth }],
    ['a secret in place of its name', { url: 'https://v.example.com', auth: { ...auth, clientSecretArn: 'hunter2' } }],
    ['an unknown key', { url: 'https://v.example.com', auth: { ...auth, clientSecret: 'hunter2' } }],
  ])('a Lambda refuses to fetch a validator’s identity keys if its settings have %s', (_, identities) => {
    expect(CaptureSources.safeParse({ node: { identities: { identities } } }).success).toBe(false);
  });
});
