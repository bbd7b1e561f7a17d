import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { canton } from '#protocols/canton/canton.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { getProtocol } from '#protocols/registry.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { startToySynchronizer, type ToySynchronizer } from '../support/restore/toy-synchronizer.ts';
import { IS_LONG_RUN, TIMES } from '../support/seeds.ts';
import { type BackupFixture, runBackupInProcess } from '../support/sets/splice-backups.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';

const ROLES = ['app', 'participant', 'mediator', 'sequencer'] as const;

const ROUNDS = IS_LONG_RUN ? 4 * TIMES : 2;

describeWithPostgres('backups of a busy synchronizer with one server per role', () => {
  let network: ToySynchronizer;
  let fixture: Omit<BackupFixture, 'vault'>;

  beforeAll(async () => {
    network = await startToySynchronizer({}, 0);
    const { recipient } = await generateAgeIdentity();
    const components = ROLES.map((role) => `${role}: { postgres: { url: { env: ${role.toUpperCase()} } } }`);
    fixture = {
      yaml: `network: acme
vault: { folder: ./unused }
encryption: { recipients: [${recipient}] }
signing: { keyFile: ./unused.pem }
nodes:
  - { name: sync, protocol: canton, components: { ${components.join(', ')} } }
`,
      env: Object.fromEntries(ROLES.map((role) => [role.toUpperCase(), network.url(role)])),
      keys: generateKeys(),
      encryption: createAgeEncryption([recipient]),
      // The network goes on between one capture and the next.
      before: () => network.oneEvent(),
    };
    network.start();
  });
  afterAll(async () => {
    await network.stop();
    await network.end();
  });

  /** For each set, its status and the codes of its findings. */
  async function runs(count: number, protocol: Protocol): Promise<string[][]> {
    const vault = new MemoryVault();
    for (let hour = 0; hour < count; hour += 1) {
      const slot = new Date(Date.UTC(2026, 0, 1, hour)).toISOString().replace('.000', '');
      await runBackupInProcess({ ...fixture, vault, protocol }, slot);
    }
    const { sets } = await verifyVault({
      vault,
      publicKeys: [fixture.keys.publicKey],
      lookupProtocol: getProtocol,
      depth: 'bytes',
    });
    return sets.map(({ status, findings }) => [status, ...findings.map(({ code }) => code)]);
  }

  test(`${ROUNDS} Canton backups that dump the databases in the right order all pass verification`, async () => {
    expect(await runs(ROUNDS, canton)).toEqual(Array.from({ length: ROUNDS }, () => ['proven']));
  });

  test.each([
    ['reversed', canton.order.map(([first, then]) => [then, first] as const), ['POSITIONS_VIOLATED']],
    ['simultaneous', [], []],
  ])('backups that dump the databases in %s order all fail verification', async (_, order, codes) => {
    const refused = expect.arrayContaining(['violated', 'ORDER_VIOLATED', ...codes]);
    expect(await runs(TIMES, { ...canton, order, laws: [] })).toEqual(Array.from({ length: TIMES }, () => refused));
  });
});
