import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, jest } from '@jest/globals';
import type { Recovery } from '#features/restore/contracts/recovery.ts';
import type { Context } from '#features/shared/context.ts';
import { memoize } from '#io/async/memoize.ts';
import * as secrets from '#protocols/lightning/secret.ts';
import type { WalletBackup } from '../restore/wallet-backup.ts';
import type { LightningWorld as World } from './lightning-world.ts';

// Import this before any other code of a recovery: it replaces the connection to the replica.
let world: World;
jest.unstable_mockModule('#ledgers/lightning/replication/connect.ts', () => ({
  connectReplica: async () => world.connect(),
}));
jest.unstable_mockModule('#ledgers/lightning/replication/start/probe.ts', () => ({
  probePlugin: async () => world.pluginFailure,
  isOfOtherRelease: async () => false,
}));
// Hundreds of recoveries derive the same id.
const deriveOnce = memoize((hex: string) => secrets.deriveNodeId(Buffer.from(hex, 'hex')));
jest.unstable_mockModule('#protocols/lightning/secret.ts', () => ({
  ...secrets,
  deriveNodeId: (bytes: Uint8Array) => deriveOnce(Buffer.from(bytes).toString('hex')),
}));
export const { disturbEveryBoundary, HUMAN_DISTURBANCES } = await import('../restore/disturbances.ts');
export const { DATABASE, LightningWorld } = await import('./lightning-world.ts');
const { backUpWallet } = await import('../restore/wallet-backup.ts');

const cwd = mkdtempSync(join(tmpdir(), 'ln-'));
export const folder = join(cwd, 'node/regtest');
let ctx: Context;
let fromReplica: Recovery;
let closing: Recovery;
/** Builds the list anew. */
export let build: WalletBackup['build'];

beforeAll(async () => {
  world = new LightningWorld(folder);
  world.copyOldDisk();
  chmodSync(folder, 0o750);
  chmodSync(world.path('hsm_secret'), 0o640);
  // The start makes version 100, which the backup records, and which every later world's replica has.
  world.writeDatabase(99);
  world.replica.version = 99;
  await world.start();
  const backup = await backUpWallet(cwd, { protocol: 'lightning', folder });
  world.stop();
  build = (options) => backup.build(options);
  [ctx, fromReplica, closing] = [backup.ctx, await backup.build(), await backup.build({ accept: ['close-channels'] })];
});
afterEach(() => world.stop());
afterAll(() => rmSync(cwd, { recursive: true }));

/** A machine with an empty folder. One world exists at a time. */
export function createWorld(route: 'replica' | 'closing' = 'replica'): World {
  world = new LightningWorld(folder).drive(ctx, route === 'closing' ? closing : fromReplica);
  world.replica.isLost = route === 'closing';
  return world;
}
