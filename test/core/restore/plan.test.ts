import { createHash } from 'node:crypto';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { Instant, Sha256 } from '#core/names.ts';
import {
  buildRestoredInstanceName,
  buildRestorePlan,
  buildSwapNames,
  NoTarget,
  PartialRestore,
  type PlanInput,
  RestorePlan,
  VolumeShared,
} from '#core/restore/plan.ts';
import { Manifest } from '#core/sets/manifest.ts';
import { Artifact } from '#core/sets/receipts.ts';
import { splice } from '#protocols/canton/splice/splice.ts';

const digest = (bytes: Uint8Array) => Sha256.parse(createHash('sha256').update(bytes).digest('hex'));
const ZERO = Sha256.parse('0'.repeat(64));
const AT = '2026-11-21T12:00:00.000Z';
const run = 'sets/validator-1/runs/s/1';

const part = (component: string) => ({
  component,
  role: component,
  start: { key: `${run}/receipts/${component}.start.json`, sha256: ZERO },
  end: { key: `${run}/receipts/${component}.end.json`, sha256: ZERO },
  artifacts: [{ key: `${run}/${component}.dump.zst.age`, size: 9, sha256: ZERO }],
});
const manifest = Manifest.parse({
  format: 'ledgerhold/manifest/1',
  network: 'acme',
  node: 'validator-1',
  protocol: 'splice',
  seq: 7,
  previous: ZERO,
  slot: AT,
  fence: 1,
  reason: 'schedule',
  sealedAt: AT,
  spreadSeconds: 3,
  signer: ZERO,
  facts: {},
  waves: [['identities', 'validator-app'], ['participant']],
  order: [['validator-app', 'participant']],
  components: ['identities', 'validator-app', 'participant'].map(part),
  verdict: { status: 'proven', comparisons: [] },
});
const artifact = (component: string) =>
  Artifact.parse({
    ...part(component).artifacts[0],
    content: 'pg_dump-custom',
    encodings: ['zstd', 'age'],
    plain: { size: 20, sha256: ZERO },
  });
const input: PlanInput = {
  id: 'one of its own',
  createdAt: Instant.parse(AT),
  vault: 'file:///vault',
  manifest: { value: manifest, sha256: ZERO },
  accepted: [],
  digest,
  artifacts: Object.fromEntries(manifest.components.map(({ component }) => [component, artifact(component)])),
  targets: {
    identities: { how: 'for re-onboarding' },
    'validator-app': { server: 'db:5432', database: 'validator' },
    participant: { server: 'db:5432', database: 'participant-4' },
  },
  protocol: splice,
};

describe('a restore plan', () => {
  test('a restore plan lists everything that applying it does', () => {
    const plan = buildRestorePlan(input);
    expect(RestorePlan.parse(JSON.parse(JSON.stringify(plan)))).toEqual(plan);
    expect(plan.components.map(({ component, target }) => [component, target])).toEqual([
      ['identities', { kind: 'file', how: 'for re-onboarding' }],
      [
        'validator-app',
        {
          kind: 'database',
          server: 'db:5432',
          database: 'validator',
          beside: 'validator_validator-1-7',
          keptAs: 'validator_before_validator-1-7',
        },
      ],
      ['participant', expect.objectContaining({ beside: 'participant-4_validator-1-7' })],
    ]);
    expect(plan).toMatchObject({ set: 'validator-1/7', manifest: ZERO, loses: splice.restore.loses });
  });

  test('restoring only a Canton participant is refused if its app would be left with newer data', () => {
    expect(() => buildRestorePlan({ ...input, only: 'participant' })).toThrow(PartialRestore);
    expect(buildRestorePlan({ ...input, only: 'validator-app' }).components).toHaveLength(1);
    const facts = { 'validator-app.volumeSnapshot': 'splice/one', 'participant.volumeSnapshot': 'splice/one' };
    const shared = { value: { ...manifest, facts }, sha256: ZERO };
    expect(() => buildRestorePlan({ ...input, manifest: shared, only: 'validator-app' })).toThrow(VolumeShared);
  });

  test('a restore plan is refused if a database has no restore target', () => {
    expect(() => buildRestorePlan({ ...input, targets: { identities: { how: '' } } })).toThrow(NoTarget);
    expect(() => buildRestorePlan({ ...input, only: 'mediator' })).toThrow('the backup has no mediator');
  });
});

describe('names of temporary databases', () => {
  const set = { node: 'a'.repeat(24), seq: 99_999_999 };
  const size = (name: string) => new TextEncoder().encode(name).length;

  test.each([
    ['instance', 'postgres', 61],
    ['cluster', 'aurora-postgresql', 61],
    ['cluster', 'postgres', 52],
  ] as const)('the name of a restored RDS %s (%s) stays within the length limit', (kind, engine, length) => {
    const name = buildRestoredInstanceName(
      { source: 's'.repeat(52), kind, engine },
      `${set.node}-20261121t080000z`,
      digest,
    );
    expect(name).toMatch(/^s+-[0-9a-f]{8}-a+-20261121t080000z$/);
    expect(name).toHaveLength(length);
  });

  test('a restore names the new and the old database after the backup, in full if the names are short enough', () => {
    const names = buildSwapNames('validator', { node: 'validator-1', seq: 42 }, digest);
    expect(names).toEqual({ beside: 'validator_validator-1-42', keptAs: 'validator_before_validator-1-42' });
  });

  test('temporary database names fit 63 bytes, are deterministic, and differ between databases', async () => {
    const database = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 63 });
    await fc.assert(
      fc.property(database, database, (one, other) => {
        const names = buildSwapNames(one, set, digest);
        expect(names).toEqual(buildSwapNames(one, set, digest));
        expect(Math.max(size(names.beside), size(names.keptAs))).toBeLessThanOrEqual(63);
        expect(names.beside).not.toContain('\uFFFD');
        const others = buildSwapNames(other, set, digest);
        const all = [names.beside, names.keptAs, others.beside, others.keptAs];
        expect(new Set(all).size).toBe(one === other ? 2 : 4);
      }),
    );
  });
});
