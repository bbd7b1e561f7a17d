import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { DISK_FOLDER, OtherDisk } from '../../fakes/lightning/other-disk.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { recover, type Operator as Steps } from '../../support/restore/recover.ts';
import { type Lightningd, type Network, PUSHED_SAT } from './driver.ts';
import { Operator } from './operator.ts';

const COIN_SAT = 700_000;
const PAYMENT_SAT = 30_000;
/** What sweeping the outputs of one's own close may cost. */
const MAX_FEE_SAT = 10_000;

const getExpectedBalance = (payments: number): number => PUSHED_SAT + payments * PAYMENT_SAT;

const refusal = (text: string) => ({
  code: 'UNGUARDED',
  problems: expect.arrayContaining([expect.stringContaining(text)]),
});

/** Ways in which a disk damages a database. Each returns the damaged bytes. */
const DAMAGES: readonly ((file: string) => Buffer)[] = [
  () => Buffer.alloc(0),
  (file) => readFileSync(file).fill(0, 0, 100),
  (file) => {
    using database = new DatabaseSync(file, { readOnly: true });
    const query = "SELECT rootpage, page_size FROM sqlite_schema, pragma_page_size WHERE name = 'channels'";
    const [page = 0, size = 0] = Object.values(database.prepare(query).get() ?? {}).map(Number);
    return readFileSync(file).fill(0xff, (page - 1) * size, page * size);
  },
];

