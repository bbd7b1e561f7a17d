import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { startOAuthServer } from '#cli/demo/network/oauth-server.ts';
import { startValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import { Fence, Slot } from '#core/names.ts';
import { Captured } from '#core/sets/receipts.ts';
import { buildBackupRunInput } from '#features/shared/nodes.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { run as claimSlot } from '#lambdas/claim-slot/run.ts';
import { run as finishCapture } from '#lambdas/finish-capture/run.ts';
import { run as planWaves } from '#lambdas/plan-waves/run.ts';
import { run as sealManifest } from '#lambdas/seal-manifest/run.ts';
import { run as startCapture } from '#lambdas/start-capture/run.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getAttemptPrefix } from '#vault/layout/layout.ts';
import { verifySetContents } from '#vault/verify/deep.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { IS_LONG_RUN, TIMES } from '../support/seeds.ts';
import { type DemoNetwork, FULL_TRAFFIC, startPostgresDemoNetwork } from '../support/sets/demo-network.ts';
import { type BackupFixture, createFixtureCaptures, runBackupInProcess } from '../support/sets/splice-backups.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

const ROUNDS = IS_LONG_RUN ? 4 * TIMES : 2;
const SECRET = randomUUID();
const slots = Array.from({ length: ROUNDS }, (_, n) =>
  new Date(Date.UTC(2026, 0, 1, n)).toISOString().replace('.000', ''),
);

describeWithPostgres(`${ROUNDS} backups of a validator under load`, () => {
  let network: DemoNetwork;
  let stop: (() => Promise<void>)[] = [];
  let yaml = '';
  let identity = '';
  let fixture: Omit<BackupFixture, 'vault'>;

  beforeAll(async () => {
    network = await startPostgresDemoNetwork(FULL_TRAFFIC);
    const oauth = await startOAuthServer({
      clientId: 'backup',
      clientSecret: SECRET,
      audience: 'validator',
      now: () => new Date(),
    });
    const validator = await startValidatorEndpoint({ participant: network.who, accepts: oauth.accepts });
    stop = [() => validator.stop(), () => oauth.stop(), () => network.stop()];
    const age = await generateAgeIdentity();
    identity = age.identity;
    yaml = `
network: acme
vault: { folder: ./unused }
encryption: { recipients: [${age.recipient}] }
signing: { keyFile: ./unused.pem }
nodes:
  - name: validator-1
    protocol: splice
    identities:
      url: ${validator.url}
      auth: { tokenUrl: ${oauth.tokenUrl}, clientId: backup, clientSecret: { env: SECRET }, audience: validator }
    components:
      validator-app: { postgres: { url: { env: APP } } }
      participant: { postgres: { url: { env: PARTICIPANT } } }
`;
    fixture = {
      yaml,
      env: { SECRET, APP: network.appUrl, PARTICIPANT: network.participantUrl },
      keys: generateKeys(),
      encryption: createAgeEncryption([age.recipient]),
    };
  });

  afterAll(async () => {
    for (const each of stop) await each();
  });

  /** The app ingests something between one capture and the next. */
  const oneIngestion = async () => network.load.waitForOffset(network.load.ingested + 1n);

  async function prove(vault: MemoryVault) {
    return verifyVault({
      vault,
      publicKeys: [fixture.keys.publicKey],
      lookupProtocol: getProtocol,
      depth: 'bytes' as const,
      deep: (proof, manifest) =>
        verifySetContents(proof, manifest, {
          vault,
          decrypt: createAgeDecryption(identity),
        }),
    });
  }

  test(`all ${ROUNDS} backups pass verification if an app is dumped before the Canton node it reads from`, async () => {
    const vault = new MemoryVault();
    for (const slot of slots) await runBackupInProcess({ ...fixture, vault, before: oneIngestion }, slot);
    const report = await prove(vault);
    expect(report.sets.flatMap(({ findings }) => findings)).toEqual([]);
    expect(report.sets.map(({ status }) => status)).toEqual(slots.map(() => 'proven'));
  });

  test(`all ${ROUNDS} backups fail verification if an app is dumped after the Canton node it reads from`, async () => {
    const vault = new MemoryVault();
    const reversed: Protocol = { ...splice, order: [['participant', 'validator-app']], laws: [] };
    for (const slot of slots)
      await runBackupInProcess({ ...fixture, vault, protocol: reversed, before: oneIngestion }, slot);
    const { sets } = await prove(vault);
    expect(sets.map(({ status }) => status)).toEqual(slots.map(() => 'violated'));
    for (const { findings } of sets) {
      expect(findings.map(({ code }) => code)).toEqual(
        expect.arrayContaining(['ORDER_VIOLATED', 'POSITIONS_VIOLATED']),
      );
    }
  });

  test(`deep verification catches all ${ROUNDS} backups whose metadata hides a wrong dump order`, async () => {
    const vault = new MemoryVault();
    for (const slot of slots) await forge(vault, slot);
    const believed = await verifyVault({
      vault,
      publicKeys: [fixture.keys.publicKey],
      lookupProtocol: getProtocol,
      depth: 'bytes',
    });
    expect(believed.sets.map(({ status }) => status)).toEqual(slots.map(() => 'proven'));
    const { sets } = await prove(vault);
    expect(sets.map(({ status }) => status)).toEqual(slots.map(() => 'violated'));
    for (const { findings } of sets) {
      const [violated] = findings.filter(({ code }) => code === 'POSITIONS_VIOLATED');
      expect(violated?.text).toMatch(/validator-app.*\d+.*participant.*\d+/s);
    }
  });

  /** Dumps the participant first, then writes receipts as if the app had been first and the participant far ahead. */
  async function forge(vault: MemoryVault, slotText: string): Promise<void> {
    const { loaded, prepared, captures } = await createFixtureCaptures({ ...fixture, vault });
    const slot = Slot.parse(slotText);
    const fence = Fence.parse(1);
    const run = buildBackupRunInput(loaded, prepared, slot, 'manual');
    const taken = new Map<string, Captured>();
    const ports = {
      vault,
      signer: fixture.keys.signer,
      clock: { now: () => new Date() },
      isHolderGone: () => false,
      lookupProtocol: getProtocol,
      captures: {
        source: () => ({ kind: 'forged', at: 'forged' }),
        start: async (order: { component: string }) => order.component,
        poll: async () => ({ ended: true, progress: { bytes: 0 } }),
        finish: async (handle: string) => taken.get(handle) ?? Promise.reject(new Error(`no ${handle}`)),
        attest: async () => {},
      },
    };
    // Before anything lies under the attempt: what nobody claimed is taken for another's.
    await claimSlot({ run, holder: slot }, ports);
    for (const component of ['identities', 'participant', 'validator-app']) {
      const ticket = run.components.find((each) => each.component === component);
      if (ticket === undefined) throw new Error(`no ${component}`);
      const order = {
        ...ticket,
        network: run.network,
        node: run.node,
        protocol: 'splice',
        slot,
        fence,
        predecessors: [],
        prefix: getAttemptPrefix(run.node, slot, fence),
      };
      const captured = await captures(component).take(order, {
        signal: AbortSignal.any([]),
        progress: () => {},
      });
      taken.set(component, component === 'participant' ? farAhead(Captured.parse(captured)) : Captured.parse(captured));
      if (component === 'participant') await oneIngestion();
    }
    const { waves } = await planWaves({ run, fence }, ports);
    for (const ticket of waves.flat()) {
      const { handle } = await startCapture({ ticket, components: run.components }, ports);
      await finishCapture({ ticket, handle }, ports);
    }
    await sealManifest({ run, fence }, ports);
  }

  function farAhead(captured: Captured): Captured {
    const { reading } = captured;
    if (reading?.status !== 'known') throw new Error('the participant could not be read');
    const counters = reading.counters.map((each) => ({ ...each, value: String(BigInt(each.value) + 1_000_000n) }));
    return { ...captured, reading: { ...reading, counters } };
  }
});
