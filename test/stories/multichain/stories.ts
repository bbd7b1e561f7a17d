import { appendFile, mkdir, readdir, readFile, rename, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { extractShellBlocks, hasTools } from '../../support/multichain/multichain-shell.ts';
import { describeFolders } from '../../support/restore/decoy.ts';
import type { Operator } from '../../support/restore/recover.ts';
import { CHAIN, locateFolder, type Machine, type OpenDriver } from './driver.ts';
import { type Lab, openLab, PASSPHRASE } from './lab.ts';
import { openTerminal } from './terminal.ts';

/** The operator knows that no other node has survived. */
const ALONE = { survivors: () => {} };

const SEALED = { code: 'SEALED', verdict: 'proven' };

/** The options that a printed text names, such as `paused=4`. */
const findOptions = (printed: string): string[] => [
  ...new Set(printed.match(/\b(?:paused|autocombinemaxinputs|rescan)=\d+/g)),
];

/** The master is lost after its backup and one more payment. `witness` has all blocks, `replica` lacks the newer ones; neither runs. */
async function loseMaster(lab: Lab, replicaEnds: 'before the backup' | 'after the backup') {
  const master = await lab.startMaster();
  const replica = await lab.join(master);
  const witness = await lab.join(master);
  if (replicaEnds === 'before the backup') await lab.driver.stop(replica, 'SIGTERM');
  await lab.pay(master, 45);
  const walletFolder = join(lab.cwd, 'shared');
  await mkdir(walletFolder);
  await lab.configure(master, { walletFolder });
  expect(await lab.backUp()).toMatchObject(SEALED);
  if (replicaEnds === 'after the backup') await lab.catchUp(replica, master);
  await lab.driver.stop(replica, 'SIGTERM');
  await lab.pay(master, 55);
  await lab.confirm(witness);
  await lab.driver.stop(master, 'SIGKILL');
  await lab.driver.stop(witness, 'SIGTERM');
  return { master, replica, witness };
}

/** A node that mined now would outgrow the true chain. */
async function expectNoBlocks(lab: Lab, machine: Machine): Promise<void> {
  const height = await lab.readHeight(machine);
  await lab.idle();
  expect(await lab.readHeight(machine)).toBe(height);
}

async function encryptWallet(lab: Lab, machine: Machine): Promise<void> {
  await lab.call(machine, 'encryptwallet', PASSPHRASE);
  await lab.driver.stop(machine, 'SIGTERM');
  await lab.start(machine);
}

/** Ledgerhold runs on the master's machine, and is lost with it. */
async function loseWholeMachine(lab: Lab, chainFrom: 'peer' | 'state', hasLateBlock = false): Promise<void> {
  const master = await lab.startMaster();
  const peers = chainFrom === 'peer' ? [await lab.join(master)] : [];
  const folder = locateFolder(master);
  const cwd = join(master.home, 'ours');
  const type = async (...args: string[]) =>
    expect(await lab.driver.ledgerhold(args, { cwd, env: process.env })).toMatchObject({ exit: 0 });
  await using terminal = await openTerminal(lab.driver, master);
  const [stop, start] = [`multichain-cli ${CHAIN} stop`, `multichaind ${CHAIN}`].map((run) => join(terminal.bin, run));
  await appendFile(
    join(folder, 'multichain.conf'),
    `rpcport=${master.rpcPort}\naddnode=127.0.0.1:${master.peerPort}\n`,
  );
  await mkdir(cwd);
  await type('init', folder, '--vault', join(lab.cwd, 'vault'));
  const config = parse(await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8'));
  // A real peer's port is not the chain's default here, so only the person can name it.
  if (chainFrom === 'state')
    Object.assign(config.nodes[0], {
      state: { folder, stop, start: hasLateBlock ? `sh -c '${start} && ${terminal.bin}/sleep 10'` : start },
      deployment: { commands: { stop: `${stop} || true`, start } },
    });
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
  await lab.pay(master, 45);
  await type('backup');
  for (const peer of peers) await lab.catchUp(peer, master);

  const kept = [join(cwd, 'ledgerhold-recovery.txt'), join(cwd, 'identity.txt'), join(folder, 'multichain.conf')];
  const [page = '', key = '', conf] = await Promise.all(kept.map((file) => readFile(file, 'utf8')));
  await lab.driver.stop(master, 'SIGKILL');

  // The stopped node's folder shows that a restore test writes nothing there.
  const before = await describeFolders(dirname(folder));
  const tested = await lab.driver.ledgerhold(['restore', 'test', '--identity', 'identity.txt'], {
    cwd,
    env: process.env,
  });
  expect(tested).toMatchObject({ exit: 0 });
  if (hasLateBlock) expect(JSON.stringify(tested)).toContain('newer than the stored folder');
  expect(await describeFolders(dirname(folder))).toEqual(before);

  for (const lost of [dirname(folder), cwd]) await rm(lost, { recursive: true });
  await mkdir(cwd);
  await writeFile(join(cwd, 'identity.txt'), key);
  const [init = [], restore = []] = (page.match(/(?<=^ {2}ledgerhold ).*/gm) ?? []).map((line) => line.split(' '));
  await type(...init);
  const startByHand = async () => {
    expect(await readFile(join(folder, 'seed.dat'), 'utf8')).toMatch(/^seed=127\.0\.0\.1:\d+$/m);
    await writeFile(join(folder, 'seed.dat'), `seed=127.0.0.1:${peers[0]?.peerPort}\n`);
    await lab.start(master);
    for (const peer of peers) await lab.catchUp(master, peer);
    await expectNoBlocks(lab, master);
  };
  if (chainFrom === 'state') {
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'wallet.dat'), 'of a fresh install');
  }
  let lostBlock: string | undefined;
  const makeRoom: Operator = {
    ...ALONE,
    'make-room': () => rename(folder, `${folder}.fresh`),
    // A real node can make a late block in any backup.
    'catch-up': async ({ by, detail }) => {
      expect(by).toBe('person');
      lostBlock = /lostBlock: '(\w+)'/.exec(detail ?? '')?.[1];
      const restored = parse(await readFile(join(cwd, 'ledgerhold.yaml'), 'utf8'));
      Object.assign(restored.nodes[0], { lostBlock });
      await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(restored));
    },
  };
  const args = [...restore.slice(2), '--out', 'plan.json'];
  await lab.recover(chainFrom === 'peer' ? { [`start-${CHAIN}`]: startByHand } : makeRoom, args, cwd);
  if (hasLateBlock) expect(lostBlock).toBeDefined();
  await type('restore', 'check', 'plan.json');
  expect(await readFile(join(folder, 'multichain.conf'), 'utf8')).toBe(conf);
  await lab.expectNothingLost(master, ...peers);
}