/** Each story begins with a node `old` that has a channel, one payment, a replica and a backup. */
export function defineStories(createNetwork: () => Promise<Network>, canCutPower = true): void {
  let network: Network;
  let operator: Operator;
  let old: Lightningd;

  const start = (machine: string) => network.start(operator.dir(machine));
  const getFolder = (machine: string) => join(operator.dir(machine), 'regtest');
  const pay = async (node: Lightningd) => network.peer.pay(node, await node.createInvoice(PAYMENT_SAT));

  /** The peer connects again to a node that is stopping, and pays. */
  async function payWhileStopping(): Promise<void> {
    const invoice = await old.createInvoice(PAYMENT_SAT);
    await old.beginStop();
    expect(await network.peer.pay(old, invoice)).toBe(true);
    await old.stop();
  }

  /** The operator removes the plugin on purpose, and restarts the node. Resolves to a function that undoes the edit. */
  async function payWithoutPlugin(): Promise<() => void> {
    await old.stop();
    const config = join(getFolder('old'), 'config');
    const before = readFileSync(config);
    writeFileSync(config, '');
    old = await start('old');
    expect(await pay(old)).toBe(true);
    return () => writeFileSync(config, before);
  }

  /** The node that `restore run` has asked for. */
  let restored: Lightningd;
  let startCommand: string | undefined;
  const startNew: Steps[string] = async ({ directions }) => {
    startCommand = directions[0]?.run;
    restored = await network.start(operator.dir('new'), startCommand);
  };
  const recoverOnNewMachine = (steps: Steps = {}, ...flags: string[]) =>
    operator.recover('new', { 'start-shop': startNew, ...steps }, ...flags);

  /** Like `expectSafeClose`, after a recovery. Resolves to what that has printed. */
  async function expectSafeRecovery(payments: number, steps: Steps = {}): Promise<string> {
    operator.lose('old');
    await network.peer.stop();
    const printed = await recoverOnNewMachine(steps, '--skip', 'channels');
    await restored.forceClose();
    await network.peer.start();
    await expectFunds(restored, getExpectedBalance(payments));
    return printed;
  }

  /** The operator begins to close the channels, and the replica comes back before the node has started. */
  async function giveUpClosing(): Promise<void> {
    await operator.killReplica();
    await expect(operator.recover('new', {}, '--accept', 'close-channels')).rejects.toThrow('"id":"replica-silent"');
    await expect(operator.recover('new', {}, '--done', 'replica-silent')).rejects.toThrow('"id":"start-shop"');
    await operator.restartReplica();
    await expect(operator.recover('new', {})).rejects.toThrow(/--abandon.*the replica answers/);
    expect(await operator.type('ledgerhold restore run --abandon --config new/ledgerhold.yaml')).toMatchObject({
      exit: 0,
    });
  }

  async function expectFunds(node: Lightningd, sat: number): Promise<void> {
    const { isPenalized, onchainSat } = await network.settle(node);
    expect(isPenalized).toBe(false);
    expect(onchainSat).toBeGreaterThanOrEqual(sat - MAX_FEE_SAT);
  }

  /** A close that no peer has checked first: it loses the channel if the state is revoked. */
  async function expectSafeClose(machine: string, payments: number): Promise<void> {
    await network.peer.stop();
    const node = await start(machine);
    await node.forceClose();
    await network.peer.start();
    await expectFunds(node, getExpectedBalance(payments));
  }

  /** Node and replica are lost, and the peer closes the channel. */
  async function expectFundsFromBackupAlone(payments: number): Promise<void> {
    await old.kill();
    await operator.killReplica();
    operator.lose('old');
    await closeChannels(payments, { 'replica-silent': () => {} });
  }

  /** The node is lost, and its replica has an old state. */
  async function expectRefusal(): Promise<void> {
    operator.lose('old');
    await expect(recoverOnNewMachine()).rejects.toThrow(/CHANNELS_LOST/);
    expect(existsSync(join(getFolder('new'), 'lightningd.sqlite3'))).toBe(false);
  }

  async function expectRefusalAndFunds(payments: number): Promise<void> {
    await expectRefusal();
    await closeChannels(payments);
  }

  async function closeChannels(payments: number, steps: Steps = {}): Promise<void> {
    const rescan: Steps[string] = async ({ detail }) => {
      await restored.stop();
      restored = await network.start(operator.dir('new'), `${startCommand} ${detail?.match(/--rescan=\S+/)?.[0]}`);
    };
    await recoverOnNewMachine({ ...steps, rescan }, '--accept', 'close-channels');
    await network.peer.forceClose();
    await expectFunds(restored, getExpectedBalance(payments));
  }

  /** Restarts the node `old` with a spool on this disk. */
  async function addSpool(disk: OtherDisk): Promise<void> {
    await old.stop();
    disk.linkAsSpool(getFolder('old'));
    await operator.run('old', 'setup --alone-after 1');
    old = await start('old');
  }

  async function installNode(): Promise<void> {
    await operator.install('old');
    old = await start('old');
    await network.peer.openChannel(old);
    expect(await pay(old)).toBe(true);
    expect(await operator.backUp('old')).toMatchObject({ code: 'SEALED' });
  }

  beforeEach(async () => {
    operator = await Operator.create();
    network = await createNetwork();
  });
  afterEach(async () => {
    await network[Symbol.asyncDispose]();
    await operator[Symbol.asyncDispose]();
  });

  test('the funds of a channel that has never had a payment are recovered from the backup alone', async () => {
    await operator.install('old');
    old = await start('old');
    await network.peer.openChannel(old);
    expect(await operator.backUp('old')).toMatchObject({ code: 'SEALED' });
    await expectFundsFromBackupAlone(0);
  });

  (canCutPower ? describe : describe.skip)(
    'recovering a Lightning node after a power cut (needs root with a real lightningd)',
    () => {
      beforeEach(() => {
        network.addMachine(operator.dir('old'));
        return installNode();
      });

      test('after a power cut, a Lightning node refuses a stale database, and `check` repairs it', async () => {
        expect(await pay(old)).toBe(true);
        await network.cutPower(old);
        await expect(start('old')).rejects.toThrow('ledgerhold lightning check');
        expect(await operator.query('old', 'check')).toMatchObject({ code: 'GUARDED', repair: { warnings: [] } });
        await expectSafeClose('old', 2);
      });

      test('repairing a Lightning node after a power cut is refused until its replica and queue disk are back', async () => {
        using usb = new OtherDisk(DISK_FOLDER);
        await addSpool(usb);
        await operator.killReplica();
        expect(await pay(old)).toBe(true);
        await network.cutPower(old);
        expect(await operator.query('old', 'check --wait 0')).toMatchObject(refusal('Start the replica'));
        await operator.restartReplica();
        renameSync(usb.path, `${usb.path}-unmounted`);
        const withoutSpool = await operator.query('old', 'check');
        renameSync(`${usb.path}-unmounted`, usb.path);
        expect(withoutSpool).toMatchObject(refusal('Mount its disk'));
        expect(await operator.query('old', 'check')).toMatchObject({ code: 'GUARDED' });
        await expectSafeClose('old', 2);
      });
    },
  );

  test('a Lightning node is protected in six commands, and comes back from the recovery page, the key and the replica', async () => {
    const home = operator.dir('old');
    const type = (command = '') => operator.type(command, home);
    mkdirSync(getFolder('old'), { recursive: true });
    writeFileSync(join(home, 'config'), 'alias=shop\n');
    old = await start('old');
    await network.peer.openChannel(old);
    const { stdout } = await type(`ledgerhold init ${home} --vault ${operator.dir('vault')}`);
    const install = stdout
      .match(/ledgerhold lightning setup.*/)?.[0]
      .replace('HOST:PORT=PIN', await operator.startPrintedReplica(stdout));
    expect((await type(install?.replace(' --stop', ''))).stderr).toContain('NodeRuns');
    expect((await type(install?.replace(/=[0-9a-f]{64}/, `=${'0'.repeat(64)}`))).exit).not.toBe(0);
    await old.createInvoice(1);
    const installed = await type(install);
    expect(installed).toMatchObject({ exit: 0 });
    const [, dropIn = ''] = /sudo install \S+ (\S+)/.exec(installed.stdout) ?? [];
    expect(readFileSync(dropIn, 'utf8')).toMatch(/^\[Service\]\n.*lightning check -- .*MemoryDenyWriteExecute=no\n$/s);
    old = await start('old');
    expect(await type('ledgerhold backup')).toMatchObject({ exit: 0 });
    const readStatus = async (flags = '') => (await type(`ledgerhold status${flags}`)).stdout;
    const answers = [await readStatus(), await readStatus(' --vault ../vault --public-key public-key.pem')];
    await operator.killReplica();
    for (const answer of [...answers, await readStatus()])
      expect(answer).toMatch(/cannot be restored.*replica .* the\s+same\s+machine/s);
    await operator.restartReplica();
    expect(await pay(old)).toBe(true);

    const [page = '', key = ''] = ['ledgerhold-recovery.txt', 'identity.txt'].map((name) =>
      readFileSync(join(home, name), 'utf8'),
    );
    await old.kill();
    operator.lose('old');
    mkdirSync(home);
    writeFileSync(join(home, 'identity.txt'), key);
    const [init, restore = ''] = page.match(/(?<=^ {2})ledgerhold .*/gm) ?? [];
    expect(await type(init)).toMatchObject({ exit: 0 });
    const steps = { replica: () => {}, 'start-shop': async () => (restored = await start('old')) };
    await recover((args) => type(`ledgerhold ${args.join(' ')}`), restore.split(' ').slice(3), steps);
    expect(readFileSync(join(home, 'config'), 'utf8')).toBe('alias=shop\n');
    expect(await pay(restored)).toBe(true);
    expect(await restored.hearPeer()).toEqual({ balanceSat: getExpectedBalance(2), hasLostState: false });
  });

  describe('after a loss', () => {
    beforeEach(installNode);

    test('a restore test rebuilds a Lightning replica: a damaged one fails it, and a silent one leaves it open', async () => {
      const type = (command: string) => operator.type(`ledgerhold ${command} --config old/ledgerhold.yaml`);
      const runTest = async () => (await type('restore test --identity identity.txt')).exit;
      const sendSnapshot = async () => {
        await old.stop();
        expect(await operator.query('old', 'snapshot')).toMatchObject({ code: 'STORED' });
        old = await start('old');
      };
      await sendSnapshot();
      const folder = operator.dir('replica/shop');
      for (const name of readdirSync(folder))
        if (name.endsWith('.sqlite')) writeFileSync(join(folder, name), randomBytes(8192));
      expect(await runTest()).toBe(1);
      expect((await type('status')).stdout).toMatch(/restorable: NO .*cannot be rebuilt/);
      expect(await type('restore plan')).toMatchObject({ exit: 0 });
      const expectTested = async (state: string) =>
        expect((await type('status --json')).json()).toMatchObject({
          assessment: { recovery: [{ restoreTested: { state } }] },
        });
      await expectTested('bad');
      await operator.killReplica();
      expect(await runTest()).toBe(3);
      await expectTested('bad');
      await operator.restartReplica();
      await sendSnapshot();
      expect(await runTest()).toBe(0);
      expect((await type('status --verbose')).stdout).toMatch(/replica rebuilt .* ago/);
      expect(await pay(old)).toBe(true);
      await operator.killReplica();
      expect(await runTest()).toBe(3);
      expect((await type('status')).stdout).toContain('its replica was not read');
      await expectTested('good');
    });

    test('`lightning check` restores an empty or damaged database, and keeps the damaged file', async () => {
      const file = join(getFolder('old'), 'lightningd.sqlite3');
      for (const damage of DAMAGES) {
        await old.stop();
        const bytes = damage(file);
        writeFileSync(file, bytes);
        const { code, repair } = await operator.query('old', 'check');
        expect(code).toBe('GUARDED');
        const { kept } = repair as { kept: string | null };
        expect(kept === null ? Buffer.alloc(0) : readFileSync(kept)).toEqual(bytes);
        old = await start('old');
        expect(await old.hearPeer()).toEqual({ balanceSat: getExpectedBalance(1), hasLostState: false });
      }
    });

    test.each(['runs on', 'is restarted'])(
      'a Lightning payment waits until an unmounted backup disk is back (meanwhile the replica %s)',
      async (replica) => {
        const nas = operator.dir('nas');
        const share = operator.dir('share');
        await operator.useVault(join(nas, 'lightning'));
        await old.createInvoice(1);
        const logged = old.log.length;
        renameSync(nas, share);
        mkdirSync(nas);
        if (replica === 'is restarted') await operator.restartReplica();
        let isPaid = false;
        const paid = pay(old).then(() => (isPaid = true));
        await pollUntilDefined(
          async () => isPaid || old.log.includes('this node waits', logged) || undefined,
          'a wait',
        );
        expect(isPaid).toBe(false);
        rmSync(nas, { recursive: true });
        renameSync(share, nas);
        await paid;
        await old.kill();
        await operator.loseReplica();
        await expectSafeRecovery(2, { replica: () => operator.setUp('new') });
      },
    );

    test('a moved Lightning node refuses to queue unreplicated writes on the same disk as its database', async () => {
      using usb = new OtherDisk(DISK_FOLDER);
      await addSpool(usb);
      await old.stop();
      mkdirSync(getFolder('moved'), { recursive: true });
      for (const name of ['lightningd.sqlite3', 'hsm_secret', 'ledgerhold-lightning.json', 'config'])
        renameSync(join(getFolder('old'), name), join(getFolder('moved'), name));
      await expect(start('moved')).rejects.toThrow('the spool that this node has used');
      expect(await operator.query('moved', 'snapshot')).toMatchObject({ code: 'STORED' });
      mkdirSync(join(getFolder('moved'), 'ledgerhold-spool'));
      expect(await operator.query('moved', 'check')).toMatchObject(refusal('is on the disk of the database'));

      const node = await start('moved');
      await operator.killReplica();
      let isPaid = false;
      const paid = pay(node).then(() => (isPaid = true));
      await pollUntilDefined(async () => isPaid || node.log.includes('cannot continue alone') || undefined, 'a wait');
      expect(isPaid).toBe(false);
      await operator.restartReplica();
      await paid;
    });

    test('a Lightning restore refuses an outdated disk of queued changes, and succeeds with the current disk', async () => {
      using first = new OtherDisk(DISK_FOLDER);
      using second = new OtherDisk(DISK_FOLDER);
      await addSpool(first);
      await old.stop();
      unlinkSync(join(getFolder('old'), 'ledgerhold-spool'));
      expect(await operator.query('old', 'snapshot')).toMatchObject({ code: 'STORED' });
      await addSpool(second);
      await operator.backUp('old');
      await operator.killReplica();
      expect(await pay(old)).toBe(true);
      await old.kill();
      await operator.setUp('new');
      expect(await operator.query('new', `restore --spool ${first.path}`)).toMatchObject({ code: 'PLACE_AWAY' });
      await expectSafeRecovery(2);
    });

    test('a crashed Lightning node is restored onto a fresh install once its replica is back, and the old one cannot start', async () => {
      await old.kill();
      mkdirSync(getFolder('new'), { recursive: true });
      writeFileSync(join(operator.dir('new'), 'regtest/hsm_secret'), randomBytes(32));
      await expect(recoverOnNewMachine()).rejects.toThrow('hsm_secret is not that of the backup');
      renameSync(join(getFolder('new'), 'hsm_secret'), operator.dir('foreign-secret'));
      await giveUpClosing();
      await recoverOnNewMachine();
      const node = restored;
      expect(await node.hearPeer()).toEqual({ balanceSat: getExpectedBalance(1), hasLostState: false });
      await expect(start('old')).rejects.toThrow('restored on another machine');
      expect(await pay(node)).toBe(true);
      expect(await node.hearPeer()).toEqual({ balanceSat: getExpectedBalance(2), hasLostState: false });
      expect(await operator.backUp('new')).toMatchObject({ code: 'SEALED', verdict: 'proven' });
      expect(await operator.query('new', 'status')).toMatchObject({ code: 'IN_STEP', nodeId: old.id });
    });

    test('a Lightning node that came back empty is recovered, with a restart in the middle', async () => {
      await old.kill();
      mkdirSync(getFolder('new'), { recursive: true });
      const stranger = await start('new');
      await expect(operator.recover('new', {})).rejects.toThrow('FRESH_IDENTITY');
      await expect(operator.recover('new', {}, '--set-aside')).rejects.toThrow('"id":"stop-shop"');
      await stranger.stop();
      await operator.killReplica();
      await expect(operator.recover('new', {})).rejects.toThrow('"id":"replica"');
      await operator.restartReplica();
      // A supervisor starts it before it has its database.
      await expect(start('new')).rejects.toThrow('ledgerhold lightning');
      await network.peer.stop();
      await expect(recoverOnNewMachine({}, '--timeout', '1s')).rejects.toThrow('"id":"channels"');

      await restored.kill();
      await expect(start('old')).rejects.toThrow('restored on another machine');
      await expect(operator.recover('new', {})).rejects.toThrow('"id":"start-shop"');
      await network.peer.start();
      await recoverOnNewMachine();
      expect(restored.id).toBe(old.id);
      expect(await pay(restored)).toBe(true);
      expect(await restored.hearPeer()).toEqual({ balanceSat: getExpectedBalance(2), hasLostState: false });
    });

    test('a payment made during a Lightning node’s shutdown survives a restore, with no channel penalty', async () => {
      await payWhileStopping();
      await pollUntilDefined(
        async () => (await operator.query('old', 'status'))['connected'] === false || undefined,
        'its end',
      );
      expect(await expectSafeRecovery(2)).not.toContain('cannot know');
    });

    test('a Lightning node does not start once the plugin’s line is gone from its config', async () => {
      await old.stop();
      const config = join(getFolder('old'), 'config');
      writeFileSync(config, readFileSync(config, 'utf8').replace('important-plugin=', '# $&'));
      await expect(start('old')).rejects.toThrow('ledgerhold-plugin-required: unknown option');
    });

    test('if nothing has seen that a Lightning node ran without the plugin, its peer is heard and no channel is lost', async () => {
      await payWithoutPlugin();
      await old.kill();
      operator.lose('old');
      const printed = await recoverOnNewMachine({ channels: () => network.peer.forceClose() });
      expect(printed).toContain('Never close their channels yourself');
      await expectFunds(restored, getExpectedBalance(2));
    });

    test.each(['check', 'lightningd', 'serve'])(
      'if a Lightning backup missed changes, restore is refused and closing channels recovers the funds (%s)',
      async (witness) => {
        await network.fund(old, COIN_SAT);
        const putPluginBack = await payWithoutPlugin();
        if (witness === 'serve') await operator.serveOnce('old');
        await old.stop();
        putPluginBack();
        if (witness === 'check') expect(await operator.query('old', 'check')).toMatchObject({ code: 'UNGUARDED' });
        if (witness === 'lightningd') await expect(start('old')).rejects.toThrow('without the plugin');

        await expectRefusalAndFunds(2);
        expect(await network.readOnchainSat(restored)).toBeGreaterThanOrEqual(COIN_SAT);
      },
    );

    test('a Lightning replica that was away while the node ran without the plugin is refused', async () => {
      await operator.killReplica();
      await payWithoutPlugin();
      expect(await operator.serveOnce('old')).toContain('its changes without the plugin');
      await old.kill();
      await operator.restartReplica();
      await expectRefusal();
    });

    test('a replaced Lightning replica that still runs is refused, and its successor restores the node', async () => {
      await using second = await Operator.create();
      await old.stop();
      const address = await second.startPrintedReplica((await operator.run('old', 'setup')).stdout);
      await operator.run('old', `setup --install --replica ${address}`);
      old = await start('old');
      expect(await pay(old)).toBe(true);
      expect(await operator.serveOnce('old')).toContain('its changed replica');
      await old.kill();

      await operator.setUp('new');
      await expectRefusal();

      await second.startPrintedReplica((await operator.run('new', `setup --replica ${address}`)).stdout);
      await recoverOnNewMachine();
      expect(await restored.hearPeer()).toEqual({ balanceSat: getExpectedBalance(2), hasLostState: false });
    });

    test.each(['a backup', 'ship', 'ship, into the backups’ vault'])(
      'a Lightning replica that was rolled back behind %s is refused, and closing channels recovers the funds',
      async (witness) => {
        if (witness === 'ship') await operator.ship('shipped');
        const setBack = await operator.copyReplica();
        expect(await pay(old)).toBe(true);
        if (witness === 'a backup') expect(await operator.backUp('old')).toMatchObject({ code: 'SEALED' });
        await old.stop();
        // `ship` reads the log files, into which the replica moves its journal only after a moment, or at its stop.
        await operator.restartReplica();
        if (witness !== 'a backup') await operator.ship(witness === 'ship' ? 'shipped' : 'vault');
        await setBack();
        await expectRefusalAndFunds(2);
      },
    );

    test('a Lightning restore asks a person if the vault of `ship` cannot be read', async () => {
      await old.stop();
      await operator.ship('shipped');
      renameSync(operator.dir('shipped'), operator.dir('unmounted'));
      const ask: Steps[string] = ({ detail }) => Promise.reject(new Error(detail ?? ''));
      await expect(recoverOnNewMachine({ replica: ask })).rejects.toThrow('was not compared with the replica');
      await recoverOnNewMachine();
      expect(await restored.hearPeer()).toEqual({ balanceSat: getExpectedBalance(1), hasLostState: false });
    });

    test('the new database of a Lightning node whose channels were closed is restored, although its version is lower', async () => {
      for (let invoices = 0; invoices < 200; invoices += 1) await old.createInvoice(1);
      await operator.backUp('old');
      const { version: oldVersion } = await operator.query('old', 'status');
      await expectFundsFromBackupAlone(1);
      await restored.stop();

      await operator.restartReplica(() => rmSync(operator.dir('replica'), { recursive: true }));
      await operator.setUp('new');
      expect(await operator.run('new', 'setup --install')).toMatchObject({ exit: 0 });
      const node = await start('new');
      await operator.type('ledgerhold backup --reason config-change --config new/ledgerhold.yaml');
      await node.kill();
      expect((await operator.query('new', 'status'))['version']).toBeLessThan(Number(oldVersion));

      const steps = { 'start-shop': async () => (restored = await start('third')) };
      await operator.recover('third', steps, '--skip', 'channels');
      expect(restored.id).toBe(old.id);
    });

    test('a Lightning recovery creates the folders of lightningd’s log and socket', async () => {
      appendFileSync(join(getFolder('old'), 'config'), `log-file=logs/node.log\nrpc-file=${operator.dir('run/rpc')}\n`);
      await operator.backUp('old');
      await old.kill();
      await expect(operator.recover('new', {})).rejects.toThrow('"id":"start-shop"');
      expect([join(getFolder('new'), 'logs'), operator.dir('run')].map(existsSync)).toEqual([true, true]);
    });

    test('a spliced channel is reported until the next backup, from which its funds are recovered', async () => {
      const check = async () => (await operator.type('ledgerhold doctor --config old/ledgerhold.yaml --json')).stdout;
      await network.peer.splice(old);
      const beforeBackup = await check();
      expect(await operator.backUp('old')).toMatchObject({ code: 'SEALED' });
      const afterBackup = await check();

      await expectFundsFromBackupAlone(1);
      expect(beforeBackup).toContain('lacks 1 opened or spliced channel');
      expect(afterBackup).not.toContain('opened or spliced');
    });

    test('a Lightning node counts as recovered only when the new machine’s bitcoind has the chain', async () => {
      const dir = operator.dir('new');
      await old.stop();
      operator.lose('old');

      network.setBitcoind(dir, 'far behind');
      let starting: Promise<Lightningd> | undefined;
      const startEarly: Steps[string] = ({ directions }) => void (starting = network.start(dir, directions[0]?.run));
      const whileFarBehind = await recoverOnNewMachine({ 'start-shop': startEarly }).catch(String);

      network.setBitcoind(dir, 'catching up');
      await starting;
      const whileCatchingUp = await operator.recover('new', {}, '--timeout', '3s').catch(String);

      expect(whileCatchingUp).toMatch(/"id":"sync".*bitcoind is still/);
      expect(whileFarBehind).toMatch(/"id":"start-shop".*"detail":"[^"]*bitcoind has block \d+/);

      network.setBitcoind(dir, 'synchronized');
      await operator.recover('new', {});
      expect(await pay(await (starting as Promise<Lightningd>))).toBe(true);
    });

    test('a rolled-back Lightning replica raises an alarm, and a new snapshot makes it restorable again', async () => {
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

    test('a second Lightning node with the same name cannot overwrite the first one’s backup', async () => {
      await old.stop();
      await operator.setUp('other');
      const other = await start('other');
      const { version } = await operator.query('old', 'status');
      for (let invoices = 0; invoices < Number(version); invoices += 1) await other.createInvoice(1);
      await other.stop();
      const otherNode = `the replica stores the node ${old.id}`;
      expect((await operator.run('other', 'snapshot')).stderr).toContain(otherNode);
      const getConfigPath = (machine: string) => join(operator.dir(machine), 'regtest/config');
      appendFileSync(getConfigPath('other'), readFileSync(getConfigPath('old')));
      await expect(start('other')).rejects.toThrow(otherNode);
      expect(await operator.query('old', 'check --rows')).toMatchObject({ code: 'GUARDED', open: [] });
      const node = await start('old');
      expect(await pay(node)).toBe(true);
      expect(await node.hearPeer()).toEqual({ balanceSat: getExpectedBalance(2), hasLostState: false });
    });
  });
}
