import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { pollUntilDefined } from '../../support/processes.ts';
import { createSeededRandom } from '../../support/seeded-random.ts';
import { PUSHED_SAT } from './driver.ts';
import { keepPaying } from './keep-paying.ts';
import { CAN_CUT_POWER, LoopDisk } from './loop-disk.ts';
import { Operator } from './operator.ts';
import { createRealNetwork } from './real-network.ts';

const program = process.env['LEDGERHOLD_LIGHTNINGD'];
const CUTS = Number(process.env['LEDGERHOLD_POWER_CUTS'] ?? 100);
const PAYMENT_SAT = 100;
const MAX_FEE_SAT = 10_000;
/** A payment takes about 150 ms on an idle machine, so a cut within this time hits any of its steps. */
const CUT_WINDOW_MS = 1000;
const KINDS = ['node', 'node after a payment', 'node and replica', 'node while it spools'] as const;

(program !== undefined && CAN_CUT_POWER ? test : test.skip)(
  `a Lightning node restarts safely after ${CUTS} power cuts (needs LEDGERHOLD_LIGHTNINGD, root)`,
  async () => {
    await using stack = new AsyncDisposableStack();
    const operator = stack.use(await Operator.create());
    const [own, spool, replica] = ['old', 'usb', 'replica'].map((name) =>
      stack.use(new LoopDisk(operator.dir(name))),
    ) as [LoopDisk, LoopDisk, LoopDisk];
    stack.defer(() => operator.killReplica());
    const network = stack.use(await createRealNetwork(program ?? ''));
    await operator.install('old');
    symlinkSync(operator.dir('usb'), join(operator.dir('old'), 'regtest/ledgerhold-spool'));
    await operator.run('old', 'setup --alone-after 1');
    let node = await network.start(operator.dir('old'));
    await network.peer.openChannel(node);
    own.sync();

    const random = createSeededRandom(Number(process.env['SEED'] ?? 1));
    const outcomes: Record<string, number> = {};
    let paid = 0;
    for (let cut = 1; cut <= CUTS; cut += 1) {
      const kind = KINDS[cut % KINDS.length];
      if (kind === 'node while it spools') await operator.killReplica();
      expect(await network.peer.pay(node, await node.createInvoice(PAYMENT_SAT))).toBe(true);
      const payments = kind === 'node after a payment' ? undefined : keepPaying(network, node, PAYMENT_SAT);
      if (payments !== undefined) await sleep(random.below(CUT_WINDOW_MS));
      const disks = kind === 'node and replica' ? [own, spool, replica] : [own, spool];
      LoopDisk.cutPower(disks);
      await node.kill();
      if (disks.includes(replica)) await operator.killReplica();
      await payments?.ended;
      paid += 1 + (payments?.paid ?? 0);
      for (const disk of disks) await disk.reboot();

      // Both machines boot at once, and the node's service runs nothing but `check` and lightningd.
      const [check] = await Promise.all([
        operator.query('old', 'check --wait 600'),
        kind === 'node and replica' || kind === 'node while it spools' ? operator.restartReplica() : undefined,
      ]);
      expect(check).toMatchObject({ code: 'GUARDED', problems: [], open: [] });
      node = await network.start(operator.dir('old'));
      const { hasLostState, balanceSat } = await node.hearPeer();
      expect(hasLostState).toBe(false);
      expect(balanceSat).toBeGreaterThanOrEqual(PUSHED_SAT + paid * PAYMENT_SAT);
      const { version, reason = '' } = (check['repair'] ?? {}) as { version?: number; reason?: string };
      const lag = version === undefined ? 0 : version - Number(/version (\d+)/.exec(reason)?.[1]);
      const outcome = `${kind}: ${Number.isNaN(lag) ? reason : `${lag} behind`}`;
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1;
      process.stderr.write(`cut ${cut} of ${CUTS}, ${outcome}\n`);
    }
    process.stderr.write(`${paid} payments, ${JSON.stringify(outcomes, undefined, 2)}\n`);

    await pollUntilDefined(
      async () => (await operator.query('old', 'status'))['code'] === 'IN_STEP' || undefined,
      'the replica',
    );
    const { balanceSat } = await node.hearPeer();
    await node.stop();
    expect(await operator.query('old', 'check --rows')).toMatchObject({ code: 'GUARDED', open: [] });
    await network.peer.stop();
    node = await network.start(operator.dir('old'));
    await node.forceClose();
    await network.peer.start();
    const { isPenalized, onchainSat } = await network.settle(node);
    expect(isPenalized).toBe(false);
    expect(onchainSat).toBeGreaterThanOrEqual(balanceSat - MAX_FEE_SAT);
  },
  (10 + CUTS) * 60_000,
);