const STORIES: Readonly<Record<string, (lab: Lab) => Promise<void>>> = {
  'a chain’s only admin comes back from the recovery page, the key and a peer': (lab) => loseWholeMachine(lab, 'peer'),

  'a chain’s only node comes back from the recovery page, the key and its stored data folder': (lab) =>
    loseWholeMachine(lab, 'state'),

  'a chain’s only node does not wait for a block that is newer than its stored data folder': (lab) =>
    loseWholeMachine(lab, 'state', true),

  'a MultiChain standby stays in sync without sending transactions, and can take over': async (lab) => {
    const master = await lab.startMaster(0.3, '-autocombinemaxinputs=0');
    const standby = await lab.join(master);
    await lab.configure(master, { standby: await lab.describe(standby) });
    const refused = await lab.ledgerhold('multichain', 'sync-standby');
    expect(refused.exit).toBe(5);
    await lab.follow(standby, refused.stderr, 'pause');
    await appendFile(join(locateFolder(standby), 'multichain.conf'), `${findOptions(refused.stderr).join('\n')}\n`);
    await lab.driver.stop(standby, 'SIGTERM');
    await lab.start(standby);
    await lab.send(master, 'publish', 'orders', 'first', 'cafe', 'offchain');
    await lab.confirm(master, standby);
    await lab.catchUp(standby, master);
    const synced = await lab.ledgerhold('multichain', 'sync-standby', '--json');
    expect(synced.json()).toMatchObject({ code: 'IN_SYNC', warnings: [] });
    expect(await lab.ledgerhold('doctor')).toMatchObject({ exit: 0 });
    expect(await lab.backUp()).toMatchObject(SEALED);
    // Enough outputs for a node to combine them.
    await lab.pay(master, 1, 56);
    await lab.confirm(standby);
    await lab.idle();
    await lab.until('the standby has the off-chain item', async () => {
      const items = await lab.call<{ available: boolean }[]>(standby, 'liststreamitems', 'orders');
      return items[0]?.available === true;
    });

    await lab.driver.stop(master, 'SIGKILL');
    await lab.configure(standby);
    await lab.recover(ALONE);
    await expect(lab.call(standby, 'sendassetfrom', lab.treasury, lab.user, 'EUR', 1000)).rejects.toThrow(/funds/);
    await lab.expectNothingLost(standby);
    expect(await lab.backUp()).toMatchObject(SEALED);
  },

  'a standby that has paused incoming blocks gets no keys until the operator resumes it': async (lab) => {
    const master = await lab.startMaster();
    const standby = await lab.join(master);
    await lab.call(standby, 'pause', 'incoming,mining');
    await lab.pay(master, 45);
    await lab.configure(master, { standby: await lab.describe(standby) });
    const refused = await lab.ledgerhold('multichain', 'sync-standby');
    expect(refused).toMatchObject({ exit: 5, stderr: expect.stringContaining('StandbyFrozen') });
    expect(await lab.call(standby, 'getaddresses')).not.toContain(lab.treasury);
    expect(await lab.ledgerhold('doctor')).toMatchObject({ exit: 1 });
    await lab.follow(standby, refused.stderr, 'resume');
    await lab.confirm(standby);
    expect((await lab.ledgerhold('multichain', 'sync-standby', '--json')).json()).toMatchObject({
      code: 'IN_SYNC',
      warnings: [expect.stringContaining('can send by itself')],
    });
    await lab.expectNothingLost(master, standby);
  },

  'a node that is behind the backup gets no keys until it syncs with a surviving peer': async (lab) => {
    const { replica, witness } = await loseMaster(lab, 'before the backup');
    await lab.start(replica);
    await lab.configure(replica);
    expect((await lab.restore('--json')).json()).toMatchObject({ code: 'SET_BLOCK_MISSING' });
    await expectNoBlocks(lab, replica);
    await lab.start(witness);
    await lab.catchUp(replica, witness);
    await lab.recover();
    await lab.expectNothingLost(replica, witness);
    expect(await lab.backUp()).toMatchObject(SEALED);
  },

  'a backup whose last block lost a race between miners is restored only when a peer confirms the chain': async (
    lab,
  ) => {
    const master = await lab.startMaster(0.3, '-miningrequirespeers=0');
    const miner = await lab.join(master, '-paused=4');
    const replica = await lab.join(master);
    await lab.send(master, 'grant', (await lab.call<string[]>(miner, 'getaddresses'))[0], 'mine');
    await lab.pay(master, 45);
    await lab.call(master, 'pause', 'mining');
    await lab.confirm(miner, replica);
    for (const machine of [miner, replica]) await lab.driver.stop(machine, 'SIGTERM');

    // No other node gets the master's last block.
    const common = await lab.readHeight(master);
    await lab.call(master, 'resume', 'mining');
    await lab.until('the master has a block of its own', async () => (await lab.readHeight(master)) > common);
    await lab.call(master, 'pause', 'mining');
    await lab.configure(master);
    expect(await lab.backUp()).toMatchObject(SEALED);
    const lost = await lab.readHeight(master);
    await lab.driver.stop(master, 'SIGKILL');

    for (const machine of [miner, replica]) await lab.start(machine);
    await lab.until('the other branch is longer', async () => (await lab.readHeight(replica)) > lost);
    await lab.configure(replica);
    const refused = await lab.restore('--json');
    expect(refused.json()).toMatchObject({ error: { message: expect.stringContaining('were replaced') } });
    expect(await lab.call(replica, 'getaddresses')).not.toContain(lab.treasury);

    await lab.configure(replica, { peers: [await lab.describe(miner)] });
    expect(await lab.recover()).toMatch(/were replaced.*confirms/);
    await lab.expectNothingLost(replica, miner);
  },

  'a restored MultiChain node without peers does not mine, and a returning old master is reported': async (lab) => {
    const { master, replica, witness } = await loseMaster(lab, 'after the backup');
    await lab.start(replica);
    await lab.configure(replica);
    const survivors = async () => {
      await expectNoBlocks(lab, replica);
      await lab.start(witness);
      await lab.catchUp(replica, witness);
    };
    expect(await lab.recover({ survivors })).toContain('it has no peer');
    await lab.expectNothingLost(replica, witness);

    await lab.start(master);
    await lab.until('the old master is connected', async () => {
      const peers = await lab.call<{ handshake: string }[]>(replica, 'getpeerinfo');
      return peers.some(({ handshake }) => handshake === lab.treasury);
    });
    const twin = expect.stringContaining(`another running node both have the private key of ${lab.treasury}`);
    expect(await lab.backUp()).toMatchObject({ ...SEALED, warnings: expect.arrayContaining([twin]) });
  },

  'a MultiChain node that came back empty is recovered, with a restart in the middle': async (lab) => {
    const master = await lab.startMaster();
    const witness = await lab.join(master);
    await lab.pay(master, 45);
    await lab.configure(master);
    expect(await lab.backUp()).toMatchObject(SEALED);
    await lab.catchUp(witness, master);
    await lab.driver.stop(master, 'SIGKILL');

    const heir = await lab.addMachine();
    const start = () => lab.driver.start(heir, [`${CHAIN}@127.0.0.1:${witness.peerPort}`]);
    expect(await start()).toMatch(/grant \w+ connect/);
    await lab.configure(heir, { folder: locateFolder(heir) });
    await expect(lab.recover()).rejects.toThrow('FRESH_IDENTITY');
    await expect(lab.recover({}, ['--set-aside'])).rejects.toThrow('"id":"start-master"');
    await start();
    await lab.catchUp(heir, witness);
    await lab.driver.stop(witness, 'SIGTERM');
    await expect(lab.recover()).rejects.toThrow('"id":"survivors"');

    await lab.driver.stop(heir, 'SIGKILL');
    await expect(lab.recover()).rejects.toThrow('"id":"start-master"');
    for (const machine of [witness, heir, master]) await lab.start(machine);
    await lab.configure(heir, { folder: locateFolder(heir), replaces: await lab.describe(master) });
    await lab.pay(master, 55);
    await lab.confirm(witness, heir);
    await expect(lab.recover(ALONE)).rejects.toThrow('the old node runs at');
    expect(await lab.call(heir, 'getinfo')).toMatchObject({ miningpaused: true });
    await lab.driver.stop(master, 'SIGKILL');
    await lab.recover(ALONE);
    await lab.expectNothingLost(heir, witness);
  },

  'the printed steps for restoring wallet.dat keep a lagging node from mining': async (lab) => {
    const { replica, witness } = await loseMaster(lab, 'before the backup');
    const wallet = join(locateFolder(replica), 'wallet.dat');
    await rename(wallet, `${wallet}.own`);
    const { stdout } = await lab.ledgerhold('restore', '--only', 'wallet-file', '--to', wallet);
    expect(stdout).not.toContain('remove it');
    await lab.start(replica, ...findOptions(stdout).map((option) => `-${option}`));
    await expectNoBlocks(lab, replica);
    await lab.start(witness);
    await lab.catchUp(replica, witness);
    const [, height, hash] = /getblockhash (\d+)` prints (\w+)/.exec(stdout) ?? [];
    expect(await lab.call(replica, 'getblockhash', Number(height))).toBe(hash);
    await lab.follow(replica, stdout, 'resume');
    await lab.expectNothingLost(replica, witness);
  },

  'the permission grants that `doctor` suggests never stall a chain with high mining-diversity': async (lab) => {
    const master = await lab.startMaster(0.75);
    const standby = await lab.join(master, '-paused=4', '-autocombinemaxinputs=0');
    await lab.configure(master, { standby: await lab.describe(standby) });
    expect(await lab.ledgerhold('multichain', 'sync-standby')).toMatchObject({ exit: 0 });
    const { stdout } = await lab.ledgerhold('doctor');
    for (const [, address, types] of stdout.matchAll(/grant (\w+) ([a-z,]+)/g)) {
      await lab.send(master, 'grant', address, types);
    }
    await lab.pay(master, 45);
    await lab.expectNothingLost(master, standby);
  },

  'a replica with an encrypted wallet is backed up using its passphrase, and syncs again': async (lab) => {
    const master = await lab.startMaster();
    const replica = await lab.join(master);
    await encryptWallet(lab, replica);
    await lab.call(replica, 'walletpassphrase', PASSPHRASE, 31_536_000);
    const readUnlock = async () =>
      (await lab.call<{ unlocked_until: number }>(replica, 'getwalletinfo')).unlocked_until;
    const until = await readUnlock();
    await using terminal = await openTerminal(lab.driver, replica);
    const [stop, start] = [`multichain-cli ${CHAIN} stop`, `multichaind ${CHAIN}`].map((run) =>
      join(terminal.bin, run),
    );
    const state = { folder: locateFolder(replica), stop, start };
    await lab.configure(replica, { state });
    expect(await lab.ledgerhold('doctor')).toMatchObject({
      exit: 2,
      stdout: expect.stringContaining('walletPassphrase'),
    });
    expect(await lab.backUp()).toMatchObject({ code: 'SEALED_INCOMPLETE' });
    expect(await readUnlock()).toBe(until);

    await lab.configure(replica, { state, walletPassphrase: { env: 'PASSPHRASE' } });
    expect(await lab.backUp()).toMatchObject(SEALED);
    expect(await readUnlock()).toBeGreaterThanOrEqual(until);
    await lab.pay(master, 45);
    await lab.expectNothingLost(master, replica);
  },

  'a locked wallet is backed up and stays locked, and its restore warns of unencrypted keys': async (lab) => {
    const master = await lab.startMaster();
    const replica = await lab.join(master);
    await lab.pay(master, 45);
    await lab.confirm(replica);
    await lab.call(master, 'pause', 'mining');
    await lab.idle(2);
    await lab.catchUp(replica, master);
    await encryptWallet(lab, master);
    await lab.configure(master);
    expect(await lab.backUp()).toMatchObject({ code: 'WALLET_LOCKED' });
    await lab.call(master, 'pause', 'mining');
    await lab.configure(master, { walletPassphrase: { env: 'PASSPHRASE' } });
    expect(await lab.backUp()).toMatchObject(SEALED);
    expect(await lab.call(master, 'getwalletinfo')).toMatchObject({ unlocked_until: 0 });

    await lab.driver.stop(master, 'SIGKILL');
    await lab.configure(replica);
    const printed = await lab.recover(ALONE, ['--skip', 'new-block']);
    expect(printed).toMatch(/stores the keys unencrypted.*mining was paused at the backup/s);
    await expectNoBlocks(lab, replica);
    await lab.follow(replica, printed, 'resume');
    await lab.expectNothingLost(replica);
  },

  'the keys of a damaged MultiChain wallet are backed up and restored': async (lab) => {
    const master = await lab.startMaster();
    const replica = await lab.join(master);
    await lab.pay(master, 45);
    await lab.driver.stop(master, 'SIGTERM');
    const wallet = join(locateFolder(master), 'wallet.dat');
    await truncate(wallet, (await stat(wallet)).size - 100);
    await lab.start(master);
    await expect(lab.call(master, 'getinfo')).rejects.toThrow('ReserveKeyFromKeyPool');
    const walletFolder = join(lab.cwd, 'shared');
    await mkdir(walletFolder);
    await lab.configure(master, { walletFolder });
    expect(await lab.ledgerhold('doctor')).toMatchObject({ exit: 1, stdout: expect.stringContaining('is damaged') });
    expect(await lab.backUp()).toMatchObject({ code: 'SEALED_INCOMPLETE' });
    expect(await readdir(walletFolder)).toEqual([]);

    await lab.catchUp(replica, master);
    await lab.driver.stop(master, 'SIGKILL');
    await lab.configure(replica);
    await lab.recover(ALONE);
    await lab.expectNothingLost(replica);
  },

  '`doctor` and restore both warn of off-chain stream items that only the master has': async (lab) => {
    const master = await lab.startMaster();
    await lab.configure(master, { acceptLoss: [] });
    expect((await lab.ledgerhold('doctor', '--verbose')).stdout).toContain('it has no peer');
    const replica = await lab.join(master);
    await lab.send(master, 'publish', 'orders', 'first', 'cafe', 'offchain');
    await lab.pay(master, 45);
    await lab.configure(master, { acceptLoss: [], peers: [await lab.describe(replica)] });
    expect((await lab.ledgerhold('doctor', '--verbose')).stdout).toContain('is known to subscribe to: orders');
    expect(await lab.backUp()).toMatchObject(SEALED);

    await lab.catchUp(replica, master);
    await lab.driver.stop(master, 'SIGKILL');
    await lab.configure(replica);
    expect(await lab.recover(ALONE)).toContain('items of orders are not available yet');
    await lab.expectNothingLost(replica);
  },
};

/** The commands of the example, with the values that its table says to replace. */
async function followExample(lab: Lab): Promise<void> {
  const master = await lab.startMaster();
  const standby = await lab.join(master);
  await lab.pay(master, 45);
  const values = {
    '192.0.2.10:6447': `127.0.0.1:${standby.peerPort}`,
    '-rpcport=6446': `-rpcport=${master.rpcPort}`,
    'rpcpassword of the standby': await lab.readPassword(standby),
  };
  const text = await readFile(join(import.meta.dirname, '../../../examples/multichain/README.md'), 'utf8');
  const blocks = extractShellBlocks(Object.entries(values).reduce((all, [from, to]) => all.replaceAll(from, to), text));
  expect(blocks).toHaveLength(7);
  const [setUp = '', backUp, onStandby = '', sync, newNode = '', restore, resume] = blocks;
  await using here = await openTerminal(lab.driver, master);
  await using there = await openTerminal(lab.driver, standby);
  await there.run(onStandby);
  await lab.catchUp(standby, master);
  const ports = `sed -i 's/:6446/:${master.rpcPort}/; s/:6450/:${standby.rpcPort}/' ledgerhold.yaml`;
  expect(await here.run([setUp, ports, backUp, sync].join('\n'))).toContain(
    'In sync: the standby of master has all 2 addresses',
  );
  await lab.pay(master, 55);
  await lab.confirm(standby);

  await lab.driver.stop(master, 'SIGKILL');
  await rm(join(locateFolder(master), 'blocks'), { recursive: true });
  const exported = blocks.flatMap((block) => block.match(/^export STANDBY.*/m) ?? []);
  expect(await here.run(newNode)).toContain('Node ready');
  await lab.catchUp(master, standby);
  expect(await here.run([...exported, restore, resume].join('\n'))).toContain('has caught up with its peers');
  await lab.expectNothingLost(master, standby);
}

/** Defines each story as a test. Real nodes mostly wait for blocks, so their stories run side by side. */
export function defineStories(openDriver: OpenDriver, define: typeof test.concurrent | typeof test = test): void {
  const play = (story: (lab: Lab) => Promise<void>) => async () => {
    await using lab = await openLab(openDriver());
    await story(lab);
  };
  for (const [name, story] of Object.entries(STORIES)) define(name, play(story));
  (hasTools ? define : test.skip)('the documented example restores a chain’s only admin node', play(followExample));
}
