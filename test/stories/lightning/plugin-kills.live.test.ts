import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { tryReadDatabaseVars } from '#ledgers/lightning/replication/database-vars.ts';
import { listChildProcesses } from '../../fakes/lightning/plugin-process.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { createSeededRandom } from '../../support/seeded-random.ts';
import { PUSHED_SAT } from './driver.ts';
import { keepPaying } from './keep-paying.ts';
import { Operator } from './operator.ts';
import { createRealNetwork, type RealNetwork } from './real-network.ts';
import type { RealNode } from './real-node.ts';

const program = process.env['LEDGERHOLD_LIGHTNINGD'];
const KILLS = Number(process.env['LEDGERHOLD_PLUGIN_KILLS'] ?? 100);
const PAYMENT_SAT = 100;
const MAX_FEE_SAT = 10_000;
/** Long enough for the peer's messages to wait when lightningd continues. */
const STALL_MS = 400;
/** How long an unguarded lightningd gets to commit, while another plugin keeps it running. */
const SLOW_EXIT_MS = 5000;

const AS_PROCESS_1 = ['unshare', '--pid', '--fork', '--mount-proc'];
const CAN_UNSHARE = program !== undefined && spawnSync('unshare', [...AS_PROCESS_1.slice(1), 'true']).status === 0;

interface Kill {
  readonly victims: 'the plugin' | 'all its processes';
  readonly node: 'running' | 'stalled' | 'with a slow plugin';
}

const KINDS = (['running', 'stalled', 'with a slow plugin'] as const).flatMap((node): Kill[] => [
  { victims: 'the plugin', node },
  { victims: 'all its processes', node },
]);

const isOurPlugin = (pid: number): boolean =>
  readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('ledgerhold-lightning-plugin');

function sendSignal(pids: readonly number[], signal: NodeJS.Signals): void {
  // A guard may have ended one of them already.
  spawnSync('/bin/sh', ['-c', `kill -s ${signal.slice('SIG'.length)} ${pids.join(' ')}`]);
}

