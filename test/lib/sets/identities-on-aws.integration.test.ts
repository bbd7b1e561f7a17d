import { ECSClient } from '@aws-sdk/client-ecs';
import {
  GetSecretValueCommand,
  PutSecretValueCommand,
  ResourceNotFoundException,
} from '@aws-sdk/client-secrets-manager';
import { describe, expect, test } from '@jest/globals';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { createFinishedCaptureTracker } from '#aws/sets/lambda-captures.ts';
import { CANDIDATE, promoteSecretVersion } from '#aws/sets/secrets-store.ts';
import { createRdsClient } from '#aws/snapshots/client.ts';
import type { CaptureSource } from '#core/aws/capture-sources.ts';
import { getIdentitiesSecretName } from '#core/aws/deployed-names.ts';
import type { Probe } from '#core/aws/probe.ts';
import type { Encryption } from '#core/ports.ts';
import { PLACEHOLDER } from '#core/sets/identities-secret.ts';
import type { Reading } from '#core/sets/positions.ts';
import { type Captured, EndReceipt } from '#core/sets/receipts.ts';
import { createBackupSteps } from '#features/backup/runtime/backup.ts';
import { createLocalWorkflowRuntime, defineLocalStep } from '#features/backup/runtime/runtime.ts';
import type { Http } from '#io/http/http.ts';
import { promoteIdentities } from '#lambdas/promote-identities/contract.ts';
import { run as runPromote } from '#lambdas/promote-identities/run.ts';
import { createCaptureSourceByKind } from '#lambdas/start-capture/sources.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getManifestKey, getReceiptKey } from '#vault/layout/layout.ts';
import { readDocument } from '#vault/logs/documents.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { createFakeSecretsManager } from '../../fakes/aws/secrets-manager.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { captureRejection, dumpError } from '../../support/errors.ts';
import { serve } from '../../support/loopback.ts';
import { buildIdentitiesDump } from '../../support/sets/identities.ts';
import {
  buildReading,
  buildToyRun,
  createToyCaptures,
  generateKeys,
  healthy,
  toyProtocol,
} from '../../support/sets/toy-sets.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const keys = generateKeys();
const now = () => new Date('2026-11-01T00:00:00Z');
const SECRET = getIdentitiesSecretName('toy-net', 'toy-1');
const protocol: Protocol = {
  ...toyProtocol,
  roles: { ...toyProtocol.roles, identities: { kind: 'identities', holds: 'keys', required: false } },
};
const source = {
  url: 'https://validator.example.com/api/validator',
  auth: { tokenUrl: 'https://auth.example.com/token', clientId: 'backup', clientSecretArn: 'arn:aws:secret' },
};
/** Hides what is stored, so that a search of the vault finds no key by its own bytes. */
const encryption: Encryption = {
  encoding: 'kms-envelope-v1',
  filter: () =>
    async function* (bytes) {
      for await (const part of bytes) yield part.map((byte) => ~byte);
    },
};

