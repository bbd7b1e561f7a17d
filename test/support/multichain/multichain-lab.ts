import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, jest } from '@jest/globals';
import type { Recovery } from '#features/restore/contracts/recovery.ts';
import type { Context } from '#features/shared/context.ts';
import type { Endpoint, JsonRpc } from '#io/http/json-rpc.ts';
import { systemRetryTiming } from '#protocols/shared/retry.ts';
import type { MultiChainWorld as World } from './multichain-world.ts';

// Import this before any other code of a recovery: it replaces the connection to the nodes.
export let world: World;
export const isLocked = jest.fn(async () => world.isRunning);
jest.unstable_mockModule('#io/http/json-rpc.ts', () => ({
  createJsonRpcClient:
    ({ url }: Endpoint): JsonRpc =>
    async (calls) => ({ kind: 'answers', bytes: 0, outcomes: calls.map((call) => world.answer(url, call)) }),
}));
jest.unstable_mockModule('#io/system/file-locks.ts', () => ({
  isLocked,
  findLockHolderPid: async () => undefined,
}));
jest.spyOn(systemRetryTiming, 'pause').mockResolvedValue();
export const { disturbEveryBoundary, HUMAN_DISTURBANCES } = await import('../restore/disturbances.ts');
export const { MultiChainWorld, PORTS } = await import('./multichain-world.ts');
const { backUpWallet } = await import('../restore/wallet-backup.ts');

const cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-multichain-'));
export const folder = join(cwd, 'node/chain-1');
export let ctx: Context;
export let recovery: Recovery;
export let build: () => Promise<Recovery>;

beforeAll(async () => {
  const at = (port: number) => ({ rpc: `http://127.0.0.1:${port}`, auth: { password: { env: 'PASSWORD' } } });
  world = new MultiChainWorld(folder);
  world.startOldMaster('node');
  const backup = await backUpWallet(cwd, {
    protocol: 'multichain',
    blockchain: 'chain-1',
    folder,
    ...at(PORTS.node),
    peers: [at(PORTS.peer)],
  });
  build = () => backup.build();
  [ctx, recovery] = [backup.ctx, await backup.build()];
});
afterAll(() => rmSync(cwd, { recursive: true }));

export const createWorld = (): World => (world = new MultiChainWorld(folder).drive(ctx, recovery));
