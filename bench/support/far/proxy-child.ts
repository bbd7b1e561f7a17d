import { startFarProxy } from './proxy.ts';

// Runs a proxy in its own process, so that its work does not delay what the parent times. It ends with the parent.
const [target = '', bytesPerSecond, sharing] = process.argv.slice(2);
const link = { roundTripMs: 0, bytesPerSecond: Number(bytesPerSecond), isShared: sharing === 'shared' };
const { endpoint } = await startFarProxy(target, link);

process.once('disconnect', () => process.exit());
process.send?.(endpoint);