/** The real steps as they are deployed, over a vault in memory, with a validator that answers what `dump` is. */
function deployed(configured: CaptureSource = { identities: source }, probe?: Probe, isGuarded = false) {
  const vault = new MemoryVault();
  const secrets = createFakeSecretsManager();
  secrets.add(SECRET, PLACEHOLDER);
  secrets.mock.on(GetSecretValueCommand, { SecretId: 'arn:aws:secret' }).resolves({ SecretString: 'hunter2' });
  const answer = (value: unknown, status = 200) => ({
    status,
    headers: new Map([['content-type', 'application/json']]),
    body: Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)),
  });
  const validator: { says: unknown; status?: number } = { says: buildIdentitiesDump('a') };
  const asked: string[] = [];
  const http: Http = async (url) =>
    asked.push(url) && url.includes('auth.')
      ? answer({ access_token: 'token', token_type: 'Bearer' })
      : answer(validator.says, validator.status);
  const rds = createRdsClient('eu-central-1');
  const noDumps = { ecs: new ECSClient({ region: 'eu-central-1' }), place: undefined };
  const reach = {
    vault,
    encryption,
    rds,
    clock: { now },
    secrets: secrets.client,
    ...noDumps,
    ...(!isGuarded && { http: () => http }),
  };
  const readings: Record<string, Reading> = { ...healthy };
  const toy = createToyCaptures(vault, readings, now);
  const captures = createCaptureDispatcher({
    trackers: { identities: createFinishedCaptureTracker(), toy },
    findSource: (_, component) =>
      component === 'identities'
        ? createCaptureSourceByKind(configured, { ...reach, findProbe: () => probe })
        : { kind: 'toy', at: component, start: toy.start },
  });
  const ports = {
    vault,
    clock: { now },
    signer: keys.signer,
    isHolderGone: () => false,
    lookupProtocol: () => protocol,
    captures: { ...captures, stop: async () => {} },
  };
  const promotePorts = {
    vault,
    promote: (version: Parameters<typeof promoteSecretVersion>[1]) => promoteSecretVersion(secrets.client, version),
  };
  const promoting = defineLocalStep(promoteIdentities, (input) => runPromote(input, promotePorts));
  const steps = { ...createBackupSteps(ports), promoteIdentities: promoting };
  const seen: unknown[] = [];
  const backup = async (slot: string, names = ['identities', 'app', 'ledger']) => {
    const components = names.map((component) => ({ component, role: component }));
    const run = buildToyRun(slot, { components, reason: 'manual' } as never);
    const machine = createLocalWorkflowRuntime({
      definition: loadBuiltWorkflow('backup'),
      steps,
      onEvent: (event) => void seen.push(event),
    });
    return (await machine.run({ run }, { executionId: slot })) as Record<string, unknown>;
  };
  const notesOf = async (slot: string): Promise<Captured['notes']> => {
    const key = getReceiptKey({ node: 'toy-1', slot, fence: 1 }, 'identities', 'end');
    return (await readDocument(vault, key, EndReceipt))?.value.notes ?? {};
  };
  return { asked, vault, secrets, validator, readings, backup, notesOf, seen, promotePorts };
}

const gone = () => new ResourceNotFoundException({ message: 'gone', $metadata: { httpStatusCode: 400 } });

const current = ({ secrets }: ReturnType<typeof deployed>) => secrets.holderOf(SECRET, 'AWSCURRENT');

