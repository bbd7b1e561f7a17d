import { startFarProxy } from './proxy.ts';

// Runs a proxy in its own process, so that its work does not delay what the parent times. It ends with the parent.
const [target = '', bytesPerSecond] = process.argv.slice(2);
const { endpoint } = await startFarProxy(target, { roundTripMs: 0, bytesPerSecond: Number(bytesPerSecond) });

process.once('disconnect', () => process.exit());
process.send?.(endpoint);
