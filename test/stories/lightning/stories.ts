import { randomBytes } from 'node:crypto';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { pollUntilDefined } from '../../support/processes.ts';
import { type Lightningd, type Network, PUSHED_SAT } from './driver.ts';
import { Operator } from './operator.ts';

const PAYMENT_SAT = 30_000;
/** What sweeping the outputs of one's own close may cost. */
const MAX_FEE_SAT = 10_000;

const getExpectedBalance = (payments: number): number => PUSHED_SAT + payments * PAYMENT_SAT;

/** Each story begins with a node `old` that has a channel, one payment, a replica and a set. */
export function defineStories(createNetwork: () => Promise<Network>): void {
  let network: Network;
  let operator: Operator;
  let old: Lightningd;

  const start = (machine: string) => network.start(operator.dir(machine));
  const pay = async (node: Lightningd) => network.peer.pay(node, await node.createInvoice(PAYMENT_SAT));

  /** The peer connects again to a node that is stopping, and pays. */
  async function payWhileStopping(cause: 'command' | 'killed plugin'): Promise<void> {
    const invoice = await old.createInvoice(PAYMENT_SAT);
    await old.beginStop(cause);
    expect(await network.peer.pay(old, invoice)).toBe(true);
    await old.stop();
  }

  async function restoreOnNewMachine() {
    operator.lose('old');
    await operator.setUp('new');
    return operator.run('new', 'restore');
  }

  async function expectFunds(node: Lightningd, sat: number): Promise<void> {
    const { isPenalized, onchainSat } = await network.settle(node);
    expect(isPenalized).toBe(false);
    expect(onchainSat).toBeGreaterThanOrEqual(sat - MAX_FEE_SAT);
  }

  beforeEach(async () => {
    operator = await Operator.create();
    network = await createNetwork();
    await operator.install('old');
    old = await start('old');
    await network.peer.openChannel(old);
    expect(await pay(old)).toBe(true);
    expect(await operator.backUp('old')).toMatchObject({ code: 'SEALED' });
  });
  afterEach(async () => {
    await network[Symbol.asyncDispose]();
    await operator[Symbol.asyncDispose]();
  });

  test('a crashed node is restored over a reinstall, goes on, is backed up again, and the old one stays out', async () => {
    await old.kill();
    await operator.setUp('new');
    writeFileSync(join(operator.dir('new'), 'regtest/hsm_secret'), randomBytes(32));
    const restored = await operator.run('new', 'restore');
    expect(await operator.query('new', 'check')).toMatchObject({
      problems: expect.arrayContaining([expect.stringContaining(`not of ${old.id}`)]),
    });
    await operator.follow('new', restored);
    const node = await start('new');
    expect(await node.hearPeer()).toEqual({ balanceSat: getExpectedBalance(1), hasLostState: false });
    await expect(start('old')).rejects.toThrow('restored on another machine');
    expect(await pay(node)).toBe(true);
    expect(await node.hearPeer()).toEqual({ balanceSat: getExpectedBalance(2), hasLostState: false });
    expect(await operator.backUp('new')).toMatchObject({ code: 'SEALED', verdict: 'proven' });
    expect(await operator.query('new', 'status')).toMatchObject({ code: 'IN_STEP', nodeId: old.id });
  });

  test('a payment while lightningd stops is restored: a close while the peer is away costs no penalty', async () => {
    await payWhileStopping('command');
    await pollUntilDefined(
      async () => (await operator.query('old', 'status'))['connected'] === false || undefined,
      'its end',
    );
    const restored = await restoreOnNewMachine();
    await network.peer.stop();
    await operator.follow('new', restored);
    const node = await start('new');
    await node.forceClose();
    await network.peer.start();
    await expectFunds(node, getExpectedBalance(2));
    expect(restored.stdout).not.toContain('cannot know');
  });

  test('after a killed plugin the restore cannot know, and who follows its steps loses no channel', async () => {
    await payWhileStopping('killed plugin');
    const restored = await restoreOnNewMachine();
    await network.peer.stop();
    await operator.follow('new', restored);
    const node = await start('new');
    // The operator wants to close, and does so unless the steps say otherwise.
    const mustWait = restored.stdout.includes('Hear every peer before any close');
    if (!mustWait) await node.forceClose();
    await network.peer.start();
    if (mustWait) {
      expect(await node.hearPeer()).toMatchObject({ hasLostState: true });
      await network.peer.forceClose();
    }
    await expectFunds(node, getExpectedBalance(2));
    expect(restored.stdout).toContain('cannot know how the old node ended');
  });

  test.each(['check', 'lightningd'])(
    'once %s has shown the replica what a killed plugin missed, the funds come back without the old state',
    async (witness) => {
      await payWhileStopping('killed plugin');
      if (witness === 'check') expect(await operator.query('old', 'check')).toMatchObject({ code: 'UNGUARDED' });
      else await expect(start('old')).rejects.toThrow('without the plugin');
      const refused = await restoreOnNewMachine();
      expect(refused.exit).toBe(5);
      expect(existsSync(join(operator.dir('new'), 'regtest/lightningd.sqlite3'))).toBe(false);
      await operator.follow('new', refused);
      const node = await start('new');
      await node.recover();
      await network.peer.forceClose();
      await expectFunds(node, getExpectedBalance(2));
    },
  );

  test('a replica that is set back under an idle node raises an alarm, and restores again after a snapshot', async () => {
    const setBack = await operator.copyReplica();
    expect(await pay(old)).toBe(true);
    await setBack();
    await pollUntilDefined(
      async () => (await operator.query('old', 'status'))['code'] === 'NOT_RESTORABLE' || undefined,
      'an alarm',
    );
    await old.stop();
    await operator.setUp('new');
    expect(await operator.query('new', 'restore')).toMatchObject({ code: 'CLOSE_ONLY' });
    expect(await operator.query('old', 'snapshot')).toMatchObject({ code: 'STORED' });
    operator.lose('old');
    await operator.follow('new', await operator.run('new', 'restore'));
    expect(await (await start('new')).hearPeer()).toEqual({ balanceSat: getExpectedBalance(2), hasLostState: false });
  });

  test('another node under the same name replaces nothing, and the first one starts again unattended', async () => {
    await old.stop();
    await operator.setUp('other');
    const other = await start('other');
    const { version } = await operator.query('old', 'status');
    for (let invoices = 0; invoices < Number(version); invoices += 1) await other.createInvoice(1);
    await other.stop();
    const refusal = `the replica keeps the node ${old.id}`;
    expect((await operator.run('other', 'snapshot')).stderr).toContain(refusal);
    const getConfigPath = (machine: string) => join(operator.dir(machine), 'regtest/config');
    appendFileSync(getConfigPath('other'), readFileSync(getConfigPath('old')));
    await expect(start('other')).rejects.toThrow(refusal);
    expect(await operator.query('old', 'check --rows')).toMatchObject({ code: 'GUARDED', open: [] });
    const node = await start('old');
    expect(await pay(node)).toBe(true);
    expect(await node.hearPeer()).toEqual({ balanceSat: getExpectedBalance(2), hasLostState: false });
  });
}