describe('identities of a deployed node', () => {
  test('a finished backup makes its node keys the current version in Secrets Manager, and records its id', async () => {
    const fixture = deployed();
    const placeholder = current(fixture);
    expect(await fixture.backup('s1')).toMatchObject({ promoteIdentities: { promoted: [SECRET] } });
    const notes = await fixture.notesOf('s1');
    expect(notes).toMatchObject({
      'secret.name': SECRET,
      'secret.versionId': current(fixture),
      'secret.replaces': placeholder,
      'secret.form': 'gzip',
      class: 'plaintext',
    });
    expect(fixture.secrets.stagesOf(SECRET, placeholder)).toEqual(['AWSPREVIOUS']);
  });

  test('if a node goes back to its earlier keys, the next backup makes them current in Secrets Manager again', async () => {
    const fixture = deployed();
    const a = buildIdentitiesDump('a');
    const b = { ...a, keys: buildIdentitiesDump('b').keys };
    const held: unknown[] = [];
    for (const [slot, dump] of Object.entries({ s1: a, s2: b, s3: a })) {
      fixture.validator.says = dump;
      await fixture.backup(slot);
      held.push((fixture.secrets.valueOf(SECRET, current(fixture)) as { sha256: string }).sha256);
    }
    expect(held[0]).toBe(held[2]);
    expect(held[0]).not.toBe(held[1]);
    expect(fixture.secrets.labelsOf(SECRET)).toEqual(['AWSCURRENT', 'AWSPREVIOUS', CANDIDATE]);
  });

  test.each([
    ['an HTML page', '<html>maintenance</html>'],
    ['identities without keys', { ...buildIdentitiesDump('a'), keys: [] }],
  ])('a node’s keys are not stored anywhere when the validator answers with %s', async (_, says) => {
    const fixture = deployed();
    const placeholder = current(fixture);
    fixture.validator.says = says;
    // The databases are sealed all the same.
    const { sealManifest } = await fixture.backup('s1');
    expect(sealManifest).toMatchObject({ set: 'toy-1/1', verdict: 'proven' });
    expect(await fixture.notesOf('s1')).toMatchObject({ absent: 'missing', error: 'NotIdentities' });
    expect([current(fixture), fixture.secrets.countOf(SECRET)]).toEqual([placeholder, 1]);
    expect([...fixture.vault.objects.keys()].filter((key) => key.endsWith('.sealed'))).toEqual([]);
  });

  test('Secrets Manager keeps a node’s previous keys if a backup cannot export them from the node', async () => {
    const fixture = deployed();
    const identities = fixture.validator.says;
    await fixture.backup('s1');
    const first = current(fixture);
    fixture.validator.says = '<html>maintenance</html>';
    expect(await fixture.backup('s2')).toMatchObject({ promoteIdentities: { promoted: [] } });
    expect(current(fixture)).toBe(first);
    expect(await fixture.notesOf('s2')).toMatchObject({ lastIn: 'toy-1/1' });
    fixture.validator.says = identities;
    expect(await fixture.backup('s3')).toMatchObject({ promoteIdentities: { promoted: [SECRET] } });
  });

  test('a backup keeps the node’s keys and databases even if writing to Secrets Manager fails', async () => {
    const fixture = deployed();
    fixture.secrets.mock.on(PutSecretValueCommand).rejects(gone());
    expect(await fixture.backup('s1')).toMatchObject({
      sealManifest: { verdict: 'proven' },
      promoteIdentities: { promoted: [] },
    });
    expect(await fixture.notesOf('s1')).toMatchObject({ class: 'plaintext' });
  });

  test('a backup skips a node’s keys if the config says they are kept elsewhere, and records where', async () => {
    const fixture = deployed({ keptIdentities: { keptElsewhere: 'in the safe' } });
    expect(await fixture.backup('s1')).toMatchObject({ sealManifest: { verdict: 'proven' } });
    expect(await fixture.notesOf('s1')).toMatchObject({
      absent: 'kept-elsewhere',
      why: 'in the safe',
      readiness: 'unknown',
    });
    expect(fixture.asked).toEqual([]);
  });

  test('without `vpc`, a backup does not call an http:// address, and still has the databases', async () => {
    const asked: unknown[] = [];
    await using app = await serve(({ url }, response) => response.end(String(asked.push(url))));
    const auth = { ...source.auth, tokenUrl: `${app.origin}/token` };
    const fixture = deployed({ identities: { url: app.origin, auth, scan: app.origin } }, undefined, true);
    expect(await fixture.backup('s1')).toMatchObject({ sealManifest: { verdict: 'proven' } });
    expect(await fixture.notesOf('s1')).toMatchObject({ absent: 'missing', remedy: expect.stringContaining('`vpc`') });
    expect(asked).toEqual([]);
  });

  test('a backup without keys records the app’s readiness and version, through the probe if only that reaches it', async () => {
    const probe = { readApp: async () => ({ readiness: 'not-ready', version: '0.10.3' }) } as unknown as Probe;
    const fixture = deployed({ keptIdentities: { keptElsewhere: 'in the safe', url: source.url } }, probe);
    const readFacts = async (seq: number) => (await readManifest(fixture.vault, 'toy-1', seq))?.value.facts;
    fixture.validator.says = { version: '0.10.0' };
    await fixture.backup('s1');
    expect(await readFacts(1)).toMatchObject({ 'identities.readiness': 'ready', 'identities.splice': '0.10.0' });
    fixture.validator.status = 403;
    await fixture.backup('s2');
    expect(await readFacts(2)).toMatchObject({ 'identities.readiness': 'not-ready', 'identities.splice': '0.10.3' });
  });

  test('a failed backup does not change the current version of the node’s keys in Secrets Manager', async () => {
    const fixture = deployed();
    const placeholder = current(fixture);
    fixture.readings['app'] = buildReading('app', 'seen', 99);
    expect(await captureRejection(fixture.backup('s1'))).toMatchObject({ name: 'OrderViolated' });
    expect(current(fixture)).toBe(placeholder);
    expect(fixture.secrets.labelsOf(SECRET)).toEqual(['AWSCURRENT', CANDIDATE]);
    Object.assign(fixture.readings, healthy);
    await fixture.backup('s2');
    expect(current(fixture)).toBe((await fixture.notesOf('s2'))['secret.versionId']);
  });

  test('a node’s keys never appear in a backup’s workflow state, metadata or events', async () => {
    const fixture = deployed();
    const dump = buildIdentitiesDump('a');
    fixture.validator.says = dump;
    const state = await fixture.backup('s1');
    const documents = [...fixture.vault.objects.values()].map((bytes) => Buffer.from(bytes).toString('latin1'));
    const everything = JSON.stringify([state, fixture.seen]) + documents.join('\n');
    for (const { keyPair } of dump.keys as { keyPair: string }[]) expect(everything).not.toContain(keyPair);
    expect(everything).not.toContain('hunter2');
    expect(everything).toContain('secret.versionId');
  });
});

