import { generateKeyPairSync, sign } from 'node:crypto';
import { ComponentName, Fence, Instant, type Sha256 } from '#core/names.ts';
import type { CaptureOrder, Captures, Signer } from '#core/ports.ts';
import type { Invariant, Reading } from '#core/sets/positions.ts';
import { Captured, CaptureFailed } from '#core/sets/receipts.ts';
import { normalizeRunRequest, Run } from '#core/sets/run.ts';
import type { Vault } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { computeKeyFingerprint } from '#io/crypto/signatures.ts';
import { run as claimSlot } from '#lambdas/claim-slot/run.ts';
import { run as finishCapture } from '#lambdas/finish-capture/run.ts';
import { run as planWaves } from '#lambdas/plan-waves/run.ts';
import { run as pollCapture } from '#lambdas/poll-capture/run.ts';
import { run as sealManifest } from '#lambdas/seal-manifest/run.ts';
import { run as startCapture } from '#lambdas/start-capture/run.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { storeAbsentIdentitiesMarker } from '#vault/sets/absent-identities.ts';

const invariant: Invariant = {
  id: 'app-behind-ledger',
  lower: { role: 'app', counter: 'seen' },
  upper: { role: 'ledger', counter: 'end' },
  broken: 'the app would know of what the ledger has forgotten',
};

/** A minimal protocol: `app` is backed up before `ledger`, and must not be ahead of it. */
export const toyProtocol: Protocol = {
  name: 'toy',
  title: 'Toy',
  roles: {
    app: { kind: 'database', holds: 'what the app has seen', required: true },
    ledger: { kind: 'database', holds: 'the ledger', required: true },
    identities: { kind: 'identities', holds: 'who it is', required: false },
  },
  order: [['app', 'ledger']],
  orderReason: 'the ledger must have all that the app has seen',
  laws: [invariant],
  sameIdentity: [],
  positions: { queries: [], read: () => ({ status: 'unknown', reason: 'a toy' }) },
  restore: { maxAgeDays: 30, maxAgeReason: 'stated', loses: [], after: {} },
  everyHours: 4,
};

export interface Keys {
  readonly signer: Signer;
  readonly publicKey: string;
  /** PKCS #8, PEM. */
  readonly privateKey: string;
}

export function generateKeys(): Keys {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pem = publicKey.export({ type: 'spki', format: 'pem' }).toString();
  const fingerprint = computeKeyFingerprint(pem);
  return {
    publicKey: pem,
    privateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    signer: {
      fingerprint: async () => fingerprint,
      publicKeyPem: async () => pem,
      sign: async (bytes) => sign('sha256', bytes, privateKey),
    },
  };
}

export const buildReading = (role: string, counter: string, value: number): Reading => ({
  status: 'known',
  role,
  identity: null,
  counters: [{ name: counter, value: String(value), unit: 'offset', source: 'toy' }],
});

export const withheld = new CaptureFailed('the toy keeps its keys to itself', 'Ask it nicely.');

/** The components of a run that asks for identities too. */
export const WITH_IDENTITIES = {
  components: ['app', 'ledger', 'identities'].map((each) => ({ component: ComponentName.parse(each), role: each })),
};

/** Captures that store a few bytes and attest the given readings, by component. */
export function createToyCaptures(
  vault: Vault,
  readings: Readonly<Record<string, Reading>>,
  now: () => Date,
): Captures {
  return {
    source: ({ component }) => ({ kind: 'toy', at: `toy://${component}` }),
    start: async (order: CaptureOrder) => JSON.stringify(order),
    poll: async () => ({ ended: true, progress: { bytes: 0 } }),
    attest: async () => {},
    finish: async (handle) => {
      const order = JSON.parse(handle) as CaptureOrder;
      if (order.role === 'identities' && readings['identities'] === undefined)
        return storeAbsentIdentitiesMarker(order, withheld, undefined, { vault, clock: { now } });
      const body = Buffer.from(`state of ${order.component} at ${order.slot}`);
      const key = `${order.prefix}${order.component}.bin`;
      await vault.putOnce(key, body);
      const digest: Sha256 = sha256(body);
      const at = Instant.parse(now().toISOString());
      const artifact = {
        key,
        size: body.length,
        sha256: digest,
        content: 'toy',
        encodings: [],
        plain: { size: body.length, sha256: digest },
      };
      const attested = readings[order.component];
      const base = { startedAt: at, endedAt: at, artifacts: [artifact], versions: {}, notes: {} };
      return Captured.parse(attested === undefined ? base : { ...base, reading: attested });
    },
  };
}

export const buildToyRun = (slot: string, changes: Partial<Run> = {}): Run =>
  normalizeRunRequest(
    Run.parse({
      network: 'toy-net',
      node: 'toy-1',
      protocol: 'toy',
      components: [
        { component: 'app', role: 'app' },
        { component: 'ledger', role: 'ledger' },
      ],
      slot,
      // A schedule's slot is a time; an id is given by a person.
      reason: slot.includes('T') ? 'schedule' : 'manual',
      pollSeconds: 0,
      maxSpreadSeconds: 3600,
      ...changes,
    }),
  );

export interface ToyFixture {
  readonly vault: Vault;
  readonly keys: Keys;
  readonly protocol?: Protocol;
  readonly now?: () => Date;
  readonly isHolderGone?: (holder: string) => boolean;
}

/** Readings with which a toy backup includes the node's identities. */
export const whole: { readonly identities: Reading } = {
  identities: { status: 'known', role: 'identities', identity: 'toy', counters: [] },
};

export const healthy: Readonly<Record<'app' | 'ledger', Reading>> = {
  app: buildReading('app', 'seen', 5),
  ledger: buildReading('ledger', 'end', 7),
};

/** The real steps of one backup over toy captures, for a test to call in the workflow's order. */
export function createToySteps(fixture: ToyFixture, run: Run, readings: Readonly<Record<string, Reading>> = healthy) {
  const now = fixture.now ?? (() => new Date('2026-11-01T00:00:00Z'));
  const ports = {
    vault: fixture.vault,
    clock: { now },
    signer: fixture.keys.signer,
    isHolderGone: fixture.isHolderGone ?? (() => false),
    lookupProtocol: () => fixture.protocol ?? toyProtocol,
    captures: createToyCaptures(fixture.vault, readings, now),
  };
  return {
    ports,
    claim: (holder: string = run.slot) => claimSlot({ run, holder }, ports),
    capture: async (fence = 1) => {
      const { waves } = await planWaves({ run, fence: Fence.parse(fence) }, ports);
      for (const ticket of waves.flat()) {
        const { handle } = await startCapture({ ticket, components: run.components }, ports);
        await pollCapture({ ticket, handle }, ports);
        await finishCapture({ ticket, handle }, ports);
      }
    },
    seal: (fence = 1) => sealManifest({ run, fence: Fence.parse(fence) }, ports),
  };
}

/** Runs all steps of one toy backup. */
export async function runToyBackup(
  fixture: ToyFixture,
  slot: string,
  changes: Partial<Run> = {},
  readings: Readonly<Record<string, Reading>> = healthy,
) {
  const steps = createToySteps(fixture, buildToyRun(slot, changes), readings);
  const claimed = await steps.claim();
  if (claimed.outcome !== 'taken') return claimed;
  await steps.capture(claimed.fence);
  return steps.seal(claimed.fence);
}