(program === undefined ? describe.skip : describe)(
  'the plugin of a real lightningd (needs LEDGERHOLD_LIGHTNINGD)',
  () => {
    const random = createSeededRandom(Number(process.env['SEED'] ?? 1));
    let operator: Operator;
    let network: RealNetwork;
    let node: RealNode;
    let paid = 0;

    const start = (wrapper?: readonly string[]) => network.start(operator.dir('old'), undefined, wrapper);

    beforeEach(async () => {
      paid = 0;
      operator = await Operator.create();
      network = await createRealNetwork(program ?? '');
      await operator.install('old');
      node = await start();
      await network.peer.openChannel(node);
    });
    afterEach(async () => {
      await network[Symbol.asyncDispose]();
      await operator[Symbol.asyncDispose]();
    });

    /** Kills during payments, and asserts that lightningd has ended without a write that its replica lacks. */
    async function expectNoLostWrite(kill: Kill, lightningd = node.pid): Promise<void> {
      const plugin = listChildProcesses(lightningd).find(isOurPlugin);
      if (plugin === undefined) throw new Error('lightningd does not run our plugin');
      const victims = kill.victims === 'the plugin' ? [plugin] : [...listChildProcesses(plugin), plugin];

      const startedAt = performance.now();
      expect(await network.peer.pay(node, await node.createInvoice(PAYMENT_SAT))).toBe(true);
      const paymentMs = Math.ceil(performance.now() - startedAt);

      const payments = keepPaying(network, node, PAYMENT_SAT);
      if (kill.node === 'with a slow plugin') node.holdStop();
      // Hits any step of a payment, however busy the machine is.
      await sleep(random.below(paymentMs));

      if (kill.node === 'stalled') sendSignal([lightningd], 'SIGSTOP');
      // Stopped first, so that none of them can react to the end of another.
      sendSignal(victims, 'SIGSTOP');
      sendSignal(victims, 'SIGKILL');
      if (kill.node === 'stalled') {
        await sleep(STALL_MS);
        sendSignal([lightningd], 'SIGCONT');
      }
      const hasEnded = await Promise.race([node.waitForEnd().then(() => true), sleep(SLOW_EXIT_MS, false)]);
      await (hasEnded ? undefined : node.stop());
      await payments.ended;
      paid += 1 + payments.paid;

      // It refuses a database that is ahead of the replica, and repairs one whose last commit is unfinished.
      expect(await operator.query('old', 'check')).toMatchObject({ code: 'GUARDED', problems: [], open: [] });
      const { version } = await operator.query('old', 'status');
      expect(tryReadDatabaseVars(join(operator.dir('old'), 'regtest/lightningd.sqlite3'))?.version ?? version).toBe(
        version,
      );
    }

    test(
      `${KILLS} kills during payments lose no write, and the restored node closes without a penalty`,
      async () => {
        await operator.backUp('old');
        for (let count = 1; count <= KILLS; count += 1) {
          const kind = KINDS[count % KINDS.length] as Kill;
          if (node.hasEnded) node = await start();
          const { hasLostState, balanceSat } = await node.hearPeer();
          expect(hasLostState).toBe(false);
          expect(balanceSat).toBeGreaterThanOrEqual(PUSHED_SAT + paid * PAYMENT_SAT);

          await expectNoLostWrite(kind);
          process.stderr.write(`kill ${count} of ${KILLS}: ${kind.victims}, node ${kind.node}, ${paid} payments\n`);
        }

        operator.lose('old');
        await operator.recover('new', { 'start-shop': async () => (node = await network.start(operator.dir('new'))) });
        expect((await node.hearPeer()).hasLostState).toBe(false);
        await network.peer.stop();
        await node.forceClose();
        await network.peer.start();
        const { isPenalized, onchainSat } = await network.settle(node);
        expect(isPenalized).toBe(false);
        expect(onchainSat).toBeGreaterThanOrEqual(PUSHED_SAT + paid * PAYMENT_SAT - MAX_FEE_SAT);
      },
      (10 + KILLS) * 60_000,
    );

    (CAN_UNSHARE ? test : test.skip)('no write is lost if lightningd is process 1 (needs root)', async () => {
      await node.stop();
      for (const kind of KINDS) {
        node = await start(AS_PROCESS_1);
        await expectNoLostWrite(kind, listChildProcesses(node.pid)[0]);
      }
    });

    test('a planned stop kills nothing, and the replica knows of it', async () => {
      await node.stop();
      expect(await node.waitForEnd()).toBe(0);
      expect(await operator.query('old', 'status')).toMatchObject({ isStopped: true, warnings: [] });
    });

    test('a killed keeper or worker is replaced, and the node continues', async () => {
      const plugin = listChildProcesses(node.pid).find(isOurPlugin) ?? 0;
      const before = listChildProcesses(plugin);
      expect(before).toHaveLength(2);
      sendSignal(before, 'SIGKILL');

      const countNew = () => listChildProcesses(plugin).filter((pid) => !before.includes(pid)).length;
      await pollUntilDefined(async () => countNew() === 2 || undefined, 'new processes');
      expect(await network.peer.pay(node, await node.createInvoice(PAYMENT_SAT))).toBe(true);
    });

    test('without Perl the keeper guards the node alone, and `status` and `doctor` say why', async () => {
      await node.stop();
      const bin = operator.dir('bin');
      mkdirSync(bin);
      for (const name of ['mkfifo', 'sleep']) symlinkSync(`/usr/bin/${name}`, join(bin, name));
      node = await start(['env', `PATH=${bin}:${dirname(process.execPath)}`]);
      await operator.backUp('old');

      const why = /tripwire.*not armed: spawnSync perl ENOENT/;
      expect(await operator.run('old', 'status')).toMatchObject({ exit: 0, stdout: expect.stringMatching(why) });
      expect((await operator.type('ledgerhold doctor --config old/ledgerhold.yaml --json')).stdout).toMatch(why);
      await expectNoLostWrite({ victims: 'the plugin', node: 'with a slow plugin' });

      node = await start();
      expect(await operator.query('old', 'status')).toMatchObject({ warnings: [] });
    });

    test('a plugin behind a wrapper script guards lightningd too', async () => {
      await node.stop();
      const config = join(operator.dir('old'), 'regtest/config');
      const [, plugin = ''] = /^important-plugin=(.+)/m.exec(readFileSync(config, 'utf8')) ?? [];
      const wrapper = join(network.folder, 'ledgerhold-lightning-plugin');
      writeFileSync(wrapper, `#!/bin/sh\n'${plugin}' "$@"\n`, { mode: 0o755 });
      writeFileSync(config, readFileSync(config, 'utf8').replace(plugin, wrapper));

      node = await start();
      await expectNoLostWrite({ victims: 'all its processes', node: 'with a slow plugin' });
    });

    test('lightningd refuses `--disable-plugin` for it', async () => {
      await node.stop();
      const withOption = ['sh', '-c', 'exec "$@" --disable-plugin=ledgerhold-lightning-plugin.js', 'sh'];
      await expect(start(withOption)).rejects.toThrow('ledgerhold-plugin-required: unknown option');
    });

    test('the replica has no rune that lightningd accepts, and a restored node lists the same runes', async () => {
      const createRune = async (params = {}) => (await node.call<{ rune: string }>('createrune', params)).rune;
      const inSnapshot = await createRune();
      await node.call('checkrune', { rune: inSnapshot, method: 'withdraw' });
      await node.stop();
      expect(await operator.query('old', 'snapshot')).toMatchObject({ code: 'STORED' });
      node = await start();
      const runes = [inSnapshot, await createRune({ restrictions: [['method=getinfo']] })];
      const listed = await node.call('showrunes');
      await operator.backUp('old');
      await node.stop();
      expect(await operator.query('old', 'check --rows')).toMatchObject({ code: 'GUARDED', open: [] });

      // The secret code is the first 42 characters.
      for (const rune of runes)
        expect(spawnSync('grep', ['-rF', '-e', rune.slice(0, 42), operator.dir('replica')]).status).toBe(1);

      await operator.recover('new', { 'start-shop': async () => (node = await network.start(operator.dir('new'))) });
      expect(await node.call('showrunes')).toEqual(listed);
    });

    test('a rune that stays sealed stops neither a restore nor a start, and the original still works', async () => {
      const { rune } = await node.call<{ rune: string }>('createrune');
      await node.stop();
      await operator.setUp('new');
      expect(await operator.query('new', 'restore')).toMatchObject({
        code: 'RESTORED',
        warnings: [expect.stringContaining('1 of the stored runes')],
      });

      // Without `check`, which would unseal it now.
      for (const name of ['hsm_secret', 'config'])
        writeFileSync(
          join(operator.dir('new'), 'regtest', name),
          readFileSync(join(operator.dir('old'), 'regtest', name)),
        );
      node = await network.start(operator.dir('new'));
      const listRunes = async () => (await node.call<{ runes: { rune: string }[] }>('showrunes')).runes;
      const [sealed] = await listRunes();
      await expect(node.call('checkrune', { rune: sealed?.rune, method: 'withdraw' })).rejects.toThrow(
        'Not authorized',
      );
      expect(await node.call('checkrune', { rune, method: 'withdraw' })).toEqual({ valid: true });

      await node.stop();
      expect(await operator.query('new', 'check')).toMatchObject({ code: 'GUARDED' });
      node = await network.start(operator.dir('new'));
      expect(await listRunes()).toMatchObject([{ rune }]);
    });
  },
);