describe('making backed-up identities current', () => {
  test('a backup without node keys leaves the node’s secret in Secrets Manager unchanged', async () => {
    const fixture = deployed();
    const before = current(fixture);
    expect(await fixture.backup('s1', ['app', 'ledger'])).toMatchObject({ promoteIdentities: { promoted: [] } });
    expect(current(fixture)).toBe(before);
  });

  test.each(['123', '132', '213', '321'])(
    'of overlapping backups that end in the order %s, the newest wins',
    async (order) => {
      const fixture = deployed();
      const ports = { ...fixture.promotePorts };
      fixture.promotePorts.promote = async () => {};
      const sealed = new Map<string, unknown>();
      for (const seq of '123') sealed.set(seq, (await fixture.backup(`s${seq}`))['sealManifest']);
      for (const seq of order) await runPromote({ node: 'toy-1', ...Object(sealed.get(seq)) }, ports);
      expect(current(fixture)).toBe((await fixture.notesOf('s3'))['secret.versionId']);
    },
  );

  test('a version that belongs to no backup, and became current during the run, stays current', async () => {
    const fixture = deployed();
    const placeholder = current(fixture) ?? '';
    await fixture.backup('s1');
    const { promote } = fixture.promotePorts;
    fixture.promotePorts.promote = async (version) => {
      await promote({ ...version, replaces: current(fixture) ?? '', versionId: placeholder });
      await promote(version);
    };
    expect(await captureRejection(fixture.backup('s2'))).toMatchObject({ name: 'PromotionOvertaken' });
    expect(current(fixture)).toBe(placeholder);
  });

  test('rerunning an old backup’s Secrets Manager update never replaces a later backup’s keys', async () => {
    const fixture = deployed();
    const { sealManifest: first } = await fixture.backup('s1');
    const { manifest, seq } = first as { manifest: never; seq: never };
    const again = () => runPromote({ node: 'toy-1' as never, seq, manifest }, fixture.promotePorts);
    expect(await again()).toEqual({ promoted: [SECRET] });
    await fixture.backup('s2');
    const newest = current(fixture);
    expect(await again()).toEqual({ promoted: [] });
    expect(current(fixture)).toBe(newest);
  });

  test('Secrets Manager keeps a node’s previous keys as current if the new backup’s metadata was altered', async () => {
    const fixture = deployed();
    const { sealManifest: sealed } = await fixture.backup('s1');
    const { manifest, seq } = sealed as { manifest: never; seq: never };
    const before = current(fixture);
    const promoteAgain = () => runPromote({ node: 'toy-1' as never, seq, manifest }, fixture.promotePorts);
    const receipt = getReceiptKey({ node: 'toy-1', slot: 's1', fence: 1 }, 'identities', 'end');
    for (const key of [receipt, getManifestKey('toy-1', 1)]) {
      const bytes = fixture.vault.objects.get(key) ?? Buffer.alloc(0);
      fixture.vault.objects.set(key, Buffer.from(Buffer.from(bytes).toString().replace('00:00.000Z', '00:01.000Z')));
      const error = await captureRejection(promoteAgain());
      expect(error).toMatchObject({ name: 'ChainDamaged' });
      expect(dumpError(error)).toContain(key);
      fixture.vault.objects.delete(key);
      expect(await captureRejection(promoteAgain())).toMatchObject({ name: 'ChainDamaged' });
      fixture.vault.objects.set(key, bytes);
    }
    expect(current(fixture)).toBe(before);
  });
});
